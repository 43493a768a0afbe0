// A database that is kept after a crash has nothing beyond its position, whichever operation the
// crash has hit. Otherwise the replay would repeat a timer.
#include "little_raft/node/engine/state/database.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

/// Each effect is a durable file. Its name is its number, with a "+" if it stores the position.
struct Site : SimulatedProcess {
    explicit Site(bool its_timers_store_position, std::uint64_t seed = 1)
        : SimulatedProcess(seed), timers_store_position(its_timers_store_position) {
        make_directory("/data");
    }

    static std::uint64_t position() {
        std::uint64_t number = 0;
        for (const std::string& name : SimulatedDisk::list(directory))
            if (name.ends_with('+')) number = std::max<std::uint64_t>(number, std::stoul(name));
        return number;
    }
    static NodeApplyContext context_of(std::uint64_t number) { return {number, {1}, "cluster"}; }
    static std::size_t effects() { return SimulatedDisk::list(directory).size(); }

    void open() {
        const auto position_as_text = [] {
            return position() == 0 ? "" : context_of(position()).position();
        };
        database.emplace(DatabaseCalls{[this](const std::string&) { calls += '<'; },
                                       SimulatedDisk::make_directories, position_as_text,
                                       [this] { calls += '>'; }},
                         directory);
        database->track_timers();
        database->open("cluster");
    }
    void reopen() {
        database.reset();
        volume.faults = {};
        restart();
        open();
    }

    static void write_effect(bool stores_position) {
        const std::string path =
            fmt::format("{}/{}{}", directory, effects() + 1, stores_position ? "+" : "");
        SimulatedDisk::File(path, O_WRONLY | O_CREAT).sync();
        SimulatedDisk::File(directory, O_RDONLY).sync();
    }
    void fire_timer(bool throws = false) {
        database->run_timer(context_of(effects() + 1), [&] {
            write_effect(timers_store_position);
            if (throws) throw std::runtime_error("on_timer fails");
        });
    }

    void work() {
        open();
        for (int round = 0; round < 2; ++round) {
            if (round > 0) database->discard();
            write_effect(/*stores_position=*/true);
            fire_timer();
            fire_timer();
            write_effect(/*stores_position=*/true);
        }
    }

    /// False: all work was done before that operation.
    bool crashes_at(std::uint64_t operation, bool loses_power) {
        volume.faults.operations_until_crash = operation;
        volume.faults.crash = [this, loses_power] { crash(loses_power); };
        try {
            work();
        } catch (const std::runtime_error&) {
            REQUIRE(!is_alive());
        }
        return !is_alive();
    }

    static constexpr const char* directory = "/data/state";
    bool timers_store_position;
    std::string calls;  ///< "<" for each open, and ">" for each close.
    std::optional<Database<SimulatedDisk>> database;
};

}  // namespace

TEST_CASE("database_has_nothing_beyond_its_position_after_a_crash") {
    for (std::uint64_t seed = 0; seed < 16; ++seed) {
        const bool timers_store_position = seed % 2 == 0, loses_power = seed >= 2;
        for (std::uint64_t operation = 1;; ++operation) {
            INFO("seed ", seed, ", operation ", operation);
            Site site(timers_store_position, testing::mix(seed, operation));
            if (!site.crashes_at(operation, loses_power)) break;
            site.reopen();
            REQUIRE(site.effects() == site.position());
        }
    }
}

TEST_CASE("database_is_rebuilt_only_if_a_timer_may_lack_its_position") {
    Site site(/*its_timers_store_position=*/true);
    site.work();
    std::size_t kept = 0;
    SUBCASE("all timers have stored it") { kept = 4; }
    SUBCASE("a later timer has not") {
        site.timers_store_position = false;
        site.fire_timer();
    }
    SUBCASE("the first timer after a start has thrown") {
        site.reopen();
        site.timers_store_position = false;
        CHECK_THROWS(site.fire_timer(/*throws=*/true));
    }
    SUBCASE("the mark is missing") { SimulatedDisk::remove("/data/state.timers"); }
    site.reopen();
    CHECK(site.effects() == kept);
}

TEST_CASE("database_passes_timers_without_position_on_to_its_checkpoints") {
    Site site(/*its_timers_store_position=*/false);
    site.open();
    const auto has_such_timers = [&] {
        return site.database->checkpoint("/data/checkpoint").has_timers_without_position;
    };
    CHECK(!has_such_timers());
    site.fire_timer();
    CHECK(has_such_timers());
    DrivenMachine leader(site, "/leader");
    leader.storage.write_snapshot({});
    for (const bool has_them : {false, true}) {
        site.database->restore(leader.storage.open_snapshot(), {{}, {}, {}, has_them},
                               ignore_bytes);
        CHECK(has_such_timers() == has_them);
    }
    site.database.reset();
    CHECK(site.calls == "<><><>");
}
