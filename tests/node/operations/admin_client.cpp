// What `--admin` sends and prints, and its exit status, for each way in which a replica can respond
// or fail to. The test plays the replica, and a child process runs the command line.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/operations/admin_client.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "little_raft/node/api/flags.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/support/partial_calls.hpp"

namespace {

using namespace little_raft;
using namespace std::string_literals;
using node::detail::AdminSocketFile;
using node::detail::Descriptor;
using Words = std::vector<std::string>;

const std::vector<Words> commands_with_an_effect = {{"add", "4", "d:1"}, {"remove", "2"},
                                                    {"transfer", "2"},   {"backup", "/file"},
                                                    {"verify"},          {"release-version"}};

struct Ran {
    int status = -1;
    std::string out = {}, errors = {};
};

/// Sends a standard stream to a file while this lives.
class Redirection {
 public:
    Redirection(int stream, const std::string& path) : stream_(stream), before_(::dup(stream)) {
        std::fflush(nullptr);
        const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600));
        ::dup2(file.get(), stream);
    }
    ~Redirection() {
        std::fflush(nullptr);
        ::dup2(before_.get(), stream_);
    }

 private:
    int stream_;
    Descriptor before_;
};

void say(const Descriptor& socket, const std::string& bytes) {
    ::send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

struct PlayedReplica {
    /// Takes one request, calls `respond`, and hangs up.
    void serve(const std::function<void(const Descriptor&)>& respond) {
        pollfd waiting{listener.get(), POLLIN, 0};
        ::poll(&waiting, 1, 60'000);
        const Descriptor socket(::accept(listener.get(), nullptr, nullptr));
        request.clear();
        for (char byte = 0; !request.ends_with("\0\0"s) && ::recv(socket.get(), &byte, 1, 0) == 1;)
            request += byte;
        respond(socket);
    }

    /// `run` returns an exit status. It must assert nothing, because its output is taken.
    Ran capture(const std::function<int()>& run) const {
        const std::string out = scratch.path + "/out", errors = scratch.path + "/errors";
        int status = -1;
        {
            const Redirection of_out(STDOUT_FILENO, out), of_errors(STDERR_FILENO, errors);
            status = run();
        }
        return {status, node::detail::read_all(out), node::detail::read_all(errors)};
    }

    int run_client(const Words& words, bool as_json) const {
        return node::detail::AdminClient("program", as_json).run(scratch.path, words);
    }

    Ran ask(const Words& words, bool as_json,
            const std::function<void(const Descriptor&)>& respond) {
        return capture([&] {
            auto status =
                std::async(std::launch::async, [&] { return run_client(words, as_json); });
            serve(respond);
            return status.get();
        });
    }
    Ran ask(const Words& words, bool as_json, const std::string& response) {
        return ask(words, as_json, [&](const Descriptor& socket) { say(socket, response); });
    }

    /// The end of the connection that the client has, which runs in this process.
    int find_socket_of_client() const {
        for (int fd = 0; fd < 1024; ++fd) {
            sockaddr_un peer{};
            socklen_t size = sizeof(peer);
            if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) == 0 &&
                peer.sun_family == AF_UNIX && peer.sun_path == socket_path)
                return fd;
        }
        return -1;
    }

    /// Stays connected and silent until the client gives up, whose patience is shortened for that.
    void fall_silent(const Descriptor& socket) {
        const int client = find_socket_of_client();
        socklen_t size = sizeof(patience);
        ::getsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &patience, &size);
        const timeval brief{0, 1000};
        ::setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &brief, sizeof(brief));
        say(socket, ".\n");  // Ends a wait that has begun with the full patience.
        char byte = 0;
        ::recv(socket.get(), &byte, 1, 0);
    }

    /// Calls `body`, which returns an exit status, in a child process, and `meanwhile` in this one.
    Ran in_child(
        const std::function<int()>& body, const std::function<void()>& meanwhile = [] {}) const {
        return capture([&] {
            const pid_t child = ::fork();
            if (child == 0) {
                const int status = body();
                std::fflush(nullptr);
                ::_exit(status);
            }
            meanwhile();
            int ending = 0;
            return ::waitpid(child, &ending, 0) == child && WIFEXITED(ending) ? WEXITSTATUS(ending)
                                                                              : -1;
        });
    }

    Scratch scratch;
    std::string socket_path = scratch.path + "/admin.sock";
    Descriptor listener = AdminSocketFile(scratch.path).listen();
    std::string request;
    timeval patience{};
};

