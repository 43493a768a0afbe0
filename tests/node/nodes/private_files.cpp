// Other users cannot reach a database, and no backup is written into it.
#include <sys/stat.h>

#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;

bool is_private(const fs::path& directory) {
    const fs::perms shared = fs::perms::group_all | fs::perms::others_all;
    return (fs::status(directory).permissions() & shared) == fs::perms::none;
}

/// A replica with a snapshot, in a directory that is open to all users.
struct Exposed {
    Scratch scratch;
    NodeOptions first = sole_voter(scratch);
    fs::path directory = first.directory;
    mode_t old_mask = umask(022);
    std::atomic<int> exposed = 0;  ///< Checkpoints that others could have opened.
    /// It takes no care of modes, as most databases.
    const Journal machine{.after_checkpoint = [this](const Journal& journal, const fs::path& made) {
        if (!is_private(made.parent_path()) || !is_private(journal.path.parent_path())) ++exposed;
    }};

    Exposed() {
        fs::create_directory(directory);
        Node<Journal> node(first, machine);
        write_first_snapshot(node, first.snapshot_every, [&] { node.submit("a").get(); });
        first.snapshot_every = 0;
    }
    ~Exposed() { umask(old_mask); }

    /// The database and its checkpoints. This leaves out kept/, which holds only log segments, and
    /// exists only if the disk thread retired a segment before the loop released its entries.
    std::vector<fs::path> database_directories() const {
        std::vector<fs::path> found;
        for (const auto& entry : fs::directory_iterator(directory))
            if (entry.is_directory() && entry.path().filename() != "kept") found.push_back(entry);
        REQUIRE(found.size() >= 2);  // The database and a checkpoint.
        return found;
    }
    void check_private() const {
        for (const fs::path& path : database_directories()) CHECK_MESSAGE(is_private(path), path);
        if (fs::exists(directory / "kept")) CHECK(is_private(directory / "kept"));
        CHECK(exposed == 0);
    }
};

}  // namespace

TEST_CASE("database_is_private") {
    Exposed replica;
    replica.check_private();
    CHECK_MESSAGE(!is_private(replica.directory), "the operator's directory keeps its mode");

    for (const fs::path& path : replica.database_directories())
        fs::permissions(path, fs::perms(0755));  // As version 0.2.0 left them.
    const std::string backup = replica.scratch.path + "/backup";
    Node<Journal>(replica.first, replica.machine).backup(backup).get();
    replica.check_private();

    NodeOptions alone = replica.first;
    alone.alone = true;
    Node<Journal>::recover(alone, replica.machine);
    replica.check_private();

    NodeOptions restore = joining(replica.scratch, 2);
    restore.join = false;
    restore.restore = backup;
    Node<Journal>::recover(restore, replica.machine);
    CHECK(is_private(restore.directory));
}

TEST_CASE("backup_stays_out_of_the_database") {
    Exposed replica;
    Node<Journal> node(replica.first, replica.machine);
    node.submit("a").get();
    const fs::path link = fs::path(replica.scratch.path) / "link";
    for (const fs::path& inside : replica.database_directories()) {
        fs::create_directory(inside / "deeper");
        fs::create_directory_symlink(inside / "deeper", link);
        for (const fs::path& target :
             {inside / "x", inside / "deeper/x", link / "x", link / "../x", inside / "../x"}) {
            CHECK_MESSAGE(error_of(node.backup(target)) == NodeError::refused, target);
            CHECK(!fs::exists(target));
        }
        fs::remove(link);
        fs::remove(inside / "deeper");
    }
}
