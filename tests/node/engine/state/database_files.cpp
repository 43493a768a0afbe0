// The files beside an on-disk machine's database: the mark of its timers, and the answers of
// idempotency keys. Also when a start keeps the database, and when it replaces the database.
#include "little_raft/node/engine/state/answer_file.hpp"
#include "little_raft/node/engine/state/database.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

/// The database is one file, which holds its position.
struct Stored : SimulatedProcess {
    Stored() { make_directory("/data"); }

    void store(const std::string& position) {
        SimulatedDisk::make_directories("/data/state");
        SimulatedDisk::File(file, O_WRONLY | O_CREAT | O_TRUNC).write(position + " ");
    }
    static std::string position() {
        if (!SimulatedDisk::exists(file)) return "";
        const std::string text = SimulatedDisk::File(file, O_RDONLY).read_all();
        return text.substr(0, text.size() - 1);
    }
    Database<SimulatedDisk>& start(bool has_timers) {
        database.emplace(DatabaseCalls{[](const std::string&) {}, {}, position, [] {}},
                         "/data/state");
        if (has_timers) database->track_timers();
        return *database;
    }

    static constexpr const char* file = "/data/state/file";
    std::optional<Database<SimulatedDisk>> database;
};

struct Answered : SimulatedProcess {
    Answered() {
        make_directory("/data");
        start();
    }
    void start(bool writes = true, const std::string& cluster = "ours") {
        file.reset();
        table.emplace(Tuning{});
        file.emplace("/data", *table, log.logger()).begin(cluster, writes);
    }
    void add(const std::string& key) { table->add(key, {"answer " + key}); }
    /// The keys whose answers a new process finds.
    std::string found(const std::string& cluster = "ours") {
        start(true, cluster);
        std::string keys;
        for (const char* key : {"a", "b", "c", "d"})
            if (table->find_answer({{}, key})) keys += key;
        return keys;
    }

    RecordedLog log;
    std::optional<KeyTable> table;
    std::optional<AnswerFile<SimulatedDisk>> file;
};

}  // namespace

TEST_CASE("database_is_rebuilt_after_a_timer_that_stored_no_position") {
    for (const bool stores_position : {false, true}) {
        Stored site;
        site.start(true).open("ours");
        site.store("ours:1");
        CHECK(site.database->run_timer({2, {1}, "ours"}, [&] {
            if (stores_position) site.store("ours:2");
        }) == stores_position);
        site.start(true).open("ours");
        CHECK(site.position() == (stores_position ? "ours:2" : ""));
    }
}

TEST_CASE("database_marks_its_first_timer_in_doubt_after_each_replacement") {
    Stored site;
    const TimerMark<SimulatedDisk> mark("/data/state.timers");
    site.start(true).open("ours");
    for (int round = 0; round < 2; ++round) {
        CHECK((mark.read() == mark.covered && site.volume.find("/data")->is_durable()));
        site.database->run_timer({2, {1}, "ours"}, [&] {
            CHECK(site.volume.find("/data/state.timers")->durable == "n");
            site.store("ours:2");
        });
        site.volume.find("/data/state.timers")->sync();
        site.database->discard();
    }
    site.database->run_timer({2, {1}, "ours"}, [] {});
    site.database->discard();
    CHECK(mark.read() == mark.covered);
}

TEST_CASE("database_without_a_mark_is_rebuilt_unless_it_is_foreign_or_has_no_timers") {
    const auto is_kept = [](const std::string& position, bool has_timers) {
        Stored site;
        site.store(position);
        site.start(has_timers).open("ours");
        return SimulatedDisk::exists(site.file);
    };
    CHECK((!is_kept("ours:5", true) && !is_kept("", true)));
    CHECK((is_kept("other:5", true) && is_kept("ours:5", false)));
}

TEST_CASE("database_is_restored_unless_it_is_its_own_and_reaches_the_snapshot") {
    // The checkpoint has no files, so a restore fails for the lack of a position.
    const auto is_restored = [](const std::string& has, const DatabasePosition& needs,
                                bool has_timers_without_position = false) {
        Stored site;
        DrivenMachine leader(site, "/leader");
        leader.storage.write_snapshot({});
        site.store(has);
        try {
            site.start(false).open(leader.storage.open_snapshot(),
                                   {{}, needs, {}, has_timers_without_position}, "ours",
                                   ignore_bytes);
        } catch (const std::runtime_error& failure) {
            return contains(failure.what(), "another position");
        }
        CHECK(site.position() == has);
        return false;
    };
    CHECK((!is_restored("ours:5", {"ours", 5}) && !is_restored("ours:6", {"ours", 5})));
    CHECK((is_restored("ours:4", {"ours", 5}) && is_restored("", {"ours", 5})));
    CHECK((is_restored("old:5", {"old", 5}) && !is_restored("ours:4", {"old", 5})));
    CHECK(is_restored("ours:6", {"ours", 5}, true));
    for (const char* wrong : {"5", "ours:", "ours:0", "ours:x"})
        CHECK_THROWS(DatabasePosition::parse(wrong));
}

TEST_CASE("answer_file_goes_on_after_a_restart_for_its_own_cluster_only") {
    Answered site;
    site.add("a");
    site.start();
    site.add("b");
    site.start(/*writes=*/false);
    site.add("c");
    CHECK((site.found() == "ab" && site.found("other") == ""));
    site.add("d");
    CHECK((site.found("other") == "d" && site.log.lines.empty()));
    site.file.reset();
    CHECK(!site.table->on_answer);
}

TEST_CASE("answer_file_is_cut_at_a_damaged_record") {
    Answered site;
    for (const char* key : {"a", "b", "c"}) site.add(key);
    std::string& bytes = site.volume.find("/data/answers")->visible;
    bytes.at(bytes.find("answer b")) = 'A';
    CHECK(site.found() == "a");
    site.add("d");
    CHECK((site.found() == "ad" && site.log.count("torn or damaged") == 1));
}

TEST_CASE("answer_file_loses_only_the_answers_that_it_cannot_write") {
    Answered site;
    site.add("a");
    site.volume.faults.capacity = site.volume.bytes_used() + 3;
    for (const char* key : {"b", "c"}) site.add(key);
    site.volume.faults.capacity.reset();
    SUBCASE("there is room again") {
        site.add("d");
        site.volume.faults.operations_until_error = 1;
        site.add("e");
        CHECK((site.found() == "ad" && site.log.count("will not survive") == 2));
    }
    SUBCASE("the file was removed to make room") {
        SimulatedDisk::remove("/data/answers");
        site.add("d");
        CHECK(site.found() == "d");
    }
}
