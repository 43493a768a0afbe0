// Files and directories of the real system: which failures are reported, who may read what is
// made, and where a backup may go.
//
// Group: node
// Labels: slow nightly_only
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <functional>

#include "little_raft/node/storage/backup_target.hpp"
#include "little_raft/node/storage/directory_owner.hpp"
#include "little_raft/node/storage/files.hpp"
#include "little_raft/node/storage/permissions.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/support/partial_calls.hpp"

namespace {

namespace fs = std::filesystem;
namespace parts = little_raft::node::detail;
using little_raft::node::DiskError, little_raft::node::detail::File;
using parts::PosixDisk;
using Names = std::vector<std::string>;

void write_file(const std::string& path, std::string_view bytes = "") {
    File(path, O_WRONLY | O_CREAT).write(bytes);
}

/// Of the DiskError that `work` throws; -1 if it throws none.
int error_code_of(const std::function<void()>& work) {
    try {
        work();
    } catch (const DiskError& error) {
        return error.code;
    }
    return -1;
}

bool others_have_rights(const fs::path& path) {
    const fs::perms shared = fs::perms::group_all | fs::perms::others_all;
    return (fs::status(path).permissions() & shared) != fs::perms::none;
}

/// While this lives, new files get the modes that their maker asks for.
struct NoMask {
    ~NoMask() { umask(before); }
    mode_t before = umask(0);
};

thread_local int error_of_write_back = 0;

}  // namespace

/// Replaces the system's function in this program, because no real disk fails on request.
extern "C" int sync_file_range(int file, off64_t offset, off64_t size, unsigned flags) {
    if (error_of_write_back == 0)
        return static_cast<int>(::syscall(SYS_sync_file_range, file, offset, size, flags));
    errno = error_of_write_back;
    return -1;
}

TEST_CASE("real_file_reads_and_writes_at_its_offsets") {
    Scratch scratch;
    File file(scratch.path + "/file", O_RDWR | O_CREAT);
    file.write("abc");
    file.write("def");
    file.seek(1);
    file.write("B");
    CHECK(file.read_all() == "aBcdef");
    std::string piece = "????";
    CHECK(file.read(4, piece) == 2);
    CHECK(piece == "ef??");
    CHECK(file.read(6, piece) == 0);
    file.truncate(2);
    CHECK(file.read_all() == "aB");
    CHECK((fcntl(file.descriptor(), F_GETFD) & FD_CLOEXEC) != 0);
}

TEST_CASE("real_file_reports_each_call_that_the_system_refuses") {
    Scratch scratch;
    const std::string path = scratch.path + "/file";
    CHECK(error_code_of([&] { File(path, O_RDONLY).size(); }) == ENOENT);
    CHECK(error_code_of([&] { PosixDisk::rename(path, path + "2"); }) == ENOENT);
    write_file(path, "abc");
    File unusable(path, O_PATH);
    CHECK(error_code_of([&] { unusable.read_all(); }) == EBADF);
    CHECK(error_code_of([&] { unusable.write("x"); }) == EBADF);
    CHECK(error_code_of([&] { unusable.sync(); }) == EBADF);
    CHECK(error_code_of([&] { unusable.sync_data(); }) == EBADF);
    CHECK(error_code_of([&] { unusable.truncate(0); }) == EBADF);
    CHECK(error_code_of([&] { unusable.write_back(0, 3); }) == -1);  // No write was lost.
    CHECK_THROWS_AS(PosixDisk::make_directories(path + "/below"), DiskError);
    CHECK(error_code_of([&] {
              PosixDisk::remove_tree(scratch.path + "/" + std::string(300, 'x'));
          }) == ENAMETOOLONG);
}

TEST_CASE("real_file_reports_a_write_that_fails_on_its_way_to_the_disk") {
    Scratch scratch;
    File file(scratch.path + "/file", O_WRONLY | O_CREAT);
    file.write("abc");
    for (const int error : {EIO, ENOSPC, EDQUOT, ENOSYS, 0}) {
        error_of_write_back = error;
        const bool is_lost = error != ENOSYS && error != 0;
        CHECK(error_code_of([&] { file.write_back(0, 3); }) == (is_lost ? error : -1));
    }
}

TEST_CASE("real_file_knows_whether_its_path_still_leads_to_it") {
    Scratch scratch;
    const std::string directory = scratch.path + "/data", path = directory + "/file";
    fs::create_directory(directory);
    const File file(path, O_WRONLY | O_CREAT);
    const auto code = [&] { return error_code_of([&] { file.require_in_place(); }); };
    CHECK(code() == -1);
    fs::remove(path);
    CHECK(code() == 0);
    write_file(path);
    CHECK(code() == 0);
    fs::remove_all(directory);
    write_file(directory);
    CHECK(code() == ENOTDIR);
}

