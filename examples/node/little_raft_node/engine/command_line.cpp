// What node_options does with a command line: --help, --version, --admin and the program's flags.
// This runs in the caller's thread before the node starts, and may exit the process.
// ../engine.cpp includes this file, so do not compile it separately.
#include "../../little_raft/node/api/flags.hpp"
#include "../../little_raft/node/operations/admin_client.hpp"
#include "../../little_raft/node/util/process.hpp"

namespace little_raft::node::detail {

static void take_own_flags(CommandLine& line, const NodeProgramOptions& own) {
    for (const NodeProgramFlag& flag : own.flags) {
        require(flag.usage.starts_with("--"), "'" + flag.usage + "' must begin with --");
        const bool takes_text = std::holds_alternative<std::string*>(flag.value) ||
                                std::holds_alternative<std::vector<std::string>*>(flag.value);
        line.ignore_service_link(flag.name(), takes_text);
        std::visit([&](auto* value) { line.take(flag.name(), *value); }, flag.value);
        line.ignore_variable_of(flag.name());
    }
}

/// Exits after --admin. Of a replica's options, only --dir and --change-timeout count then, so
/// --admin can be added to that command line. Unknown options are refused, or `add ID ADDRESS
/// --learner` would add a voter.
static void maybe_run_admin(CommandLine line, const NodeProgramOptions& own, NodeOptions options) {
    std::vector<std::string> words;
    line.take("--admin", words);
    if (words.empty()) return;
    bool as_json = false;
    line.take("--json", as_json);
    line.use_environment(own.environment_prefix);
    line.take("--dir", options.directory);
    line.use_environment({});
    take_own_flags(line, own);
    std::optional<Duration> timeout;
    line.take("--change-timeout", timeout);
    std::string unread;
    line.take("--secret-file", unread);
    line.take("--also-secret-file", unread);
    take_options(std::move(line), options);
    std::exit(AdminClient(options.program, as_json).run(options.directory, words, timeout));
}

NodeOptions link_node_compiled_or_engine_cpp::read_command_line(int argc, const char* const* argv,
                                                                NodeOptions options,
                                                                const NodeProgramOptions& own,
                                                                OptionsLinkCheck) {
    end_at_signals_as_process_one();
    options.program = argc > 0 ? argv[0] : "node";
    std::vector<std::string> words;
    for (int i = 1; i < argc && argv[i] != std::string_view("--"); ++i) {
        words.emplace_back(argv[i]);
        if (has_flag(own, words.back())) continue;
        if (words.back() == "--version") {
            fmt::print("little_raft {}\n", LITTLE_RAFT_VERSION);
            std::exit(0);
        }
        if (words.back() != "--help" && words.back() != "-h") continue;
        fmt::print("Usage: {} OPTION...\n{}{}", options.program, own.help(), usage_with(options));
        std::exit(0);
    }
    try {
        CommandLine line(words, own);
        if (!has_flag(own, "--admin")) maybe_run_admin(line, own, options);
        line.use_environment(own.environment_prefix);
        take_own_flags(line, own);
        take_options(std::move(line), options);
    } catch (const std::invalid_argument& mistake) {
        exit_for_mistake(options.program, mistake.what());
    } catch (const std::runtime_error& unusable_file) {
        fmt::print(stderr, "{}: {}\n", options.program, unusable_file.what());
        std::exit(1);
    }
    return options;
}

}  // namespace little_raft::node::detail
