// Other users cannot reach a database, and no backup is written into it.
#include <sys/stat.h>

#include <fstream>

#include "tests/node/fixtures/nodes.hpp"

namespace {

using namespace node_tests;
namespace fs = std::filesystem;

bool is_private(const fs::path& directory) {
    const fs::perms shared = fs::perms::group_all | fs::perms::others_all;
    return (fs::status(directory).permissions() & shared) == fs::perms::none;
}

/// It takes no care of modes, as most databases.
struct Careless {
    using NodeState = NodeStateOnDisk;
    using Command = int;

    void open(const fs::path& directory) { file = directory / "position"; }
    void close() {}
    std::string position() const {
        std::string text;
        std::ifstream(file) >> text;
        return text;
    }
    void apply(int, const NodeApplyContext& context) { std::ofstream(file) << context.position(); }
    void checkpoint(const fs::path& directory) const {
        if (!is_private(directory.parent_path()) || !is_private(file.parent_path())) ++exposed;
        fs::create_directory(directory);
        std::ofstream(directory / "position") << position();
    }

    static inline std::atomic<int> exposed = 0;  ///< Checkpoints that others could have opened.
    fs::path file;
};

/// A replica with a snapshot, in a directory that is open to all users.
struct Exposed {
    Scratch scratch;
    NodeOptions first = sole_voter(scratch);
    fs::path directory = first.directory;
    mode_t old_mask = umask(022);

    Exposed() {
        fs::create_directory(directory);
        Node<Careless> node(first);
        write_first_snapshot(node, first.snapshot_every, [&] { node.submit(1).get(); });
        first.snapshot_every = 0;
    }
    ~Exposed() { umask(old_mask); }

    std::vector<fs::path> subdirectories() const {
        std::vector<fs::path> found;
        for (const auto& entry : fs::directory_iterator(directory))
            if (entry.is_directory()) found.push_back(entry);
        REQUIRE(found.size() >= 2);  // The database and a checkpoint.
        return found;
    }
    void check_private() const {
        for (const fs::path& path : subdirectories()) CHECK_MESSAGE(is_private(path), path);
        CHECK(Careless::exposed == 0);
    }
};

}  // namespace

TEST_CASE("database_is_private") {
    Exposed replica;
    replica.check_private();
    CHECK_MESSAGE(!is_private(replica.directory), "the operator's directory keeps its mode");

    for (const fs::path& path : replica.subdirectories())
        fs::permissions(path, fs::perms(0755));  // As version 0.2.0 left them.
    const std::string backup = replica.scratch.path + "/backup";
    Node<Careless>(replica.first).backup(backup).get();
    replica.check_private();

    NodeOptions alone = replica.first;
    alone.alone = true;
    Node<Careless>::recover(alone);
    replica.check_private();

    NodeOptions restore = joining(replica.scratch, 2);
    restore.join = false;
    restore.restore = backup;
    Node<Careless>::recover(restore);
    CHECK(is_private(restore.directory));
}

TEST_CASE("backup_stays_out_of_the_database") {
    Exposed replica;
    Node<Careless> node(replica.first);
    node.submit(1).get();
    const fs::path link = fs::path(replica.scratch.path) / "link";
    for (const fs::path& inside : replica.subdirectories()) {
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
