// The server of header.cpp. It is compiled once with each release's header, and START_SERVER names
// the function that it defines. Both use the last release's ENCODING add-on, as a user who has
// copied it would, so messages must need no new field or type.
#include "header_server.hpp"

#include "../programs/holds.hpp"
#include ENCODING

void fields(auto& bytes, Add& add) { bytes(add.id, add.amount); }

namespace {

using namespace little_raft;
using Entries = std::vector<Entry<Add, Membership>>;
using AddMessage = Message<Add, std::string, Membership>;
using Saved = Snapshot<std::string, Membership>;

class RaftServer final : public Server {
 public:
    using Transition = Add;
    using SnapshotData = std::string;
    using Read = std::uint64_t;  // The number of the question.

    RaftServer(std::uint64_t id, Disk& disk, std::vector<std::uint64_t> members)
        : disk_(&disk),
          replica_(ReplicaId{id}, members_of(members), *this, *this, *this, options()) {
        HOLDS(!replica_.status().fault);
    }

    void poll(std::int64_t ms) override { replica_.poll(Time{} + std::chrono::milliseconds(ms)); }
    bool leads() const override { return replica_.status().role == Role::leader; }
    std::uint64_t malformed() const override { return replica_.status().counters.malformed; }
    void transfer_to(std::uint64_t id) override { heir_ = ReplicaId{id}; }
    void change_to(std::vector<std::uint64_t> members) override {
        wanted_ = Membership{members_of(members)};
    }

    // The StateMachine:
    void register_transition_state(std::uint64_t, TransitionState) {}
    void apply_transition(const Add& add) { sums.push_back(sums.back() + add.amount); }
    std::vector<Add> get_pending_transitions() { return std::exchange(adds, {}); }
    std::string create_snapshot(Index index, Term term, const Membership& membership) {
        const Saved snapshot{{term, index}, encode(sums), membership};
        disk_->snapshot = encode(snapshot);
        return snapshot.data;
    }
    std::optional<Saved> get_snapshot() {
        if (disk_->snapshot.empty()) return std::nullopt;
        return decode<Saved>(disk_->snapshot).value();
    }
    void set_snapshot(const Saved& snapshot) {
        disk_->snapshot = encode(snapshot);
        sums = decode<decltype(sums)>(snapshot.data).value();
    }
    std::vector<Read> get_pending_reads() { return std::exchange(questions, {}); }
    void apply_read(Read question) { answers[question] = sums.back(); }
    void abandon_read(Read question) { questions.push_back(question); }  // Try again.

    // The Cluster:
    void send_message(ReplicaId to, const AddMessage& message) {
        chunks += std::holds_alternative<InstallSnapshot<std::string, Membership>>(message.body);
        network[to.value].push_back(encode(message));
    }
    std::vector<AddMessage> receive_messages() {
        std::vector<AddMessage> messages;
        for (const std::string& bytes : std::exchange(network[replica_id()], {}))
            messages.push_back(decode<AddMessage>(bytes).value());
        return messages;
    }
    bool halt() const { return false; }
    void register_leader(std::optional<ReplicaId>) {}
    std::optional<ReplicaId> get_pending_transfer() { return std::exchange(heir_, std::nullopt); }
    std::optional<Membership> get_pending_membership() {
        return std::exchange(wanted_, std::nullopt);
    }
    void register_membership(const Membership& membership, MembershipState state) {
        if (state == MembershipState::applied && membership.outgoing.empty())
            member_count = membership.members.size();
    }

    // The Storage, whose sync() returns when the sync has ended:
    StoredState<Add, Membership> load() {
        if (disk_->log.empty()) return {};
        return stored_ = decode<decltype(stored_)>(disk_->log).value();
    }
    void save_vote(Term term, std::optional<ReplicaId> vote) {
        stored_.term = term;
        stored_.voted_for = vote;
    }
    void append(Index first, const Entries& entries) {
        stored_.entries.resize(first - stored_.last_included.index - 1);
        stored_.entries.insert(stored_.entries.end(), entries.begin(), entries.end());
    }
    void compact(LogPosition at) {
        Entries& log = stored_.entries;
        std::uint64_t count = at.index - stored_.last_included.index;
        bool holds = 0 < count && count <= log.size() && log[count - 1].term == at.term;
        log.erase(log.begin(),
                  holds ? log.begin() + static_cast<std::ptrdiff_t>(count) : log.end());
        stored_.last_included = at;
    }
    bool sync() {
        disk_->log = encode(stored_);
        return true;
    }

 private:
    static std::vector<Member> members_of(const std::vector<std::uint64_t>& ids) {
        std::vector<Member> members;
        for (std::uint64_t id : ids)
            members.push_back({ReplicaId{id}, "host " + std::to_string(id)});
        return members;
    }
    static Options<RaftServer> options() {
        Options<RaftServer> options;
        options.snapshot_delta = 10;
        options.snapshot_growth_percent = 0;
        options.snapshot_trailing = 0;
        options.snapshot_chunk_bytes = 50;
        options.append_bytes_max = 200;
        options.lease_reads = std::chrono::milliseconds(50);
        return options;
    }
    std::uint64_t replica_id() const { return replica_.status().id.value; }

    Disk* disk_;
    StoredState<Add, Membership> stored_;
    std::optional<ReplicaId> heir_;
    std::optional<Membership> wanted_;
    Replica<RaftServer, RaftServer, RaftServer> replica_;
};

}  // namespace

std::unique_ptr<Server> START_SERVER(std::uint64_t id, Disk& disk,
                                     const std::vector<std::uint64_t>& founders) {
    return std::make_unique<RaftServer>(id, disk, founders);
}
