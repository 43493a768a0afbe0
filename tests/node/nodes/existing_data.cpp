// Data that a cluster has before its first command, and databases with subdirectories.
#include "little_raft/node/storage/origin.hpp"
#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;
using Names = std::vector<std::string>;

NodeOptions without_members(const Scratch& scratch, std::uint64_t id) {
    NodeOptions made = joining(scratch, id);
    made.join = false;
    return made;
}

/// Its checkpoints have these subdirectories, of which one is empty.
Journal nested_journal() {
    Journal machine;
    machine.after_checkpoint = [](const Journal&, const fs::path& directory) {
        fs::create_directories(directory / "index/empty");
        std::ofstream(directory / "index/table") << "rows";
    };
    return machine;
}

void check_nested(Node<Journal>& node, const NodeOptions& options, const std::string& words) {
    CHECK(node.read(&Journal::words).get() == words);
    CHECK(fs::file_size(options.directory + "/state/index/table") == 4);
    CHECK(fs::is_directory(options.directory + "/state/index/empty"));
}

}  // namespace

TEST_CASE("added_replica_gets_the_initial_state") {
    Scratch scratch;
    NodeOptions founder = sole_voter(scratch);
    founder.snapshot_every = NodeOptions().snapshot_every;
    Node<Rows> first(founder, Rows{{"old"}}), second(joining(scratch, 2));
    first.submit("new").get();
    first.add({{2}, own_address(2)}).get();
    CHECK(second.read(&Rows::rows).get() == Names{"old", "new"});
}

TEST_CASE("addition_saves_nothing_if_snapshots_are_off") {
    NodeTestCluster<Length> nodes(cluster_of(1, no_snapshots));
    nodes[0].submit("abc").get();
    CHECK(sum_of(nodes[nodes.add()]) == 3);
    CHECK(nodes[0].status().raft.snapshot.index == Index{});
    CHECK(error_of(nodes[0].snapshot()) == NodeError::refused);
}

TEST_CASE("import_begins_a_cluster_in_memory") {
    Scratch scratch;
    const NodeOptions founder = without_members(scratch, 1);
    CHECK_THROWS_WITH(
        Node<Rows>::import_data(founder, [](Rows&) { throw std::runtime_error("no file"); }),
        "no file");
    CHECK_THROWS_WITH(Node<Rows>{founder}, doctest::Contains(founder.directory.c_str()));
    const auto fill = [](Rows& machine) { machine.rows = {"old"}; };
    CHECK_THROWS_AS(Node<Rows>::import_data(options(scratch, 1, 3), fill), std::invalid_argument);
    Node<Rows>::import_data(founder, fill);
    CHECK_THROWS_WITH(Node<Rows>::import_data(founder, fill),
                      doctest::Contains("there is already data"));
    Node<Rows>(founder).submit("new").get();
    Node<Rows> first(founder), second(joining(scratch, 2));
    first.add({{2}, own_address(2)}).get();
    for (Node<Rows>* node : {&first, &second})
        CHECK(node->read(&Rows::rows).get() == Names{"old", "new"});
}

TEST_CASE("import_begins_a_cluster_on_disk") {
    Scratch scratch;
    NodeOptions founder = without_members(scratch, 1);
    const auto fill = [](Journal& machine) { std::ofstream(machine.path) << "old:1 old\n"; };
    Node<Journal>::import_data(founder, nested_journal(), [&](Journal& machine) {
        fill(machine);
        machine.open(machine.path.parent_path());
    });
    Node<Journal> first(founder), second(joining(scratch, 2));
    first.submit("new").get();
    first.add({{2}, own_address(2)}).get();
    check_nested(second, joining(scratch, 2), "oldnew");
}

TEST_CASE("database_in_a_new_directory_is_refused_and_stays") {
    Scratch scratch;
    NodeOptions fresh = without_members(scratch, 2);
    std::function<void()> begin = [&] { Node<Journal>::recover(fresh); };
    const auto start = [&] { Node<Journal>{fresh}; };
    SUBCASE("a founder") {
        fresh.members = {{fresh.id, fresh.address}};
        begin = start;
    }
    SUBCASE("a replica that joins") {
        fresh.join = true;
        begin = start;
    }
    SUBCASE("--init") { fresh.init = fresh.join = true; }
    SUBCASE("--restore") {
        Node<Journal>(sole_voter(scratch)).backup(fresh.restore = scratch.path + "/backup").get();
    }
    SUBCASE("an import") {
        begin = [&] { Node<Journal>::import_data(fresh, [](Journal&) {}); };
    }
    const fs::path state = fs::path(fresh.directory) / "state";
    for (const char* name : {"table", "index/table"}) {
        fs::create_directories((state / name).parent_path());
        std::ofstream(state / name) << "rows";
        REQUIRE_THROWS_WITH(begin(), doctest::Contains("import_data"));
        CHECK(fs::file_size(state / name) == 4);
        CHECK(std::distance(fs::directory_iterator(fresh.directory), {}) == 1);
        fs::remove(state / name);
    }
    fs::remove(state / "index");
    CHECK_NOTHROW(begin());
}

