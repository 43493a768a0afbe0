// The system calls that the simulations replace. A child process writes to real files, and loses
// power at one sync after the other. This program is linked with tests/support/broken_disk.cpp.
//
// Labels: slow
#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>

#include "examples/addons/little_raft_file_storage.hpp"
#include "little_raft/node/storage/storage.hpp"
#include "little_raft/node/testing/common/temporary_directory.hpp"
#include "tests/support/broken_disk.hpp"

namespace {

namespace fs = std::filesystem;
using namespace little_raft;

struct Note {
    std::uint64_t id = 0;
    std::uint64_t get_id() const { return id; }
};
void fields(auto& bytes, Note& note) { bytes(note.id); }

/// A replica's directory that does not exist yet, in a directory that does not exist either.
class Site {
 public:
    const node::detail::TemporaryDirectory scratch;
    const fs::path control = scratch.path() + "/control";
    const fs::path data = scratch.path() + "/new/data";

    /// False: the power failed before `work` had ended, at this sync. With 0, it fails afterwards.
    bool run_until_power_fails(int last_sync, const std::function<void()>& work) {
        const pid_t child = fork();
        REQUIRE(child >= 0);
        if (child == 0) run_child(last_sync, work);
        int status = 0;
        REQUIRE(waitpid(child, &status, 0) == child);
        const bool has_ended = WIFEXITED(status) && WEXITSTATUS(status) == 0;
        REQUIRE((has_ended || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)));
        disk_.lose_power(0);
        return has_ended;
    }

 private:
    [[noreturn]] void run_child(int last_sync, const std::function<void()>& work) const {
        setenv("KV_BROKEN_DISK", data.c_str(), 1);
        setenv("KV_BROKEN_DISK_CONTROL", control.c_str(), 1);
        setenv("KV_BROKEN_DISK_LAST_SYNC", std::to_string(last_sync).c_str(), 1);
        try {
            work();
        } catch (const std::exception& failure) {
            std::fprintf(stderr, "%s\n", failure.what());
            _exit(1);
        }
        _exit(0);
    }

    kv_tests::BrokenDisk disk_{data, control, ""};
};

/// `write(site, acknowledged)` sets that number to each index that it has synced. `read(site)`
/// returns the last index that is there.
void check_each_sync(const auto& write, const auto& read) {
    void* shared = mmap(nullptr, sizeof(std::uint64_t), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    REQUIRE(shared != MAP_FAILED);
    std::uint64_t& acknowledged = *static_cast<std::uint64_t*>(shared);
    bool has_ended = false;
    for (int sync = 1; !has_ended; ++sync) {
        CAPTURE(sync);
        Site site;
        acknowledged = 0;
        has_ended = site.run_until_power_fails(sync, [&] { write(site, acknowledged); });
        REQUIRE(read(site) >= acknowledged);
        REQUIRE((!has_ended || (acknowledged > 0 && sync > 10)));
    }
    munmap(shared, sizeof(std::uint64_t));
}

std::uint64_t last_index_of(const auto& stored) {
    return stored.last_included.index.value + stored.entries.size();
}

using NodeStorage = node::DiskStorage<Note>;

/// Each segment holds a few batches.
node::StorageOptions options_at(const Site& site) {
    return {
        .directory = site.data, .id = {1}, .on_event = [](const auto&) {}, .segment_bytes = 20'000};
}

void write_node_storage(const Site& site, std::uint64_t& acknowledged) {
    NodeStorage storage(options_at(site), [] {});
    storage.enable_direct_appends();
    storage.save_vote({1}, {});
    for (std::uint64_t index = 1; index <= 12; ++index) {
        if (index == 9) {
            storage.write_snapshot({{{1}, {7}}, node::SharedBytes(std::string("state"))});
            storage.compact({{1}, {7}});
        }
        storage.append({index}, {{{1}, Note{index}}});
        storage.sync_and_wait();
        acknowledged = index;
    }
}

std::uint64_t read_node_storage(const Site& site) {
    NodeStorage storage(options_at(site), [] {});
    storage.refuse_missing_snapshot();
    return last_index_of(storage.load());
}

void write_file_storage(const Site& site, std::uint64_t& acknowledged) {
    Directory directory(site.data);
    FileStorage<Note>::create(directory);
    FileStorage<Note> storage(directory);
    storage.save_vote({1}, {});
    for (std::uint64_t index = 1; index <= 6; ++index) {
        if (index == 4) storage.compact({{1}, {2}});
        storage.append({index}, {{{1}, Note{index}}});
        if (!storage.sync()) throw std::runtime_error("a sync has failed");
        acknowledged = index;
    }
}

std::uint64_t read_file_storage(const Site& site) {
    Directory directory(site.data);
    if (directory.read("log").empty()) return 0;  // The power failed while it was created.
    return last_index_of(FileStorage<Note>(directory).load());
}

/// The file is durable, and its name is not.
void put(const fs::path& path, const std::string& text) {
    node::detail::File file(path, O_WRONLY | O_CREAT);
    file.write(text);
    file.sync();
}

/// The text of each file, and "/" for each directory.
std::map<std::string, std::string> contents_of(const fs::path& directory) {
    std::map<std::string, std::string> contents;
    for (const auto& entry : fs::recursive_directory_iterator(directory))
        contents[entry.path().lexically_relative(directory)] =
            entry.is_directory() ? "/" : node::detail::File(entry.path(), O_RDONLY).read_all();
    return contents;
}

void change_names(const fs::path& data) {
    put(data / "created", "c");
    put(data / "draft", "new");
    fs::rename(data / "draft", data / "replaced");
    fs::create_hard_link(data / "replaced", data / "linked");
    fs::remove(data / "removed");
    fs::remove_all(data / "tree");
    fs::create_directory(data / "made");
    put(data / "made/lost", "l");
    fs::rename(data / "moved", data / "renamed");
}

}  // namespace

TEST_CASE("storage_on_real_files_survives_a_power_loss_at_each_sync") {
    check_each_sync(write_node_storage, read_node_storage);
}

TEST_CASE("file_storage_on_real_files_survives_a_power_loss_at_each_sync") {
    check_each_sync(write_file_storage, read_file_storage);
}

TEST_CASE("broken_disk_undoes_names_until_their_directory_is_synced") {
    Site site;
    for (const char* name : {"tree", "moved"}) fs::create_directories(site.data / name);
    for (const char* name : {"replaced", "removed", "tree/leaf", "moved/kept"})
        put(site.data / name, "old");
    const auto before = contents_of(site.data);
    CHECK(site.run_until_power_fails(0, [&] { change_names(site.data); }));
    CHECK(contents_of(site.data) == before);

    CHECK(site.run_until_power_fails(0, [&] {
        change_names(site.data);
        node::detail::sync_directory(site.data);
    }));
    const decltype(before) after{{"created", "c"}, {"replaced", "new"}, {"linked", "new"},
                                 {"made", "/"},    {"renamed", "/"},    {"renamed/kept", "old"}};
    CHECK(contents_of(site.data) == after);
}

TEST_CASE("broken_disk_undoes_a_new_directory_until_its_parent_is_synced") {
    Site site;
    CHECK(site.run_until_power_fails(0, [&] {
        fs::create_directories(site.data);
        node::detail::sync_directory(site.data);
        node::detail::sync_directory(site.data.parent_path());
    }));
    CHECK(!exists(site.data.parent_path()));
}
