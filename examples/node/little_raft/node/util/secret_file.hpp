// The file of --secret-file.
#ifndef LITTLE_RAFT_NODE_SECRET_FILE_HPP
#define LITTLE_RAFT_NODE_SECRET_FILE_HPP

#include "limits.hpp"
#include "text_file.hpp"
#include "unavailable_file.hpp"

namespace little_raft::node::detail {

/// Reads a secret before the start. Throws std::invalid_argument, which is also an UnavailableFile
/// if the file is missing, unreadable or empty.
inline std::string read_secret_file(const std::string& path) {
    std::string mistake;
    try {
        std::string secret = to_secret(read_all(path));
        if (secret.size() >= detail::secret_bytes_min) return secret;
        mistake = path + " does not contain a secret of at least 16 bytes";
    } catch (const std::runtime_error& wrong) {
        mistake = "cannot read the secret in " + path + ": " + wrong.what();
    }
    const std::string why = detail::why_unavailable(path);
    if (why.empty()) throw std::invalid_argument(mistake);
    throw UnavailableFileError<std::invalid_argument>("cannot read the secret in " + path + ": " +
                                                      why);
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_SECRET_FILE_HPP
