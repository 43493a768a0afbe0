// The files that options name, such as secrets, certificates and configuration files.
#ifndef LITTLE_RAFT_NODE_OPTION_FILE_HPP
#define LITTLE_RAFT_NODE_OPTION_FILE_HPP

#include <filesystem>

#include "limits.hpp"
#include "text_file.hpp"

namespace little_raft::node::detail {

/// Whatever is wrong with the file, the members throw a std::runtime_error that names the option,
/// the path and the cause. A program then exits with status 1 rather than 2, so that its supervisor
/// tries again: a mount or the tool that writes the file may come later, or may have failed once.
struct OptionFile {
    std::string option, path;

    std::string name() const { return option + " " + path; }

    [[noreturn]] void refuse(const std::string& cause) const {
        throw std::runtime_error(name() + ": " + cause);
    }

    /// Returns the bytes of a text or a binary file. It opens the file once, so a pipe will do.
    std::string read() const {
        std::string bytes;
        try {
            bytes = read_all(path);
            // A script that writes an empty variable leaves a line end.
            if (const auto text = to_text(bytes); !text || !trim_back(*text).empty()) return bytes;
        } catch (const std::runtime_error& wrong) {
            refuse(wrong.what());
        }
        refuse("it is empty");
    }

    std::string read_text() const {
        std::optional<std::string> text = to_text(read());
        if (!text) refuse("it is not a text file in UTF-8");
        return std::move(*text);
    }

    std::string read_secret() const {
        std::string secret = to_secret(read());
        if (secret.size() < secret_bytes_min) refuse("it must contain at least 16 bytes");
        return secret;
    }

    /// A device counts too. read() reports a missing file or a directory.
    bool is_pipe() const {
        std::error_code unknown;
        return std::filesystem::is_other(path, unknown);
    }

    /// For a file that is read more than once.
    void refuse_pipe(const std::string& reason) const {
        if (is_pipe()) refuse("it must be a regular file rather than a pipe, because " + reason);
    }
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OPTION_FILE_HPP
