// A library for LD_PRELOAD that holds up the loading of a leader's snapshot while the file
// KV_HELD_LOAD exists. The first thread to read a snapshot, besides the main one, is the one that
// received it. The reads of any other wait.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace {

bool is_loader(int fd) {
    std::error_code ignored;
    const auto file = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
    if (gettid() == getpid() || !file.filename().string().starts_with("snapshot")) return false;
    static const pid_t receiver = gettid();
    return gettid() != receiver;
}

ssize_t read_at(int fd, void* bytes, std::size_t count, off_t offset) {
    const char* hold = std::getenv("KV_HELD_LOAD");
    if (hold && is_loader(fd))
        while (access(hold, F_OK) == 0) usleep(5'000);
    return syscall(SYS_pread64, fd, bytes, count, offset);
}

}  // namespace

extern "C" {

ssize_t pread(int fd, void* bytes, size_t count, off_t offset) {
    return read_at(fd, bytes, count, offset);
}
ssize_t pread64(int fd, void* bytes, size_t count, off64_t offset) {
    return read_at(fd, bytes, count, offset);
}
}
