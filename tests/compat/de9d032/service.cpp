// Written against commit de9d032: a service whose commands, answers and state have every supported
// type. rolling_upgrade.py and stored_data.py drive it. It answers each line with a line:
//     put N    appends sample(N), and says how many there are
//     pad N    a command of N bytes, which are counted
//     list     that count, and then N of each item; "wrong" for one that is not sample(N)
// All other lines go to administer().
#include <iostream>
#include <sstream>

#include "everything.hpp"
#include "little_raft_node.hpp"

struct Archive {
    using Command = std::variant<Everything, std::string>;
    std::pair<std::size_t, Everything> apply(const Command& command) {
        if (const auto* item = std::get_if<Everything>(&command)) items.push_back(*item);
        if (const auto* pad = std::get_if<std::string>(&command)) padding += pad->size();
        return {items.size(), items.at(items.size() - 1)};
    }
    std::string list() const {
        std::string text = std::to_string(padding);
        for (const Everything& item : items)
            text += item == sample(item.n) ? " " + std::to_string(item.n) : " wrong";
        return text;
    }
    std::vector<Everything> items;
    std::uint64_t padding = 0;
};

std::string answer(little_raft::Node<Archive>& node, const std::string& line) try {
    std::string verb;
    int n = 0;
    std::istringstream(line) >> verb >> n;
    if (verb == "list") return node.read([](const Archive& all) { return all.list(); }).get();
    if (verb == "pad") return std::to_string(node.submit(std::string(n, 'x')).get().first);
    if (verb != "put") return little_raft::administer(node, line);
    auto [count, last] = node.submit(sample(n)).get();
    return last == sample(n) ? std::to_string(count) : "wrong";
} catch (const little_raft::NodeError& error) {
    return std::string("error: ") + error.what();
}

int main(int argc, char** argv) {
    little_raft::Node<Archive> node(little_raft::node_options(argc, argv));
    for (std::string line; std::getline(std::cin, line);)
        std::cout << answer(node, line) << std::endl;
    node.stop();
    return node.wait();
}
