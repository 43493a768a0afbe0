// The service of all tests with processes: a list of words. Each line of input begins with a tag,
// which its answer repeats, so that many can be under way.
//
//     TAG append WORD   the length of the list then; apply fails for too-large and crash,
//                       and differs between replicas for process-id
//     TAG pad           a command of 100 kB that changes nothing
//     TAG append-freeing WORD
//                       the same, as a command that frees room
//     TAG append-patiently WORD
//                       the same, with a timeout that outlasts the stalls of a busy machine
//     TAG block         waits for the node on its loop
//     TAG flags         the values of this program's own options
//     TAG flood WHAT    offers ten times the capacity in commands or in reads, or nothing
//     TAG metrics HOW   sets a hook for metrics: words, throws, invalid, or held, which waits while
//                       there is a file named hold
//     TAG throw         makes a callback throw
//     TAG exit          returns from main while the node runs
//     TAG length, TAG list, TAG and any line for administer()
#include <dlfcn.h>
#include <netdb.h>
#include <sys/syscall.h>

#include <csignal>
#include <iostream>

#include "little_raft_node.hpp"
#include "tests/support/broken_disk.hpp"
#ifdef SERVICE_WITH_HTTP
#include "little_raft_node_http.hpp"
#endif

namespace {

constexpr std::chrono::milliseconds slow_call_takes{10};
constexpr std::chrono::seconds patience{20};

struct Words {
    using Command = std::string;
    std::string apply(const Command& word) {
        if (word == "too-large") throw std::bad_alloc();
        if (word == "crash") std::raise(SIGKILL);
        if (word == "slow") std::this_thread::sleep_for(slow_call_takes);
        if (word.starts_with("padding")) return length();
        words.push_back(word == "process-id" ? std::to_string(getpid()) : word);
        return length();
    }
    std::string length() const { return std::to_string(words.size()); }
    std::string list() const {
        std::string all;
        for (const std::string& word : words) all += word + " ";
        return all;
    }
    std::vector<std::string> words;
};

void reply(const std::string& tag, const std::string& text) {
    fmt::print("{} {}\n", tag, text);
    std::fflush(stdout);
}

void export_word_count(little_raft::Node<Words>& node) {
    node.export_metrics([&node] {
        auto count = node.read_local([](const Words& state) { return state.words.size(); });
        return fmt::format(
            "# HELP words_stored Words in the list.\n"
            "# TYPE words_stored gauge\n"
            "words_stored {}\n",
            count.get());
    });
}

void export_metrics(little_raft::Node<Words>& node, const std::string& how) {
    if (how == "words") return export_word_count(node);
    node.export_metrics([&node, how] {
        if (how == "throws") throw std::runtime_error("private");
        if (how == "invalid") return std::string("fine 1\nlittle_raft_term 7\n");
        while (std::filesystem::exists("hold"))
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
        if (node.status().stopped) fmt::print(stderr, "the hook outlasts the replica\n");
        return std::string("released 1");
    });
}

/// Lasts until the result is destroyed or replaced.
std::jthread flood(little_raft::Node<Words>& node, const std::string& what) {
    if (what == "nothing") return {};
    return std::jthread([&node, what](const std::stop_token& stop) {
        const auto look = [](const Words& state) {
            std::this_thread::sleep_for(slow_call_takes);
            return state.length();
        };
        for (; !stop.stop_requested(); std::this_thread::sleep_for(slow_call_takes))
            for (int i = 0; i < 10; ++i)
                what == "commands" ? node.submit("slow") : node.read_local(look);
    });
}

void print_with_cluster(const little_raft::node::Event& event) {
    const char* level = event.level == little_raft::node::Event::debug ? "debug" : "shown";
    fmt::print(stderr, "[{}] {} {}\n", event.cluster, level, event.text);
}

void carry_out(little_raft::Node<Words>& node, const std::string& tag, const std::string& line) {
    auto answer = [tag](std::future<std::string> result) {
        try {
            reply(tag, result.get());
        } catch (const little_raft::NodeError& error) {
            reply(tag, fmt::format("error {}: {}", error.may_have_happened() ? "maybe" : "no",
                                   error.what()));
        }
    };
    if (line.starts_with("append ")) {
        node.submit(line.substr(7), answer);
    } else if (line.starts_with("append-patiently ")) {
        node.submit(line.substr(line.find(' ') + 1), answer, patience);
    } else if (line == "pad") {
        node.submit("padding" + std::string(100'000, 'x'), answer);
    } else if (line.starts_with("append-freeing ")) {
        node.submit(line.substr(line.find(' ') + 1), answer, {.frees_room = true});
    } else if (line == "length" || line == "list") {
        node.read(line == "list" ? &Words::list : &Words::length, answer);
    } else if (line == "block") {
        node.read([&node](const Words&) { return node.submit("never").get(); }, answer, patience);
    } else if (line == "throw") {
        node.read_local(&Words::length, [answer](std::future<std::string> result) {
            answer(std::move(result));
            throw std::runtime_error("as asked");
        });
    } else if (line.starts_with("metrics ")) {
        export_metrics(node, line.substr(8));
        reply(tag, "ok");
    } else {
        reply(tag, little_raft::administer(node, line));
    }
}

sockaddr_in source{};
std::optional<little_raft::Node<Words>> global_node;

}  // namespace

/// Connections come from the address of --bind, so that a proxy can tell whose they are.
extern "C" int connect(int fd, const sockaddr* to, socklen_t size) {
    if (to->sa_family == source.sin_family &&
        bind(fd, reinterpret_cast<sockaddr*>(&source), sizeof(source)) != 0)
        return -1;
    return static_cast<int>(syscall(SYS_connect, fd, to, size));
}

/// A name A_B stands for the two IP addresses A and B, and six.test for ::1.
extern "C" int getaddrinfo(const char* host, const char* port, const addrinfo* hints,
                           addrinfo** found) {
    static const auto ask = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, __func__));
    const std::string name = host == std::string("six.test") ? "::1" : host;
    const std::size_t middle = name.find('_');
    const int error = ask(name.substr(0, middle).c_str(), port, hints, found);
    if (error != 0 || middle == name.npos) return error;
    return ask(name.substr(middle + 1).c_str(), port, hints, &(*found)->ai_next);
}

