// A cluster of kv_server processes. How one is started, and what its refusals are called, stands
// here and nowhere else in the tests.
#pragma once

#include <memory>

#include "network.hpp"
#include "resp_client.hpp"
#include "tests/support/broken_disk.hpp"

namespace kv_tests {

/// Whether the server says that it did not do what was asked, and never will.
inline bool was_refused(const Reply& reply) {
    return reply.state == Reply::not_sent || reply.starts_with("-MOVED ") ||
           reply.starts_with("-CLUSTERDOWN ") || reply.starts_with("-TRYAGAIN ") ||
           reply.starts_with("-NOSPACE ") ||
           reply.starts_with("-ERR the leader cannot accept this now");
}

/// Whether it may or may not have been done.
inline bool is_unknown(const Reply& reply) {
    return reply.state == Reply::lost || reply.starts_with("-UNKNOWN ");
}

/// What a replica that cannot go on ends with.
constexpr int exit_code_of_fault = 1;

/// How long a follower waits for a leader, at most, before it wants to be one.
constexpr Milliseconds election_timeout_max{1'000};

/// An election timeout that no test reaches.
constexpr const char* endless_timeout = "600000";

class Cluster;

struct ClusterOptions {
    std::size_t replicas = 3;  ///< Its first members, which are started.
    std::size_t spares = 0;    ///< Those that may join later; they have ids and addresses.
    Wire* wire = nullptr;      ///< Replica 0 is node 1, and so on; without it, all are on loopback.
    std::vector<std::string> arguments = {};  ///< More of the server's options, for every replica.
    std::vector<std::string> environment = {};   ///< NAME=VALUE, for every replica.
    bool broken_disks = false;                   ///< Each replica's disk can be broken by disk().
    std::function<void(Cluster&)> prepare = {};  ///< Called when directories are there.
    bool start = true;                           ///< Otherwise the test starts its members.
    std::string host = "127.0.0.1";              ///< Where all are, without a wire.
    std::vector<std::string> names = {};  ///< By which replicas know each other, if not by that.
    bool forwards = false;                ///< All run with --forward-writes.
    /// Replica 0 leads, and no election timeout passes, however slow the host is. Only on loopback.
    bool keeps_leader = false;
};

class Cluster {
 public:
    using Options = ClusterOptions;

    explicit Cluster(Options options) : options_(std::move(options)) {
        std::ofstream(secret_) << secret() << "\n";
        for (std::size_t i = 0; i < options_.replicas + options_.spares; ++i) add_replica();
        if (options_.prepare) options_.prepare(*this);
        if (options_.keeps_leader) {
            grow_from_one_replica();
        } else if (options_.start) {
            for (std::size_t i = 0; i < options_.replicas; ++i) start(i);
        }
    }

    std::size_t size() const { return replicas_.size(); }
    bool forwards() const { return options_.forwards; }
    const Address& client_address(std::size_t i) const { return replicas_[i]->client; }
    /// Where the other replicas reach it.
    const Address& peer_address(std::size_t i) const { return replicas_[i]->peer; }
    const std::filesystem::path& directory(std::size_t i) const { return replicas_[i]->directory; }
    std::filesystem::path log(std::size_t i) const { return replicas_[i]->log; }
    Process& process(std::size_t i) { return replicas_[i]->process; }
    BrokenDisk& disk(std::size_t i) { return *replicas_[i]->disk; }

    void start(std::size_t i) { start(i, i >= options_.replicas); }
    /// Other than by default, one of the first members may have to join, too.
    void start(std::size_t i, bool joins);
    /// By a command line that says neither --bootstrap nor --join.
    void start_again(std::size_t i);

    void kill_and_restart_all() {
        for (std::size_t i = 0; i < options_.replicas; ++i) process(i).kill_now();
        for (std::size_t i = 0; i < options_.replicas; ++i) start(i);
    }

    /// For those that are started from here on.
    void set_arguments(std::vector<std::string> arguments) {
        options_.arguments = std::move(arguments);
    }

    /// Replicas that start from here on have the usual election timeout.
    void allow_elections() { options_.keeps_leader = false; }

    void set_server(const std::string& program) { server_ = program; }
    /// Of the first members: those that --bootstrap names.
    void set_replicas(std::size_t count) { options_.replicas = count; }

    /// A server in a replica's place, at its address, with other options besides and a directory of
    /// its own.
    Process start_impostor(std::size_t i, const std::vector<std::string>& arguments) const;

    /// The replica that takes writes, if there is one. It is asked for what changes nothing.
    std::optional<std::size_t> leader(Milliseconds limit = 1s) {
        for (std::size_t i = 0; i < size(); ++i) {
            Client client(client_address(i), limit);
            auto leads = [&] {
                return client.call({"INFO", "replication"}).text.find("role:master") !=
                       std::string::npos;
            };
            if ((!forwards() || leads()) && client.call({"DEL", "nothing"}).is(":0")) return i;
        }
        return std::nullopt;
    }

    std::size_t wait_for_leader() {
        std::optional<std::size_t> found;
        // A slow host may need more than a second for a commit, so the limit grows with the wait.
        const Clock::time_point begin = Clock::now();
        const auto limit = [&] {
            return 1s + std::chrono::ceil<Milliseconds>(Clock::now() - begin) / 4;
        };
        if (!wait_until([&] { return (found = leader(limit())).has_value(); })) {
            throw std::runtime_error("no leader in time" + logs());
        }
        return *found;
    }

    /// Whom a `-MOVED slot host:port` names.
    std::optional<std::size_t> moved_to(const Reply& reply) const {
        if (!reply.starts_with("-MOVED ")) return std::nullopt;
        std::string where = reply.text.substr(reply.text.rfind(' ') + 1);
        for (std::size_t i = 0; i < size(); ++i) {
            if (client_address(i).text() == where) return i;
        }
        return std::nullopt;
    }

    /// What its replicas know each other by.
    std::string secret() const { return "what only these tests know"; }
    const std::filesystem::path& secret_file() const { return secret_; }

    const std::filesystem::path& files() const { return files_.path(); }

    std::string logs() const {
        std::string text;
        for (std::size_t i = 0; i < size(); ++i) {
            text += "\n--- log of replica " + std::to_string(i + 1) + ", at the end\n" +
                    tail_of(log(i));
        }
        return text;
    }

    /// Where clients and replicas reach it, as operators write it.
    std::string full_address(std::size_t i) const {
        const Address& at = client_address(i);
        return (options_.names.empty() ? at : Address{options_.names[i], at.port}).text() + "@" +
               std::to_string(peer_address(i).port);
    }

 private:
    void add_replica() {
        std::size_t i = size();
        auto replica = std::make_unique<Replica>();
        std::string name = std::to_string(i + 1);
        replica->directory = files_.path() / ("replica" + name);
        replica->log = files_.path() / ("replica" + name + ".log");
        std::string host = options_.wire ? options_.wire->address(i + 1) : options_.host;
        replica->client = {host, options_.wire ? 7'000 : free_port()};
        replica->peer = {host, options_.wire ? 8'000 : free_port()};
        std::filesystem::create_directories(replica->directory);
        replica->disk.emplace(replica->directory, files_.path() / ("disk" + name),
                              settings.broken_disk);
        replicas_.push_back(std::move(replica));
    }

    struct Replica {
        std::filesystem::path directory, log;
        Address client, peer;
        std::optional<BrokenDisk> disk;
        Process process;
    };

    std::vector<std::string> command_of(std::size_t i, const std::filesystem::path& files,
                                        const std::vector<std::string>& arguments) const;
    std::vector<std::string> first_start_of(std::size_t i, bool joins) const;
    void start(std::size_t i, const std::vector<std::string>& arguments);
    void grow_from_one_replica();

    Options options_;
    std::string server_ = settings.server;
    TemporaryDirectory files_;
    std::filesystem::path secret_ = files_.path() / "secret";
    std::vector<std::unique_ptr<Replica>> replicas_;
};

/// What one replica answers once it answers at all.
Reply ask(Cluster& cluster, std::size_t replica, const std::vector<std::string>& command);

/// A write, by whoever leads. Only for writes that may be done twice.
Reply write(Cluster& cluster, const std::vector<std::string>& command);

/// Asks a replica to stop, and waits until it has.
void stop(Cluster& cluster, std::size_t replica);

/// Whether a replica's log comes to hold this.
bool log_says(Cluster& cluster, std::size_t replica, const std::string& text);

/// What INFO says in a section; nothing while the replica does not answer.
std::string info(Cluster& cluster, std::size_t replica, const std::string& section);

/// The value of a field of INFO raft; empty if there is none.
std::string raft_field(Cluster& cluster, std::size_t replica, const std::string& name);

/// In hexadecimal digits; empty if the replica knows none.
std::string identity_of(Cluster& cluster, std::size_t replica);

/// Requests transfers until the replica leads. A transfer may fail if the replica stalls during
/// writes, or is not yet connected to the others.
void hand_over_to(Cluster& cluster, std::size_t replica);

/// Repeats RAFT ADD or RAFT REMOVE until the leader's list of members shows the change.
void change_anyhow(Cluster& cluster, const std::vector<std::string>& command);

/// How often a replica has counted something, by INFO stats; 0 if it does not.
std::uint64_t counted(Cluster& cluster, std::size_t replica, const std::string& name);

}  // namespace kv_tests
