// What people write into the configuration file, the file with the secret and the list of members,
// as they write it and as their editors save it: it counts whole, or it stops the start.
#include <doctest/doctest.h>

#include "cluster.hpp"
#include "examples/kv/config/config_file.hpp"

namespace kv_tests {

namespace {

/// The same text as another editor saves it.
std::string utf16(std::string_view text, bool little = true, bool marked = true) {
    std::string bytes = !marked ? "" : little ? "\xff\xfe" : "\xfe\xff";
    for (char c : text) bytes += little ? std::string{c, '\0'} : std::string{'\0', c};
    return bytes;
}

std::string crlf(std::string_view text) {
    std::string bytes;
    for (char c : text) bytes += c == '\n' ? "\r\n" : std::string(1, c);
    return bytes;
}

/// A server of one replica that takes its settings from a file, but for what the test needs.
class Configured {
 public:
    /// Where the text says SELF, it gives the members, too.
    explicit Configured(std::string text, const std::vector<std::string>& arguments = {}) {
        std::string self = "1=" + address_.text() + "@" + std::to_string(free_port());
        std::size_t place = text.find("SELF");
        if (place != text.npos) text.replace(place, 4, self);
        std::ofstream(path(), std::ios::binary) << text;
        std::ofstream(files_.path() / "secret") << "what only these tests know\n";
        std::vector<std::string> command{
            settings.server, "--id=1", "--dir=" + (files_.path() / "data").string(),
            "--secret-file=" + (files_.path() / "secret").string(), "--config=" + path()};
        if (place == text.npos) command.push_back("--bootstrap=" + self);
        command.insert(command.end(), arguments.begin(), arguments.end());
        process_ = Process::start({command, files_.path() / "log"});
    }

    std::string path() const { return (files_.path() / "kv.conf").string(); }
    std::string output() const { return read_file(files_.path() / "log"); }

    /// What it answers once it listens; nothing if it ends before.
    std::string ask(const std::vector<std::string>& command) {
        Reply reply;
        bool answers = wait_until([&] {
            reply = Client(address_).call(command);
            return reply.state == Reply::answered || !process_.is_running();
        });
        return answers ? reply.text : "(no answer)";
    }

    std::optional<int> exit_code() {
        std::optional<Ended> ended = process_.reap(patience);
        return ended ? ended->code : std::nullopt;
    }