int main(int argc, char** argv) {
    if (argc == 5 && argv[1] == std::string("lose-power")) {
        std::cout << kv_tests::BrokenDisk(argv[2], argv[3], "").lose_power(std::stod(argv[4]));
        return 0;
    }
    std::string greeting = "hello", unused;
    std::uint16_t port = 80;
    bool is_loud = false, prints_all_events = false;
    auto options = little_raft::node_options(
        argc, argv, {},
        {.flags = {{"--greeting TEXT", &greeting, "what clients are told"},
                   {"--port N", &port, "where they connect"},
                   {"--accept-changed-types TEXT", &unused, "hides an option of the node"},
                   {"--all-events", &prints_all_events},
                   {"--loud", &is_loud}},
         .environment_prefix = "WORDS_"});
#ifdef SERVICE_WITH_HTTP
    options = little_raft::with_node_http(options);
#endif
    if (prints_all_events) options.on_event = print_with_cluster;
    if (inet_pton(AF_INET, options.bind.c_str(), &source.sin_addr) == 1)
        source.sin_family = AF_INET;
    little_raft::Node<Words>& node = global_node.emplace(options);
    std::jthread load;
    for (std::string tag, line; std::cin >> tag >> std::ws && std::getline(std::cin, line);) {
        if (line == "exit") return 0;
        if (line == "flags") {
            reply(tag, fmt::format("{} {} {}", greeting, port, is_loud));
        } else if (line.starts_with("flood ")) {
            load = flood(node, line.substr(6));
            reply(tag, "ok");
        } else {
            carry_out(node, tag, line);
        }
    }
    return node.wait();
}