constexpr int goes_on = 99;

/// Returns `goes_on` unless node_options exits.
int read_command_line(const Words& words, const NodeProgramOptions& own = {}) {
    std::vector<const char*> arguments = {"program"};
    for (const std::string& word : words) arguments.push_back(word.c_str());
    node_options(static_cast<int>(arguments.size()), arguments.data(), {}, own);
    return goes_on;
}

void check_failure(const Ran& ran, bool as_json, int status, const std::string& outcome) {
    CHECK(ran.status == status);
    if (as_json) {
        CHECK(ran.out.starts_with(R"({"outcome":")" + outcome + R"(","detail":")"));
        CHECK(ran.out.ends_with("\"}\n"));
        CHECK(ran.errors.empty());
    } else {
        CHECK(ran.out.empty());
        CHECK(ran.errors.starts_with("program: "));
        CHECK(ran.errors.starts_with("program: outcome unknown: ") == (outcome == "unknown"));
    }
}

/// After the replica has taken a request, only `status` is known to have had no effect.
void check_each_command_without_an_end(PlayedReplica& replica,
                                       const std::function<void(const Descriptor&)>& respond,
                                       const std::string& reason) {
    for (const bool as_json : {false, true}) {
        CAPTURE(as_json);
        for (const Words& words : commands_with_an_effect) {
            CAPTURE(words[0]);
            const Ran ran = replica.ask(words, as_json, respond);
            check_failure(ran, as_json, 4, "unknown");
            CHECK((ran.out + ran.errors).find(reason) != std::string::npos);
        }
        check_failure(replica.ask({"status"}, as_json, respond), as_json, 3, "not_done");
    }
}

}  // namespace

TEST_CASE("admin_client_sends_the_format_and_the_words") {
    PlayedReplica replica;
    replica.ask({"add", "4", "d:1", "learner"}, false, "x0\n");
    CHECK(replica.request == "text\0add\0"s + "4\0d:1\0learner\0\0"s);
    replica.ask({"status"}, true, "x0\n");
    CHECK(replica.request == "json\0status\0\0"s);
    replica.ask({"backup", "a file"}, false, "x0\n");
    CHECK(replica.request ==
          "text\0backup\0"s + (std::filesystem::current_path() / "a file").string() + "\0\0"s);
}

