// NodeOptions from a command line. It takes no parser's library, because each user's program would
// pay seconds for compiling it.
#ifndef LITTLE_RAFT_NODE_COMMAND_LINE_HPP
#define LITTLE_RAFT_NODE_COMMAND_LINE_HPP

#include <cctype>
#include <cstdlib>
#include <map>
#include <set>

#include "../operations/admin_client.hpp"
#include "../util/linkage.hpp"
#include "../util/process.hpp"
#include "../util/secret_file.hpp"
#include "options.hpp"
#include "program_options.hpp"
#include "usage.hpp"

namespace little_raft {

namespace node::detail {

inline bool has_flag(const NodeProgramOptions& own, std::string_view name) {
    return std::any_of(own.flags.begin(), own.flags.end(),
                       [name](const NodeProgramFlag& flag) { return flag.name() == name; });
}

using OptionsLinkCheck = LinkCheck<NodeOptions, NodeProgramOptions, NodeProgramFlag>;
LITTLE_RAFT_NODE_INLINE NodeOptions read_command_line(int argc, const char* const* argv,
                                                      NodeOptions options,
                                                      const NodeProgramOptions& own,
                                                      OptionsLinkCheck);

/// An option has the words up to the next one. Each member throws std::invalid_argument.
class CommandLine {
 public:
    explicit CommandLine(const std::vector<std::string>& words,
                         const NodeProgramOptions& own = {}) {
        std::vector<std::string>* values = nullptr;
        for (const std::string& word : words) {
            if (!word.starts_with("--")) {
                if (!values) throw std::invalid_argument("'" + word + "' is not an option");
                values->push_back(word);
                continue;
            }
            std::string name = word.substr(0, word.find('='));
            const std::size_t length = name.size();
            if (name == "--bootstrap" && !detail::has_flag(own, name)) name = "--members";
            if (name == "--write-timeout" && !detail::has_flag(own, name)) name = "--timeout";
            require(!given_.contains(name) || name == "--skip", name + " is given more than once");
            values = &given_[name];
            if (length < word.size()) values->push_back(word.substr(length + 1));
        }
    }

    /// Options that are taken from now on may also come from variables with this prefix. Empty:
    /// they may not.
    void use_environment(std::string prefix) { environment_prefix_ = std::move(prefix); }
    void ignore_variable_of(const std::string& name) { without_variable_.insert(name); }
    /// Kubernetes and Docker set NAME_PORT=tcp://IP:PORT for a service called NAME. This ignores
    /// such a variable, with a warning. An option that takes text may really have such a value, so
    /// for text, NAME_PORT_<PORT>_TCP must be set too, as both systems do.
    void ignore_service_link(const std::string& name, bool takes_text) {
        const std::string variable = variable_of(name), value = from_environment(name).value_or("");
        const std::string protocol = value.substr(0, value.find("://"));
        const bool is_url = protocol.size() < value.size() &&
                            (protocol == "tcp" || protocol == "udp" || protocol == "sctp");
        if (!is_url || !variable.ends_with("_PORT")) return;
        const std::string port = value.substr(value.rfind(':') + 1);
        const std::string companion = variable + "_" + port + "_" + to_variable_name(protocol);
        if (takes_text && !std::getenv(companion.c_str())) return;
        ignore_variable_of(name);
        fmt::print(stderr,
                   "warning: ignoring {}={}, because it is the address of a Kubernetes Service "
                   "rather than a value for {}. Set enableServiceLinks: false in the pod, or pass "
                   "{} on the command line\n",
                   variable, value, name, name);
    }

