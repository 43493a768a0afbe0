// The state machine of registry.cpp: services, whose addresses are held by leases.
#pragma once

#include "little_raft_node.hpp"

struct Registry {
    using Time = std::chrono::sys_time<std::chrono::milliseconds>;
    struct Command {
        std::uint64_t lease = 0;  // 0: a new one, for this service and address.
        std::string service = {}, address = {};
        std::chrono::seconds ttl = {};  // 0: the lease ends now.
    };
    struct Service {
        std::uint64_t version = 0;
        std::map<std::uint64_t, std::string> addresses = {};  // By lease.
    };

    // Returns the lease, or 0 if there is no such lease.
    std::uint64_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        if (command.lease != 0 && !leases.contains(command.lease)) return 0;
        const std::uint64_t lease = command.lease != 0 ? command.lease : context.number;
        auto& [service, end] = leases[lease];
        if (command.lease == 0) {
            service = command.service;
            services[service].addresses[lease] = command.address;
            services[service].version = context.number;
        }
        ends.erase({end, lease});
        end = std::chrono::floor<Time::duration>(context.time) + command.ttl;
        ends.emplace(end, lease);
        on_timer(context);
        return lease;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        return ends.empty() ? std::nullopt : std::optional(ends.begin()->first);
    }
    void on_timer(const little_raft::NodeApplyContext& context) {
        while (!ends.empty() && ends.begin()->first <= context.time) {
            const std::uint64_t lease = ends.extract(ends.begin()).value().second;
            const auto service = services.find(leases.extract(lease).mapped().first);
            service->second.addresses.erase(lease);
            service->second.version = context.number;
            if (service->second.addresses.empty()) services.erase(service);
        }
    }
    const Service& find(const std::string& name) const {
        static const Service none;
        return services.contains(name) ? services.at(name) : none;
    }

    std::map<std::string, Service> services;
    std::map<std::uint64_t, std::pair<std::string, Time>> leases;  // The service, and the end.
    std::set<std::pair<Time, std::uint64_t>> ends;                 // Leases, the earliest first.
};
