// Bootstrap in a model of a cluster: messages and disks that take their time, replicas that stop,
// and disks that are lost, in an order that a seed decides. The log is reduced to which history it
// holds.
//
// Group: node
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <deque>
#include <memory>
#include <optional>
#include <random>

#include "little_raft/node/cluster/membership/bootstrap.hpp"
#include "little_raft/node/util/address.hpp"

namespace {

using namespace std::chrono_literals;
using little_raft::node::detail::Introduction, little_raft::ReplicaId;
using Mark = little_raft::node::detail::BootstrapMark;
constexpr std::size_t count = 3;

struct Storage {
    std::size_t history = 0;  // 0: there is no log.
    std::optional<Mark> mark = {};
    std::optional<std::optional<Mark>> to_write = {};  // On its way to the disk.

    bool has_log() const { return history != 0; }
    std::optional<Mark> bootstrap_mark() const { return mark; }
    void save_mark(bool marked, const Mark& next) {
        to_write.emplace(marked ? std::optional(next) : std::nullopt);
    }
    std::string identity() const { return {}; }
};

/// What each replica has heard last from the others, and what is on its way to them.
struct Transport {
    struct Peer {
        ReplicaId id;
        little_raft::node::Address address;
        Introduction said;
    };
    static constexpr std::chrono::milliseconds backoff_max{1000};

    Introduction own = {};
    std::array<std::optional<Introduction>, count> heard = {};
    std::array<std::deque<Introduction>, count> sent = {};

    const Introduction& introduction() const { return own; }
    void introduce(const Introduction& introduction) {
        own = introduction;
        for (std::size_t to = 0; to < count; ++to) send(to);
    }
    void send(std::size_t to) {
        Introduction said = own;
        said.you_vote = true;
        if (heard[to]) said.answer = heard[to]->question;
        sent[to].push_back(said);
    }
    std::vector<Peer> peers() const {
        std::vector<Peer> found;
        for (std::size_t i = 0; i < count; ++i)
            if (heard[i]) found.push_back({ReplicaId{i + 1}, {}, *heard[i]});
        return found;
    }
    little_raft::node::detail::Logger logger() const { return {}; }
    little_raft::node::Address address() const { return {}; }
};

struct Replica {
    using Start = little_raft::node::detail::Bootstrap<Transport, Storage>;

    Storage storage = {};
    std::size_t forgotten = 0;  // The history that it had when its disk was lost.
    // Of the process; none: it does not run.
    Transport transport = {};
    little_raft::Status status = {};
    std::unique_ptr<Start> start = {};

    bool takes_part() const { return start && start->takes_part(); }
};

class Model {
 public:
    explicit Model(std::uint64_t seed) : random_(seed) {
        for (std::size_t i = 0; i < count; ++i) {
            members_.push_back({ReplicaId{i + 1}, ""});
            for (auto& speed : speeds_[i]) speed = chance(0.5) ? 1 : 0.3;
        }
    }

    std::array<Replica, count> replicas;
    std::size_t histories = 0, disks_lost = 0;

    bool chance(double probability) {
        return std::uniform_real_distribution<>()(random_) < probability;
    }

    void boot(std::size_t i) {
        Replica& replica = replicas[i];
        stop(i);
        replica.status = {};
        replica.start =
            std::make_unique<Replica::Start>(ReplicaId{i + 1}, members_, replica.transport,
                                             replica.storage, program_, replica.status);
        for (std::size_t j = 0; j < count; ++j)
            if (j != i && replicas[j].start) replicas[j].transport.send(i);
    }

    void stop(std::size_t i) {
        replicas[i].start.reset();
        replicas[i].transport = {};
        replicas[i].storage.to_write.reset();
        for (Replica& other : replicas) {
            other.transport.heard[i].reset();
            other.transport.sent[i].clear();
        }
    }

    void lose_disk(std::size_t i) {
        Replica& replica = replicas[i];
        stop(i);
        if (replica.storage.has_log()) replica.forgotten = replica.storage.history;
        replica.storage = {};
        ++disks_lost;
    }

