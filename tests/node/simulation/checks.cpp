// The simulation of the node, and what check_node says of machines with mistakes.
#include <doctest/doctest.h>

#include <iostream>
#include <map>
#include <set>

#include "little_raft_node_testing.hpp"
#include "locks.hpp"
#include "runs/any_schedule.hpp"
#include "runs/further_schedules.hpp"
#ifdef LITTLE_RAFT_RAPIDCHECK
#include <rapidcheck.h>
#endif

namespace {

using namespace little_raft;
using namespace little_raft::testing;
using namespace node::detail::simulation;

int draw_number(Random& random) { return static_cast<int>(random.below(50)); }

template <class M>
std::string report_on(const std::string& cause) {
    const NodeCheck check = check_node<M>(draw_number);
    CHECK_FALSE(check.passed);
    CHECK_MESSAGE(check.text.find(cause) != check.text.npos, check.text);
    return check.text;
}

template <class M>
void require_passes() {
    const NodeCheck check = check_node<M>(draw_number, {.schedules = 2, .rounds = 10});
    CHECK_MESSAGE(check.passed, check.text);
}

struct ForgetsCount {
    using Command = int;
    void apply(int more) { sum += more, ++count; }
    std::string save() const { return std::to_string(sum); }
    void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }
    int sum = 0, count = 0;
};

class HidesCount {
 public:
    using Command = int;
    int apply(int more) { return (sum_ += more) / ++count_; }
    std::string save() const { return std::to_string(sum_); }
    void load(std::string_view bytes) { sum_ = std::stoi(std::string(bytes)); }

 private:
    int sum_ = 0, count_ = 0;
};

struct LoadsOnTop {
    using Command = int;
    void apply(int number) { all.push_back(number); }
    std::string save() const { return node::to_bytes(all); }
    void load(std::string_view bytes) {
        const auto saved = node::from_bytes<std::vector<int>>(bytes).value();
        all.insert(all.end(), saved.begin(), saved.end());
    }
    std::vector<int> all;
};

template <class Unit>
struct Stamps {
    using Command = int;
    void apply(int key) {
        seen[key] = std::chrono::time_point_cast<Unit>(std::chrono::system_clock::now());
    }
    std::map<int, std::chrono::sys_time<Unit>> seen;
};

struct RarelyRandom {
    static constexpr bool node_ignores_hash_order = true;
    using Command = int;
    static inline Random outside{1};
    void apply(int number) { is_lucky[number] = number > 40 && outside.one_in(4); }
    std::unordered_map<int, bool> is_lucky;
};

struct SavesLater {
    using Command = int;
    int apply(int more) { return sum += more; }
    auto save() const {
        return [this] { return std::to_string(sum); };
    }
    void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }
    int sum = 0;
};

struct SavesCopyLater : SavesLater {
    auto save() const {
        return [copy = sum] { return std::to_string(copy); };
    }
};

struct CountsBytes {
    using Command = std::string;
    void apply(const std::string& bytes) { count += bytes.size(); }
    std::size_t count = 0;
};

struct TakesAny {
    static constexpr bool node_ignores_hash_order = true;  // It breaks this promise.
    using Command = int;
    int apply(int number) {
        if (number < 40 || waiting.empty()) return waiting.insert(number), -1;
        return waiting.extract(waiting.begin()).value();
    }
    std::unordered_set<int> waiting;
};

class TakesAnyInPrivate {
 public:
    using Command = int;
    int apply(int number) { return inner_.apply(number); }
    std::string save() const { return node::to_bytes(inner_); }
    void load(std::string_view bytes) { inner_ = node::from_bytes<TakesAny>(bytes).value(); }

 private:
    TakesAny inner_;
};

struct HasCache {
    using Command = int;
    int apply(int number) {
        return sum += squares.try_emplace(number, number * number).first->second;
    }
    std::string save() const { return std::to_string(sum); }
    void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }
    bool operator==(const HasCache& other) const { return sum == other.sum; }
    int sum = 0;
    std::map<int, int> squares;
};

