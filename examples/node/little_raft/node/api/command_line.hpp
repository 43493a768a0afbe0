// NodeOptions from a command line. flags.hpp lists the flags, and the engine parses them.
#ifndef LITTLE_RAFT_NODE_COMMAND_LINE_HPP
#define LITTLE_RAFT_NODE_COMMAND_LINE_HPP

#include <cstdlib>

#include "../util/linkage.hpp"
#include "options.hpp"
#include "program_options.hpp"

namespace little_raft {

namespace node::detail {

inline bool has_flag(const NodeProgramOptions& own, std::string_view name) {
    return std::any_of(own.flags.begin(), own.flags.end(),
                       [name](const NodeProgramFlag& flag) { return flag.name() == name; });
}

using OptionsLinkCheck = LinkCheck<NodeOptions, NodeProgramOptions, NodeProgramFlag>;
inline namespace link_node_compiled_or_engine_cpp {
NodeOptions read_command_line(int argc, const char* const* argv, NodeOptions options,
                              const NodeProgramOptions& own, OptionsLinkCheck);
}

[[noreturn]] inline void exit_for_mistake(const std::string& program, const char* mistake) {
    fmt::print(stderr, "{0}: {1} (see {0} --help)\n", program, mistake);
    std::exit(2);
}

}  // namespace node::detail

/// Reads the command line into `options`, up to a word "--": what follows that is the program's
/// own. Exits after --help and --version, with status 2 after a mistake, and with status 1 if a
/// file is missing or unusable, so that a supervisor tries again. As process 1 of a
/// container, it lets SIGTERM and SIGINT end the program even outside Node::wait().
inline NodeOptions node_options(int argc, const char* const* argv, NodeOptions options,
                                const NodeProgramOptions& own) {
    return node::detail::read_command_line(argc, argv, std::move(options), own, {});
}
/// Reads the command line into `options`, for a program that has no flags of its own.
inline NodeOptions node_options(int argc, const char* const* argv, NodeOptions options = {}) {
    return node_options(argc, argv, std::move(options), {});
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_COMMAND_LINE_HPP
