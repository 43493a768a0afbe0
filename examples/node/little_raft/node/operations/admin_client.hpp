// `--admin`: passes a command to the replica that runs in a directory, and prints what it says.
#ifndef LITTLE_RAFT_NODE_ADMIN_CLIENT_HPP
#define LITTLE_RAFT_NODE_ADMIN_CLIENT_HPP

#include <filesystem>

#include "admin_command.hpp"
#include "descriptors.hpp"
#include "json.hpp"

namespace little_raft::node::detail {

class AdminClient {
 public:
    AdminClient(std::string program, bool as_json)
        : program_(std::move(program)), as_json_(as_json) {}

    /// Returns the exit status. Throws std::invalid_argument if the words are no command.
    int run(const std::string& directory, std::vector<std::string> words) {
        const auto command = AdminCommand::parse(words);
        if (!command)
            throw std::invalid_argument(std::string("--admin takes ") + AdminCommand::usage +
                                        "; a Node also takes verify, snapshot and release-version");
        if (directory.empty()) throw std::invalid_argument("--admin needs --dir");
        Outcome::Kind failure = Outcome::try_again;
        try {
            if (command->verb == AdminCommand::backup)
                words[1] = std::filesystem::absolute(words[1]);
            const Descriptor socket = AdminSocketFile(directory).connect({silence_seconds_max, 0});
            send_request(socket, words);
            if (command->verb != AdminCommand::status) failure = Outcome::unknown;
            if (const auto status = print_response(socket)) return *status;
            return fail({failure, "the replica has ended before it responded"});
        } catch (const std::system_error& error) {
            if (error.code() == std::errc::permission_denied)
                return fail({Outcome::refused, "only the owner of " + directory + " may do that"});
            if (error.code() == std::errc::resource_unavailable_try_again)
                return fail({failure, "the replica does not respond; is its process suspended?"});
            return fail(
                {failure, fmt::format("no replica responds in {} ({})", directory, error.what())});
        }
    }

 private:
    /// A replica says something each second, even while its loop is blocked.
    static constexpr int silence_seconds_max = 10;

    void send_request(const Descriptor& socket, const std::vector<std::string>& words) const {
        std::string request(as_json_ ? admin_protocol::as_json : admin_protocol::as_text);
        for (const std::string& word : words) request += '\0' + word;
        request += admin_protocol::request_end;
        for (std::string_view rest = request; !rest.empty();) {
            const auto sent = ::send(socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
            rest.remove_prefix(
                static_cast<std::size_t>(checked_call(static_cast<int>(sent), "send")));
        }
    }

    /// Empty: it has ended without an exit status.
    std::optional<int> print_response(const Descriptor& socket) const {
        std::string line;
        for (char bytes[4096];;) {
            const auto count = static_cast<int>(::recv(socket.get(), bytes, sizeof(bytes), 0));
            if (count < 0 && errno == EINTR) continue;
            if (checked_call(count, "recv") == 0) return std::nullopt;
            for (const char c : std::string_view(bytes, static_cast<std::size_t>(count))) {
                line += c;
                if (c != '\n') continue;
                if (line[0] == admin_protocol::exit_status) return line[1] - '0';
                if (line[0] == admin_protocol::output) std::fputs(&line[1], stdout);
                if (line[0] == admin_protocol::progress)
                    std::fputs((program_ + ": " + &line[1]).c_str(), stderr);
                line.clear();
            }
        }
    }

    int fail(const Outcome& outcome) const {
        if (as_json_)
            std::puts(outcome_json(outcome).text().c_str());
        else
            fmt::print(stderr, "{}: {}{}\n", program_,
                       outcome.kind == Outcome::unknown ? "outcome unknown: " : "", outcome.why);
        return admin_protocol::exit_status_of(outcome.kind);
    }

    std::string program_;
    bool as_json_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ADMIN_CLIENT_HPP
