// check_with_rapidcheck: only the chosen faults happen, failures shrink and can be reproduced, and
// the reports of typical mistakes name their causes.
//
// Labels: slow long_with_sanitizers
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "../testing/little_raft_testing/rapidcheck.hpp"

using namespace little_raft::testing;
using namespace little_raft::testing::detail;

namespace {

enum class Mistake {
    none,
    unsteady,
    omits,
    merges,
    same_ids,
    counts_reports,
    large_value,
    large_overwrite,
    keeps_pending,
    throws,
    coin,
    returns_current_state,
    nan,
    slow_clock,
    fails_once,
    filter,
    empty_range
};
Mistake mistake = Mistake::none;
int calls_of_all_machines = 0;
int slow_clock = 0;  // It ticks between two schedules.
Random coins(1);

struct Put {
    std::uint64_t id = 0;
    int key = 0;
    int value = 0;
    std::uint64_t get_id() const { return id; }
};

/// It has no operator==, although a std::pair that holds it declares one.
struct Writes {
    int count = 0;
};

struct Store {
    using Transition = Put;
    using SnapshotData = std::pair<std::map<int, int>, Writes>;

    void apply_transition(const Put& put) {
        if (mistake == Mistake::throws && put.value >= 50) throw std::runtime_error("too large");
        if (mistake == Mistake::large_overwrite && values.contains(put.key) && put.value >= 990)
            throw std::runtime_error("cannot overwrite " + std::to_string(put.key) + " with " +
                                     std::to_string(put.value));
        values[put.key] = mistake == Mistake::unsteady ? ++calls_of_all_machines : put.value;
        if (mistake == Mistake::coin && coins.one_in(4)) ++writes;
        if (mistake == Mistake::slow_clock) values[put.key] = slow_clock;
        if (mistake == Mistake::none) ++calls_of_all_machines;
        if (mistake == Mistake::nan) average = std::nan("");
        ++writes;
    }
    std::vector<Put> get_pending_transitions() {
        return mistake == Mistake::keeps_pending ? pending : std::exchange(pending, {});
    }
    void register_transition_state(std::uint64_t, little_raft::TransitionState) {
        if (mistake == Mistake::counts_reports) ++writes;
    }

    SnapshotData create_snapshot(little_raft::Index index, little_raft::Term term) {
        saved = {{term, index}, {values, {mistake == Mistake::omits ? 0 : writes}}};
        return saved->data;
    }
    std::optional<little_raft::Snapshot<SnapshotData>> get_snapshot() {
        if (mistake != Mistake::returns_current_state || !saved) return saved;
        return {{saved->last_included, {values, {writes}}}};
    }
    void set_snapshot(const little_raft::Snapshot<SnapshotData>& snapshot) {
        saved = snapshot;
        if (mistake != Mistake::merges) values.clear();
        values.insert(snapshot.data.first.begin(), snapshot.data.first.end());
        writes = snapshot.data.second.count;
        if (mistake != Mistake::fails_once) return;
        mistake = Mistake::none;
        ++writes;
    }

