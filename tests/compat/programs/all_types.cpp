// A node whose commands, results and state have every supported type. It needs nothing beyond
// cluster version 1. Its first line is the size of all padding, and each other line is an N.
#include "everything.hpp"
#include "terminal.hpp"

std::string line_of(const Everything& item) {
    return item == sample(item.n) ? std::to_string(item.n) : "wrong";
}

struct Archive {
    static constexpr bool node_ignores_hash_order = true;
    using Command = std::variant<Everything, std::string>;

    std::pair<std::size_t, Everything> apply(const Command& command) {
        if (const auto* item = std::get_if<Everything>(&command)) items.push_back(*item);
        if (const auto* pad = std::get_if<std::string>(&command)) padding += pad->size();
        return {items.size(), items.at(items.size() - 1)};
    }
    std::vector<std::string> all() const {
        std::vector<std::string> lines{std::to_string(padding)};
        for (const Everything& item : items) lines.push_back(line_of(item));
        return lines;
    }

    std::vector<Everything> items;
    std::uint64_t padding = 0;
};

Reply reply(lr::Node<Archive>& node, const Request& request) {
    if (request.verb != "put") return std::nullopt;
    return line_of(node.submit(sample(request.n), request.options).get().second);
}

int main(int argc, char** argv) {
    std::string machine;
    lr::Node<Archive> node(options_of(argc, argv, machine));
    return serve(node, reply);
}
