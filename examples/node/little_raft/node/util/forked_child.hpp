// A child process that works on its own copy of this process's memory, and sends the results back.
//
// The node is a guest in the user's process, which may ignore SIGCHLD or reap all children itself.
// So the child's exit status means nothing here, and only a pidfd is used to signal it, because its
// process id may already belong to another process.
#ifndef LITTLE_RAFT_NODE_FORKED_CHILD_HPP
#define LITTLE_RAFT_NODE_FORKED_CHILD_HPP

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <system_error>
#include <tuple>

#include "oom_group.hpp"
#include "out_of_memory.hpp"

namespace little_raft::node::detail {

/// The child has only the thread that forked, and inherits every lock that another thread held at
/// that moment. Its work may therefore read memory and allocate, but must not log or call the user.
/// The kernel kills the child when the forking thread ends, so that thread must outlive this.
class ForkedChild {
 public:
    /// A piece of the result, with its place in the whole.
    using OnPiece = std::function<void(std::uint64_t offset, std::string_view bytes)>;
    using Work = std::function<void(const OnPiece& send)>;

    /// The child was killed, has crashed, or hangs. The same work may succeed without a fork.
    struct Lost : std::runtime_error {
        using runtime_error::runtime_error;
    };

    /// Runs `work` in the child. Throws std::system_error if no child can be started.
    explicit ForkedChild(const Work& work) {
        // Old kernels and seccomp filters refuse these calls. This range has no descriptor.
        require(::syscall(close_range_call, ~0U, ~0U, 0), "close_range");
        int ends[2];
        require(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), "socketpair");
        socket_.number = ends[0];
        const Descriptor childs_end(ends[1]);
        const pid_t child = fork_into(work, childs_end.number);
        process_.number = static_cast<int>(::syscall(pidfd_open_call, child, 0));
        if (process_.number < 0) {
            const int error = errno;
            ::shutdown(socket_.number, SHUT_RDWR);  // The child exits when it sees that.
            while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) continue;
            throw std::system_error(error, std::generic_category(), "pidfd_open");
        }
        // The child has waited for this byte, so the pidfd was opened while the id was still its.
        ::send(socket_.number, "", 1, MSG_NOSIGNAL);
    }
    ForkedChild(const ForkedChild&) = delete;
    ~ForkedChild() {
        constexpr auto by_pidfd = static_cast<idtype_t>(3);  // P_PIDFD
        ::shutdown(socket_.number, SHUT_RDWR);
        ::syscall(pidfd_send_signal_call, process_.number, SIGKILL, nullptr, 0);
        siginfo_t ignored;
        while (::waitid(by_pidfd, static_cast<id_t>(process_.number), &ignored, WEXITED) < 0 &&
               errno == EINTR)
            continue;
    }

    /// Passes on all pieces, and returns once the work is complete. An exception of the work is
    /// thrown here as a std::runtime_error. `on_wait` is called regularly while the child is
    /// silent, and may throw to give up. After a silence as long as `patience`, the child is Lost.
    void receive(const OnPiece& on_piece, const std::function<void()>& on_wait,
                 std::chrono::milliseconds patience = std::chrono::seconds(10)) const {
        for (std::string bytes;;) {
            Head head;
            read({reinterpret_cast<char*>(&head), sizeof head}, on_wait, patience);
            bytes.resize(static_cast<std::size_t>(head.size));
            read(bytes, on_wait, patience);
            if (head.kind == Kind::end) return;
            if (head.kind == Kind::exception) throw std::runtime_error(bytes);
            on_piece(head.offset, bytes);
        }
    }

 private:
    /// Older C libraries have no names for these system calls. The last came with Linux 5.9.
    static constexpr long pidfd_send_signal_call = 424, pidfd_open_call = 434,
                          close_range_call = 436;

    enum class Kind : std::uint64_t { piece, end, exception };
    struct Head {
        Kind kind = Kind::end;
        std::uint64_t offset = 0, size = 0;
    };

    struct Descriptor {
        explicit Descriptor(int opened = -1) : number(opened) {}
        Descriptor(const Descriptor&) = delete;
        ~Descriptor() {
            if (number >= 0) ::close(number);
        }
        int number;
    };

    static void require(long result, const char* call) {
        if (result < 0) throw std::system_error(errno, std::generic_category(), call);
    }

    /// The child is born with all signals blocked, so it never runs a handler of the user's.
    static pid_t fork_into(const Work& work, int socket) {
        // In such a group, a high score would make the whole container the preferred victim.
        const bool dies_first = !is_in_oom_group();
        sigset_t all, before;
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_SETMASK, &all, &before);
        const pid_t parent = ::getpid(), child = ::fork();
        if (child == 0) run_child(work, socket, parent, dies_first);
        const int error = errno;
        ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
        if (child < 0) throw std::system_error(error, std::generic_category(), "fork");
        return child;
    }

    /// The silence is counted in intervals, so that a pause of the whole host does not add to it.
    void read(std::span<char> into, const std::function<void()>& on_wait,
              std::chrono::milliseconds patience) const {
        constexpr std::chrono::milliseconds interval{50};
        for (std::chrono::nanoseconds silence{}; !into.empty();) {
            const ssize_t count = ::recv(socket_.number, into.data(), into.size(), MSG_DONTWAIT);
            if (count > 0) {
                into = into.subspan(static_cast<std::size_t>(count));
                silence = {};
                continue;
            }
            if (count == 0 || errno != EAGAIN)
                throw Lost("the forked process ended early; it may have run out of memory");
            if (silence >= patience)
                throw Lost("the forked process made no progress for " +
                           std::to_string(patience.count()) + " ms, and was killed");
            pollfd readable{.fd = socket_.number, .events = POLLIN, .revents = 0};
            const auto began = std::chrono::steady_clock::now();
            if (::poll(&readable, 1, static_cast<int>(interval.count())) > 0) continue;
            // A signal may have cut the interval short.
            const auto waited = std::chrono::steady_clock::now() - began;
            silence += std::min<std::chrono::nanoseconds>(waited, interval);
            on_wait();
        }
    }

    // ----- In the child, which ends with _exit, so that no destructor or atexit handler runs -----

    static constexpr int socket_in_child = 3;

    [[noreturn]] static void run_child(const Work& work, int socket, pid_t parent,
                                       bool dies_first) noexcept {
        if (!detach_from(parent, socket)) ::_exit(1);
        if (dies_first) raise_oom_score();
        try {
            work([](std::uint64_t at, std::string_view bytes) { send(Kind::piece, at, bytes); });
            send(Kind::end, 0, {});
        } catch (const std::exception& failure) {
            send(Kind::exception, 0, cause_of(failure));
        } catch (...) {
            ::_exit(1);
        }
        ::_exit(0);
    }

    /// Safety: the replica's lock and ports must be free as soon as the replica has gone.
    static bool detach_from(pid_t parent, int socket) {
        if (::dup2(socket, socket_in_child) < 0 ||
            ::syscall(close_range_call, 0, socket_in_child - 1, 0) != 0 ||
            ::syscall(close_range_call, socket_in_child + 1, ~0U, 0) != 0 ||
            ::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent)
            return false;
        ::prctl(PR_SET_NAME, "raft snapshot");
        char go = 0;
        return ::recv(socket_in_child, &go, 1, 0) == 1;
    }

    /// If memory runs out, the kernel should kill this process rather than the replica.
    static void raise_oom_score() {
        if (const Descriptor score(::open("/proc/self/oom_score_adj", O_WRONLY)); score.number >= 0)
            std::ignore = ::write(score.number, "1000", 4);
    }

    static void send(Kind kind, std::uint64_t offset, std::string_view bytes) {
        const Head head{kind, offset, bytes.size()};
        for (std::string_view rest : {{reinterpret_cast<const char*>(&head), sizeof head}, bytes})
            while (!rest.empty()) {
                const ssize_t count = ::send(socket_in_child, rest.data(), rest.size(), 0);
                if (count < 0) ::_exit(1);
                rest.remove_prefix(static_cast<std::size_t>(count));
            }
    }

    Descriptor socket_, process_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_FORKED_CHILD_HPP
