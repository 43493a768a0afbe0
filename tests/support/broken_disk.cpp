// A disk that fails, hangs, or forgets at power loss what was not synced: a library for LD_PRELOAD,
// between a replica and the system. A process that is killed loses nothing that it had written, for
// the system still has it; only so is it seen whether it synced what it acknowledged.
//
// KV_BROKEN_DISK names the replica's directory, and KV_BROKEN_DISK_CONTROL another, in which
// - a file `fail` makes every sync fail with EIO, `fail_directories` those of directories alone;
// - a file `hang` makes every sync wait until it is removed;
// - the file `synced` lists what was synced, a path in each line, if it is there;
// - the file `direct` gets a line for each direct append, if it is there;
// - a file `no_direct` refuses direct appends, as many containers do;
// - a file `no_flags` ignores the flags of a direct append, and so does not sync it, as gVisor
// does;
// - the files `names.*` tell how to take back what was created, renamed or removed in a directory
//   since its last sync. The files and directories `gone.*` are what was removed;
// - the files `undo.*` tell how to take back what was written to a file since its last sync.
//   Each is a list of records, struct UndoRecord and the old bytes; broken_disk.hpp takes it back.
// KV_BROKEN_DISK_LAST_SYNC=N kills the process when it asks for its Nth sync.
// A direct append counts as a write and a sync.
#include "broken_disk.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdarg>
#include <cstdlib>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace {

using kv_tests::UndoRecord;

std::recursive_mutex mutex;

std::string setting(const char* name) {
    const char* value = std::getenv(name);
    return value ? value : "";
}

std::string in_control(const std::string& name) {
    return setting("KV_BROKEN_DISK_CONTROL") + "/" + name;
}

bool there(const char* name) { return access(in_control(name).c_str(), F_OK) == 0; }

