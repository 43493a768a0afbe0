// The state machine of registry.cpp: services, whose addresses are held by leases.
#pragma once

#include "lease_table.hpp"

struct Registry {
    struct Command {
        std::uint64_t lease = 0;  // 0: a new one, for this service and address.
        std::string service = {}, address = {};
        std::chrono::seconds ttl = {};  // 0: the lease ends now.
        std::uint16_t grace = 0;        // In seconds. 0: none, as in version 0.2.0.
    };
    struct Service {
        std::uint64_t version = 0;
        std::map<std::uint64_t, std::string> addresses = {};  // By lease.
    };

    // Returns the lease, or 0 if there is no such lease.
    std::uint64_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        if (command.lease != 0 && !leases.contains(command.lease)) return 0;
        const std::uint64_t lease = command.lease != 0 ? command.lease : context.number;
        if (command.lease == 0) {
            leases[lease].first = command.service;
            services[command.service].addresses[lease] = command.address;
            services[command.service].version = context.number;
        }
        table().renew(lease, context.time + command.ttl, command.grace, context);
        on_timer(context);
        return lease;
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        return ends.empty() ? std::nullopt : std::optional(ends.begin()->first);
    }
    void on_timer(const little_raft::NodeApplyContext& context) {
        for (const auto& [lease, name] : table().take_expired(context)) {
            const auto service = services.find(name);
            service->second.addresses.erase(lease);
            service->second.version = context.number;
            if (service->second.addresses.empty()) services.erase(service);
        }
    }
    const Service& find(const std::string& name) const {
        static const Service none;
        return services.contains(name) ? services.at(name) : none;
    }
    LeaseTable table() { return {leases, ends, graces}; }

    std::map<std::string, Service> services;
    LeaseTable::Leases leases;  // Each has the name of its service.
    LeaseTable::Ends ends;
    LeaseTable::Graces graces;
};