 private:
    TemporaryDirectory files_;
    Address address_{"127.0.0.1", free_port()};
    Process process_;
};

std::vector<kv::ConfigLine> read(std::string_view text) {
    auto kinds = [](std::string_view name) {
        return name == "bootstrap" ? kv::Holds::words
               : name == "id"      ? kv::Holds::word
                                   : kv::Holds::text;
    };
    return kv::ConfigReader(text, kinds).read();
}

}  // namespace

TEST_CASE("config_lines") {
    using Lines = std::vector<std::pair<std::string, std::string>>;
    auto pairs = [](std::string_view text) {
        Lines lines;
        for (const kv::ConfigLine& line : read(text)) lines.push_back({line.name, line.value});
        return lines;
    };
    const std::pair<std::string, std::string> values[] = {
        {"dir=data", "data"},
        {"dir = data", "data"},
        {"dir\tdata", "data"},
        {"  dir  =  data  ", "data"},
        {"--dir=data", "data"},
        {"\"dir\" = \"data\"", "data"},
        {"DIR=Data", "Data"},
        {"dir\u00a0=\u00a0data\u00a0", "data"},
        {"dir = two words, whole", "two words, whole"},
        {"dir=#data", "#data"},
        {"dir=da#ta#", "da#ta#"},
        {"dir=data # where it is", "data"},
        {"dir=data\t#", "data"},
        {"dir=\"da # ta\" # where", "da # ta"},
        {"dir='da # ta'#where", "da # ta"},
        {"dir=' data '", " data "},
        {"dir=\"da\"ta\"", "da\"ta"},
        {R"(dir="da\"ta\n")", R"(da"ta\n)"},
        {R"(dir="data\")", R"(data\)"},
        {"dir=\"data", "\"data"},
        {"dir=it's # it's", "it's"},
        {"dir=3\" disk # where", "3\" disk"},
        {R"(dir="da\" # ta")", R"(da" # ta)"},
        {"dir=\"\"", ""},
        {"dir=", ""},
        {"dir= # none", ""},
        {"dir==data=", "=data="},
        {"dir=[data]", "[data]"},
    };
    for (const auto& example : values)
        CHECK_MESSAGE((pairs(example.first) == Lines{{"dir", example.second}}), example.first,
                      " is read as ", read(example.first).front().value);
    // What can hold no # has none.
    for (const char* text : {"id=1#first", "id=1 # first", "id=\"1\"#first", "id=[1]#first"})
        CHECK_MESSAGE((pairs(text) == Lines{{"id", "1"}}), text);
    CHECK(pairs("# dir=a\n; dir=b\n\n[default]\njoin\nid=1").size() == 2);
    CHECK(pairs("bootstrap = [1=a:1, # one\n  # two\n  \"2=b:2\"\n]\nid=1").back().first == "id");
    CHECK((kv::to_words(read("bootstrap=[1=[::1]:1,\n'2=b:2' ]").front().value) ==
           std::vector<std::string>{"1=[::1]:1", "2=b:2"}));
    for (const char* text : {"[security]", "=data", "dir:data", "dir=\"da # ta",
                             "dir=my\"da # ta\"", R"(dir="data\" # where)", "\"dir=data", "{",
                             "bootstrap=[1=a:1,\n2=b:2", "d\xc3\xafr=data"})
        CHECK_THROWS_AS_MESSAGE(read(text), kv::ConfigMistake, text);
}

TEST_CASE("config_numbers") {
    const std::pair<const char*, std::uint64_t> numbers[] = {
        {"0", 0},      {"100", 100},
        {"0100", 100}, {" 100 ", 100},
        {"0x64", 100}, {"1_000", 1000},
        {"+1", 1},     {"18446744073709551615", 18446744073709551615u}};
    for (const auto& example : numbers)
        CHECK_MESSAGE(kv::to_number(example.first) == example.second, example.first);
    for (const char* text : {"", " ", "-1", "1e3", "5k", "1 000", "1.5", "0x", "--1", "+-1", "x",
                             "18446744073709551616", "1\n2"})
        CHECK_MESSAGE(!kv::to_number(text), text);
}

TEST_CASE("config_encodings") {
    const std::string text = "id=1\nrequirepass=a\n";
    CHECK(kv::to_text(text) == text);
    CHECK(kv::to_text("\xef\xbb\xbf" + text) == text);
    CHECK(kv::to_text(crlf(text)) == text);
    CHECK(kv::to_text("id=1\rrequirepass=a\r") == text);
    for (bool little : {true, false})
        for (bool marked : {true, false})
            CHECK_THROWS_WITH(kv::to_text(utf16(crlf(text), little, marked)),
                              doctest::Contains("save it as UTF-8"));
    // What is no text, and what was cut off.
    CHECK(!kv::to_text(utf16(text) + "x"));
    CHECK(!kv::to_text(std::string("id=1\0", 5)));
    CHECK(kv::to_text("") == "");
    CHECK(kv::to_text("caf\xe9") == "caf\xe9");
}

TEST_CASE("config_password") {
    struct Example {
        std::string text, password;
    };
    const std::string bom = "\xef\xbb\xbf";
    const Example examples[] = {
        {"requirepass=#x", "#x"},
        {"requirepass x", "x"},
        {"Requirepass=x", "x"},
        {"requirepass=\"Sommer#2024\"", "Sommer#2024"},
        {"requirepass=Sommer#2024 # until autumn", "Sommer#2024"},
        {"requirepass=two words, or three", "two words, or three"},
        {"requirepass=[x]", "[x]"},
        {"requirepass={}", "{}"},
        {"requirepass=%%", "%%"},
        {bom + "requirepass=x\n", "x"},
        {crlf("requirepass=x\n"), "x"},
        {"requirepass=x\nlog-level=info\nrequirepass=x\n", "x"},
    };
    for (const Example& example : examples) {
        Configured server(example.text);
        std::string shown = printable(example.text);
        CHECK_MESSAGE(server.ask({"PING"}) == "-NOAUTH Authentication required.", shown);
        CHECK_MESSAGE(server.ask({"AUTH", example.password}) == "+OK", shown, server.output());
    }
    CHECK(Configured("requirepass=\"\"").ask({"PING"}) == "+PONG");
    CHECK(Configured("requirepass=x", {"--requirepass=y"}).ask({"AUTH", "y"}) == "+OK");
}

TEST_CASE("config_mistakes") {
    struct Example {
        std::string text, where, word;
        int status = 2;
    };
    const Example examples[] = {
        {"require-pass=hidden", ":1: ", "require-pass"},
        {"\n\nrequirepas hidden", ":3: ", "requirepas"},
        {"requirepass:hidden", ":1: ", "requirepass"},
        {"requirepass", ":1: ", "requirepass"},
        {"requirepass=", ":1: ", "requirepass"},
        {"requirepass= #hidden", ":1: ", "requirepass"},
        {"requirepass=\"hidden #2", ":1: ", "quote"},
        {"requirepass=hidden\nid=1\nrequirepass=hidden2", ":3: ", "requirepass"},
        {"[security]\nrequirepass=hidden", ":1: ", "section"},
        {"maxmemory=-1", ":1: ", "maxmemory"},
        {"maxmemory=5k", ":1: ", "maxmemory"},
        {"clients-max=1e3", ":1: ", "clients-max"},
        {"log-level=loud", ":1: ", "log-level"},
        {"join=perhaps", ":1: ", "join"},
        {"bind=nowhere", ":1: ", "bind"},
        {"address=host", ":1: ", "address"},
        {"id=1\nbootstrap=SELF 2=host", ":2: ", "2=host"},
        {"bootstrap=SELF requirepass=hidden", ":1: ", "requirepass"},
        {"bootstrap=[SELF\nrequirepass=hidden\n[default]", ":1: ", "requirepass"},
        {"config=other", ":1: ", "config"},
        {"help", ":1: ", "help"},
        {"client-tls-ca =", ":1: ", "client-tls-ca"},
        {utf16(crlf("requirepass=hidden\n")), ": ", "save it as UTF-8", 1},
        {utf16("id=1") + "x", ": ", "not a text file", 1},
        {std::string("\x1f\x8b\x08\0\0\0", 6), ": ", "not a text file", 1},
        {std::string(2'000'000, '\n'), ": ", "1 MiB", 1},
    };
    for (const Example& example : examples) {
        Configured server(example.text);
        CHECK_MESSAGE(server.exit_code() == example.status, printable(example.text), "\n",
                      server.output());
        std::string output = server.output();
        CHECK_MESSAGE(output.find(server.path() + example.where) != std::string::npos, output);
        CHECK_MESSAGE(output.find(example.word) != std::string::npos, output);
        CHECK_MESSAGE(output.find("hidden") == std::string::npos, output);
    }
}

TEST_CASE("config_directory") {
    // Where version 0.1.0a took what follows a # for a comment, the data is not forgotten.
    TemporaryDirectory files;
    std::string path = (files.path() / "data").string();
    for (const auto& [data, text] : std::vector<std::pair<std::string, std::string>>{
             {path, ""}, {path, path + "#1"}, {"\"" + path, "\"" + path + " #1\""}}) {
        std::filesystem::path before = files.path() / data;
        std::filesystem::create_directories(before);
        std::ofstream(before / "raft.db") << "";
        std::string config = (files.path() / "kv.conf").string();
        std::ofstream(config) << "dir=" << text;
        auto ran = run_command({"env", "-C", files.path().string(),
                                std::filesystem::absolute(settings.server).string(), "--id=1",
                                "--config=" + config});
        CHECK_MESSAGE(ran.code == 2, ran.output);
        CHECK_MESSAGE(ran.output.contains(config + (text.empty() ? ":1: --dir" : ":1: dir")),
                      ran.output);
    }
}

TEST_CASE("config_limits") {
    auto maxmemory = [](const std::string& text, const std::vector<std::string>& arguments = {}) {
        std::string reply = Configured(text, arguments).ask({"CONFIG", "GET", "maxmemory"});
        return reply.substr(reply.rfind('$') + 1);
    };
    CHECK(maxmemory("maxmemory=0100") == "100]");
    CHECK(maxmemory("maxmemory = 1_000_000 # a million") == "1000000]");
    CHECK(maxmemory("maxmemory=") == "0]");
    CHECK(maxmemory("maxmemory=5", {"--maxmemory", "0100"}) == "100]");
    CHECK(maxmemory("#", {"--maxmemory", " 7 "}) == "7]");
    CHECK(maxmemory("lease-drift=") == "0]");
    for (const char* text : {"-1", "1e3", "5k", "99999999999999999999"}) {
        Configured server("#", {"--maxmemory", text});
        CHECK_MESSAGE(server.exit_code() == 2, text);
        CHECK(server.output().find("--maxmemory") != std::string::npos);
    }
}

TEST_CASE("config_members") {
    auto member = [](int id) {
        return std::to_string(id) + "=127.0.0.1:" + std::to_string(free_port()) + "@" +
               std::to_string(free_port());
    };
    const std::string two = member(2), three = member(3), others = two + ", " + three;
    auto count = [](const std::string& text, const std::vector<std::string>& arguments = {}) {
        std::string reply = Configured(text, arguments).ask({"INFO", "raft"});
        std::size_t members = 0;
        for (std::size_t at = 0; (at = reply.find("member_", at)) != reply.npos; ++at) ++members;
        return members;
    };
    const std::string saved = "\xef\xbb\xbf" + crlf(two + "\n" + three + "\n");
    CHECK(count("#", {"--bootstrap", others}) == 3);
    CHECK(count("#", {"--bootstrap", saved}) == 3);
    CHECK(count("bootstrap = SELF " + others) == 3);
    CHECK(count("bootstrap = \"SELF\", " + others + " # all") == 3);
    CHECK(count("bootstrap = [SELF, # this one\n" + others + "\n]") == 3);
    CHECK(count("bootstrap = SELF\ncluster=kv\nbootstrap = " + others) == 3);
}

TEST_CASE("secret_file") {
    // One that was saved by another editor is the same secret.
    Cluster cluster({});
    const std::string secret = cluster.secret();
    std::size_t restarted = 0;
    for (const std::string& bytes : {"\xef\xbb\xbf" + secret, secret + " \r\n\r\n"}) {
        std::size_t leader = cluster.wait_for_leader();
        restarted = (leader + 1) % cluster.size();
        std::ofstream(cluster.secret_file(), std::ios::binary) << bytes;
        cluster.process(restarted).kill_now();
        cluster.start(restarted);
        CHECK_MESSAGE(ask(cluster, restarted, {"GET", "a"}).is("nil"), printable(bytes));
        CHECK(counted(cluster, leader, "peer_refused_secret") == 0);
    }
    CHECK(kv::to_secret("two\r\nlines\r\n") == "two\nlines");
    CHECK(kv::to_secret(" \"quoted\" # all of it \t\n") == " \"quoted\" # all of it");
    for (const char* path : {"/", "/dev/zero"}) {
        Ran ran = run_command({settings.server, "--id=1",
                               "--bootstrap=1=127.0.0.1:" + std::to_string(free_port()),
                               std::string("--secret-file=") + path});
        CHECK_MESSAGE(ran.code == 1, ran.output);
    }
    // What is no text counts byte by byte.
    for (const std::string& bytes : {std::string("\x01 \xff "), std::string("\xff\xfd\x00\xd8", 4),
                                     std::string("\xef\xbb\xbf\x02\r\n\x03 ")})
        CHECK(kv::to_secret(bytes + "\r\n") == bytes);
}

}  // namespace kv_tests
