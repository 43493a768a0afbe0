// What a leader does for its machine, also when it leads a second time: leader work, timers, and
// the proposals that it takes.
#include "little_raft/node/engine/leadership.hpp"

#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct Leading {
    explicit Leading(std::uint64_t cluster_version = latest_cluster_version) {
        replica.begin_cluster(cluster_version);
    }

    void add_hooks(Service& service) {
        service.next_timer = [this] { return due; };
        service.on_timer = [](const NodeApplyContext&) { return Answer{}; };
        service.on_leadership = [this](const std::optional<NodeLeadership>& begun) {
            work += begun ? fmt::format("<{}", begun->term.value) : ">";
        };
    }

    /// The first entry of the new term is not applied yet.
    void win_election() {
        ++replica.status.term.value;
        replica.status.role = Role::leader;
        ++replica.status.last_log_index;
    }
    Time advance(bool is_stopping = false) {
        return leadership.advance(process.now(), is_stopping);
    }

    void set_timer(std::chrono::milliseconds delay) {
        due = SimulatedEnvironment::wall_time() + delay;
        replica.apply_command("set");
    }
    bool proposes_timer_after(Duration time) {
        process.run_for(time);
        advance();
        const std::vector<Proposal> taken = replica.machine.get_pending_transitions();
        return taken.size() == 1 && taken[0].holds<TimerTick>();
    }

    SimulatedProcess process;
    std::optional<WallTime> due;
    std::string work;  ///< "<2" when leader work begins in term 2, and ">" when it ends.
    DrivenMachine replica{process, "/data", std::bind_front(&Leading::add_hooks, this)};
    Leadership<SimulatedEnvironment> leadership{replica.machine, replica.status, {}};
};

/// The sequences of the proposals that reach the log, after these have arrived from one replica.
std::string taken_of(const std::vector<Proposal>& arrivals) {
    ProposalQueue queue;
    for (const Proposal& proposal : arrivals) queue.add({2}, proposal);
    std::string sequences;
    for (const Proposal& proposal : queue.take()) sequences += std::to_string(proposal.sequence);
    CHECK(queue.take().empty());
    return sequences;
}

}  // namespace

TEST_CASE("leadership_begins_anew_in_each_term") {
    Leading leader;
    leader.advance();
    CHECK(leader.work == "<1");
    SUBCASE("without a turn in between") {}
    SUBCASE("after a time as follower") {
        leader.replica.status.role = Role::follower;
        leader.advance();
        CHECK(leader.work == "<1>");
    }
    leader.set_timer(0s);
    leader.win_election();
    CHECK(!leader.proposes_timer_after(1s));
    CHECK(leader.work == "<1>");
    leader.replica.apply_command("own");
    CHECK(leader.proposes_timer_after(1s));
    leader.advance(/*is_stopping=*/true);
    leader.leadership.end();
    CHECK(leader.work == "<1><2>");
}

TEST_CASE("leadership_wakes_for_its_timer") {
    Leading leader;
    CHECK((leader.advance() == never));
    leader.set_timer(1h);
    const Time for_change = leader.advance();
    CHECK((for_change <= leader.process.now() + 10ms));
    CHECK(!leader.proposes_timer_after(10ms));
    const Time for_clock = leader.advance();
    CHECK((for_clock <= leader.process.now() + 1s));
    leader.set_timer(100ms);
    CHECK(!leader.proposes_timer_after(90ms));
    CHECK(leader.proposes_timer_after(20ms));
    CHECK(!leader.proposes_timer_after(1ms));
    CHECK(leader.proposes_timer_after(10ms));
}

TEST_CASE("leadership_holds_a_timer_back") {
    CHECK([] {
        Leading early(version_of_ordered_batches);
        early.set_timer(0s);
        return !early.proposes_timer_after(1s);
    }());
    for (const std::string reason : {"an entry", "a member", "a recovery", "its role"}) {
        Leading leader;
        leader.set_timer(0s);
        ReplicatedState& state = leader.replica.machine.state();
        if (reason == "an entry") leader.replica.stop_inside_entry();
        if (reason == "a member") state.runner().types.has_member_without_timers = true;
        if (reason == "a recovery") state.cluster.skipped_timers.insert(*leader.due);
        if (reason == "its role") leader.replica.status.role = Role::follower;
        CHECK_MESSAGE(!leader.proposes_timer_after(1s), reason);
    }
}

TEST_CASE("leadership_proposes_an_identity_once_in_each_term") {
    Leading leader;
    const std::string identity(identity_size, 'i');
    for (int term = 0; term < 2; ++term) {
        leader.replica.machine.on_leader_change();
        CHECK(leader.replica.machine.propose_identity(identity));
        CHECK(!leader.replica.machine.propose_identity(identity));
    }
}

TEST_CASE("leadership_drops_only_obsolete_proposals") {
    const auto batch = [](std::uint64_t sequence, std::uint64_t first, std::uint64_t client = 1) {
        return Proposal{{client}, sequence, first, OrderedBatch{}};
    };
    const Proposal probe{{1}, 0, 1, Batch{}}, tick{{}, 8, 0, TimerTick{}};
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 1)}) == "123");
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 2)}) == "23");
    CHECK(taken_of({batch(1, 1), batch(2, 1), batch(3, 1), batch(2, 1)}) == "12");
    CHECK(taken_of({batch(1, 1), batch(2, 1, /*client=*/2)}) == "2");
    CHECK(taken_of({batch(1, 1), probe, probe}) == "10");
    CHECK(taken_of({tick, {{}, 9, 0, RaiseClusterVersion{}}, tick}) == "98");
}
