// What record_node, check_node_upgrade and check_node say of the releases of a machine.
#include <doctest/doctest.h>

#include "little_raft/node/testing/machine_checks/database_copy.hpp"
#include "little_raft/node/testing/records/known_members.hpp"
#include "little_raft/node/testing/records/record_format.hpp"
#include "releases.hpp"
#include "tests/support/paths.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::testing;
using namespace releases;
namespace internal = node::detail::simulation;

const fs::path records = test_paths::in_sources("tests/node/simulation");

void require_pass(const NodeCheck& check, const std::string& part = "") {
    CHECK_MESSAGE(check.passed, check.text);
    CHECK_MESSAGE(check.text.find(part) != check.text.npos, check.text);
}

using Parts = std::initializer_list<std::string_view>;

void require_report(const NodeCheck& check, Parts parts) {
    INFO(check.text);
    CHECK_FALSE(check.passed);
    for (const std::string_view part : parts)
        CHECK_MESSAGE(check.text.find(part) != check.text.npos, part);
}

/// The mistake lasts as long as this object.
struct WithMistake {
    explicit WithMistake(Mistake made) { mistake = made; }
    ~WithMistake() { mistake = Mistake::none; }
};

struct RecordFile {
    template <class M>
    void record(auto generator, const NodeRecordSettings& settings = {.rounds = 8}) const {
        require_pass(record_node<M>(generator, path, settings), "wrote ");
    }
    template <class M>
    void require_finding(Mistake made, Parts parts) const {
        const WithMistake scope(made);
        require_report(check_node_upgrade<M>(path), parts);
    }
    std::string read() const { return internal::read_whole_file(path); }
    void write(const std::string& text) const { std::ofstream(path, std::ios::binary) << text; }

    node::detail::TemporaryDirectory directory;
    fs::path path = directory.path() + "/release.golden";
};

template <class M>
void require_finding_of_check_node(auto generator, Mistake made, Parts parts) {
    const WithMistake scope(made);
    require_report(check_node<M>(generator, {.schedules = 0}), parts);
}

constexpr std::string_view changed_command = "because an old command behaves differently.";
constexpr std::string_view changed_snapshot = "because an old snapshot loads as a different state.";
constexpr std::string_view unequal_migration = "because the migration gives different results";

}  // namespace

// These files pin the format. The first release with record_node wrote them; never replace them.
TEST_CASE("reads_a_checked_in_record") {
    const NodeCheck check = check_node_upgrade<Ledger<>>(records / "ledger-1.golden");
    CHECK_MESSAGE(check.passed, check.text);
    const WithMistake scope(Mistake::changed_rule);
    require_report(check_node_upgrade<Ledger<>>(records / "ledger-1.golden"),
                   {changed_command,
                    "In the record, command 1 under version 1 returns {63, {1}, 0}. Now it returns "
                    "{61, {1}, 0}:\n   1  Deposit {1, 64, \"\"}\n"});
}

TEST_CASE("reads_a_checked_in_record_with_timers_and_an_upgrade") {
    const fs::path file = records / "reminders-2.golden";
    require_pass(check_node_upgrade<Reminders<2>>(file), "of version 2");
    const WithMistake scope(Mistake::changed_effect);
    require_report(check_node_upgrade<Reminders<2>>(file), {"the next timer"});
}