TEST_CASE("admin_client_prints_each_line_where_it_belongs_and_exits_as_it_is_told") {
    PlayedReplica replica;
    const std::string long_line(10'000, 'x');
    for (int status = 0; status <= 4; ++status) {
        const Ran ran = replica.ask({"verify"}, false,
                                    "pwaiting\n.\nofirst\n?of a later version\no" + long_line +
                                        "\npstill\nx" + std::to_string(status) + "\notoo late\n");
        CHECK(ran.status == status);
        CHECK(ran.out == "first\n" + long_line + "\n");
        CHECK(ran.errors == "program: waiting\nprogram: still\n");
    }
}

TEST_CASE("admin_client_succeeds_in_silence_only_if_it_sees_the_new_backup") {
    PlayedReplica replica;
    const std::string file = replica.scratch.path + "/backup", today(32, 't');
    const auto write = [&](const std::string& checksum) {
        std::ofstream(file + ".new") << "state" << checksum;
        std::filesystem::rename(file + ".new", file);
    };
    const auto complains = [&](const std::string& checksum_line, const std::string& written) {
        write(std::string(32, 'y'));
        const Ran ran = replica.ask({"backup", file}, false, [&](const Descriptor& socket) {
            if (!written.empty()) write(written);
            say(socket, checksum_line + "ook\nx0\n");
        });
        CHECK(std::filesystem::exists(file));
        return ran.status != 0 || !ran.errors.empty();
    };
    const std::string named = "b" + node::detail::to_hex(today) + "\n", of_earlier_version;
    for (const std::string& line : {named, of_earlier_version}) {
        CHECK(!complains(line, today));
        CHECK(complains(line, ""));
    }
    CHECK(complains(named, std::string(32, 'o')));
}

TEST_CASE("admin_client_fails_for_an_unseen_backup_only_in_a_temporary_folder") {
    PlayedReplica replica;
    for (const char* file : {"/tmp/absent/file", "/var/tmp/absent/file", "/usr/../tmp/absent/file"})
        for (const bool as_json : {false, true})
            check_failure(replica.ask({"backup", file}, as_json, "ook\nx0\n"), as_json, 1,
                          "refused");
    const Ran outside = replica.ask({"backup", "/tmp-absent/file"}, false, "ook\nx0\n");
    CHECK(outside.status == 0);
    CHECK(outside.out == "ok\n");
    CHECK(outside.errors.starts_with("program: warning: "));
}

TEST_CASE("admin_client_keeps_its_timeout_if_the_replica_ignores_it") {
    PlayedReplica replica;
    const auto keep_talking = [](const Descriptor& socket) {
        for (int i = 0; i < 600 && ::send(socket.get(), ".\n", 2, MSG_NOSIGNAL) > 0; ++i)
            ::poll(nullptr, 0, 100);
        say(socket, "x0\n");
    };
    const Words words = {"--dir",  replica.scratch.path, "--admin",
                         "verify", "--change-timeout",   "1"};
    check_failure(replica.in_child([&] { return read_command_line(words); },
                                   [&] { replica.serve(keep_talking); }),
                  false, 4, "unknown");
    CHECK(replica.request == "text\0verify\0\0"s);
}

TEST_CASE("admin_client_does_not_know_the_outcome_if_the_replica_falls_silent") {
    PlayedReplica replica;
    check_each_command_without_an_end(
        replica, [&](const Descriptor& socket) { replica.fall_silent(socket); },
        "is not responding");
    CHECK(replica.patience.tv_sec > 1);  // A replica that works says something each second.
}

TEST_CASE("admin_client_does_not_know_the_outcome_if_the_replica_hangs_up") {
    PlayedReplica replica;
    for (const char* last_words : {"", ".\n", "x0"})
        check_each_command_without_an_end(
            replica, [&](const Descriptor& socket) { say(socket, last_words); },
            "exited before it responded");
}

TEST_CASE("admin_client_does_not_know_the_outcome_if_the_connection_is_reset") {
    PlayedReplica replica;
    const Ran ran = replica.capture([&] {
        auto status = std::async(std::launch::async, [&] {
            return replica.run_client({"remove", "2"}, false);
        });
        pollfd waiting{replica.listener.get(), POLLIN, 0};
        ::poll(&waiting, 1, 60'000);
        {
            // To close a socket with unread bytes resets the connection.
            const Descriptor socket(::accept(waiting.fd, nullptr, nullptr));
            char first = 0;
            ::recv(socket.get(), &first, 1, 0);
        }
        return status.get();
    });
    check_failure(ran, false, 4, "unknown");
}

TEST_CASE("admin_client_has_done_nothing_if_no_replica_listens") {
    PlayedReplica replica;
    const auto check_each_command = [&] {
        for (const bool as_json : {false, true})
            for (const Words& words : commands_with_an_effect)
                check_failure(replica.capture([&] { return replica.run_client(words, as_json); }),
                              as_json, 3, "not_done");
    };
    AdminSocketFile(replica.scratch.path).listen();  // As after a crash, only the file is left.
    check_each_command();
    std::filesystem::remove(replica.socket_path);
    check_each_command();
}

TEST_CASE("admin_client_of_another_user_is_refused") {
    PlayedReplica replica;
    std::filesystem::permissions(replica.socket_path, std::filesystem::perms::none);
    for (const bool as_json : {false, true}) {
        const Ran ran = replica.in_child([&] {
            constexpr uid_t nobody = 65534;
            if (::geteuid() == 0 && ::setuid(nobody) != 0) return goes_on;
            return replica.run_client({"remove", "2"}, as_json);
        });
        if (ran.status == goes_on) return;  // This container has no user but root.
        check_failure(ran, as_json, 1, "refused");
    }
}

TEST_CASE("admin_command_line_exits_with_the_status_of_the_replica") {
    PlayedReplica replica;
    const auto respond = [&] {
        replica.serve([](const Descriptor& socket) { say(socket, "oresponse\nx4\n"); });
    };
    const std::string& directory = replica.scratch.path;
    bool is_loud = false;
    const NodeProgramOptions own{{{"--loud", &is_loud}}, "ADMINISTERED_"};

    // The rest of a replica's command line has no effect, and its secrets are not read.
    Ran ran = replica.in_child(
        [&] {
            return read_command_line({"--id", "1", "--loud", "--secret-file", directory + "/absent",
                                      "--also-secret-file", directory + "/absent", "--admin",
                                      "remove", "2", "--json", "--dir", directory},
                                     own);
        },
        respond);
    CHECK(ran.status == 4);
    CHECK(ran.out == "response\n");
    CHECK(replica.request == "json\0remove\0"s + "2\0\0"s);

    // Of the environment, only the directory counts.
    ran = replica.in_child(
        [&] {
            ::setenv("ADMINISTERED_DIR", directory.c_str(), 1);
            for (const char* name : {"ADMINISTERED_ID", "ADMINISTERED_LOUD", "ADMINISTERED_JSON"})
                ::setenv(name, "wrong", 1);
            return read_command_line({"--admin", "status"}, own);
        },
        respond);
    CHECK(ran.status == 4);
    CHECK(replica.request == "text\0status\0\0"s);
}

TEST_CASE("admin_command_line_with_a_mistake_sends_nothing") {
    PlayedReplica replica;
    const std::string directory = "--dir=" + replica.scratch.path;
    const std::vector<std::pair<Words, std::string>> mistakes = {
        {{"--admin", "status"}, "--admin needs --dir"},
        {{directory, "--admin"}, "--admin requires a value"},
        {{directory, "--admin", "remove"}, "--admin takes"},
        {{directory, "--admin", "add", "2", "b:1", "--learner"}, "unknown option --learner"},
        {{directory, "--json"}, "unknown option --json"}};
    for (const auto& mistake : mistakes) {
        CAPTURE(mistake.second);
        const Ran ran = replica.in_child([&] { return read_command_line(mistake.first); });
        CHECK(ran.status == 2);
        CHECK(ran.errors.find(mistake.second) != std::string::npos);
    }
    CHECK(::accept(replica.listener.get(), nullptr, nullptr) < 0);
}

TEST_CASE("admin_help_and_version_end_the_program_unless_they_are_its_own") {
    PlayedReplica replica;
    const auto run = [&](const Words& words, const NodeProgramOptions& own = {}) {
        return replica.in_child([&] { return read_command_line(words, own); });
    };
    const Ran version = run({"--wrong", "--version"});
    CHECK(version.status == 0);
    CHECK(version.out == "little_raft " LITTLE_RAFT_VERSION "\n");
    for (const char* word : {"--help", "-h"}) {
        const Ran help = run({word});
        CHECK(help.status == 0);
        CHECK(help.out == "Usage: program OPTION...\n"s + node::detail::usage_with({}));
    }
    std::string text;
    for (const char* name : {"--admin", "--help", "--version"}) {
        CAPTURE(name);
        CHECK(run({"--", name}).status == goes_on);
        CHECK(run({name, "status"}, {{{name + " TEXT"s, &text}}}).status == goes_on);
    }
}

TEST_CASE("admin_client_goes_on_after_short_and_interrupted_calls") {
    PlayedReplica replica;
    const Ran ran = replica.capture([&] {
        auto status = std::async(std::launch::async, [&] {
            const PartialCalls calls({.bytes_max = 3, .read_error = EINTR});
            return replica.run_client({"remove", "2"}, false);
        });
        replica.serve([](const Descriptor& socket) { say(socket, "pwaiting\noremoved\nx0\n"); });
        return status.get();
    });
    CHECK(replica.request == "text\0remove\0"s + "2\0\0"s);
    CHECK(ran.status == 0);
    CHECK(ran.out == "removed\n");
    CHECK(ran.errors == "program: waiting\n");
}
