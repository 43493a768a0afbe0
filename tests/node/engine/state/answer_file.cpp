// The file beside a database that keeps the answers of idempotency keys across restarts.
#include "little_raft/node/engine/state/answer_file.hpp"

#include "tests/node/fixtures/keys.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

struct Answered : SimulatedProcess {
    Answered() {
        make_directory("/data");
        start();
    }
    void start(bool writes = true, const std::string& cluster = "ours") {
        file.reset();
        table.emplace(Tuning{}, appending_to_file(file));
        file.emplace("/data", *table, log.logger()).begin(cluster, writes);
    }
    void add(const std::string& key) { add_key(*table, key, {"answer " + key}); }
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

struct DiskOfFewKeys : SimulatedDisk {
    static Tuning tuning() { return {.keys_max = 3, .key_age_min = {}}; }
};

}  // namespace

TEST_CASE("answer_file_goes_on_after_a_restart_for_its_own_cluster_only") {
    Answered site;
    site.add("a");
    site.start();
    site.add("b");
    site.start(/*writes=*/false);
    site.add("c");
    CHECK(site.found() == "ab");
    CHECK(site.found("other") == "");
    site.add("d");
    CHECK(site.found("other") == "d");
    CHECK(site.log.lines.empty());
}

TEST_CASE("answer_file_brings_back_no_discarded_answer") {
    Answered site;
    site.add("a");
    SimulatedDisk::rename("/data/answers", "/data/answers.old");
    site.start();
    site.add("b");
    SUBCASE("while it runs") { site.file->discard(); }
    SUBCASE("before the cluster is known") {
        site.file.reset();
        site.table.emplace(Tuning{}, appending_to_file(site.file));
        site.file.emplace("/data", *site.table, site.log.logger()).discard();
        site.file->begin("ours", /*writes=*/true);
        CHECK(!site.table->find_answer({{}, "b"}));
    }
    site.add("c");
    CHECK(site.found() == "c");
}

TEST_CASE("answer_file_is_cut_at_a_damaged_record") {
    Answered site;
    for (const char* key : {"a", "b", "c"}) site.add(key);
    std::string& bytes = site.volume.find("/data/answers")->visible;
    bytes.at(bytes.find("answer b")) = 'A';
    CHECK(site.found() == "a");
    site.add("d");
    CHECK(site.found() == "ad");
    CHECK(site.log.count("torn or damaged") == 1);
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
        CHECK(site.found() == "ad");
        CHECK(site.log.count("will not survive") == 2);
    }
    SUBCASE("the file was removed to make room") {
        SimulatedDisk::remove("/data/answers");
        site.add("d");
        CHECK(site.found() == "d");
    }
}

TEST_CASE("answer_file_stays_bounded_and_keeps_the_latest_answers_however_often_it_restarts") {
    const Tuning tuning = DiskOfFewKeys::tuning();
    const auto key_of = [](std::size_t number) { return std::to_string(100 + number); };
    std::vector<std::uint64_t> bytes_without_restarts;
    for (const std::size_t answers_per_process : {100u, 1u, 2u, 5u, 7u}) {
        CAPTURE(answers_per_process);
        SimulatedProcess process;
        process.make_directory("/data");
        std::optional<KeyTable> table;
        std::optional<AnswerFile<DiskOfFewKeys>> file;
        std::vector<std::uint64_t> bytes;
        for (std::size_t count = 0; count < 40; ++count) {
            if (count % answers_per_process == 0) {
                file.reset();
                table.emplace(tuning, appending_to_file(file));
                file.emplace("/data", *table, Logger{}).begin("ours", true);
                for (std::size_t age = 1; age <= std::min(count, tuning.keys_max); ++age)
                    CHECK(table->find_answer({{}, key_of(count - age)}));
            }
            REQUIRE(add_key(*table, key_of(count), {"answer"}));
            bytes.push_back(SimulatedDisk::size_of("/data/answers"));
        }
        if (bytes_without_restarts.empty()) bytes_without_restarts = bytes;
        CHECK((bytes == bytes_without_restarts));
        CHECK(!std::is_sorted(bytes.begin(), bytes.end()));
    }
}

TEST_CASE("answer_file_keeps_the_answer_of_an_idle_client_beside_a_busy_client") {
    for (std::uint64_t busy_commands = 1; busy_commands < 40; ++busy_commands) {
        SimulatedProcess process;
        process.make_directory("/data");
        std::optional<AnswerFile<DiskOfFewKeys>> file;
        KeyTable table(DiskOfFewKeys::tuning(), appending_to_file(file));
        KeyTable restarted(DiskOfFewKeys::tuning());
        file.emplace("/data", table, Logger{}, AnswersOf::clients).begin("ours", true);
        add_key(table, "busy", {"answer"}, {}, 1);
        add_key(table, "idle", {"answer"}, {}, 1);
        for (std::uint64_t number = 2; number <= busy_commands; ++number)
            add_key(table, "busy", {"answer"}, {}, number);
        AnswerFile<DiskOfFewKeys>("/data", restarted, {}, AnswersOf::clients).begin("ours", false);
        CHECK(restarted.find_answer({{}, "idle", 1}));
        CHECK(restarted.find_answer({{}, "busy", busy_commands}));
        CHECK(SimulatedDisk::size_of("/data/client_answers") < 500);
    }
}