/// The function that this library hides.
template <class Function>
Function* next(const char* name) {
    return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

std::string path_of(int fd) {
    char path[4096];
    ssize_t size = readlink(("/proc/self/fd/" + std::to_string(fd)).c_str(), path, sizeof path);
    return std::string(path, size > 0 ? static_cast<std::size_t>(size) : 0);
}

/// The journal of a file, for one of the replica's own; empty for any other. SQLite makes its index
/// of shared memory anew after a crash, so it never syncs that. Nor is the hint `synced` ever
/// synced.
std::string journal_of(int fd) {
    const std::string disk = setting("KV_BROKEN_DISK") + "/";
    std::string file = path_of(fd);
    if (disk == "/" || !file.starts_with(disk) || file.ends_with("-shm") ||
        file.ends_with("/synced"))
        return {};
    std::string name = kv_tests::journal_name(fd, "", AT_EMPTY_PATH);
    return name.empty() ? name : in_control(name);
}

void write_whole(int fd, const void* bytes, std::size_t size) {
    const char* from = static_cast<const char*>(bytes);
    while (size > 0) {
        long written = syscall(SYS_write, fd, from, size);
        if (written <= 0) std::abort();  // The tests' own disk is full: nothing would be shown.
        from += written;
        size -= static_cast<std::size_t>(written);
    }
}

/// Before the bytes from `offset` on are changed.
void remember(int fd, off_t offset, std::size_t count) {
    std::string journal = journal_of(fd);
    struct stat status;
    if (journal.empty() || fstat(fd, &status) != 0) return;
    off_t end = offset + static_cast<off_t>(count);
    off_t old_end = end < status.st_size ? end : status.st_size;
    std::vector<char> old(old_end > offset ? static_cast<std::size_t>(old_end - offset) : 0);
    // The file may be open for writing alone.
    int reader = open(("/proc/self/fd/" + std::to_string(fd)).c_str(), O_RDONLY | O_CLOEXEC);
    ssize_t read = old.empty() ? 0 : pread(reader, old.data(), old.size(), offset);
    close(reader);
    if (read != static_cast<ssize_t>(old.size())) std::abort();
    int out = open(journal.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    UndoRecord record{status.st_size, offset, static_cast<std::int64_t>(old.size())};
    write_whole(out, &record, sizeof record);
    write_whole(out, old.data(), old.size());
    close(out);
}

/// Without O_CREAT in the flags, it does nothing if the list is not there.
void add_line(const char* list, std::string line, int flags = 0) {
    int out = open(in_control(list).c_str(), O_WRONLY | O_APPEND | O_CLOEXEC | flags, 0644);
    if (out < 0) return;
    line += "\n";
    write_whole(out, line.data(), line.size());
    close(out);
}

// ----- Names -------------------------------------------------------------------------------------

/// A sanitizer creates the directory of its reports earlier, when most calls do not work yet.
bool is_initialized = false;
[[gnu::constructor]] void initialize() { is_initialized = true; }

/// A name in a directory. `journal` is empty unless a loss of power may take its changes back.
struct Name {
    std::string name, journal;
};

/// That is so within the replica's directory, for that directory, and for those around it. SQLite's
/// files are left out, because it complains of a second link.
Name find_name(const char* given) {
    namespace fs = std::filesystem;
    const fs::path path = fs::path(given).has_filename() ? given : fs::path(given).parent_path();
    const std::string name = path.filename();
    if (setting("KV_BROKEN_DISK").empty() || name.starts_with("raft.db")) return {};
    std::error_code absent;
    const fs::path parent = fs::canonical(fs::absolute(path, absent).parent_path(), absent);
    if (absent) return {};
    const std::string whole = parent / name / "";
    const std::string disk = fs::weakly_canonical(setting("KV_BROKEN_DISK"), absent) / "";
    if (!whole.starts_with(disk) && !disk.starts_with(whole)) return {};
    return {name, kv_tests::journal_name(AT_FDCWD, parent.c_str(), 0, S_IFDIR)};
}

/// 0 if there is no such file.
mode_t type_of(const char* path) {
    struct stat status;
    return lstat(path, &status) == 0 ? status.st_mode & S_IFMT : 0;
}

std::string new_link_name() {
    static int links = 0;
    return "gone." + std::to_string(getpid()) + "." + std::to_string(++links);
}

std::string to_record(const Name& name, const std::string& meaning) {
    return name.name + "/" + meaning + "/";
}

/// Before a name comes to mean another file, or none. Returns the record that takes this back.
std::string remember_name(const Name& name, const char* path) {
    if (name.journal.empty()) return {};
    if (type_of(path) == 0) return to_record(name, kv_tests::no_file);
    const std::string kept = new_link_name();
    const bool is_kept = type_of(path) == S_IFREG &&
                         linkat(AT_FDCWD, path, AT_FDCWD, in_control(kept).c_str(), 0) == 0;
    return is_kept ? to_record(name, kept) : "";
}

void add_change(const Name& name, const std::string& records) {
    if (!name.journal.empty() && !records.empty()) add_line(name.journal.c_str(), records, O_CREAT);
}

/// Runs `create`, which fails or changes no name if the path exists.
int create_name(const char* path, const auto& create) {
    const Name name = type_of(path) == 0 ? find_name(path) : Name{};
    if (name.journal.empty()) return create();
    std::lock_guard lock(mutex);
    add_change(name, to_record(name, kv_tests::no_file));
    return create();
}

/// The path that a call such as openat() means.
std::string path_at(int directory, const char* path) {
    if (directory == AT_FDCWD || path[0] == '/') return path;
    return "/proc/self/fd/" + std::to_string(directory) + "/" + path;
}

int rename_in_system(const char* from, const char* to) {
    static auto* const real = next<int(int, const char*, int, const char*)>("renameat");
    return real(AT_FDCWD, from, AT_FDCWD, to);
}

/// A directory cannot have a second link, so it is moved aside instead.
int remove_name(const char* path, int flags) {
    static auto* const real = next<int(int, const char*, int)>("unlinkat");
    const bool is_of_type = type_of(path) == (flags & AT_REMOVEDIR ? S_IFDIR : S_IFREG);
    const Name name = is_of_type ? find_name(path) : Name{};
    if (name.journal.empty()) return real(AT_FDCWD, path, flags);
    std::lock_guard lock(mutex);
    if (!(flags & AT_REMOVEDIR)) {
        add_change(name, remember_name(name, path));
    } else if (std::error_code unreadable; std::filesystem::is_empty(path, unreadable)) {
        const std::string kept = new_link_name();
        add_change(name, to_record(name, kept));
        if (rename_in_system(path, in_control(kept).c_str()) == 0) return 0;
    }
    return real(AT_FDCWD, path, flags);
}

/// A rename from one directory to another is durable at once.
int rename_name(const char* from, const char* to) {
    const Name old_name = find_name(from), new_name = find_name(to);
    if (old_name.journal.empty() || old_name.journal != new_name.journal)
        return rename_in_system(from, to);
    std::lock_guard lock(mutex);
    if (type_of(from) == S_IFREG)
        add_change(old_name, remember_name(old_name, from) + remember_name(new_name, to));
    if (type_of(from) == S_IFDIR)
        add_change(old_name, to_record(old_name, kv_tests::moved_to + new_name.name));
    return rename_in_system(from, to);
}

int open_file(const char* path, int flags, va_list more) {
    static auto* const real = next<int(const char*, int, ...)>("open64");
    const bool has_mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
    const mode_t mode = has_mode ? va_arg(more, mode_t) : 0;
    auto do_open = [&] { return real(path, flags, mode); };
    return flags & O_CREAT ? create_name(path, do_open) : do_open();
}

void on_directory_synced(int fd) {
    kv_tests::forget_names(in_control(""), kv_tests::journal_name(fd, "", AT_EMPTY_PATH, S_IFDIR));
}

// ----- Syncs and writes --------------------------------------------------------------------------

void count_sync() {
    static std::atomic<int> syncs = 0;
    const std::string last = setting("KV_BROKEN_DISK_LAST_SYNC");
    if (!last.empty() && std::to_string(++syncs) == last) std::raise(SIGKILL);
}

void wait_while_hung() {
    while (there("hang")) usleep(5'000);
}

int sync_file(long call, int fd) {
    count_sync();
    wait_while_hung();
    struct stat status;
    bool is_directory = fstat(fd, &status) == 0 && S_ISDIR(status.st_mode);
    if (there("fail") || (is_directory && there("fail_directories"))) {
        errno = EIO;
        return -1;
    }
    std::lock_guard lock(mutex);
    long result = syscall(call, fd);
    std::string journal = result == 0 ? journal_of(fd) : "";
    if (!journal.empty()) unlink(journal.c_str());
    if (result == 0 && is_directory) on_directory_synced(fd);
    if (result == 0) add_line("synced", path_of(fd));
    return static_cast<int>(result);
}

ssize_t write_at(int fd, const void* bytes, std::size_t count, off_t offset) {
    std::lock_guard lock(mutex);
    remember(fd, offset, count);
    return syscall(SYS_pwrite64, fd, bytes, count, offset);
}

int truncate_file(int fd, off_t size) {
    std::lock_guard lock(mutex);
    struct stat status;
    if (fstat(fd, &status) == 0 && size < status.st_size) {
        remember(fd, size, static_cast<std::size_t>(status.st_size - size));
    } else {
        remember(fd, size, 0);
    }
    return static_cast<int>(syscall(SYS_ftruncate, fd, size));
}

// ----- Direct appends ----------------------------------------------------------------------------

struct Append {
    long context;
    iocb request;
    std::string journal;
    off_t journal_size;  // Before this append.
};

/// Those that are under way, by their contexts.
std::map<long, Append>& appends() {
    static auto* const all = new std::map<long, Append>;  // Threads may outlast the statics.
    return *all;
}

long call_system(long number, long a, long b, long c, long d = 0, long e = 0, long f = 0) {
    static std::atomic<long (*)(long, ...)> real = nullptr;  // A guard would call syscall().
    if (!real) real = next<long(long, ...)>("syscall");
    return real.load()(number, a, b, c, d, e, f);
}

/// Without RWF_NOWAIT, so that the tests take this path on any file system.
long submit_to_system(Append& append) {
    append.request.aio_rw_flags &= ~RWF_NOWAIT;
    iocb* requests[] = {&append.request};
    return call_system(SYS_io_submit, append.context, 1, reinterpret_cast<long>(requests));
}

void* submit_when_mended(void* append) {
    wait_while_hung();
    std::lock_guard lock(mutex);
    if (submit_to_system(*static_cast<Append*>(append)) != 1) std::abort();
    return nullptr;
}

/// The bytes are written at once, and are durable only when the process has seen the append end.
long submit(long context, iocb request) {
    if (there("no_flags")) request.aio_rw_flags = 0;
    if (request.aio_nbytes == 0) {
        Append probe{context, request, {}, 0};
        return submit_to_system(probe);
    }
    if (!(request.aio_rw_flags & RWF_NOWAIT)) wait_while_hung();
    std::lock_guard lock(mutex);
    const int fd = static_cast<int>(request.aio_fildes);
    Append& append = appends()[context] = {context, request, journal_of(fd), 0};
    if (struct stat status; stat(append.journal.c_str(), &status) == 0)
        append.journal_size = status.st_size;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel's struct holds addresses as numbers.
    write_at(fd, reinterpret_cast<void*>(request.aio_buf), request.aio_nbytes, request.aio_offset);
    count_sync();
    if (!there("hang")) return submit_to_system(append);
    pthread_t thread;
    if (pthread_create(&thread, nullptr, submit_when_mended, &append) != 0) std::abort();
    pthread_detach(thread);
    return 1;
}

void on_append_ended(long context, io_event& event) {
    std::lock_guard lock(mutex);
    const Append& append = appends().at(context);
    if (!(append.request.aio_rw_flags & RWF_DSYNC)) return;
    if (there("fail")) event.res = -EIO;
    if (event.res < 0) return;
    std::error_code absent;
    const auto size = static_cast<std::uintmax_t>(append.journal_size);
    if (size == 0) std::filesystem::remove(append.journal, absent);
    if (size > 0) std::filesystem::resize_file(append.journal, size, absent);
    const std::string path = path_of(static_cast<int>(append.request.aio_fildes));
    for (const char* list : {"synced", "direct"}) add_line(list, path);
}

}  // namespace

// The system's headers may define these names inline, or as other names.
int open_by_name(const char* path, int flags, ...) __asm__("open");
int open64_by_name(const char* path, int flags, ...) __asm__("open64");

int open_by_name(const char* path, int flags, ...) {
    va_list more;
    va_start(more, flags);
    const int fd = open_file(path, flags, more);
    va_end(more);
    return fd;
}
int open64_by_name(const char* path, int flags, ...) __attribute__((alias("open")));

int open_in_directory(int directory, const char* path, int flags, ...) __asm__("openat");
int open64_in_directory(int directory, const char* path, int flags, ...) __asm__("openat64");

int open_in_directory(int directory, const char* path, int flags, ...) {
    static auto* const real = next<int(int, const char*, int, ...)>("openat64");
    va_list more;
    va_start(more, flags);
    const bool has_mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
    const int fd = has_mode ? open_file(path_at(directory, path).c_str(), flags, more)
                            : real(directory, path, flags);
    va_end(more);
    return fd;
}
int open64_in_directory(int directory, const char* path, int flags, ...)
    __attribute__((alias("openat")));

extern "C" {

long syscall(long number, ...) noexcept {
    va_list more;
    va_start(more, number);
    long given[6];
    for (long& argument : given) argument = va_arg(more, long);
    va_end(more);
    if (number == SYS_io_setup && there("no_direct")) {
        errno = ENOSYS;
        return -1;
    }
    // NOLINTBEGIN(performance-no-int-to-ptr): a system call takes addresses as numbers.
    if (number == SYS_io_submit) return submit(given[0], **reinterpret_cast<iocb**>(given[2]));
    const long result =
        call_system(number, given[0], given[1], given[2], given[3], given[4], given[5]);
    if (number == SYS_io_getevents && result == 1)
        on_append_ended(given[0], *reinterpret_cast<io_event*>(given[3]));
    // NOLINTEND(performance-no-int-to-ptr)
    return result;
}

int mkdir(const char* path, mode_t mode) noexcept {
    if (!is_initialized) return mkdirat(AT_FDCWD, path, mode);
    return create_name(path, [&] { return mkdirat(AT_FDCWD, path, mode); });
}
int link(const char* from, const char* to) noexcept {
    return create_name(to, [&] { return linkat(AT_FDCWD, from, AT_FDCWD, to, 0); });
}
int rename(const char* from, const char* to) noexcept { return rename_name(from, to); }
int renameat(int from_directory, const char* from, int to_directory, const char* to) noexcept {
    return rename_name(path_at(from_directory, from).c_str(), path_at(to_directory, to).c_str());
}
int unlinkat(int directory, const char* path, int flags) noexcept {
    return remove_name(path_at(directory, path).c_str(), flags);
}
int unlink(const char* path) noexcept { return remove_name(path, 0); }
int rmdir(const char* path) noexcept { return remove_name(path, AT_REMOVEDIR); }
int remove(const char* path) noexcept {
    return unlink(path) == 0 ? 0 : errno == EISDIR ? rmdir(path) : -1;
}

int fsync(int fd) { return sync_file(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_file(SYS_fdatasync, fd); }
ssize_t pwrite(int fd, const void* bytes, size_t count, off_t offset) {
    return write_at(fd, bytes, count, offset);
}
ssize_t pwrite64(int fd, const void* bytes, size_t count, off64_t offset) {
    return write_at(fd, bytes, count, offset);
}
int ftruncate(int fd, off_t size) noexcept { return truncate_file(fd, size); }
int ftruncate64(int fd, off64_t size) noexcept { return truncate_file(fd, size); }

ssize_t write(int fd, const void* bytes, size_t count) {
    std::lock_guard lock(mutex);
    bool at_end = (fcntl(fd, F_GETFL) & O_APPEND) != 0;
    off_t offset = lseek(fd, 0, at_end ? SEEK_END : SEEK_CUR);
    if (offset >= 0) remember(fd, offset, count);
    return syscall(SYS_write, fd, bytes, count);
}
}
