// Durable writes that need no thread: Linux's asynchronous I/O, by its system calls.
#ifndef LITTLE_RAFT_NODE_DIRECT_WRITER_HPP
#define LITTLE_RAFT_NODE_DIRECT_WRITER_HPP

#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string_view>

namespace little_raft::node::detail {

/// How a direct write has ended. If it is not durable and has no error, the system has declined it,
/// and the same bytes may be written in another way.
struct DirectResult {
    bool is_durable = false;
    int error = 0;  ///< As in errno.
};

/// The way out for a system on which direct writes do harm.
inline bool is_direct_io_disabled() {
    const char* setting = std::getenv("LITTLE_RAFT_DIRECT_IO");
    return setting && std::string_view(setting) == "0";
}

/// One write at a time. No member throws, and only wait() and the destructor wait for the disk.
class AioWriter {
 public:
    AioWriter() = default;
    AioWriter(const AioWriter&) = delete;
    ~AioWriter() {
        if (context_ != 0) ::syscall(SYS_io_destroy, context_);
        if (event_ >= 0) ::close(event_);
    }

    /// False once the system has shown that it lacks what is needed.
    bool is_available() const { return is_available_; }
    /// It becomes readable when a write has ended. Negative if no descriptor was free.
    int event_descriptor() const { return event_; }

    /// False: nothing was written. Otherwise the bytes must stay until the write has ended.
    /// Precondition: the file bypasses the cache, and the range is aligned.
    bool submit(const auto& file, std::uint64_t offset, std::string_view bytes) {
        if (context_ == 0 && !set_up()) return false;
        iocb request{};
        request.aio_lio_opcode = IOCB_CMD_PWRITE;
        request.aio_rw_flags = RWF_DSYNC | RWF_NOWAIT;
        request.aio_fildes = static_cast<std::uint32_t>(file.descriptor());
        request.aio_buf = reinterpret_cast<std::uintptr_t>(bytes.data());
        request.aio_nbytes = size_ = bytes.size();
        request.aio_offset = static_cast<std::int64_t>(offset);
        request.aio_flags = IOCB_FLAG_RESFD;
        request.aio_resfd = static_cast<std::uint32_t>(event_);
        iocb* requests[] = {&request};
        if (::syscall(SYS_io_submit, context_, 1L, requests) == 1) return true;
        if (errno != EAGAIN) is_available_ = false;
        return false;
    }

    /// Nothing while the write is under way.
    std::optional<DirectResult> poll() {
        timespec no_time{};
        return take_result(&no_time);
    }
    DirectResult wait() {
        while (true)
            if (const auto result = take_result(nullptr)) return *result;
    }

 private:
    /// This fails if a filter forbids the calls, or if the limit fs.aio-max-nr is used up.
    bool set_up() {
        is_available_ = ::syscall(SYS_io_setup, 1L, &context_) == 0 && !poll();
        return is_available_;
    }

    std::optional<DirectResult> take_result(timespec* timeout) {
        io_event event{};
        const long count = ::syscall(SYS_io_getevents, context_, 1L, 1L, &event, timeout);
        if (count == 0 || (count < 0 && errno == EINTR)) return std::nullopt;
        if (count < 0) return DirectResult{.error = errno};
        if (event.res >= 0) return DirectResult{static_cast<std::uint64_t>(event.res) == size_};
        const int error = static_cast<int>(-event.res);
        const bool is_declined = error == EAGAIN || error == EINVAL || error == EOPNOTSUPP;
        return DirectResult{.error = is_declined ? 0 : error};
    }

    int event_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    bool is_available_ = event_ >= 0;
    aio_context_t context_ = 0;
    std::uint64_t size_ = 0;  // Of the write that is under way.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DIRECT_WRITER_HPP