    std::map<int, int> values;
    int writes = 0;
    double average = 0;
    std::vector<Put> pending;
    std::optional<little_raft::Snapshot<SnapshotData>> saved;
};

struct StoreTest : Subject<Store> {
    static rc::Gen<Put> generator(std::uint64_t id, const Store& store) {
        using namespace rc::gen;
        if (id == 1) ++slow_clock;
        if (mistake == Mistake::large_overwrite && store.values.empty())
            return construct<Put>(just(id), just(12345), just(0));
        if (mistake == Mistake::large_overwrite)
            return construct<Put>(just(id), just(store.values.begin()->first), inRange(0, 1000));
        if (mistake == Mistake::empty_range) return construct<Put>(just(id), inRange(0, 0));
        if (mistake == Mistake::filter)
            return construct<Put>(just(id),
                                  suchThat(inRange(0, 100), [](int key) { return key == 7; }));
        return construct<Put>(just(mistake == Mistake::same_ids ? id % 2 : id), inRange(0, 5),
                              inRange(0, 1000));
    }
    static auto state(const Store& store) {
        return std::tie(store.values, store.writes, store.average);
    }
    static void raft_submit(Store& store, const Put& put) { store.pending.push_back(put); }
    static std::string show(const Put& put) {
        return std::to_string(put.key) + " = " + std::to_string(put.value);
    }
    static std::string invariant(const Store& store) {
        for (const auto& entry : store.values)
            if (mistake == Mistake::large_value && entry.second >= 990) return "a value is large";
        return "";
    }
};

constexpr InjectedFaults network = {.drop = true, .duplicate = true, .reorder = true};

Settings some(std::uint64_t schedules) {
    return {.schedules = schedules, .timeline_directory = "kit_rapidcheck_timelines"};
}

SimulationResult check_store(Mistake planted, InjectedFaults faults, const Settings& settings,
                             const std::string& rc_params = "") {
    mistake = planted;
    setenv("RC_PARAMS", rc_params.c_str(), 1);
    return check_with_rapidcheck<StoreTest>(faults, settings);
}

bool says(const SimulationResult& result, const std::string& words) {
    return result.text.find(words) != std::string::npos;
}

std::string text_between(const std::string& text, const std::string& before, char after) {
    REQUIRE(text.find(before) != std::string::npos);
    std::size_t first = text.find(before) + before.size();
    return text.substr(first, text.find(after, first) - first);
}

/// The faults of the network, from the sequence of messages that were sent and arrived.
void observe_messages(const Record& record, std::size_t in_flight, InjectedFaults& seen) {
    std::vector<int> arrivals(record.messages.size());
    std::map<std::pair<std::size_t, std::size_t>, std::size_t> latest_on_link;
    for (const Record::Step& step : record.steps) {
        for (const Record::Event& event : step.events) {
            using enum Record::What;
            if (event.what != deliver && event.what != duplicate && event.what != blocked) continue;
            const Record::Message& message = record.messages.at(event.message.value());
            std::size_t& latest = latest_on_link[{message.from, message.to}];
            seen.reorder |= *event.message < latest;
            latest = *event.message;
            seen.duplicate |= ++arrivals[*event.message] > 1;
            seen.partition |= event.text == "not delivered because the link is down";
        }
    }
    seen.drop |= std::count(arrivals.begin(), arrivals.end(), 0) > std::ptrdiff_t(in_flight);
}

/// The faults of replicas, from their states after each step.
void observe_replicas(const Record& record, InjectedFaults& seen) {
    for (const Record::Step& step : record.steps) {
        for (const Record::State& state : step.states) {
            seen.crash |= !state.alive || !state.fault.empty();
            seen.pause |= state.paused;
            // The clock of a new process starts anew.
            if (!seen.crash) seen.clock_skew |= state.clock_ms != step.states.front().clock_ms;
        }
    }
}

/// Runs unfiltered schedules, which have steps of all kinds, in clusters that spare some faults.
InjectedFaults observed_with(InjectedFaults injected) {
    InjectedFaults seen;
    for (std::uint64_t index = 0; index < 20; ++index) {
        Case drawn = draw_case(1, index);
        drawn.schedule.resize(150);
        drawn.configuration.spared = injected.spared();
        Record record;
        Simulator<StoreTest> simulator(drawn.configuration, &record);
        REQUIRE(simulator.run(drawn.schedule));
        observe_messages(record, simulator.messages_in_flight(), seen);
        observe_replicas(record, seen);
        seen.crash |= simulator.coverage()[Event::crash] > 0;
        seen.slow_disk |= simulator.coverage()[Event::slow_sync] > 0;
    }
    return seen;
}

}  // namespace

TEST_CASE("a fault happens if and only if it is chosen") {
    mistake = Mistake::none;
    std::vector<InjectedFaults> choices = {{}, network, {.duplicate = true, .crash = true}};
    for (std::uint64_t bit = 1; bit <= InjectedFaults{}.spared(); bit *= 2)
        choices.push_back(InjectedFaults::except(~bit));
    for (const InjectedFaults& faults : choices)
        CHECK(observed_with(faults).to_text() == faults.to_text());
}

