// A file of the options that is not there yet. That is no mistake on the command line: a mount or
// the tool that writes the file may come later, so a supervisor should start the program again.
#ifndef LITTLE_RAFT_NODE_UNAVAILABLE_FILE_HPP
#define LITTLE_RAFT_NODE_UNAVAILABLE_FILE_HPP

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

namespace little_raft::node::detail {

/// Returns why a file that could not be used is missing, unreadable or empty. The result is empty
/// if only the content can be at fault.
inline std::string why_unavailable(const std::string& path) {
    const int fd = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return std::generic_category().message(errno);
    char bytes[256];
    const ssize_t count = ::pread(fd, bytes, sizeof bytes, 0);
    const int error = errno;
    ::close(fd);
    if (count < 0) return error == ESPIPE ? "" : std::generic_category().message(error);
    std::string_view text(bytes, static_cast<std::size_t>(count));
    if (text.size() == sizeof bytes) return {};
    // A script that writes an empty variable leaves a line end, and maybe a byte-order mark.
    if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
    return text.find_first_not_of(" \t\r\n") == text.npos ? "it is empty" : "";
}

/// Marks an exception, which keeps the type that callers catch.
struct UnavailableFile {};

template <class Exception>
struct UnavailableFileError : Exception, UnavailableFile {
    using Exception::Exception;
};

inline bool is_about_unavailable_file(const std::exception& wrong) {
    return dynamic_cast<const UnavailableFile*>(&wrong) != nullptr;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_UNAVAILABLE_FILE_HPP
