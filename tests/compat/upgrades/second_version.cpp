// The machines of machines.hpp in a version 2, for second_version.py. This program is not written
// against a release. Its changed rule makes every colour "new", and its migration adds a line of
// the colour "migrated". Of the lines of service.cpp it knows `put N [KEY]` and `list`.
#include <iostream>
#include <sstream>

#include "../b6e482b/machines.hpp"

namespace lr = little_raft;
using namespace std::literals;

Put by_rule(const Journal::Command& command, const lr::NodeApplyContext& context) {
    const Put& put = std::get<Put>(command);
    return context.version >= 2 ? Put{put.n, Colour("new")} : put;
}

Put migration(const lr::NodeApplyContext& context) {
    return {static_cast<int>(context.version), Colour("migrated")};
}

struct JournalV2 {  // A plain struct has no base class. The script sets no timers.
    using NodeState = lr::NodeStateOffLoop;
    using Command = Journal::Command;
    static constexpr std::uint64_t node_version = 2;

    std::string apply(const Command& command, const lr::NodeApplyContext& context) {
        const Put put = by_rule(command, context);
        colours.push_back(put.colour);
        return lines.emplace_back(line_of(put, context));
    }
    void on_node_upgrade(const lr::NodeApplyContext& context) {
        lines.push_back(line_of(migration(context), context));
    }
    std::vector<std::string> all() const { return lines; }

    std::vector<std::string> lines;
    std::vector<Colour> colours;
    std::multimap<Moment, int> timers;
};

struct TableV2 : Table {
    TableV2() = default;

    static constexpr std::uint64_t node_version = 2;

    std::string apply(const Command& command, const lr::NodeApplyContext& context) {
        return Table::apply(by_rule(command, context), context);
    }
    void on_node_upgrade(const lr::NodeApplyContext& context) {
        Table::apply(migration(context), context);
    }
};

template <class M>
std::string answer(lr::Node<M>& node, const std::string& line) try {
    std::string verb, key;
    int n = 0;
    std::istringstream(line) >> verb >> n >> key;
    if (verb == "put")
        return node.submit(Put{n, Colour("c" + std::to_string(n))}, {.key = key}).get();
    const auto lines = node.read([](const M& machine) { return machine.all(); }).get();
    std::string text = std::to_string(lines.size());
    for (const std::string& each : lines) text += " " + each;
    return text;
} catch (const lr::NodeError& error) {
    return (error.kind == lr::NodeError::unknown ? "error unknown "s : "error other "s) +
           error.what();
}

template <class M>
int serve(const lr::NodeOptions& options) {
    lr::Node<M> node(options, std::in_place);
    for (std::string line; std::getline(std::cin, line);)
        std::cout << answer(node, line) << std::endl;
    node.stop();
    return node.wait();
}

int main(int argc, char** argv) {
    std::string machine = "journal";
    const lr::NodeOptions options =
        lr::node_options(argc, argv, {.timeout = 30s, .election_timeout = 1s},
                         {.flags = {{"--machine NAME", &machine, "journal or table"}}});
    return machine == "table" ? serve<TableV2>(options) : serve<JournalV2>(options);
}
