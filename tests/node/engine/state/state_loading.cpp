// A replicated state that loads a snapshot goes on exactly as the state that saved it, whatever it
// has applied before.
#include "little_raft/node/engine/state/replicated_state.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

using Step = std::variant<Proposal, Membership>;

/// A log with all kinds of entries, of which many are repeated or refused.
class LogDrawer {
 public:
    explicit LogDrawer(std::uint64_t seed) : random_(seed) {}

    Step draw() {
        time_ += 1s;
        const std::uint64_t choice = random_.below(20), id = 1 + random_.below(4);
        if (choice == 0) return Proposal{.command = Batch{{}, std::string(identity_size, 'i')}};
        if (choice == 1) return Proposal{.command = RaiseClusterVersion{id}};
        if (choice == 2) return Proposal{.command = RaiseNodeVersion{id, time_}};
        if (choice == 3) return Proposal{.command = RecordPrograms{{{{id}, {{1, id}, "shape"}}}}};
        if (choice == 4) return Proposal{.command = TimerTick{time_}};
        if (choice == 5) return Membership{{voter(id), voter(id + 1)}};
        if (choice == 6) return Proposal{{id}, 0, 0, CloseSession{}};
        if (choice < 9) return Proposal{{}, ++opened_, 0, OpenSession{3, 1}};
        return draw_batch(opened_ - std::min(opened_, random_.below(3)));
    }

 private:
    Proposal draw_batch(std::uint64_t client) {
        const std::uint64_t sequence = (sequences_[client] += !random_.one_in(4)) + 1;
        std::string commands;
        Writer out(commands);
        BatchItem{"plain"}.put(out);
        BatchItem{to_bytes(Conditions{std::to_string(random_.below(8))}) + "keyed", true}.put(out);
        return {{client},
                sequence,
                sequence - random_.below(2),
                StampedBatch{SharedBytes(std::move(commands)), time_}};
    }

    Random random_;
    std::chrono::microseconds time_ = {};
    std::uint64_t opened_ = 0;
    std::map<std::uint64_t, std::uint64_t> sequences_;
};

/// Its trace has all that the user's machine and the proposer get to see.
struct Traced {
    void apply(const std::vector<Step>& log, std::size_t begin, std::size_t end,
               bool pauses = false) {
        for (std::size_t place = begin; place < end; ++place) {
            state.set_position({{1}, {place + 1}});
            if (const auto* entry = std::get_if<Proposal>(&log[place]))
                state.apply(*entry, [=] { return pauses; });
            else
                state.note_members(std::get<Membership>(log[place]));
        }
    }

    Answer note(const NodeApplyContext& context) {
        trace += fmt::format("{} in version {}\n", context.position(), context.version);
        return {context.position()};
    }
    void note_reply(const SessionReply& reply) {
        trace += fmt::format("{}.{}: {} {}\n", reply.client.value, reply.sequence,
                             static_cast<int>(reply.outcome),
                             reply.answers ? to_bytes(*reply.answers) : "");
    }
    Service make_service() {
        Service service;
        service.apply_in_context = [this](std::string_view, auto& at) { return note(at); };
        service.next_timer = [] { return WallTime{}; };
        service.on_timer = std::bind_front(&Traced::note, this);
        service.on_upgrade = service.on_timer;
        service.version_max = 4;
        return service;
    }

    std::string trace;
    ReplicatedState state{make_service(), std::bind_front(&Traced::note_reply, this),
                          Tuning{.keys_max = 4, .key_age_min = 10s}};
};

std::vector<Step> draw_log(std::uint64_t seed) {
    LogDrawer drawer(seed);
    std::vector<Step> log;
    while (log.size() < 100) log.push_back(drawer.draw());
    return log;
}

}  // namespace

TEST_CASE("state_goes_on_alike_after_a_snapshot") {
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
        CAPTURE(seed);
        const std::vector<Step> log = draw_log(seed);
        const std::size_t saved_at = 10 + testing::as_size(seed), behind = saved_at / 2;
        Traced leader, fresh, used;
        leader.apply(log, 0, saved_at);
        const std::string snapshot = leader.state.save_own();
        used.apply(log, 0, behind);
        used.apply(log, behind, behind + 1, /*pauses=*/true);
        leader.trace.clear();
        leader.apply(log, saved_at, log.size());
        for (Traced* follower : {&fresh, &used}) {
            follower->state.load_own(snapshot);
            REQUIRE(follower->state.save_own() == snapshot);
            REQUIRE((follower->state.runner().history.end() == Index{}));
            follower->trace.clear();
            follower->apply(log, saved_at, log.size());
            REQUIRE(follower->trace == leader.trace);
            REQUIRE(follower->state.save_own() == leader.state.save_own());
        }
    }
}

TEST_CASE("state_keeps_nothing_that_a_snapshot_of_an_earlier_release_lacks") {
    struct EarlierClusterState {
        std::string identity;
    };
    std::string snapshot = to_bytes(EarlierClusterState{std::string(identity_size, 'i')});
    SessionTable().save(snapshot);
    Traced fresh, used;
    used.apply(draw_log(1), 0, 100);
    for (Traced* follower : {&fresh, &used}) follower->state.load_own(snapshot);
    CHECK(used.state.save_own() == fresh.state.save_own());
}

TEST_CASE("state_is_not_set_back_by_late_entries") {
    const std::string first(identity_size, 'a'), second(identity_size, 'b');
    const std::vector<Step> log{Proposal{.command = Batch{{}, first}},
                                Proposal{.command = RaiseClusterVersion{4}},
                                Proposal{.command = RecordPrograms{{{{1}, {{1, 1}, "old"}}}}},
                                Proposal{.command = RaiseNodeVersion{2}},
                                Proposal{.command = Batch{{}, second}},
                                Proposal{.command = RaiseClusterVersion{3}},
                                Proposal{.command = RaiseNodeVersion{2}}};
    Traced replica;
    const ClusterState& cluster = replica.state.cluster;
    replica.apply(log, 0, 3);
    CHECK(cluster.shape_in_force == "old");
    replica.apply(log, 3, log.size());
    CHECK((cluster.identity == first && cluster.version == 4 && cluster.node_version == 2));
    CHECK(cluster.shape_in_force == "");
}

TEST_CASE("state_of_a_recovered_cluster_forgets_members_and_sessions") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        Traced replica;
        replica.apply(draw_log(seed), 0, 100);
        ReplicatedState& state = replica.state;
        state.cluster.skipped_timers = {WallTime(1s)};
        const ClusterState old = state.cluster;
        const bool has_keys = !state.runner().keys.empty();
        const std::string identity(identity_size, 'n');
        state.force_new_cluster(identity, {9});
        CHECK(state.runner().cluster() == to_hex(identity));
        CHECK((state.cluster.ids == std::set<ReplicaId>{{9}} && state.cluster.programs.empty()));
        CHECK(state.cluster.node_version == old.node_version);
        CHECK(state.cluster.shape_in_force == old.shape_in_force);
        CHECK((state.cluster.skipped_timers == old.skipped_timers));
        CHECK(state.runner().keys.empty() != has_keys);
        CHECK(state.kept_answer_bytes() == 0);
    }
}
