// What an operator is told about a directory that is empty, foreign, unreadable or unwritable.
#include <fstream>

#include "little_raft/node/cluster/membership/inspection.hpp"
#include "little_raft/node/engine/checks/divergence_file.hpp"
#include "little_raft/node/engine/state/answer_file.hpp"
#include "little_raft/node/engine/state/proposal.hpp"
#include "tests/node/fixtures/keys.hpp"
#include "tests/node/fixtures/nodes.hpp"
#include "tests/node/fixtures/snapshot_file.hpp"

namespace {

using namespace node_tests;
namespace fs = std::filesystem;
namespace parts = node::detail;
using Disk = parts::PosixDisk;
using ProposalLog = parts::Wal<node::detail::Proposal, Membership>;

/// The directory of a sole voter that has applied a command, and stopped.
struct UsedDirectory {
    UsedDirectory() { Node<Length>(start).submit("x").get(); }
    std::string inspect() const {
        return parts::Inspection<node::detail::Proposal, Disk>(start.directory).text();
    }

    Scratch scratch;
    NodeOptions start = sole_voter(scratch);
};

struct Warnings {
    std::vector<std::string> texts;
    node::detail::Logger log{[this](const node::Event& event) {
        if (event.level == node::Event::warning) texts.emplace_back(event.text);
    }};
};

/// Makes a log whose only batch has the right checksum.
void write_batch(const std::string& directory, const std::string& bytes) {
    node::detail::Segments segments(directory, 1 << 20, {}, [](std::uint64_t, std::string_view) {});
    segments.stage([&](std::string& batch) { batch += bytes; });
    segments.write_staged();
}

}  // namespace

TEST_CASE("directory_without_data_is_not_recovered") {
    Scratch scratch;
    for (const auto action : {&NodeOptions::inspect, &NodeOptions::replay, &NodeOptions::alone}) {
        NodeOptions recovery{.id = {1}, .directory = scratch.path};
        recovery.*action = true;
        CHECK_THROWS_WITH(Node<Length>::recover(recovery),
                          doctest::Contains(("there is no data in " + scratch.path).c_str()));
        CHECK(fs::is_empty(scratch.path));
    }
}

TEST_CASE("directory_with_the_log_of_another_replica_is_damaged") {
    const UsedDirectory own, other;
    CHECK(own.inspect().ends_with("damage: none\n"));
    fs::copy_file(node::detail::Origin::file_in<Disk>(other.start.directory).path,
                  node::detail::Origin::file_in<Disk>(own.start.directory).path,
                  fs::copy_options::overwrite_existing);
    CHECK(own.inspect().find("belongs to another replica") != std::string::npos);
}

TEST_CASE("directory_within_a_change_of_members_shows_both_halves") {
    const UsedDirectory used;
    const Membership joint{{{{1}, "a:1"}, {{2}, "b:1"}}, {{{1}, "a:1"}}};
    const node::detail::SnapshotFile<> snapshot(used.start.directory + "/snapshot");
    snapshot.write({{{1000}, {1000}}, node::SharedBytes(std::string("state")), joint});
    CHECK(fs::exists(snapshot.path()));
    CHECK(used.inspect().find("members: 1=a:1 2=b:1, changing from 1=a:1\n") != std::string::npos);
}

TEST_CASE("directory_with_a_snapshot_of_a_later_format_is_not_called_damaged") {
    Scratch scratch;
    const node::detail::SnapshotFile<> snapshot(scratch.path + "/snapshot");
    const std::string content = "little_raft kv snapshot 9\nstate";
    std::ofstream(snapshot.path()) << content << node::detail::sha256({content});
    CHECK_THROWS_WITH(snapshot.read(), doctest::Contains("is of another version of this program"));
    std::ofstream(snapshot.path()) << content << node::detail::sha256({"other content"});
    CHECK_THROWS_WITH(snapshot.read(), doctest::Contains("is damaged"));
}

TEST_CASE("directory_with_an_unreadable_batch_is_refused") {
    Scratch scratch;
    write_batch(scratch.path, "\xc1");
    CHECK_THROWS_WITH(ProposalLog(scratch.path, {}),
                      doctest::Contains("that this binary cannot read"));
}

TEST_CASE("directory_whose_log_has_a_gap_is_refused") {
    Scratch scratch;
    std::string batch;
    node::detail::Writer out(batch);
    node::detail::wire::put(out.number(/*term=*/1).number(/*has a vote=*/0), LogPosition{});
    out.number(/*first index=*/5).number(/*entries=*/0);
    write_batch(scratch.path, batch);
    CHECK_THROWS_WITH(ProposalLog(scratch.path, {}), doctest::Contains("is missing entries"));
}

TEST_CASE("directory_gets_no_entries_that_leave_a_gap") {
    Scratch scratch;
    CHECK_THROWS_WITH(ProposalLog(scratch.path, {}).write({.first = Index{2}, .entries = {{}}}),
                      doctest::Contains("are not contiguous with the log"));
    CHECK(ProposalLog(scratch.path, {}).load().entries.empty());
}

TEST_CASE("directory_with_damaged_alarms_says_what_to_do") {
    const UsedDirectory used;
    const std::string alarms = used.start.directory + "/divergences";
    std::ofstream(alarms) << "damage";
    CHECK_THROWS_WITH(Node<Length>(used.start), doctest::Contains("remove that file"));
    fs::remove(alarms);
    Node<Length> mended(used.start);
    CHECK(sum_of(mended) == 1);
}

TEST_CASE("directory_gets_the_alarms_once_it_can_be_written") {
    Scratch scratch;
    Warnings warnings;
    const std::string directory = scratch.path + "/late";
    parts::Divergences found({1}, {}), restored({1}, {});
    parts::DivergenceFile<Disk> file(directory, found, warnings.log);
    found.add({2}, {1}, {2}, false);
    const auto attempt = [&](Duration at) {
        REQUIRE(eventually([&] { return file.advance(Time(at)), file.is_idle(); }));
    };
    attempt(1h);
    attempt(2h);
    REQUIRE(warnings.texts.size() == 1);
    CHECK(warnings.texts[0].starts_with("the divergence alarms could not be stored yet"));

    fs::create_directory(directory);
    attempt(3h);
    const parts::DivergenceFile<Disk> reopened(directory, restored, {});
    CHECK(restored.all().size() == 1);
}

TEST_CASE("directory_gets_later_answers_once_it_can_be_written") {
    Scratch scratch;
    Warnings warnings;
    const std::string directory = scratch.path + "/late";
    std::optional<parts::AnswerFile<Disk>> file;
    parts::KeyTable table({}, parts::appending_to_file(file));
    file.emplace(directory, table, warnings.log).begin("cluster", /*writes=*/true);
    for (const char* key : {"a", "b"}) add_key(table, key, {"lost"});
    REQUIRE(warnings.texts.size() == 1);
    CHECK(warnings.texts[0].starts_with(
        "the results stored for idempotency keys will not survive a restart"));

    fs::create_directory(directory);
    add_key(table, "c", {"kept"});
    CHECK(node::detail::File(directory + "/answers", O_RDONLY).read_all().find("kept") !=
          std::string::npos);
}