TEST_CASE("a correct machine passes with the faults of the network alone, in a few lines") {
    SimulationResult result = check_store(Mistake::none, network, some(100));
    CHECK_MESSAGE(result.passed, result.text);
    CHECK(result.schedules == 100);
    CHECK(std::count(result.text.begin(), result.text.end(), '\n') <= 5);
    for (Event event : {Event::drop, Event::duplicate, Event::overtaken, Event::snapshot_installed})
        CHECK_MESSAGE(result.coverage[event] > 0, name_of(event));
    for (Event event : {Event::crash, Event::blocked, Event::paused, Event::clock_changed})
        CHECK_MESSAGE(result.coverage[event] == 0, name_of(event));
}

TEST_CASE("a failure that does not repeat is reported without shrinking") {
    auto applications = [](bool shrinks) {
        Settings settings = some(200);
        settings.shrinks = shrinks;
        calls_of_all_machines = 0;
        CHECK(
            says(check_store(Mistake::fails_once, network, settings), "does not fail every time"));
        return calls_of_all_machines;
    };
    CHECK(applications(true) < applications(false) + 2000);
}

TEST_CASE("a correct machine passes with all faults, and prints all counters on request") {
    Settings settings = some(100);
    settings.prints_counters = true;
    SimulationResult result = check_store(Mistake::none, InjectedFaults::all(), settings);
    CHECK_MESSAGE(result.passed, result.text);
    CHECK(says(result, result.coverage.to_text()));
    CHECK(result.coverage[Event::crash] > 0);
    CHECK(result.coverage[Event::blocked] > 0);
}

TEST_CASE("RC_PARAMS overrides the settings, and must be well-formed") {
    SimulationResult result =
        check_store(Mistake::none, network, some(100), "seed=7 max_success=3");
    CHECK(says(result, "3 schedules of seed 7 "));
    CHECK_THROWS(check_store(Mistake::none, network, some(1), "max_success=many"));
}

TEST_CASE("a failure shrinks to the smallest transition that causes it") {
    SimulationResult result = check_store(Mistake::large_value, network, some(300));
    INFO(result.text);
    REQUIRE(!result.passed);
    CHECK(result.shortest.schedule.size() <= 3);
    CHECK(says(result, "applies 0 = 990"));
    CHECK(std::filesystem::file_size(result.timeline) > 0);
}

TEST_CASE("a failure is reproduced by its RC_PARAMS and by its test case") {
    SimulationResult result = check_store(Mistake::large_value, network, some(300));
    const std::string rc_params = text_between(result.text, "RC_PARAMS=\"", '"');
    SimulationResult again = check_store(Mistake::large_value, network, some(300), rc_params);
    CHECK(!again.passed);
    CHECK(steps_of(again.record) == steps_of(result.record));

    std::string schedule = text_between(result.record.replay, "\",\n", ')');
    std::erase(schedule, '"');
    again = replay<StoreTest>(result.record.configuration, schedule, some(1));
    CHECK(steps_of(again.record) == steps_of(result.record));
    CHECK(says(replay<StoreTest>("", "| 1.x", some(1)), "not a valid schedule"));

    CHECK(says(check_store(Mistake::none, network, some(1), rc_params), "no longer fails"));
    const SimulationResult other = check_store(Mistake::none, {}, some(1), rc_params);
    CHECK_FALSE(other.passed);
    CHECK(says(other, "No schedule ran"));
}

