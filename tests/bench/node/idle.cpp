// One replica of each of several clusters, which get no calls. See the script `idle`.
//
//     idle ID DIRECTORY shared|own HEARTBEAT_MS MEMBERS...
//
// Each MEMBERS stands for a cluster, and has its replicas' addresses with commas between them. The
// program prints a line when all clusters have answered, and ends with its standard input.
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <deque>
#include <iostream>
#include <limits>
#include <sstream>

#include "little_raft_node.hpp"

using namespace little_raft;

namespace {

struct Counter {
    using Command = int;
    int apply(int change) { return sum += change; }
    int sum = 0;
};

NodeOptions options_of(const std::vector<std::string>& arguments, std::size_t shard,
                       const std::string& members) {
    NodeOptions options{{std::stoull(arguments[0])}};
    options.cluster = "shard" + std::to_string(shard);
    options.directory = arguments[1] + "/" + options.cluster;
    std::istringstream addresses(members);
    for (std::string address; std::getline(addresses, address, ',');)
        options.members.push_back({{options.members.size() + 1}, address});
    options.secret = "the secret of a benchmark";
    options.heartbeat = std::chrono::milliseconds(std::stoi(arguments[3]));
    options.election_timeout = 10 * options.heartbeat;
    options.timeout = std::chrono::minutes(1);
    return options;
}

}  // namespace

int main(int argc, char** argv) {
    constexpr std::size_t first_cluster = 4;
    const std::vector<std::string> arguments(argv + 1, argv + argc);
    if (arguments.size() <= first_cluster) {
        std::cerr << "Usage: idle ID DIRECTORY shared|own HEARTBEAT_MS MEMBERS...\n";
        return 2;
    }
    const bool is_shared = arguments[2] == "shared";
    asio::io_context io;
    auto work = asio::make_work_guard(io);
    std::jthread loop;
    if (is_shared) loop = std::jthread([&] { io.run(); });

    std::deque<Node<Counter>> shards;
    for (std::size_t at = first_cluster; at < arguments.size(); ++at) {
        const NodeOptions options = options_of(arguments, shards.size(), arguments[at]);
        if (is_shared)
            shards.emplace_back(io, options);
        else
            shards.emplace_back(options);
    }
    for (Node<Counter>& shard : shards) shard.submit(1).get();
    std::cout << "ready" << std::endl;
    std::cin.ignore(std::numeric_limits<std::streamsize>::max());
    io.stop();
}