    void take(const std::string& name, bool& flag) {
        if (const auto text = from_environment(name)) {
            flag = text == "1" || text == "true";
            require(flag || text == "0" || text == "false",
                    variable_of(name) + " must be 1, true, 0 or false");
        }
        auto option = given_.extract(name);
        if (!option) return;
        require(option.mapped().empty(), name + " does not take a value");
        flag = true;
    }
    void take(const std::string& name, std::string& text) {
        auto option = extract(name);
        if (!option) return;
        require(option.mapped().size() == 1 && !option.mapped()[0].empty(),
                name + " requires exactly one value");
        text = option.mapped()[0];
    }
    void take(const std::string& name, std::uint64_t& number) {
        std::string text;
        take(name, text);
        if (text.empty()) return;
        number = to_positive(text).value_or(0);
        require(number > 0, name + " must be a positive integer, not '" + text + "'");
    }
    void take_from_zero(const std::string& name, std::uint64_t& number) {
        import_variable(name);
        const auto option = given_.find(name);
        if (option == given_.end() || option->second != std::vector<std::string>{"0"})
            return take(name, number);
        given_.erase(option);
        number = 0;
    }
    void take_from_zero(const std::string& name, std::optional<std::uint64_t>& number) {
        import_variable(name);
        if (given_.contains(name)) take_from_zero(name, number.emplace());
    }
    void take_up_to(const std::string& name, std::uint64_t& number, std::uint64_t max) {
        std::string text;
        take(name, text);
        if (text.empty()) return;
        number = to_positive(text, max).value_or(0);
        require(number > 0 || text == "0",
                fmt::format("{} must be an integer from 0 to {}, not '{}'", name, max, text));
    }
    void take(const std::string& name, std::uint16_t& number) {
        std::uint64_t wide = number;
        take_from_zero(name, wide);
        require(wide <= UINT16_MAX, name + " must be at most 65535");
        number = static_cast<std::uint16_t>(wide);
    }
    void take(const std::string& name, Duration& duration) {
        std::uint64_t milliseconds = 0;
        take(name, milliseconds);
        require(milliseconds <= 86'400'000,
                name + " is in milliseconds and must be at most one day");
        if (milliseconds > 0) duration = std::chrono::milliseconds(milliseconds);
    }
    void take(const std::string& name, std::optional<Duration>& duration) {
        import_variable(name);
        if (given_.contains(name)) take(name, duration.emplace());
    }
    void take(const std::string& name, std::vector<std::string>& words) {
        auto option = extract(name);
        if (!option) return;
        require(!option.mapped().empty(), name + " requires a value");
        words = std::move(option.mapped());
    }
    /// They are separated by white space or commas. False: the option is not given.
    bool take_list(const std::string& name, std::vector<std::string>& items,
                   const std::string& form = "HOST:PORT") {
        auto option = extract(name);
        if (!option) return false;
        items.clear();
        for (const std::string& text : option.mapped())
            for (std::string& word : detail::to_words(text)) items.push_back(std::move(word));
        require(!items.empty(), name + " requires " + form);
        return true;
    }
    void take(const std::string& name, std::vector<Member>& members) {
        import_variable(name);
        if (!given_.contains(name)) return;
        std::string typed;
        for (const std::string& text : given_[name]) typed += (typed.empty() ? "" : " ") + text;
        std::vector<std::string> words;
        take_list(name, words, "ID=HOST:PORT");
        members.clear();
        for (const std::string& word : words) {
            std::size_t sign = word.find('=');
            std::uint64_t id = to_positive(word.substr(0, sign)).value_or(0);
            require(id > 0 && sign != word.npos,
                    fmt::format("{} expects ID=HOST:PORT without quotes or spaces inside it, "
                                "but got '{}'",
                                name, typed));
            members.push_back({{id}, word.substr(sign + 1)});
        }
    }

    void refuse_the_rest() const {
        if (!given_.empty()) throw std::invalid_argument("unknown option " + given_.begin()->first);
    }

 private:
    using Given = std::map<std::string, std::vector<std::string>>;

