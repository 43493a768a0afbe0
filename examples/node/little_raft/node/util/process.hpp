// What a replica changes in its process: signals and standard streams.
#ifndef LITTLE_RAFT_NODE_PROCESS_HPP
#define LITTLE_RAFT_NODE_PROCESS_HPP

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <mutex>

namespace little_raft::node::detail {

/// Makes a failed write return an error instead of ending the process. So the log's reader may go
/// away, and a file that may not grow counts as a full disk.
inline void ignore_write_signals() {
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN);
}

/// Safety: a file or a connection in the place of a closed standard error would get the events.
inline void open_standard_streams() {
    for (int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
        if (fcntl(standard, F_GETFD) < 0) open("/dev/null", O_RDWR);
}

/// Leaves an action alone that the program or its parent has chosen. Unlike SIG_IGN, a handler does
/// not pass to the programs that this process starts.
inline void replace_default_action(int signal, void (*handler)(int)) {
    struct sigaction action {};
    if (::sigaction(signal, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) return;
    action = {};
    action.sa_handler = handler;
    action.sa_flags = SA_RESTART;
    ::sigaction(signal, &action, nullptr);
}

/// Tools send SIGHUP after they have renewed a certificate or rotated a log. A replica has nothing
/// to do then.
inline void survive_hangups() {
    replace_default_action(SIGHUP, [](int) {});
}

/// Linux drops a signal to process 1 of a container unless it has a handler. With this, process 1
/// ends as any other process would.
inline void end_at_signals_as_process_one() {
    if (::getpid() != 1) return;
    for (const int signal : {SIGTERM, SIGINT})
        replace_default_action(signal, [](int number) { ::_exit(128 + number); });
}

/// When its last signal_set goes, Asio installs the default action. This outlives a signal_set, and
/// puts the program's own action back. Several may overlap.
template <int signal>
class SavedSignalAction {
 public:
    SavedSignalAction() {
        std::lock_guard lock(mutex_);
        if (count_++ == 0) ::sigaction(signal, nullptr, &saved_);
    }
    SavedSignalAction(const SavedSignalAction&) = delete;
    ~SavedSignalAction() {
        std::lock_guard lock(mutex_);
        struct sigaction present {};
        ::sigaction(signal, nullptr, &present);
        if (--count_ == 0 && present.sa_handler == SIG_DFL) ::sigaction(signal, &saved_, nullptr);
    }

 private:
    static inline std::mutex mutex_;
    static inline int count_ = 0;
    static inline struct sigaction saved_ {};
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PROCESS_HPP