TEST_CASE("real_file_is_emptied_only_if_it_is_deleted") {
    Scratch scratch;
    const std::string path = scratch.path + "/file", link = scratch.path + "/link";
    constexpr std::uint64_t size = 3 * parts::disk_step_bytes;
    write_file(path);
    fs::resize_file(path, size);
    fs::create_hard_link(path, link);
    File file(path, O_RDONLY);
    fs::remove(path);
    file.free_if_deleted();
    CHECK(fs::file_size(link) == size);
}

TEST_CASE("storage_lock_error") {
    Scratch scratch;
    CHECK_THROWS_AS(File(scratch.path, O_PATH).lock(), DiskError);  // It is not "in use".
}

TEST_CASE("real_directory_lock_waits_for_a_holder_that_is_about_to_end") {
    using little_raft::node::detail::BasicDirectoryLock;
    static std::optional<BasicDirectoryLock<PosixDisk>> held;
    struct ReleasingDisk : PosixDisk {
        static void sleep_for(little_raft::Duration) { held.reset(); }
    };
    const Scratch scratch;
    held.emplace(scratch.path);
    CHECK_NOTHROW(BasicDirectoryLock<ReleasingDisk>{scratch.path});
    CHECK(!held);
}

TEST_CASE("real_directory_stays_locked_without_its_lock_file") {
    using little_raft::node::detail::DirectoryLock;
    Scratch scratch;
    std::optional<DirectoryLock> held(scratch.path);
    CHECK(!File(scratch.path + "/lock", O_RDWR).lock(LOCK_SH));
    fs::remove(scratch.path + "/lock");
    CHECK_THROWS_WITH(DirectoryLock{scratch.path}, doctest::Contains("in use by another process"));
    held.reset();
    CHECK_NOTHROW(DirectoryLock{scratch.path});
}

TEST_CASE("real_disk_lists_and_removes_files_and_directories") {
    Scratch scratch;
    const std::string file = scratch.path + "/file", tree = scratch.path + "/tree";
    write_file(file, "abc");
    PosixDisk::make_directories(tree + "/branch");
    CHECK(PosixDisk::list(scratch.path) == Names{"file"});
    CHECK(PosixDisk::list_directories(scratch.path) == Names{"tree"});
    CHECK(PosixDisk::size_of(file) == 3);
    CHECK(PosixDisk::free_bytes(scratch.path).has_value() ==
          (fs::space(scratch.path).capacity > 0));
    CHECK(!PosixDisk::free_bytes(scratch.path + "/absent"));
    CHECK(PosixDisk::absolute("name") == (fs::current_path() / "name").string());
    for (int time = 0; time < 2; ++time) {
        PosixDisk::remove(file);
        PosixDisk::remove_tree(tree);
        CHECK(fs::is_empty(scratch.path));
    }
}

TEST_CASE("real_disk_removes_a_tree_that_is_read_only") {
    Scratch scratch;
    constexpr uid_t nobody = 65534;
    fs::permissions(scratch.path, fs::perms::all);
    const auto user = static_cast<uid_t>(::setfsuid(nobody));  // Modes do not restrict root.
    const std::string tree = scratch.path + "/tree";
    if (std::error_code unreachable; fs::create_directories(tree + "/branch/leaf", unreachable)) {
        fs::permissions(tree + "/branch", fs::perms::owner_read | fs::perms::owner_exec);
        CHECK_NOTHROW(PosixDisk::remove_tree(tree));
    }
    ::setfsuid(user);
    CHECK(fs::is_empty(scratch.path));
}

TEST_CASE("real_disk_makes_files_and_directories_private") {
    const NoMask no_mask;
    Scratch scratch;
    const std::string made = scratch.path + "/made", given = scratch.path + "/given";
    fs::create_directory(given);
    for (const std::string& directory : {made, given}) PosixDisk::make_directories(directory);
    write_file(given + "/file");
    CHECK(!others_have_rights(made));
    CHECK(others_have_rights(given));
    CHECK(!others_have_rights(given + "/file"));
    parts::make_private<PosixDisk>(given);
    CHECK(!others_have_rights(given));
}

TEST_CASE("real_disk_hides_a_directory_while_a_database_makes_it") {
    const NoMask no_mask;
    Scratch scratch;
    const std::string directory = scratch.path + "/checkpoint";
    parts::make_privately<PosixDisk>(directory, [](const std::string&) {});
    CHECK(fs::is_empty(scratch.path));
    parts::make_privately<PosixDisk>(directory, [&](const std::string& path) {
        CHECK(fs::path(path).parent_path() == directory + ".tmp");
        CHECK(!others_have_rights(directory + ".tmp"));
        fs::create_directory(path);
        write_file(path + "/table");
    });
    CHECK(PosixDisk::list_directories(scratch.path) == Names{"checkpoint"});
    CHECK(PosixDisk::list(directory) == Names{"table"});
    CHECK(!others_have_rights(directory));
}