    /// Something that goes on by itself.
    void step(bool calm) {
        now_ += std::chrono::milliseconds(random_() % 100);
        std::size_t i = random_() % count, j = (i + 1 + random_() % (count - 1)) % count;
        if (!replicas[i].start) return;
        if (calm || chance(speeds_[j][i])) receive(i, j);
        if (calm || chance(0.3)) write(replicas[i].storage);
        if (replicas[i].start->advance(now_)) check_remembers(i);
        if (replicas[i].takes_part() && replicas[j].takes_part() && chance(0.3)) replicate(i, j);
    }

 private:
    void receive(std::size_t i, std::size_t from) {
        auto& arriving = replicas[from].transport.sent[i];
        if (arriving.empty()) return;
        auto& heard = replicas[i].transport.heard[from];
        bool asks = !heard || heard->question != arriving.front().question;
        heard = arriving.front();
        arriving.pop_front();
        if (asks) replicas[i].transport.send(from);
    }

    static void write(Storage& storage) {
        storage.mark = storage.to_write.value_or(storage.mark);
        storage.to_write.reset();
    }

    /// Safety: who has forgotten what others still have may have promised something there.
    void check_remembers(std::size_t i) const {
        const Replica& replica = replicas[i];
        if (replica.forgotten == 0 || replica.storage.has_log()) return;
        for (const Replica& other : replicas)
            if (other.storage.history == replica.forgotten)
                FAIL("replica ", i + 1, " takes part, and has forgotten what another one knows");
    }

    /// Two that take part elect one of them. It begins a history, or gives the other what it has.
    void replicate(std::size_t i, std::size_t j) {
        Storage &one = replicas[i].storage, &other = replicas[j].storage;
        if (!one.has_log() && !other.has_log()) {
            for (const Replica& replica : replicas)
                if (replica.storage.has_log()) FAIL("a second history begins");
            one.history = ++histories;
        }
        if (!one.has_log()) return;
        if (!other.has_log()) other.history = one.history;
        replicas[i].status.term = replicas[j].status.term = {1};
    }

    std::mt19937_64 random_;
    std::vector<little_raft::Member> members_;
    std::array<std::array<double, count>, count> speeds_;  // Of the links.
    Replica::Start::Program program_{[] { return count + 1; }, [](const auto&) { return ""; }, "",
                                     ""};
    little_raft::Time now_ = little_raft::Time{} + 1h;
};

}  // namespace

TEST_CASE("first_start_model") {
    const char* chosen = std::getenv("LITTLE_RAFT_SEED");
    const std::uint64_t first_seed = (chosen ? std::stoull(chosen) : 1) * 1'000'000'000;
    std::uint64_t runs = 0, lost = 0, begun = 0;
    for (; runs < 3000; ++runs) {
        std::uint64_t seed = first_seed + runs;
        INFO("seed ", seed);
        Model model(seed);
        bool loses_disks = model.chance(0.7);
        // Where disks are lost, two replicas often have begun without the third.
        if (loses_disks && model.chance(0.8)) {
            // Marks of version 0.1.0b have no numbers.
            const Mark mark = model.chance(0.5) ? Mark{} : Mark{1, "an identity"};
            for (Replica& replica : model.replicas) replica.storage.mark = mark;
            for (std::size_t i : {0u, 1u}) model.replicas[i].storage.history = 1;
            model.histories = 1;
        }
        for (int i = 0; i < 300; ++i) {
            std::size_t one = static_cast<std::size_t>(i) % count;
            if (!model.replicas[one].start && model.chance(0.3)) model.boot(one);
            if (model.chance(0.003)) model.stop(one);
            if (loses_disks && one < 2 && model.chance(0.02)) model.lose_disk(one);
            model.step(false);
        }
        lost += model.disks_lost;
        begun += model.histories;
        if (loses_disks) continue;
        // All disks are there, so in the end all take part, whatever has happened.
        for (std::size_t i = 0; i < count; ++i)
            if (!model.replicas[i].start) model.boot(i);
        for (int i = 0; i < 2'000; ++i) model.step(true);
        for (const Replica& replica : model.replicas) REQUIRE(replica.takes_part());
        REQUIRE(model.histories == 1);
    }
    MESSAGE(runs, " clusters, ", begun, " of them begun, ", lost, " disks lost");
}
