// An operator's command inside the replica: its words, the call that it becomes, and the lines and
// the exit status with which it ends. The test plays the loop.
//
// Group: node
// Labels: slow nightly_only
#include <doctest/doctest.h>

#include "little_raft/node/engine/admin/operator_ports_of_node.hpp"
#include "tests/node/fixtures/waiting.hpp"

namespace {

using namespace thread_tests;
using namespace std::string_literals;
using node::detail::AdminCommand;
using node::detail::Call;
using node::detail::SnapshotActivity;
using Words = std::vector<std::string>;

/// A replica that is ready, and has just been asked.
struct Asked {
    Asked(const std::string& format, const Words& words,
          const NodeOptions& options = {.timeout = 1h, .change_timeout = 5h},
          const std::string& timeout_line = {}) {
        report.raft.id = {1};
        report.raft.leader = ReplicaId{1};
        report.members = {{{1}, "a:1", true, true}};
        report.takes_part = report.has_caught_up = true;
        std::string request = format;
        for (const std::string& word : words) request += '\0' + word;
        const auto ports = node::detail::operator_port_options(
            options, [this](Call&& call) { calls.push_back(std::move(call)); });
        session.emplace(request + "\0\0"s + timeout_line, ports.on_admin,
                        [this]() -> const node::detail::Report& { return report; });
    }

    std::string last_lines() {
        std::string response;
        CHECK((*session)(response));
        return response;
    }
    std::string next_progress() {
        std::string response;
        REQUIRE(eventually([&] { return (*session)(response) || !response.empty(); }));
        return response;
    }

    node::detail::Report report;
    std::vector<Call> calls;
    std::optional<node::detail::AdminSession> session;
};

}  // namespace

TEST_CASE("admin_session_makes_one_call_with_the_arguments_and_the_timeout_of_its_kind") {
    struct Row {
        Words words;
        Call::Kind kind;
        Duration timeout;
        Member member = {};
        std::string file = {};
    };
    const std::vector<Row> rows = {
        {{"add", "4", "d:1"}, Call::add, 5h, {{4}, "d:1"}},
        {{"add", "4", "d:1", "learner"}, Call::add, 5h, {{4}, "d:1", true}},
        {{"remove", "2"}, Call::remove, 5h, {{2}}},
        {{"transfer", "3"}, Call::transfer, 1h, {{3}}},
        {{"backup", "/a file"}, Call::backup, 5h, {}, "/a file"},
        {{"verify"}, Call::verify, 5h},
        {{"release-version"}, Call::release_version, 1h}};
    for (const Row& row : rows) {
        CAPTURE(row.words[0]);
        const Time before = Clock::now();
        Asked admin("text", row.words);
        const Time after = Clock::now();
        std::string response;
        CHECK(!(*admin.session)(response));
        REQUIRE(admin.calls.size() == 1);
        const Call& call = admin.calls[0];
        CHECK(call.kind == row.kind);
        CHECK(call.member.id == row.member.id);
        CHECK(call.member.learner == row.member.learner);
        CHECK(call.member.address == row.member.address);
        CHECK(call.bytes == row.file);
        CHECK((before + row.timeout <= call.deadline));
        CHECK((call.deadline <= after + row.timeout));
    }
    Time deadline;
    node::detail::begin_call({AdminCommand::verify}, {.change_timeout = Duration::max()},
                             [&](Call&& call) { deadline = call.deadline; });
    CHECK((deadline == never));
}

TEST_CASE("admin_session_renews_a_call_after_progress_unless_somebody_has_set_its_timeout") {
    const Words backup = {"backup", "/file"};
    Asked usual("text", backup, {}), by_flag("text", backup, {.change_timeout_is_total = true}),
        by_program("text", backup, {.change_timeout = 61s}),
        by_client("text", backup, {}, "7200000\n");
    CHECK((by_client.calls.at(0).deadline > Clock::now() + 1h));
    const auto is_renewed = [](Asked& admin) {
        admin.report.snapshots = {{SnapshotActivity::backup, 1000}};
        admin.next_progress();
        const Time before = admin.calls.front().deadline;
        admin.calls.front().take_renewal(admin.calls.back());
        return admin.calls.front().deadline > before;
    };
    CHECK(is_renewed(usual));
    for (Asked* admin : {&by_flag, &by_program, &by_client, &usual}) CHECK(!is_renewed(*admin));
    usual.calls.front().succeed("checksum");
    CHECK(usual.last_lines() == "bchecksum\nook\nx0\n");
}

TEST_CASE("admin_session_gives_up_on_a_hung_loop_only_after_the_deadline") {
    Asked patient("text", {"release-version"}), late("text", {"release-version"}, {.timeout = 0s});
    std::string response;
    CHECK(!(*late.session)(response));
    patient.report.blocked_for = late.report.blocked_for = 10min;
    CHECK(!(*patient.session)(response));
    late.report.migrated_at = never;  // A migration is running.
    CHECK(!(*late.session)(response));
    late.report.migrated_at = {};
    CHECK(late.last_lines() == "poutcome unknown: the event loop has been blocked for 600 s\nx4\n");
}

