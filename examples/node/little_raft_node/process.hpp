// What a process does before it opens the files of a replica.
#ifndef LITTLE_RAFT_NODE_PROCESS_HPP
#define LITTLE_RAFT_NODE_PROCESS_HPP

#include <fcntl.h>
#include <unistd.h>

#include <csignal>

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

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_PROCESS_HPP