TEST_CASE("the report of a typical mistake names its cause") {
    const std::pair<Mistake, const char*> causes[] = {
        {Mistake::unsteady, "Likely cause: apply_transition is not deterministic"},
        {Mistake::omits, "Likely cause: create_snapshot omits part of the state"},
        {Mistake::merges, "Likely cause: set_snapshot keeps part of the old state"},
        {Mistake::same_ids, "Likely cause: get_id() is not unique"},
        {Mistake::counts_reports, "Likely cause: the state depends on more than"},
        {Mistake::returns_current_state, "check that get_snapshot returns the saved data"},
        {Mistake::nan, "Likely cause: the state is not equal to itself"},
        {Mistake::throws, "An exception was thrown: too large"}};
    for (const auto& cause : causes) {
        // With some seeds, a failure needs a congested network, and so does not shrink as far.
        SimulationResult result = check_store(cause.first, network, some(500), "seed=3");
        INFO(result.text);
        CHECK(!result.passed);
        CHECK(says(result, cause.second));
        CHECK(result.shortest.schedule.size() <= 20);
        if (cause.first == Mistake::merges) CHECK(says(result, "installs a snapshot"));
    }
}

TEST_CASE("a generator is asked again, and is blamed if it never gives a value") {
    SimulationResult result = check_store(Mistake::filter, network, some(20));
    CHECK_MESSAGE(result.passed, result.text);
    result = check_store(Mistake::empty_range, network, some(20));
    CHECK(!result.passed);
    CHECK(result.text.starts_with(
        "The subject's generator failed 100 times in a row: Invalid range"));
}

TEST_CASE("a generator of the wrong form is a mistake if there is no rc::Arbitrary") {
    struct Wrong : StoreTest {
        static Put generator(std::uint64_t id) { return {id}; }
    };
    CHECK(!detail::SubjectCheck<Wrong>::passes);
}

TEST_CASE("a machine that fails only sometimes gets a cause and a timeline") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        coins = Random(seed);
        SimulationResult result = check_store(Mistake::coin, network, some(20));
        INFO(result.text);
        CHECK(says(result, "Likely cause: apply_transition is not deterministic"));
        CHECK(!result.timeline.empty());
    }
}

TEST_CASE("the unshrunk case is reported if the shrunk case does not fail again") {
    const SimulationResult found = check_store(Mistake::large_value, network, some(300));
    REQUIRE(found.failure.has_value());
    const SimulationResult result =
        detail::confirm<StoreTest>({}, found.shortest, *found.failure, some(1), 0);
    CHECK(steps_of(result.record) == steps_of(found.record));
}

TEST_CASE("a report shows the proposals and starts after the faults, and an absolute path") {
    mistake = Mistake::omits;
    const Case empty = {{.replicas = 3, .snapshot_delta = 1, .snapshot_trailing = 1, .finale = 6},
                        {}};
    const SimulationResult result = repeat<StoreTest>(empty, some(1));
    INFO(result.text);
    CHECK(says(result, ": is given "));
    CHECK(says(result, ": starts"));
    CHECK(detail::shrinking_text(65, result)
              .starts_with("65 steps to 0.\nThese numbers do not count"));
    CHECK(std::filesystem::path(text_between(result.text, "To see it: ", '\n')).is_absolute());
}

TEST_CASE("the machine of a dead replica is refused") {
    Simulator<StoreTest> simulator(Configuration{.replicas = 3});
    simulator.apply({Step::crash, 1, 0});
    CHECK_THROWS_WITH(simulator.machine(1),
                      "little_raft: machine(1): this replica is dead or does not exist");
}

TEST_CASE("snapshot data is compared only if its elements can be") {
    CHECK(detail::Comparable<std::map<std::string, std::vector<std::pair<int, int>>>>);
    CHECK(!detail::Comparable<std::vector<Writes>>);
    CHECK(
        !detail::ComparesElements<little_raft::SessionedSnapshot<std::vector<Writes>, int>>::value);
    CHECK(!detail::Comparable<std::map<int, std::array<Writes, 2>>>);
    CHECK(!detail::Comparable<std::tuple<int, std::variant<int, std::vector<Writes>>>>);
}

