// System calls that do only a part of their work, which real files and sockets do too rarely.
//
// A program that includes this is linked with --wrap=NAME for each function __wrap_NAME below.
// Unlike a replacement, that leaves the sanitizers' own functions in place. All calls pass through,
// unless a test has asked for something else in the calling thread.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>

/// While this lives, it governs the reads and writes of its thread.
class PartialCalls {
 public:
    struct Plan {
        std::size_t bytes_max = 1;  ///< Of one call.
        /// Unless it is 0, every second read or write fails with this error, and does nothing.
        int read_error = 0, write_error = 0;
        std::size_t bytes_until_eio = SIZE_MAX;
    };

    explicit PartialCalls(const Plan& plan) : plan_(plan) { current_ = this; }
    PartialCalls(const PartialCalls&) = delete;
    ~PartialCalls() { current_ = nullptr; }

    /// Whether any call was shortened.
    bool has_cut() const { return has_cut_; }

    static ssize_t pass(bool writes, std::size_t size, const auto& call) {
        if (!current_) return call(size);
        Plan& plan = current_->plan_;
        const bool is_disturbed = current_->calls_[writes]++ % 2 == 0;
        int error = !is_disturbed ? 0 : writes ? plan.write_error : plan.read_error;
        if (plan.bytes_until_eio == 0) error = EIO;
        if (error != 0) {
            errno = error;
            return -1;
        }
        const std::size_t allowed = std::min({size, plan.bytes_max, plan.bytes_until_eio});
        current_->has_cut_ |= allowed < size;
        const ssize_t count = call(allowed);
        if (count > 0) plan.bytes_until_eio -= static_cast<std::size_t>(count);
        return count;
    }

 private:
    static inline thread_local PartialCalls* current_ = nullptr;
    Plan plan_;
    std::array<std::size_t, 2> calls_{};
    bool has_cut_ = false;
};

/// While this lives, it answers the calls of syscall() in its thread.
class PlayedKernel {
 public:
    PlayedKernel() { current = this; }
    PlayedKernel(const PlayedKernel&) = delete;
    virtual ~PlayedKernel() { current = nullptr; }

    /// Returns the result, or the negated error.
    virtual long answer(long number, const std::array<long, 6>& arguments) = 0;

    static inline thread_local PlayedKernel* current = nullptr;
};

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names.
extern "C" {
ssize_t __real_pread(int, void*, std::size_t, off_t);
ssize_t __real_pwrite(int, const void*, std::size_t, off_t);
ssize_t __real_write(int, const void*, std::size_t);
ssize_t __real_recv(int, void*, std::size_t, int);
ssize_t __real_send(int, const void*, std::size_t, int);
long __real_syscall(long, ...);

[[gnu::used]] inline ssize_t __wrap_pread(int fd, void* into, std::size_t size, off_t at) {
    return PartialCalls::pass(false, size, [=](auto n) { return __real_pread(fd, into, n, at); });
}
[[gnu::used]] inline ssize_t __wrap_pwrite(int fd, const void* from, std::size_t size, off_t at) {
    return PartialCalls::pass(true, size, [=](auto n) { return __real_pwrite(fd, from, n, at); });
}
[[gnu::used]] inline ssize_t __wrap_write(int fd, const void* from, std::size_t size) {
    return PartialCalls::pass(true, size, [=](auto n) { return __real_write(fd, from, n); });
}
[[gnu::used]] inline ssize_t __wrap_recv(int fd, void* into, std::size_t size, int how) {
    return PartialCalls::pass(false, size, [=](auto n) { return __real_recv(fd, into, n, how); });
}
[[gnu::used]] inline ssize_t __wrap_send(int fd, const void* from, std::size_t size, int how) {
    return PartialCalls::pass(true, size, [=](auto n) { return __real_send(fd, from, n, how); });
}
/// As the C library does, this takes six arguments, however many were given.
[[gnu::used]] inline long __wrap_syscall(long number, long a, long b, long c, long d, long e,
                                         long f) {
    if (!PlayedKernel::current) return __real_syscall(number, a, b, c, d, e, f);
    const long result = PlayedKernel::current->answer(number, {a, b, c, d, e, f});
    if (result < 0) errno = static_cast<int>(-result);
    return std::max(result, -1L);
}
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
