// A replicated store on RocksDB. Start it in three terminals, with 1, 2 and 3 for N:
//
//     rocks_store --id N --dir dataN --members 1=127.0.0.1:7101 2=127.0.0.1:7102 3=127.0.0.1:7103
//
//     put KEY TEXT, append KEY TEXT, erase KEY   print the new length of the value
//     get KEY                                    prints the value
//     status, add, remove, transfer, backup      see ../guide/node_operations.md
#include <unistd.h>

#include <iostream>
#include <sstream>

#include "store.hpp"

namespace {

std::string carry_out(little_raft::Node<Store>& node, const std::string& line) {
    std::string verb, key, text;
    std::istringstream words(line);
    std::getline(words >> verb >> key >> std::ws, text);
    const auto submit = [&](Store::Command::Kind kind) {
        const bool frees_room = kind == Store::Command::erase;
        return std::to_string(node.submit({kind, key, text}, {.frees_room = frees_room}).get());
    };
    if (verb == "put" && !text.empty()) return submit(Store::Command::put);
    if (verb == "append" && !text.empty()) return submit(Store::Command::append);
    if (verb == "erase" && !key.empty() && text.empty()) return submit(Store::Command::erase);
    if (verb == "get" && !key.empty() && text.empty())
        return node.read([&](const Store& store) { return store.get(key); }).get();
    const std::string answer = little_raft::administer(node, line);
    const char* own = "; or put KEY TEXT, append KEY TEXT, erase KEY, get KEY";
    return answer.starts_with("error: try") ? answer + own : answer;
}

}  // namespace

int main(int argc, char** argv) {
    little_raft::Node<Store> node(little_raft::node_options(argc, argv, {.cluster = "store"}));
    for (std::string line; std::getline(std::cin, line);) {
        try {
            std::cout << carry_out(node, line) << std::endl;
        } catch (const std::exception& error) {
            std::cout << "error: " << error.what() << std::endl;
        }
        if (node.status().stopped) break;
    }
    // Ctrl-D ends it. Without a terminal it goes on as a replica until it is told to stop.
    if (isatty(STDIN_FILENO) != 0) node.stop();
    return node.wait();
}
