// The service of all tests with processes: a list of words. Each line of input begins with a tag,
// which its answer repeats, so that many can be under way.
//
//     TAG append WORD   the length of the list then
//     TAG length, TAG list, TAG and any line for administer()
#include <sys/syscall.h>

#include <iostream>

#include "../../kv/tests/broken_disk.hpp"
#include "little_raft_node.hpp"

namespace {

struct Words {
    using Command = std::string;
    std::string apply(const Command& word) {
        words.push_back(word);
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

}  // namespace

/// Connections come from the address of --bind, so that a proxy can tell whose they are.
extern "C" int connect(int fd, const sockaddr* to, socklen_t size) {
    if (to->sa_family == source.sin_family &&
        bind(fd, reinterpret_cast<sockaddr*>(&source), sizeof(source)) != 0)
        return -1;
    return static_cast<int>(syscall(SYS_connect, fd, to, size));
}

int main(int argc, char** argv) {
    if (argc == 5 && argv[1] == std::string("lose-power")) {
        std::cout << kv_tests::BrokenDisk(argv[2], argv[3], "").lose_power(std::stod(argv[4]));
        return 0;
    }
    auto options = little_raft::node_options(argc, argv);
    if (inet_pton(AF_INET, options.bind.c_str(), &source.sin_addr) == 1)
        source.sin_family = AF_INET;
    little_raft::Node<Words> node(options);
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
        else
            reply(tag, little_raft::administer(node, line));
    }
    return node.wait();
}
