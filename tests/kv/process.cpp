// What the server makes of the process that it is: its files, its log, and what they meet.
#include <doctest/doctest.h>
#include <sys/stat.h>

#include "cluster.hpp"

namespace kv_tests {

namespace {

/// One replica, started by way of another program.
struct Server {
    std::vector<std::string> command(std::vector<std::string> before,
                                     const std::vector<std::string>& more = {}) const {
        std::ofstream(files.path() / "secret") << "what only these tests know\n";
        before.insert(before.end(),
                      {settings.server, "--id=1", "--dir=" + (files.path() / "data").string(),
                       "--secret-file=" + (files.path() / "secret").string(),
                       "--bootstrap=1=" + address.text() + "@" + std::to_string(free_port())});
        before.insert(before.end(), more.begin(), more.end());
        return before;
    }
    bool takes_writes() const {
        return wait_until([&] { return Client(address, 1s).call({"SET", "a", "1"}).is("+OK"); });
    }

    TemporaryDirectory files;
    Address address{"127.0.0.1", free_port()};
};

}  // namespace

TEST_CASE("files_are_private") {
    Server server;
    std::filesystem::path log = server.files.path() / "logs" / "kv.log";
    umask(0);
    Process process = Process::start(
        {server.command({}, {"--log-file=" + log.string()}), server.files.path() / "out"});
    REQUIRE(server.takes_writes());
    std::vector<std::filesystem::path> files{log, log.parent_path(), server.files.path() / "data"};
    for (const auto& entry : std::filesystem::directory_iterator(server.files.path() / "data"))
        files.push_back(entry.path());
    CHECK(files.size() > 4);
    for (const auto& file : files) {
        struct stat status {};
        REQUIRE(stat(file.c_str(), &status) == 0);
        CHECK_MESSAGE((status.st_mode & 077) == 0, file.string());
    }
}

TEST_CASE("log_without_a_reader") {
    Server server;
    std::filesystem::path log = server.files.path() / "log";
    REQUIRE(mkfifo(log.c_str(), 0600) == 0);
    int reader = open(log.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    // The tests themselves ignore the signal, and what they start would inherit that.
    Process process = Process::start({server.command({"env", "--default-signal=PIPE"}), log});
    char byte = 0;
    REQUIRE(wait_until([&] { return read(reader, &byte, 1) == 1; }));
    close(reader);
    // That it leads is logged.
    CHECK(server.takes_writes());
    CHECK(process.is_running());
}

TEST_CASE("log_that_is_closed") {
    Server server;
    Process process = Process::start(
        {server.command({"sh", "-c", "exec \"$@\" 0<&- 1>&- 2>&-", "sh"}), "/dev/null"});
    REQUIRE(server.takes_writes());
    // No file of its own has the number that the log goes to.
    for (const char* standard : {"0", "1", "2"}) {
        std::string link = "/proc/" + std::to_string(process.pid()) + "/fd/" + standard;
        CHECK(std::filesystem::read_symlink(link) == "/dev/null");
    }
}

}  // namespace kv_tests