    static std::string to_variable_name(const std::string& text) {
        std::string variable;
        for (char c : text)
            variable +=
                c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
        return variable;
    }
    std::string variable_of(const std::string& name) const {
        return environment_prefix_ + to_variable_name(name.substr(2));
    }
    /// An empty variable counts as none.
    std::optional<std::string> from_environment(const std::string& name) const {
        if (environment_prefix_.empty() || given_.contains(name) ||
            without_variable_.contains(name))
            return std::nullopt;
        const char* text = std::getenv(variable_of(name).c_str());
        return text && *text ? std::optional<std::string>(text) : std::nullopt;
    }
    void import_variable(const std::string& name) {
        if (const auto text = from_environment(name)) given_[name] = {*text};
    }
    Given::node_type extract(const std::string& name) {
        import_variable(name);
        return given_.extract(name);
    }

    Given given_;
    std::string environment_prefix_;
    std::set<std::string> without_variable_;
};

inline void take_options(CommandLine line, NodeOptions& options) {
    std::string secret_file, also_secret_file;
    line.take("--id", options.id.value);
    line.take("--dir", options.directory);
    line.take("--members", options.members);
    line.take("--join", options.join);
    line.take_list("--auto-join", options.auto_join);
    line.take("--address", options.address);
    line.take("--bind", options.bind);
    line.take("--advertise", options.advertise);
    line.take("--cluster", options.cluster);
    line.take("--tls-ca", options.tls_ca);
    line.take("--tls-cert", options.tls_certificate);
    line.take("--tls-key", options.tls_key);
    line.take("--timeout", options.timeout);
    std::optional<Duration> change_timeout;
    line.take("--change-timeout", change_timeout);
    options.change_timeout = change_timeout.value_or(options.change_timeout);
    options.change_timeout_is_total |= change_timeout.has_value();
    line.take("--heartbeat", options.heartbeat);
    line.take("--election-timeout", options.election_timeout);
    line.take("--lease-drift", options.lease_drift);
    line.take_from_zero("--snapshot-every", options.snapshot_every);
    line.take("--log-bytes-max", options.log_bytes_max);
    line.take("--fork-snapshots", options.fork_snapshots);
    bool never_forks = false;
    line.take("--no-fork-snapshots", never_forks);
    if (never_forks) options.fork_snapshots = false;
    line.take_up_to("--priority", options.priority, detail::priority_max);
    line.take("--http", options.http);
    line.take("--accept-changed-types", options.accept_changed_types);
    line.take("--cluster-version-max", options.cluster_version_max);
    line.take_from_zero("--hold-version", options.hold_version);
    line.take("--secret-file", secret_file);
    line.take("--also-secret-file", also_secret_file);
    // Safety: a variable that stays set would repeat these at each start.
    line.use_environment({});
    line.take("--restore", options.restore);
    line.take("--alone", options.alone);
    line.take("--move", options.moves);
    line.take("--init", options.init);
    line.take("--inspect", options.inspect);
    line.take("--replay", options.replay);
    line.take("--skip", options.skip);
    line.take_from_zero("--index-gap", options.index_gap);
    line.refuse_the_rest();
    if (!secret_file.empty()) options.secret = read_secret_file(secret_file);
    if (!also_secret_file.empty()) options.also_secret = read_secret_file(also_secret_file);
}

[[noreturn]] inline void exit_for_mistake(const std::string& program, const char* mistake) {
    fmt::print(stderr, "{0}: {1} (see {0} --help)\n", program, mistake);
    std::exit(2);
}

}  // namespace node::detail

/// Reads the command line into `options`, up to a word "--": what follows that is the program's
/// own. Exits after --help and --version, with status 2 after a mistake, and with status 1 if a
/// file is missing, unreadable or empty, so that a supervisor tries again. As process 1 of a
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

#ifndef LITTLE_RAFT_NODE_COMPILED
#include "command_line_impl.hpp"
#endif

#endif  // LITTLE_RAFT_NODE_COMMAND_LINE_HPP