TEST_CASE("a_record_is_small_and_the_same_each_time") {
    const RecordFile first, second, other_seed;
    const fs::path& file = first.path;
    const NodeCheck check = record_node<OldLedger>(draw_old_command, file);
    CHECK_MESSAGE(check.passed, check.text);
    second.record<OldLedger>(draw_old_command, {});
    other_seed.record<OldLedger>(draw_old_command, {.seed = 2});
    CHECK(first.read() == second.read());
    CHECK(first.read() != other_seed.read());
    CHECK(first.read().size() < 50'000);
}

TEST_CASE("a_large_state_gets_fewer_snapshots") {
    struct Large {
        using Command = int;
        void apply(Command more) { bytes[static_cast<std::size_t>(more)] = 'y'; }
        std::string bytes;
    };
    const RecordFile file;
    const Large initial{std::string(30'000, 'x')};
    require_pass(record_node(draw_number, file.path, {.rounds = 2}, initial), " 4 snapshots");
    require_pass(check_node_upgrade(file.path, {}, initial));
    CHECK(file.read().size() < 2'000);
}

TEST_CASE("a_record_is_never_overwritten") {
    const RecordFile file;
    file.record<OldLedger>(draw_old_command, {.rounds = 2});
    const std::string text = file.read();
    require_pass(record_node<OldLedger>(draw_old_command, file.path, {.rounds = 2}), "already");
    require_report(record_node<Ledger<>>(draw_command, file.path, {.rounds = 2}),
                   {"the file already exists with different contents"});
    CHECK(file.read() == text);
}

TEST_CASE("a_record_with_other_texts_for_reports_is_the_same_record") {
    const RecordFile file;
    file.record<OldLedger>(draw_old_command, {.rounds = 2});
    internal::ReleaseRecord record = internal::RecordText::parse(file.read());
    record.lists.front().inputs.front().text = "#0 {1, 64}";
    file.write(internal::RecordText::of(record));
    require_pass(record_node<OldLedger>(draw_old_command, file.path, {.rounds = 2}), "already");
}

TEST_CASE("a_failed_recording_leaves_no_file") {
    const RecordFile file;
    require_report(record_node<OldLedger>(draw_old_command, file.path / "below", {.rounds = 1}),
                   {"release.golden/below", "No such file or directory"});
    require_report(record_node<OldLedger>(draw_old_command, file.path, {.rounds = 0}),
                   {"at least 1"});
    {
        const WithMistake scope(Mistake::random_migration);
        require_report(record_node<Ledger<>>(draw_command, file.path, {.rounds = 2}),
                       {"fails to replay its own record"});
    }
    const WithMistake scope(Mistake::new_exception);
    require_report(record_node<Meter<1>>(draw_number, file.path), {"Cannot record", "constraint"});
    CHECK(fs::is_empty(file.directory.path()));
}

TEST_CASE("a_record_survives_other_line_ends") {
    const RecordFile file;
    file.record<OldLedger>(draw_old_command, {.rounds = 2});
    std::string converted = "\xef\xbb\xbf";
    for (const char c : file.read()) converted += c == '\n' ? "\r\n" : std::string(1, c);
    file.write(converted);
    require_pass(record_node<OldLedger>(draw_old_command, file.path, {.rounds = 2}), "already");
    require_pass(check_node_upgrade<Ledger<>>(file.path));
    file.write(converted.substr(0, converted.size() - 2));
    require_pass(check_node_upgrade<Ledger<>>(file.path));
}

TEST_CASE("a_missing_or_damaged_record_is_named") {
    const RecordFile file;
    require_report(check_node_upgrade<OldLedger>(file.path), {file.path.c_str(), "No such file"});
    require_report(check_node_upgrade<OldLedger>(file.directory.path()), {"Is a directory"});
    file.record<OldLedger>(draw_old_command, {.rounds = 1});
    const std::string text = file.read();
    const auto require_refusal = [&](const std::string& contents, std::string_view why) {
        file.write(contents);
        require_report(check_node_upgrade<OldLedger>(file.path), {"Cannot read the record", why});
    };
    require_refusal("", "not written by record_node");
    require_refusal(std::string(9, '\0'), "not written by record_node");
    require_refusal("little_raft node record, format 2\n", "it has format 2");
    for (std::size_t at = text.find('\n') + 1; at + 1 < text.size(); at += 7) {
        require_refusal(text.substr(0, at), "it is damaged");
        require_refusal(std::string(text).erase(at, text[at] == '\n' ? 2 : 1), "it is damaged");
        require_refusal(std::string(text).replace(at, 1, text[at] < 'a' ? "z" : "A"), "damaged");
    }
    internal::ReleaseRecord record = internal::RecordText::parse(text);
    record.lists.front().snapshots.front().files["../outside"] = "";
    require_refusal(internal::RecordText::of(record), "its contents are invalid");
    record = internal::RecordText::parse(text);
    record.command.shape.front().children.push_back(1000);
    require_refusal(internal::RecordText::of(record), "its contents are invalid");
    require_refusal(internal::RecordText::of({}), "its contents are invalid");
}

TEST_CASE("compression_of_records") {
    Random random(1);
    for (std::size_t size = 0; size < 300; size += 1 + size / 8) {
        std::string bytes(size, '\0');
        for (char& byte : bytes) byte = random.one_in(9) ? '\xff' : '\0';
        CHECK(internal::expand_repetitions(internal::compress_repetitions(bytes)) == bytes);
    }
    for (const auto& [distance, length] : {std::pair(0U, 1U), {3U, 1U}, {1U, 1U << 30}}) {
        std::string bytes;
        node::detail::Writer(bytes).bytes("ab").number(distance).number(length);
        CHECK_FALSE(internal::expand_repetitions(bytes).has_value());
    }
}

TEST_CASE("new_members_of_answers_are_left_out_at_any_depth") {
    using Old = std::map<int, std::optional<std::variant<int, OldLedger::Deposit>>>;
    using New = std::map<long, std::optional<std::variant<long, Deposit, Audit>>>;
    const auto known = [](const New& answer) {
        return internal::KnownMembers::of(node::to_bytes(answer),
                                          node::detail::ShapeBuilder::shape_of<Old>());
    };
    CHECK(known({{1, Deposit{2, 3, "new"}}, {4, std::nullopt}, {5, 6L}}) ==
          node::to_bytes(Old{{1, OldLedger::Deposit{2, 3}}, {4, std::nullopt}, {5, 6}}));
    CHECK(known({{1, Audit{}}}) == node::to_bytes(New{{1, Audit{}}}));
}

TEST_CASE("upgrade_of_a_plain_machine") {
    const RecordFile file;
    file.record<OldLedger>(draw_old_command);
    require_pass(check_node_upgrade<OldLedger>(file.path), "snapshots of version 1");
    require_pass(check_node_upgrade<Ledger<>>(file.path), "8 migrations to version 2");
    require_pass(check_node_upgrade<Ledger<1, 3>>(file.path), "8 migrations to version 3");
    const auto finds = [&](Mistake made, Parts parts) {
        file.require_finding<Ledger<>>(made, parts);
    };
    finds(Mistake::changed_rule, {changed_command, "under version 1 returns {", "Now it returns"});
    finds(Mistake::changed_effect,
          {changed_command, "member 3 of the state machine has the values"});
    finds(Mistake::early_member,
          {changed_command, "member 4 of the state machine has the values 1 and 0"});
    finds(Mistake::changed_initial_state,
          {"a new state machine starts with a different state", "member 2"});
    finds(Mistake::new_exception, {changed_command, "Now it throws \"too much\""});
    finds(Mistake::lost_exception, {changed_command, "throws. Now it returns"});
    finds(Mistake::replica_fault, {changed_command, "A replica would stop at command", "(full)"});
    finds(Mistake::random_migration, {unequal_migration, "the upgrade to version 2"});
    finds(Mistake::migration_by_hash_order, {unequal_migration, "member 4"});
    finds(Mistake::migration_throws, {"fails during or after the migration", "too many accounts"});
    finds(Mistake::migration_throws_a_number,
          {"during or after the migration", "not a std::exception"});
}

TEST_CASE("upgrade_with_changed_types") {
    const RecordFile file;
    file.record<Adder<int>>(draw_number);
    require_report(check_node_upgrade<Adder<signed char>>(file.path),
                   {"an old command no longer decodes", "cannot read command"});
    require_report(check_node_upgrade<Adder<unsigned>>(file.path),
                   {"misread old commands", "was a signed integer but is now an unsigned integer"});
    require_report(check_node_upgrade<Adder<int, double>>(file.path), {"misread old snapshots"});
    require_report(check_node_upgrade<Adder<int, int, signed char>>(file.path),
                   {changed_command, "bytes that this program cannot decode"});
    require_report(check_node_upgrade<Meter<1>>(file.path), {"kept its state in memory"});

    using OtherAnswer = Adder<int, int, double>;
    require_report(check_node_upgrade<OtherAnswer>(file.path),
                   {"result type of apply has changed"});
    require_pass(check_node_upgrade<OtherAnswer>(file.path, {.compare_answers = false}));
    require_report(check_node_upgrade(file.path, {.compare_answers = false}, OtherAnswer{5}),
                   {"a new state machine starts with a different state"});
    require_report(check_node_upgrade<Adder<int, int, void>>(file.path), {"now returns void"});
}

TEST_CASE("answers_that_grow_at_their_end_gain_no_other_field") {
    const RecordFile file;
    file.record<Growing<WithoutFee>>(draw_number);
    for (const bool compares : {true, false}) {
        require_pass(check_node_upgrade<Growing<FeeAppended>>(file.path, {compares}));
        require_report(check_node_upgrade<Growing<FeeInserted>>(file.path, {compares}),
                       {"misread the results", "total was member 1"});
        require_report(
            check_node_upgrade<Growing<FeeInsertedAndTotalRenamed>>(file.path, {compares}),
            {"node_answers_grow_at_end", "Now it returns"});
    }
}

TEST_CASE("a_record_grows_until_the_timer_has_run") {
    const auto draw = [](Random&) { return 1; };
    const RecordFile brief, grown, limited;
    require_pass(record_node<Kettle>(draw, brief.path, {.rounds = 4}), "on_timer never ran");
    require_pass(check_node_upgrade<Kettle>(brief.path), "on_timer never ran");
    require_pass(check_node<Kettle>(draw, {.schedules = 0, .rounds = 4}), "on_timer never ran");

    grown.record<Kettle>(draw, {.rounds = 4, .changes_min = 5});
    const NodeCheck check = check_node_upgrade<Kettle>(grown.path);
    CHECK(check.text.find("Warning") == check.text.npos);
    REQUIRE(check.coverage.size() == 2);
    CHECK(check.coverage[1].name == "on_timer");
    CHECK(check.coverage[1].changed >= 5);

    require_pass(record_node<Kettle>(draw, limited.path, {.changes_min = 1000}),
                 "on_timer changed the state fewer than");
    CHECK(grown.read().size() < limited.read().size());
}

TEST_CASE("upgrade_that_drops_a_last_member") {
    const RecordFile used, unused;
    used.record<Till>([](Random& random) { return Payment{draw_number(random), "note"}; });
    require_report(check_node_upgrade<ShortTill<ShortPayment>>(used.path),
                   {"drop part of an old command", "does not have member 2 of releases::Payment"});
    require_report(check_node_upgrade<ShortTill<Payment>>(used.path),
                   {"drop part of an old snapshot", "does not have member 2 of releases::Till"});
    // A node also skips members that have their defaults.
    unused.record<Till>([](Random& random) { return Payment{draw_number(random)}; });
    require_pass(check_node_upgrade<ShortTill<ShortPayment>>(unused.path));
}

TEST_CASE("a_database_needs_the_members_that_dropped_versions_have_used") {
    const RecordFile file;
    const auto draw = [](Random& random, std::uint64_t version) {
        return Payment{draw_number(random), version == 1 ? "note" : ""};
    };
    file.record<Meter<2, 1, Payment>>(draw, {.rounds = 3});
    require_pass(check_node_upgrade<Meter<2, 2, Payment>>(file.path));
    require_report(check_node_upgrade<Meter<2, 2, ShortPayment>>(file.path),
                   {"drop part of an old command", "member 2 of releases::Payment"});
}

TEST_CASE("upgrade_that_reorders_saved_bytes") {
    const RecordFile ordered, unordered;
    ordered.record<PrivateJobs<std::deque<int>>>(draw_number);
    ordered.require_finding<PrivateJobs<std::deque<int>>>(
        Mistake::changed_order, {"behaves differently", "the same bytes in a different order"});
    using Unordered = PrivateJobs<std::unordered_set<int>>;
    unordered.record<Unordered>(draw_number, {});
    require_pass(check_node_upgrade<Unordered>(unordered.path));
    require_pass(check_node_upgrade<Unordered>(ordered.path));
}

TEST_CASE("upgrade_that_reorders_encoded_bytes") {
    using Plain = JobQueue<EncodedJobs<std::deque<int>>>;
    using InOrder = JobQueue<EncodedJobs<std::deque<int>, Equality::in_order>>;
    using InAnyOrder = JobQueue<EncodedJobs<std::deque<int>, Equality::in_any_order>>;
    using Unordered = JobQueue<EncodedJobs<std::unordered_set<int>>>;
    const RecordFile file;
    file.record<Plain>(draw_number);
    require_pass(check_node_upgrade<InOrder>(file.path));
    require_pass(check_node_upgrade<Unordered>(file.path));
    const WithMistake scope(Mistake::changed_order);
    require_report(check_node_upgrade<Plain>(file.path), {changed_command, "Now it returns"});
    require_report(check_node_upgrade<InOrder>(file.path), {changed_command, "Now it returns"});
    require_report(check_node_upgrade<Plain>(file.path, {.compare_answers = false}),
                   {"member 1 of the state machine has the values <encoded"});
    require_pass(check_node_upgrade<InAnyOrder>(file.path));
}

TEST_CASE("a_new_machine_needs_the_effects_of_dropped_migrations") {
    constexpr std::string_view cause = "because a new state machine is missing the effects";
    const RecordFile in_memory, on_disk;
    in_memory.record<Ledger<1, 3>>(draw_command, {.rounds = 1});
    require_pass(check_node_upgrade<Ledger<2, 3>>(in_memory.path));
    in_memory.require_finding<Ledger<2, 3>>(
        Mistake::starts_without_migration,
        {cause, "member 5 of the state machine has the values {2} and {}"});
    on_disk.record<Meter<2>>(draw_number, {.rounds = 1});
    require_pass(check_node_upgrade<Meter<2, 2>>(on_disk.path));
    on_disk.require_finding<Meter<2, 2>>(Mistake::starts_without_migration,
                                         {cause, "from a new state machine, it returns"});
}

TEST_CASE("a_recorded_upgrade_must_store_its_position") {
    const RecordFile file;
    file.record<Meter<2>>(draw_number, {.rounds = 2});
    file.require_finding<Meter<2>>(
        Mistake::migration_without_position,
        {"the migration does not store its position", "After the upgrade to version 2"});
}

TEST_CASE("reports_show_where_long_values_differ") {
    const RecordFile file;
    file.record<Histogram>(draw_number, {.rounds = 1});
    file.require_finding<Histogram>(Mistake::changed_rule, {"returns {", ", -1}. Now", ", -9}:"});
    file.require_finding<Histogram>(Mistake::changed_effect,
                                    {" characters]", "0, 9} and {0, ", "0, 1}:"});
}

TEST_CASE("upgrade_across_several_versions") {
    const RecordFile first, second;
    first.record<OldLedger>(draw_old_command, {.rounds = 1});
    second.record<Ledger<>>(draw_command);
    require_pass(check_node_upgrade<Ledger<1, 3>>(second.path), "of version 2, and 9 migrations");
    require_pass(check_node_upgrade<Ledger<2, 3>>(second.path), "of version 2, and 9 migrations");
    second.require_finding<Ledger<2, 3>>(Mistake::new_exception, {"under version 2 returns"});
    second.require_finding<Ledger<1, 3>>(Mistake::changed_rule, {"under version 1 returns"});
    require_report(check_node_upgrade<Ledger<2, 3>>(first.path),
                   {"it has dropped the rules", "The record has version 1", "node_version_min 2"});
    require_report(check_node_upgrade<OldLedger>(second.path), {"has a higher node_version"});
}

TEST_CASE("upgrade_with_own_bytes") {
    const RecordFile file;
    file.record<Tally<1>>(draw_number);
    require_pass(check_node_upgrade<Tally<2>>(file.path));
    file.require_finding<Tally<2>>(Mistake::changed_effect, {changed_command, "after command 1,"});
    file.require_finding<Tally<2>>(Mistake::misreads_old_format, {changed_snapshot});
    file.require_finding<Tally<2>>(Mistake::load_throws_a_number, {"not a std::exception"});
    const WithMistake scope(Mistake::load_throws_a_number);
    require_report(record_node<Tally<1>>(draw_number, RecordFile().path), {"not a std::exception"});
}

TEST_CASE("upgrade_with_timers_and_streams") {
    const RecordFile file;
    file.record<Reminders<1>>(draw_number);
    require_pass(check_node_upgrade<Reminders<2>>(file.path));
    const auto finds = [&](Mistake made, Parts parts) {
        file.require_finding<Reminders<2>>(made, parts);
    };
    finds(Mistake::changed_timer, {changed_command, "Now it leaves a timer that is due"});
    finds(Mistake::changed_effect, {"behaves differently", "the next timer", "different bytes"});
    finds(Mistake::refuses_old_format, {"an old snapshot no longer loads", "unknown format"});
    finds(Mistake::misreads_old_format, {"an old snapshot loads as a different state"});
    finds(Mistake::loads_on_top, {"keeps part of the previous state"});
}

TEST_CASE("upgrade_on_disk") {
    const RecordFile file;
    file.record<Meter<1>>(draw_number, {.rounds = 4});
    require_pass(check_node_upgrade<Meter<2>>(file.path), "4 migrations to version 2");
    const auto finds = [&](Mistake made, Parts parts) {
        file.require_finding<Meter<2>>(made, parts);
    };
    finds(Mistake::changed_rule, {changed_command, "command 1 under version 1 returns"});
    finds(Mistake::new_exception, {changed_command, "A replica would stop", "constraint"});
    finds(Mistake::refuses_old_format, {"an old snapshot no longer loads", "no such column"});
    finds(Mistake::misreads_old_format,
          {changed_snapshot, "starting from the snapshot after command"});
    finds(Mistake::loses_old_position, {changed_snapshot, "position() is '' instead of"});
    finds(Mistake::migration_throws, {"fails during or after the migration", "duplicate column"});
    finds(Mistake::migration_without_position, {"the migration does not store its position"});
    finds(Mistake::random_migration, {unequal_migration, "under version 2 returns"});
}

TEST_CASE("check_node_runs_every_version") {
    using Machine = Ledger<1, 3>;
    for (const NodeCheckSettings settings :
         {NodeCheckSettings{.schedules = 0, .rounds = 10}, {.schedules = 6, .rounds = 0}}) {
        Machine::commands_by_version.clear();
        require_pass(check_node<Machine>(draw_command, settings));
        CHECK(Machine::commands_by_version.size() == 3);
    }
    require_pass(check_node<Ledger<2, 3>>(draw_command, {.schedules = 2, .rounds = 0}));
    require_pass(check_node<Reminders<2>>(draw_number, {.schedules = 2, .rounds = 0}));
    require_pass(check_node<Meter<2>>(draw_number, {.rounds = 4}));
}

TEST_CASE("check_node_finds_mistakes_of_new_versions") {
    constexpr std::string_view upgrade = "the upgrade to version 2";
    require_finding_of_check_node<Ledger<>>(draw_command, Mistake::new_rule_is_random,
                                            {"a random number", upgrade});
    require_finding_of_check_node<Ledger<>>(draw_command, Mistake::migration_throws,
                                            {"on_node_upgrade throws", "too many accounts"});
    require_finding_of_check_node<Ledger<>>(draw_command, Mistake::migration_throws_a_number,
                                            {"on_node_upgrade throws", "not a std::exception"});
    require_finding_of_check_node<Ledger<>>(draw_command, Mistake::migration_reads_seconds,
                                            {"Replicas would diverge"});
    require_finding_of_check_node<Tally<2>>(draw_number, Mistake::unsaved_member,
                                            {"a member is missing from save()", upgrade});
    require_finding_of_check_node<Meter<2>>(draw_number, Mistake::migration_without_position,
                                            {"the position is not stored", upgrade});
}