TEST_CASE("backup_target_is_a_regular_file_outside_the_replica") {
    Scratch scratch;
    const std::string top = scratch.path + "/";
    for (const char* name : {"data/state/deep", "data/checkpoint-1", "data/mine", "checkpoint-2"})
        fs::create_directories(top + name);
    write_file(top + "old");
    fs::create_symlink("absent", top + "link");
    fs::create_symlink("old", top + "next.new");
    fs::create_directory_symlink("data/state/deep", top + "deep");
    REQUIRE(mkfifo((top + "pipe").c_str(), 0600) == 0);
    const std::pair<std::string, std::string> refusals[] = {
        {"new", ""},
        {"old", ""},
        {"checkpoint-2/file", ""},
        {"data/../file", ""},
        {"deep/../file", "must be written outside"},
        {"data/mine/file", "must be written outside"},
        {"data/not/there/file", "must be written outside"},
        {"data/file", "must be written outside"},
        {"data/state/file", "must be written outside"},
        {"deep/file", "must be written outside"},
        {"data/checkpoint-1/a", "must be written outside"},
        {"link", "is a symbolic link"},
        {"next", "next.new is a symbolic link"},
        {"checkpoint-2", "is a directory"},
        {"pipe", "is a pipe"}};
    for (const auto& [name, words] : refusals) {
        const std::string why =
            parts::refusal_of_backup<PosixDisk>({top + "first", top + name}, top + "data");
        const bool is_right = words.empty() ? why.empty() : why.find(words) != why.npos;
        const std::string context = name + ": " + why;
        CHECK_MESSAGE(is_right, context);
    }
}

TEST_CASE("backup_target_shares_room_only_on_the_same_volume") {
    const Scratch first, second;
    CHECK(parts::shares_room<PosixDisk>(first.path, second.path));
    CHECK(!parts::shares_room<PosixDisk>(first.path, "/proc"));
}

TEST_CASE("work_for_the_owner_of_a_directory_can_still_dump_core") {
    const Scratch scratch;
    if (chown(scratch.path.c_str(), 65534, 65534) != 0) return;  // Only root changes its user.
    const int before = prctl(PR_GET_DUMPABLE);
    {
        const parts::CreateFilesAsOwner as_owner(scratch.path);
        CHECK(prctl(PR_GET_DUMPABLE) == before);
    }
    CHECK(prctl(PR_GET_DUMPABLE) == before);
}

TEST_CASE("mapped_page_is_given_up_once_its_file_is_emptied") {
    Scratch scratch;
    File file(scratch.path + "/file", O_RDWR | O_CREAT);
    file.write("abcd");
    CHECK(!parts::MappedPage(File(file.path(), O_RDONLY)).is_usable());
    parts::MappedPage page(file);
    page.overwrite("AB");
    CHECK(file.read_all() == (page.is_usable() ? "ABcd" : "abcd"));  // Old kernels refuse.
    file.truncate(0);
    page.overwrite("XY");
    CHECK(!page.is_usable());
    file.seek(0);
    file.write("efgh");
    page.overwrite("XY");
    CHECK(file.read_all() == "efgh");
}

TEST_CASE("real_file_goes_on_after_short_and_interrupted_calls") {
    const std::string text = "0123456789abcdefghij";
    for (const std::size_t bytes_max : {1u, 3u, 19u}) {
        Scratch scratch;
        File file(scratch.path + "/file", O_RDWR | O_CREAT);
        const PartialCalls calls({bytes_max, EINTR, EINTR});
        file.write(text);
        file.write(text);
        CHECK(file.read_all() == text + text);
        std::string piece(12, '?');
        CHECK(file.read(5, std::span(piece).first(8)) == 8);
        CHECK(piece == "56789abc????");
        CHECK(file.read(30, piece) == 10);
        CHECK(piece == "abcdefghij??");
        CHECK(calls.has_cut());
    }
}

TEST_CASE("real_file_reports_a_failure_that_follows_a_short_call") {
    Scratch scratch;
    File file(scratch.path + "/file", O_RDWR | O_CREAT);
    file.write("0123456789");
    for (const bool writes : {false, true}) {
        const PartialCalls calls({.bytes_max = 3, .bytes_until_eio = 5});
        CHECK(error_code_of([&] { writes ? file.write("abcdef") : void(file.read_all()); }) == EIO);
    }
}
