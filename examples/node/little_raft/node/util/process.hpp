// What a replica changes in its process: signals and standard streams.
#ifndef LITTLE_RAFT_NODE_PROCESS_HPP
#define LITTLE_RAFT_NODE_PROCESS_HPP

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <mutex>

namespace little_raft::node {

/// Errors of writing are then reported where they happen: a reader of the log that goes away ends
/// nothing, and a file that may not grow is a full disk.
inline void ignore_write_signals() {
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN);
}

/// Safety: a file or a connection in the place of a closed standard error would get the events.
inline void open_standard_streams() {
    for (int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
        if (fcntl(standard, F_GETFD) < 0) open("/dev/null", O_RDWR);
}

namespace detail {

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

}  // namespace detail

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_PROCESS_HPP