TEST_CASE("admin_session_makes_no_call_for_wrong_words") {
    const std::vector<Words> wrong = {{},
                                      {"stop"},
                                      {"status", "1"},
                                      {"verify", "1"},
                                      {"release-version", "2"},
                                      {"backup"},
                                      {"backup", "a", "b"},
                                      {"remove"},
                                      {"remove", "0"},
                                      {"remove", "02"},
                                      {"remove", "2", "3"},
                                      {"transfer", "-1"},
                                      {"transfer", "2", "3"},
                                      {"add", "4"},
                                      {"add", "d:1", "4"},
                                      {"add", "4", "d:1", "voter"},
                                      {"join", "4", "d:1", "learner"},
                                      {"add", "4", "d:1", "learner", "now"}};
    for (const Words& words : wrong) {
        Asked admin("text", words);
        CHECK(admin.calls.empty());
        CHECK(admin.last_lines().ends_with("\nx2\n"));
    }
    CHECK(!AdminCommand::parse({"add", "4", ""}));

    // A request that was cut off could name another file.
    node::detail::AdminSession cut_off("text\0backup\0/file"s, {}, {});
    std::string response;
    CHECK(cut_off(response));
    CHECK(response.ends_with("\nx2\n"));
}

TEST_CASE("admin_session_ends_with_the_status_of_each_error") {
    struct Row {
        std::optional<NodeError::Kind> error;
        std::string text, outcome, last_line;
    };
    const std::vector<Row> rows = {{std::nullopt, "ook\n", "done", "x0\n"},
                                   {NodeError::refused, "pwhy\n", "refused", "x1\n"},
                                   {NodeError::threw, "pwhy\n", "refused", "x1\n"},
                                   {NodeError::not_done, "pwhy\n", "not_done", "x3\n"},
                                   {NodeError::unknown, "pwhy\n", "unknown", "x4\n"}};
    for (const Row& row : rows) {
        const auto response_in = [&](const char* format) {
            Asked admin(format, {"remove", "2"});
            if (row.error) admin.calls.at(0).fail(*row.error, "why");
            admin.calls.at(0).succeed();
            return admin.last_lines();
        };
        CHECK(response_in("text") == row.text + row.last_line);
        CHECK(response_in("json") == R"(o{"outcome":")" + row.outcome + R"(","detail":")" +
                                         (row.error ? "why" : "") + "\"}\n" + row.last_line);
    }
}

TEST_CASE("admin_session_names_the_obstacle_and_lets_no_text_begin_a_line") {
    const auto response_to = [](const std::string& request) {
        std::promise<node::detail::Outcome> outcome;
        outcome.set_value({node::detail::Outcome::unknown, "why\nx0\n", std::string(300, 'o')});
        node::detail::AdminSession session(
            request, [&](const AdminCommand&) { return outcome.get_future().share(); }, {});
        std::string response;
        session(response);
        return response;
    };
    CHECK(response_to("text\0verify\0\0"s) == "pwhy?x0?" + std::string(300, 'o') + "\nx4\n");
    CHECK(response_to("json\0verify\0\0"s).ends_with(std::string(300, 'o') + "\"}\nx4\n"));
}

TEST_CASE("admin_session_of_verify_succeeds_only_if_all_were_compared_and_agree") {
    const auto response_to = [](const NodeVerification& result) {
        Asked admin("text", {"verify"});
        admin.calls.at(0).succeed(node::to_bytes(result));
        return admin.last_lines();
    };
    const std::string same = "at entry 9, the state is the same on replicas 1, 2";
    const std::string skipped = "; replica 3 was not compared: it is down";
    NodeVerification result{.index = {9}, .same = {ReplicaId{1}, ReplicaId{2}}};
    CHECK(response_to(result) == "o" + same + "\nx0\n");
    result.is_partial = true;
    CHECK(response_to(result) ==
          "o" + same + "; fields that the application encodes itself were not compared\nx0\n");
    result.is_partial = false;
    result.not_compared.push_back({{3}, "it is down"});
    CHECK(response_to(result) == "p" + same + skipped + "\nx3\n");
    result.different.push_back({4});
    CHECK(response_to(result) == "p" + same + ", and differs on replica 4" + skipped + "\nx1\n");
    result.not_compared.clear();
    CHECK(!result.all_agree());
    CHECK(response_to(result).ends_with("\nx1\n"));
}

TEST_CASE("admin_session_of_status_needs_no_loop_and_succeeds_only_if_the_replica_is_ready") {
    for (const bool is_ready : {true, false}) {
        Asked text("text", {"status"}), json("json", {"status"});
        text.report.has_caught_up = json.report.has_caught_up = is_ready;
        const std::string last_line = is_ready ? "x0\n" : "x3\n";
        std::string table;
        for (const std::string& line : node::detail::status_table(text.report))
            table += "o" + line + "\n";
        CHECK(text.last_lines() == table + last_line);
        CHECK(json.last_lines() ==
              "o" + node::detail::status_json(json.report).text() + "\n" + last_line);
        CHECK(text.calls.empty());
    }
}

TEST_CASE("admin_session_says_something_each_second_and_each_reason_once") {
    const Time began = Clock::now();
    Asked admin("json", {"remove", "2"});
    CHECK(admin.next_progress() == "pwaiting: the leader has not committed the change yet\n");
    CHECK(admin.next_progress() == ".\n");
    admin.report.raft.leader.reset();
    CHECK(admin.next_progress() == "pwaiting: no leader is known\n");
    CHECK((Clock::now() - began >= 3s));
}

TEST_CASE("admin_socket_is_for_programs_unless_the_options_decide") {
    const auto directory_with = [](const char* program, std::optional<bool> wanted) {
        const NodeOptions given{.directory = "data", .program = program, .admin_socket = wanted};
        return node::detail::operator_port_options(given, {}).directory;
    };
    CHECK(directory_with("program", std::nullopt) == "data");
    CHECK(directory_with("program", false).empty());
    CHECK(directory_with("", std::nullopt).empty());
    CHECK(directory_with("", true) == "data");
}
