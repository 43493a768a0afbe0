// The service of all tests with processes: a list of words. Each line of input begins with a tag,
// which its answer repeats, so that many can be under way.
//
//     TAG append WORD   the length of the list then; apply fails for too-large and crash,
//                       and differs between replicas for process-id
//     TAG block         waits for the node on its loop
//     TAG flags         the values of this program's own options
//     TAG exit          returns from main while the node runs
//     TAG length, TAG list, TAG and any line for administer()
#include <dlfcn.h>
#include <netdb.h>
#include <sys/syscall.h>

#include <csignal>
#include <iostream>

#include "../../../tests/support/broken_disk.hpp"
#include "little_raft_node.hpp"
#ifdef SERVICE_WITH_HTTP
#include "little_raft_node_http.hpp"
#endif

namespace {

struct Words {
    using Command = std::string;
    std::string apply(const Command& word) {
        if (word == "too-large") throw std::bad_alloc();
        if (word == "crash") std::raise(SIGKILL);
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
    bool is_loud = false;
    auto options = little_raft::node_options(
        argc, argv, {},
        {.flags = {{"--greeting TEXT", &greeting, "what clients are told"},
                   {"--port N", &port, "where they connect"},
                   {"--accept-changed-types TEXT", &unused, "hides an option of the node"},
                   {"--loud", &is_loud}},
         .environment_prefix = "WORDS_"});
#ifdef SERVICE_WITH_HTTP
    options = little_raft::with_node_http(options);
#endif
    if (inet_pton(AF_INET, options.bind.c_str(), &source.sin_addr) == 1)
        source.sin_family = AF_INET;
    little_raft::Node<Words>& node = global_node.emplace(options);
    for (std::string tag, line; std::cin >> tag >> std::ws && std::getline(std::cin, line);) {
        auto answer = [tag](std::future<std::string> result) {
            try {
                reply(tag, result.get());
            } catch (const little_raft::NodeError& error) {
                reply(tag, fmt::format("error {}: {}", error.may_have_happened() ? "maybe" : "no",
                                       error.what()));
            }
        };
        if (line.starts_with("append "))
            node.submit(line.substr(7), answer);
        else if (line == "length" || line == "list")
            node.read(line == "list" ? &Words::list : &Words::length, answer);
        else if (line == "block")
            node.read([&node](const Words&) { return node.submit("never").get(); }, answer);
        else if (line == "flags")
            reply(tag, fmt::format("{} {} {}", greeting, port, is_loud));
        else if (line == "exit")
            return 0;
        else
            reply(tag, little_raft::administer(node, line));
    }
    return node.wait();
}
