// What the programs with a plain Node share. They answer each line of standard input with a line:
//     put N [KEY [SEQUENCE]]   a command, which adds a line to the state and returns that line
//     list                     the word "lines", followed by all lines
// A program may add requests of its own, and all others go to administer(). A failure is printed as
// "error KIND REASON TEXT".
#pragma once

#include <iostream>
#include <optional>
#include <sstream>
#include <string>

#include "little_raft_node.hpp"

namespace lr = little_raft;

struct Request {
    explicit Request(const std::string& line) {
        std::istringstream(line) >> verb >> n >> options.key >> options.sequence;
    }

    std::string verb;
    int n = 0;
    lr::NodeSubmitOptions options;
};

/// It is empty if the program does not know the request.
using Reply = std::optional<std::string>;

/// Adds the flag --machine, with which a program chooses one of its state machines.
inline lr::NodeOptions options_of(int argc, char** argv, std::string& machine) {
    using namespace std::literals;
    return lr::node_options(argc, argv, {.timeout = 30s, .election_timeout = 1s},
                            {.flags = {{"--machine NAME", &machine}}});
}

template <class M>
std::string reply_to(const std::string& line, lr::Node<M>& node, const auto& own_reply) try {
    if (line == "list") {
        std::string text = "lines";
        for (const std::string& each : node.read(&M::all).get()) text += " " + each;
        return text;
    }
    const Reply reply = own_reply(node, Request(line));
    return reply ? *reply : lr::administer(node, line);
} catch (const lr::NodeError& error) {
    return std::string("error ") + error.kind_name() + " " + error.reason_name() + " " +
           error.what();
}

/// Runs until the end of the input, and returns the exit status.
template <class M>
int serve(lr::Node<M>& node, const auto& own_reply) {
    for (std::string line; std::getline(std::cin, line);)
        std::cout << reply_to(line, node, own_reply) << std::endl;
    node.stop();
    return node.wait();
}
