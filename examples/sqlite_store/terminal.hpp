// The store's commands on standard input, for both versions of the program.
#pragma once

#include <unistd.h>

#include <iostream>
#include <sstream>
#include <string>

#include "little_raft_node.hpp"

/// A line of input: VERB KEY TEXT.
struct Request {
    explicit Request(const std::string& whole_line) : line(whole_line) {
        std::istringstream words(line);
        std::getline(words >> verb >> key >> std::ws, text);
    }

    std::string line, verb, key, text;
};

template <class Machine>
std::string carry_out(little_raft::Node<Machine>& node, const Request& request) {
    using Command = typename Machine::Command;
    const std::string &verb = request.verb, &key = request.key, &text = request.text;
    const auto submit = [&](typename Command::Kind kind) {
        const bool frees_room = kind == Command::erase;
        return std::to_string(node.submit({kind, key, text}, {.frees_room = frees_room}).get());
    };
    if (verb == "put" && !text.empty()) return submit(Command::put);
    if (verb == "append" && !text.empty()) return submit(Command::append);
    if (verb == "erase" && !key.empty() && text.empty()) return submit(Command::erase);
    if (verb == "get" && !key.empty() && text.empty())
        return node.read([&](const Machine& store) { return store.get(key); }).get();
    const std::string answer = little_raft::administer(node, request.line);
    const char* own = "; or put KEY TEXT, append KEY TEXT, erase KEY, get KEY";
    return answer.starts_with("error: try") ? answer + own : answer;
}

/// Runs a replica, and prints an answer for each line of input. Returns the exit status.
template <class Machine>
int serve(int argc, char** argv,
          std::string (*answer)(little_raft::Node<Machine>&, const Request&)) {
    little_raft::Node<Machine> node(little_raft::node_options(argc, argv, {.cluster = "store"}));
    for (std::string line; std::getline(std::cin, line);) {
        try {
            std::cout << answer(node, Request(line)) << std::endl;
        } catch (const std::exception& error) {
            std::cout << "error: " << error.what() << std::endl;
        }
        if (node.status().stopped) break;
    }
    // Ctrl-D ends it. Without a terminal it goes on as a replica until it is told to stop.
    if (isatty(STDIN_FILENO) != 0) node.stop();
    return node.wait();
}