struct HasOddMembers {
    using Command = int;
    struct Base {
        int inherited = 0;
    };
    struct Derived : Base {
        int own = 0;
    };
    struct WithArray {
        int few[3] = {};
    };
    struct WithReference {
        int before = 0;
        std::ostream& log = std::clog;
    };
    struct WithLargeArray {
        char many[5000] = {};
    };
    int apply(int number) { return sum += number; }
    std::string save() const { return std::to_string(sum); }
    void load(std::string_view bytes) { sum = std::stoi(std::string(bytes)); }
    int sum = 0;
    std::unique_ptr<int> pointer = std::make_unique<int>();
    Derived derived;
    WithArray small;
    WithLargeArray large;
    WithReference logger;
};

/// It streams its state, and remembers the context of each number's last command.
template <bool saves_all>
struct Versions {
    using NodeState = NodeStateOffLoop;
    using Command = int;
    std::uint64_t apply(int number, const NodeApplyContext& context) {
        if (context.number <= std::exchange(latest, context.number)) throw ReplicaFault("it falls");
        return std::exchange(versions[number], context.number + context.term.value);
    }
    void save(std::ostream& out) const {
        out << (saves_all ? latest : 0) << '\n';
        for (const auto& [number, version] : versions) out << number << ' ' << version << '\n';
    }
    void load(std::istream& in) {
        versions.clear();
        in >> latest;
        for (int number = 0; in >> number;) in >> versions[number];
    }
    std::uint64_t latest = 0;
    std::map<int, std::uint64_t> versions;
};

/// Its keys expire, so it goes by the time of the log, unless it has the mistake of a clock.
template <bool loads_all, bool reads_clock = false>
struct Leases {
    using Command = int;
    using WallClock = std::chrono::system_clock;
    bool apply(int key, const NodeApplyContext& context) {
        return deadlines.insert_or_assign(key % 8, context.time + 20ms * key).second;
    }
    std::optional<WallClock::time_point> next_timer() const {
        std::optional<WallClock::time_point> first;
        for (const auto& [key, deadline] : deadlines)
            first = std::min(first.value_or(deadline), deadline);
        return first;
    }
    void on_timer(const NodeApplyContext& context) {
        std::erase_if(deadlines, [&](const auto& lease) { return lease.second <= context.time; });
        last_expiry = reads_clock ? WallClock::now() : context.time;
        ++fired;
    }
    std::string save() const { return node::to_bytes(std::pair(deadlines, last_expiry)); }
    void load(std::string_view bytes) {
        std::tie(deadlines, last_expiry) =
            node::from_bytes<std::pair<decltype(deadlines), WallClock::time_point>>(bytes).value();
        if (!loads_all) last_expiry = {};
    }
    static inline int fired = 0;
    std::map<int, WallClock::time_point> deadlines;
    WallClock::time_point last_expiry;
};

Subject locks() {
    return make_subject<Locks>(draw_lock_command, [] { return std::make_shared<Locks>(); });
}

RunResult require_lawful(const Schedule& schedule) {
    RunResult result = run_schedule(locks(), schedule);
    if (!result.law.empty()) FAIL(shrink_and_describe(locks(), schedule, result, 10s));
    return result;
}

}  // namespace

TEST_CASE("disks_that_go_back_in_time") {
    std::size_t told = 0;
    for (std::uint64_t seed = 1; seed <= 60; ++seed)
        told += require_lawful(draw_rollback_schedule(seed))
                    .reached.count("a disk that went back in time");
    CHECK(told >= 20);
}

