#include "cluster.hpp"

#include <algorithm>

namespace kv_tests {

std::vector<std::string> Cluster::command_of(std::size_t i, const std::filesystem::path& files,
                                             const std::vector<std::string>& arguments) const {
    std::vector<std::string> command{server_, "--dir", files.string()};
    for (const auto* more : {&options_.arguments, &arguments})
        command.insert(command.end(), more->begin(), more->end());
    auto by_default = [&](const std::string& option, const std::string& value) {
        if (std::count(command.begin(), command.end(), option) == 0)
            command.insert(command.end(), {option, value});
    };
    if (std::count(command.begin(), command.end(), "--auto-join") == 0)
        by_default("--id", std::to_string(i + 1));
    if (options_.forwards) command.emplace_back("--forward-writes");
    if (options_.wire) command.emplace_back("--allow-no-password");
    by_default("--bind", client_address(i).host);
    by_default("--write-timeout", std::to_string(patience.count()));
    if (options_.keeps_leader) by_default("--election-timeout", endless_timeout);
    by_default("--election-timeout", std::to_string(election_timeout_max.count() / 2));
    by_default("--secret-file", secret_.string());
    return command;
}

std::vector<std::string> Cluster::first_start_of(std::size_t i, bool joins) const {
    if (joins) return {"--join", "--address", full_address(i)};
    std::vector<std::string> arguments{"--bootstrap"};
    for (std::size_t j = 0; j < options_.replicas; ++j)
        arguments.push_back(std::to_string(j + 1) + "=" + full_address(j));
    return arguments;
}

void Cluster::start(std::size_t i, const std::vector<std::string>& arguments) {
    std::vector<std::string> environment = options_.environment;
    if (options_.broken_disks) environment = disk(i).environment();
    int network = options_.wire ? options_.wire->network(i + 1) : -1;
    process(i) =
        Process::start({command_of(i, directory(i), arguments), log(i), environment, network});
}

void Cluster::start(std::size_t i, bool joins) {
    const std::vector<std::string> arguments = first_start_of(i, joins);
    const bool is_beyond_loopback = options_.wire != nullptr;
    if (is_beyond_loopback && !std::filesystem::exists(directory(i) / "replica")) {
        std::vector<std::string> command = command_of(i, directory(i), arguments);
        command.emplace_back("--init");
        if (const Ran ran = run_command(command); ran.code != 0)
            throw std::runtime_error("--init fails: " + ran.output);
    }
    start(i, arguments);
}

void Cluster::start_again(std::size_t i) { start(i, std::vector<std::string>{}); }

/// A sole voter that restarts leads without waiting for its election timeout.
void Cluster::grow_from_one_replica() {
    start(0, {"--election-timeout", "100", "--bootstrap", "1=" + full_address(0)});
    wait_for_leader();
    process(0).kill_now();
    start_again(0);
    for (std::size_t i = 1; i < options_.replicas; ++i) start(i, /*joins=*/true);
    for (std::size_t i = 1; i < options_.replicas; ++i)
        change_anyhow(*this, {"RAFT", "ADD", std::to_string(i + 1), full_address(i)});
    for (std::size_t i = 0; i < options_.replicas; ++i) ask(*this, i, {"GET", "nothing"});
}

Process Cluster::start_impostor(std::size_t i, const std::vector<std::string>& arguments) const {
    std::filesystem::path files = files_.path() / "impostor";
    std::filesystem::remove_all(files);
    std::vector<std::string> all = arguments, first = first_start_of(i, false);
    all.insert(all.end(), first.begin(), first.end());
    return Process::start({command_of(i, files, all), log(i)});
}

namespace {

/// It leaves time for a second attempt.
constexpr Milliseconds reply_limit = patience / 2;

/// `choose_replica` is called for each attempt.
Reply insist(Cluster& cluster, const std::function<std::size_t()>& choose_replica,
             const std::vector<std::string>& command) {
    std::size_t replica = 0;
    Reply reply;
    bool answers = wait_until([&] {
        replica = choose_replica();
        reply = Client(cluster.client_address(replica), reply_limit).call(command);
        return !was_refused(reply) && !is_unknown(reply);
    });
    if (!answers)
        throw std::runtime_error("replica " + std::to_string(replica + 1) + " answers " +
                                 reply.show() + cluster.logs());
    return reply;
}

}  // namespace

Reply ask(Cluster& cluster, std::size_t replica, const std::vector<std::string>& command) {
    const auto same_replica = [replica] { return replica; };
    return insist(cluster, same_replica, command);
}

Reply write(Cluster& cluster, const std::vector<std::string>& command) {
    const auto present_leader = [&] { return cluster.wait_for_leader(); };
    return insist(cluster, present_leader, command);
}

void stop(Cluster& cluster, std::size_t replica) {
    cluster.process(replica).signal(SIGTERM);
    if (!cluster.process(replica).reap(patience))
        throw std::runtime_error("replica " + std::to_string(replica + 1) + " does not stop" +
                                 cluster.logs());
}

bool log_says(Cluster& cluster, std::size_t replica, const std::string& text) {
    return wait_until(
        [&] { return read_file(cluster.log(replica)).find(text) != std::string::npos; });
}

std::string info(Cluster& cluster, std::size_t replica, const std::string& section) {
    return Client(cluster.client_address(replica), reply_limit).call({"INFO", section}).text;
}

namespace {

std::string field(const std::string& text, const std::string& name) {
    std::size_t at = text.find("\n" + name + ":");
    if (at == std::string::npos) return "";
    at += name.size() + 2;
    return text.substr(at, text.find('\r', at) - at);
}

}  // namespace

void hand_over_to(Cluster& cluster, std::size_t replica) {
    // Nothing is written meanwhile, because that could make the successor's log too short to win.
    const auto has_role = [&](std::size_t i) { return raft_field(cluster, i, "role") == "leader"; };
    bool leads = wait_until([&] {
        for (std::size_t i = 0; i < cluster.size(); ++i)
            if (i != replica && has_role(i))
                Client(cluster.client_address(i))
                    .call({"RAFT", "TRANSFER", std::to_string(replica + 1)});
        return wait_until([&] { return has_role(replica); }, election_timeout_max) &&
               cluster.leader() == replica;
    });
    if (!leads) throw std::runtime_error("no transfer has succeeded" + cluster.logs());
}

void change_anyhow(Cluster& cluster, const std::vector<std::string>& command) {
    bool adds = command.at(1) == "ADD";
    bool changed = wait_until([&] {
        std::size_t leader = cluster.wait_for_leader();
        Client(cluster.client_address(leader), 5s).call(command);
        const std::string status = info(cluster, leader, "raft");
        const std::string shown = field(status, "member_" + command.at(2));
        return field(status, "members_change") == "no" &&
               (shown.find("votes=yes") != std::string::npos) == adds;
    });
    if (!changed)
        throw std::runtime_error(command.at(1) + " " + command.at(2) + " is not done in time" +
                                 cluster.logs());
}

std::string raft_field(Cluster& cluster, std::size_t replica, const std::string& name) {
    return field(info(cluster, replica, "raft"), name);
}

std::string identity_of(Cluster& cluster, std::size_t replica) {
    return raft_field(cluster, replica, "cluster_identity");
}

std::uint64_t counted(Cluster& cluster, std::size_t replica, const std::string& name) {
    std::string value = field(info(cluster, replica, "stats"), name);
    return value.empty() ? 0 : std::stoull(value);
}

}  // namespace kv_tests
