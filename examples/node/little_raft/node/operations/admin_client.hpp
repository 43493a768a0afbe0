// `--admin`: passes a command to the replica that runs in a directory, and prints what it says.
#ifndef LITTLE_RAFT_NODE_ADMIN_CLIENT_HPP
#define LITTLE_RAFT_NODE_ADMIN_CLIENT_HPP

#include <filesystem>

#include "admin_command.hpp"
#include "backup_check.hpp"
#include "descriptors.hpp"
#include "directory_use.hpp"
#include "json.hpp"

namespace little_raft::node::detail {

/// This runs in the operator's process, and blocks its thread. Scripts rely on the exit status. So
/// once a command other than `status` is sent, a missing response counts as an unknown outcome.
class AdminClient {
 public:
    AdminClient(std::string program, bool as_json)
        : program_(std::move(program)), as_json_(as_json) {}

    /// Returns the exit status. Throws std::invalid_argument if the words are no command.
    int run(const std::string& directory, std::vector<std::string> words,
            std::optional<Duration> timeout = {}) {
        const auto command = AdminCommand::parse(words);
        if (!command)
            throw std::invalid_argument(
                std::string("--admin takes ") + AdminCommand::usage +
                "; a Node also accepts verify, snapshot and release-version");
        if (directory.empty()) throw std::invalid_argument("--admin needs --dir");
        if (command->file == "-")
            throw std::invalid_argument(
                "a backup cannot go to standard output, because the replica's process writes it: "
                "name a file");
        if (!command->has_change_timeout()) timeout.reset();
        Outcome::Kind failure = Outcome::try_again;
        try {
            std::optional<BackupCheck> backup;
            if (command->verb == AdminCommand::backup)
                words[1] = backup.emplace(std::filesystem::absolute(words[1])).path();
            const Descriptor socket = AdminSocketFile(directory).connect({silence_seconds_max, 0});
            send_request(socket, words, timeout);
            if (command->verb != AdminCommand::status) failure = Outcome::unknown;
            const Time deadline = timeout ? Clock::now() + *timeout + time_to_respond : never;
            const Response response = receive_response(socket, deadline);
            if (response.status) return finish(response, backup);
            if (Clock::now() >= deadline) return fail({failure, "the timeout expired"});
            return fail({failure,
                         "the replica exited before it responded, or too many admin commands are "
                         "already waiting there"});
        } catch (const std::system_error& error) {
            if (error.code() == std::errc::permission_denied)
                return fail({Outcome::refused,
                             "only the owner of " + directory + " may run admin commands"});
            if (error.code() == std::errc::resource_unavailable_try_again)
                return fail({failure, "the replica is not responding; is its process suspended?"});
            if (failure == Outcome::try_again && is_directory_locked(directory))
                return fail(
                    {failure, "no replica is responding in " + directory +
                                  " yet, but a process is using that directory. A replica that is "
                                  "starting must load its data first, and restarting it would only "
                                  "repeat that; see its log for the progress"});
            return fail({failure, fmt::format("no replica is responding in {} ({})", directory,
                                              error.what())});
        }
    }

 private:
    /// A replica says something each second, even while its loop is blocked.
    static constexpr int silence_seconds_max = 10;
    /// The replica ends a command at its timeout, and knows the cause. The client gives up so much
    /// later, in case the replica has a blocked loop.
    static constexpr std::chrono::seconds time_to_respond{1};

    struct Response {
        std::optional<int> status;
        std::string output, backup_checksum;
    };

    void send_request(const Descriptor& socket, const std::vector<std::string>& words,
                      std::optional<Duration> timeout) const {
        std::string request(as_json_ ? admin_protocol::as_json : admin_protocol::as_text);
        for (const std::string& word : words) request += '\0' + word;
        request += admin_protocol::request_end;
        if (timeout) request += admin_protocol::timeout_line(*timeout);
        for (std::string_view rest = request; !rest.empty();) {
            const auto sent = ::send(socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
            rest.remove_prefix(
                static_cast<std::size_t>(checked_call(static_cast<int>(sent), "send")));
        }
    }

    /// Prints only the progress, because a check may still overrule the replica's "ok".
    Response receive_response(const Descriptor& socket, Time deadline) const {
        Response response;
        std::string line;
        for (char bytes[4096]; Clock::now() < deadline;) {
            const auto count = static_cast<int>(::recv(socket.get(), bytes, sizeof(bytes), 0));
            if (count < 0 && errno == EINTR) continue;
            if (checked_call(count, "recv") == 0) break;
            for (const char c : std::string_view(bytes, static_cast<std::size_t>(count))) {
                line += c;
                if (c == '\n') take_line(std::exchange(line, {}), response);
                if (response.status) return response;
            }
        }
        return response;
    }

    void take_line(const std::string& line, Response& response) const {
        if (line[0] == admin_protocol::exit_status) response.status = line[1] - '0';
        if (line[0] == admin_protocol::output) response.output += &line[1];
        if (line[0] == admin_protocol::backup_checksum)
            response.backup_checksum = line.substr(1, line.size() - 2);
        if (line[0] == admin_protocol::progress)
            std::fputs((program_ + ": " + &line[1]).c_str(), stderr);
    }

    int finish(const Response& response, const std::optional<BackupCheck>& backup) const {
        if (response.status == 0 && backup && !backup->sees_new_file(response.backup_checksum)) {
            const std::string unseen = "the replica has written " + backup->path() +
                                       ", but this process cannot see the backup there";
            if (backup->is_temporary())
                return fail({Outcome::refused,
                             unseen + ". The replica has a private temporary directory, which may "
                                      "be deleted when it stops: choose another directory"});
            // A script outside the replica's container never sees the file, and must keep working.
            fmt::print(stderr, "{}: warning: {}. Look for it in the replica's own mounts\n",
                       program_, unseen);
        }
        std::fputs(response.output.c_str(), stdout);
        return *response.status;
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