TEST_CASE("schedules") {
    const NodeCheck check = check_node<Locks>(draw_lock_command, {.schedules = 200});
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("schedules_with_a_load") {
    for (std::uint64_t seed = 1; seed <= 25; ++seed) require_lawful(draw_loaded_schedule(seed));
}

TEST_CASE("five_replicas_overload_the_cluster_together") {
    // A slow disk, and costly commands over long links.
    for (const std::uint64_t seed : {20261228000428u, 20261228000833u}) {
        const Schedule schedule = draw_loaded_schedule(seed);
        const Load& load = schedule.loads.front();
        REQUIRE((schedule.setup.initial_members == 5 && load.replicas.empty()));
        REQUIRE(load.per_second() > 9 * load.capacity(schedule.setup.bandwidths));
        require_lawful(schedule);
    }
}

TEST_CASE("notices_a_cluster_that_is_too_slow") {
    Schedule schedule{1, draw_loaded_schedule(1).setup, {}, {{.cost = 1ms}}};
    schedule.loads.front().set_rate(100, 10min);
    schedule.setup.initial_members = 1;
    schedule.setup.bandwidths = {};
    schedule.setup.tuning.in_flight_max = schedule.setup.tuning.batch_bytes = 1;
    schedule.setup.disk_latency = 100ms;
    const std::string law = run_schedule(locks(), schedule).law;
    CHECK_MESSAGE((law == "throughput returns" || law == "answers keep coming"), law);
}

TEST_CASE("same_seed_same_trace") {
    std::set<std::uint64_t> traces;
    for (std::uint64_t seed = 1; seed <= 12; ++seed) {
        const RunResult first = run_schedule(locks(), draw_schedule(seed), true);
        const RunResult second = run_schedule(locks(), draw_schedule(seed), true);
        CHECK(first.trace == second.trace);
        CHECK(first.story == second.story);
        traces.insert(first.trace);
    }
    CHECK(traces.size() == 12);
}

TEST_CASE("report_of_a_schedule") {
    // Only the cluster gets to see it, and only once a replica loads a snapshot.
    const NodeCheck check = check_node<HidesCount>(draw_number, {.rounds = 0});
    REQUIRE_FALSE(check.passed);
    CHECK_MESSAGE(
        check.text.starts_with("Invariant violated: all replicas return the same results"),
        check.text);
    CHECK(check.text.find("LITTLE_RAFT_SEED=") != check.text.npos);
    CHECK_MESSAGE(std::count(check.text.begin(), check.text.end(), '\n') < 15, check.text);
}

TEST_CASE("finds_a_missing_member") {
    const std::string text =
        report_on<ForgetsCount>("because a member is missing from save() or load().");
    CHECK_MESSAGE(text.find("member 2 of the state machine has the values 1 and 0") != text.npos,
                  text);
    report_on<HidesCount>("because a member is missing from save() or load();");
    report_on<Versions<false>>("because a member is missing from save() or load().");
    report_on<LoadsOnTop>("load() keeps part of the previous state");
}

TEST_CASE("finds_clocks_and_random_numbers") {
    report_on<Stamps<std::chrono::nanoseconds>>("a clock");
    report_on<Stamps<std::chrono::seconds>>("a clock");
    // By chance, it may first show where a snapshot was loaded.
    for (int attempt = 0; attempt < 8; ++attempt) report_on<RarelyRandom>("a random number");
}

TEST_CASE("finds_a_save_that_reads_the_machine_later") {
    report_on<SavesLater>("because the function that save() returns reads the state machine");
    require_passes<SavesCopyLater>();
}

TEST_CASE("drives_timers") {
    report_on<Leases<true, true>>("a clock");
    report_on<Leases<false>>("because a member is missing from save() or load().");
    const NodeCheck check = check_node<Leases<true>>(draw_number, {.schedules = 10, .rounds = 0});
    CHECK_MESSAGE(check.passed, check.text);
    CHECK(Leases<true>::fired > 0);
}

TEST_CASE("passes_large_commands") {
    auto draw = [](Random& random) { return std::string(random.one_in(4) ? 2'000'000 : 1, 'x'); };
    const NodeCheck check = check_node<CountsBytes>(draw, {.schedules = 1, .rounds = 0});
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("finds_hash_order") {
    report_on<TakesAny>("because apply depends on the order of an unordered container");
    report_on<TakesAnyInPrivate>("because apply depends on the order of an unordered container");
}

TEST_CASE("passes_correct_machines") {
    require_passes<HasCache>();
    require_passes<HasOddMembers>();
    require_passes<Versions<true>>();
    require_passes<Leases<true>>();
    const NodeCheck check =
        check_node(draw_lock_command, {.schedules = 2, .rounds = 0}, Locks{{{1, 1}}});
    CHECK_MESSAGE(check.passed, check.text);
    const NodeCheck by_default = check_node<Locks>(draw_lock_command);
    CHECK_MESSAGE(by_default.passed, by_default.text);
#ifdef LITTLE_RAFT_RAPIDCHECK
    CHECK(check_node<HasCache>(rc::gen::inRange(0, 50), {.schedules = 2}).passed);
    CHECK_FALSE(check_node<TakesAny>(rc::gen::inRange(0, 100)).passed);
#endif
}
