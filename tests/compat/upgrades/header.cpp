// Upgrades a running cluster from the last release's header to the present one, one replica at a
// time, and rolls it back. It covers elections, replication, snapshots in chunks, reads, leadership
// transfers and membership changes between the two releases, and each opens the other's disk.
#include <algorithm>
#include <array>

#include "../programs/holds.hpp"
#include "header_server.hpp"

std::array<Disk, 5> disks;
std::map<std::uint64_t, std::unique_ptr<Server>> servers;
std::int64_t now = 0;
std::uint64_t ids = 0;

bool until(auto condition) {
    for (int ms = 0; ms < 60'000; ++ms) {
        ++now;
        for (auto& [id, server] : servers) server->poll(now);
        if (condition()) return true;
    }
    return false;
}

std::uint64_t leader() {
    std::uint64_t found = 0;
    HOLDS(until([&] {
        for (auto& [id, server] : servers)
            if (server->leads()) found = id;
        return found != 0;
    }));
    return found;
}

void lead(std::uint64_t id) {
    while (leader() != id) {
        servers[leader()]->transfer_to(id);
        until([&, from = now] { return servers[id]->leads() || now > from + 2000; });
    }
}

/// The leader adds numbers, all servers get them, and a read on each server sees them.
void work() {
    std::uint64_t sum = servers[leader()]->sums.back();
    for (int i = 0; i < 25; ++i) {
        servers[leader()]->adds.push_back({++ids, ids});
        sum += ids;
        HOLDS(until([&] { return servers[leader()]->sums.back() == sum; }));
    }
    std::uint64_t question = ++ids;
    for (auto& [id, server] : servers) server->questions.push_back(question);
    for (auto& entry : servers) {
        auto& answers = entry.second->answers;
        HOLDS(until([&] { return answers.count(question) == 1; }));
        HOLDS(answers[question] == sum);
    }
    HOLDS(until([&] {
        for (auto& [id, server] : servers)
            if (server->sums != servers[leader()]->sums) return false;
        return true;
    }));
    for (auto& [id, server] : servers) HOLDS(server->malformed() == 0);
}

void change_to(std::vector<std::uint64_t> members) {
    servers[leader()]->change_to(members);
    HOLDS(until([&] { return servers[leader()]->member_count == members.size(); }));
    std::erase_if(servers, [&](auto& server) {  // Stop those that were removed.
        return std::find(members.begin(), members.end(), server.first) == members.end();
    });
    work();
}

/// Stops a server, and starts another release on its disk. Meanwhile the others add so much that it
/// needs a snapshot from them. Then each server leads once.
void replace(std::uint64_t id, StartServer* start) {
    servers.erase(id);
    work();
    network[id].clear();
    const int before = chunks;
    servers[id] = start(id, disks[id], {});
    work();
    HOLDS(chunks > before + 1);
    for (std::uint64_t next : {id, id % 3 + 1, (id + 1) % 3 + 1}) {
        lead(next);
        work();
    }
}

/// The only old server falls behind, and the upgraded servers bring it up to date.
void old_server_catches_up() {
    lead(2);
    auto old = std::move(servers[1]);
    servers.erase(1);
    work();
    network[1].clear();
    servers[1] = std::move(old);
    work();
}

void members_change_meanwhile() {
    servers[4] = start_present(4, disks[4], {});
    change_to({1, 2, 3, 4});
    lead(1);  // The old server.
    change_to({1, 2, 3});
}

int main() {
    for (std::uint64_t id = 1; id <= 3; ++id)
        servers[id] = start_released(id, disks[id], {1, 2, 3});
    work();
    replace(2, start_present);
    replace(3, start_present);
    old_server_catches_up();
    members_change_meanwhile();
    replace(1, start_present);
    for (std::uint64_t id = 1; id <= 3; ++id) replace(id, start_released);
}