TEST_CASE("database_that_is_placed_before_the_first_start_is_refused_and_stays") {
    Scratch scratch;
    const NodeOptions start = without_members(scratch, 2);
    NodeOptions creation = start;
    SUBCASE("after --init") {
        creation.init = true;
        creation.members = {{start.id, start.address}};
        Node<Journal>::recover(creation);
        Node<Journal>::recover(creation);
    }
    SUBCASE("after --restore") {
        creation.restore = scratch.path + "/backup";
        Node<Journal>(sole_voter(scratch)).backup(creation.restore).get();
        Node<Journal>::recover(creation);
    }
    SUBCASE("after an import") {
        Node<Journal>::import_data(creation, [](Journal&) {});
    }
    const fs::path table = fs::path(start.directory) / "state/table";
    fs::create_directories(table.parent_path());
    std::ofstream(table) << "rows";
    REQUIRE_THROWS_WITH(Node<Journal>{start}, doctest::Contains("import_data"));
    CHECK(fs::file_size(table) == 4);

    fs::remove(table);
    Node<Journal>(start).submit("own").get();
    NodeOptions replay = start;
    replay.replay = true;
    Node<Journal>::recover(replay);
    CHECK(Node<Journal>(start).read(&Journal::words).get() == "own");
}

TEST_CASE("database_that_is_placed_after_a_failed_first_start_is_refused") {
    Scratch scratch;
    const NodeOptions start = sole_voter(scratch);
    NodeOptions init = start, mistyped = start;
    init.init = true;
    mistyped.bind = "no address";
    SUBCASE("after --init") { Node<Journal>::recover(init); }
    SUBCASE("without --init") {}
    REQUIRE_THROWS_WITH(Node<Journal>{mistyped}, doctest::Contains("--bind"));
    fs::create_directories(start.directory + "/state/index");
    CHECK_THROWS_WITH(Node<Journal>{start}, doctest::Contains("import_data"));
}

TEST_CASE("first_start_is_durable_before_the_database_is_opened") {
    struct Watched : Journal {
        void open(const fs::path& directory) {
            using node::detail::Origin, node::detail::PosixDisk;
            CHECK(!Origin::read_from<PosixDisk>(directory.parent_path())->awaits_first_start);
            Journal::open(directory);
        }
    };
    Scratch scratch;
    Node<Watched>{sole_voter(scratch)};
}

TEST_CASE("directory_named_state_does_not_concern_a_machine_in_memory") {
    Scratch scratch;
    const NodeOptions founder = sole_voter(scratch);
    fs::create_directories(founder.directory + "/state/index");
    CHECK(Node<Rows>(founder).read(&Rows::rows).get().empty());
}

TEST_CASE("subdirectories_reach_new_replicas_and_backups") {
    Scratch scratch;
    NodeOptions restore = without_members(scratch, 3);
    {
        Node<Journal> first(sole_voter(scratch), nested_journal()), second(joining(scratch, 2));
        first.submit("a").get();
        first.add({{2}, own_address(2)}).get();
        check_nested(second, joining(scratch, 2), "a");
        first.backup(restore.restore = scratch.path + "/backup").get();
    }
    Node<Journal>::recover(restore, nested_journal());
    Node<Journal> restored(without_members(scratch, 3));
    check_nested(restored, restore, "a");
}

TEST_CASE("subdirectories_must_have_no_symbolic_links") {
    for (const char* target : {".", "../journal", "nowhere"}) {
        Scratch scratch;
        Journal machine;
        machine.after_checkpoint = [target](const Journal&, const fs::path& directory) {
            fs::create_directory(directory / "index");
            fs::create_symlink(target, directory / "index/link");
        };
        Node<Journal> node(sole_voter(scratch), machine);
        node.submit("a").get();
        CHECK_THROWS_WITH(node.snapshot().get(), doctest::Contains("contains a symbolic link"));
    }
}