TEST_CASE("a long step keeps its rare events, and all events of the replica that broke a law") {
    Record::Step step;
    for (int k = 0; k < 100; ++k)
        step.events.push_back({Record::What::commit, 0, {}, "commits " + std::to_string(k)});
    step.events.push_back({Record::What::install, 1, {}, "installs a snapshot"});
    step.events.push_back({Record::What::apply, 2, {}, "7"});
    step.states.resize(3);
    step.events.push_back({Record::What::violation, 2, {}, "is wrong"});
    CHECK(words_of(step, false)
              .ends_with("commits 15; replica 2: installs a snapshot; replica 3: applies 7, is "
                         "wrong (84 routine events omitted)"));

    const Record record = {.steps = {step}, .invariant = "A law", .violation = "is wrong"};
    CHECK(to_html(record).find("installs a snapshot</li>") != std::string::npos);
}

TEST_CASE("transitions that were drawn from the state shrink") {
    const SimulationResult result = check_store(Mistake::large_overwrite, network, some(2000));
    CHECK_MESSAGE(says(result, "cannot overwrite 12345 with 990"), result.text);
    CHECK(result.shortest.schedule.size() < 15);
}

TEST_CASE("a generator without the machine comes first, and has the same shrinks") {
    struct Both : StoreTest {
        using StoreTest::generator;
        static rc::Gen<Put> generator(std::uint64_t id) { return generator(id, Store()); }
    };
    static_assert(!SubjectTraits<Both>::sees_state);
    mistake = Mistake::none;
    const Case what{{}, {{Step::propose, 0, 0}}, {{.seed = 7}}};
    CHECK(detail::count_shrinks<Both>(what, 1) > 0);
    CHECK(detail::count_shrinks<Both>(what, 1) == detail::count_shrinks<StoreTest>(what, 1));
}

TEST_CASE("a pending list that is never cleared fails before any schedule") {
    const SimulationResult result = check_store(Mistake::keeps_pending, network, some(100));
    CHECK_FALSE(result.passed);
    CHECK_MESSAGE(says(result, "get_pending_transitions does not clear its list"), result.text);
}

TEST_CASE("a state is printed whatever it consists of") {
    class Opaque {
     public:
        virtual ~Opaque() = default;
    };
    const std::map<std::string, std::vector<int>> lists = {{"a", {1, 2}}};
    const std::optional<int> nothing;
    CHECK(detail::printed(std::tuple(lists, nothing, std::optional(1.5), Opaque{},
                                     Mistake::omits)) == "({(\"a\", {1, 2})}, none, 1.5, ?, 2)");
}

TEST_CASE("generated cases serve a property of the user's own") {
    mistake = Mistake::none;
    const Case drawn = simulation_cases<StoreTest>(network)(rc::Random(1), 50).value();
    Simulator<StoreTest> simulator(drawn.configuration, nullptr, drawn.transitions);
    CHECK(simulator.run(drawn.schedule));
    CHECK(simulator.steps() > 100);
    CHECK(rc::toString(drawn).find(" spared=248\",") != std::string::npos);
}

TEST_CASE("state comes before an operator== that the machine happens to have") {
    struct AlwaysEqual : Store {
        bool operator==(const AlwaysEqual&) const { return true; }
    };
    struct Test : Subject<AlwaysEqual> {
        static rc::Gen<Put> generator(std::uint64_t id) { return StoreTest::generator(id, {}); }
        static const void* state(const AlwaysEqual& store) { return &store; }
    };
    CHECK(!SubjectTraits<Test>::equal({}, {}));
}

TEST_CASE("a clock that ticks only between two cases is found at the end") {
    mistake = Mistake::slow_clock;
    const SimulationResult result = check_with_rapidcheck<StoreTest>(network, some(200));
    mistake = Mistake::none;
    CHECK_FALSE(result.passed);
    CHECK(result.schedules == 200);
    CHECK_MESSAGE(says(result, "Likely cause: apply_transition reads a clock"), result.text);
}

TEST_CASE("arbitrary steps make a schedule") {
    mistake = Mistake::none;
    CHECK(rc::check([](const Schedule& schedule) {
        RC_ASSERT(Simulator<StoreTest>(Configuration{}).run(schedule));
    }));
}
