// All that the page shows, as JSON. page/types.d.ts describes the fields.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "json.hpp"
#include "link.hpp"
#include "session.hpp"

namespace playground {

/// The paper's five properties, and the rules that the bugs break. The kit checks more.
inline constexpr std::array listed_laws = {
    kit::Law::election_safety,     kit::Law::leader_append_only,   kit::Law::log_matching,
    kit::Law::leader_completeness, kit::Law::state_machine_safety, kit::Law::vote_once,
    kit::Law::commit_rule,         kit::Law::reads_see_commits};

inline Json law_view(kit::Law law) {
    const kit::detail::LawText& text = kit::detail::text_of(law);
    return object({{"name", text.name}, {"words", text.words}, {"source", text.source}});
}

/// What never changes.
inline Json catalog_view() {
    auto scenario_view = [](const Scenario& s) {
        return object({{"name", s.name}, {"bug", s.bug}});
    };
    auto bug_view = [](const Bug& b) {
        return object({{"name", b.name}, {"consequence", b.consequence}});
    };
    return object({{"scenarios", array_of(scenarios, scenario_view)},
                   {"bugs", array_of(bugs, bug_view)},
                   {"laws", array_of(listed_laws, law_view)},
                   {"linkBytesMax", link_bytes_max}});
}

inline Json log_view(const Simulator& simulator, std::size_t i) {
    const kit::detail::DiskImage& disk = simulator.ghost().disk(i);
    raft::Index commit = simulator.is_alive(i) ? simulator.status(i).commit_index : raft::Index{};
    std::vector<Json> entries;
    for (raft::Index index = disk.log.base.index + 1; index <= disk.log.last_index(); ++index) {
        const char* state = index <= disk.synced_index ? "durable" : "memory";
        entries.push_back(object({{"term", disk.log[index].term.value},
                                  {"label", label_of(disk.log, index)},
                                  {"state", index <= commit ? "committed" : state}}));
    }
    return object({{"base", disk.log.base.index.value}, {"entries", entries}});
}

inline const char* role_of(const World& world, std::size_t i) {
    constexpr std::array names = {"follower", "pre-candidate", "candidate", "leader"};
    if (!world.simulator().is_alive(i)) return "down";
    raft::Role role = world.simulator().status(i).role;
    if (role == raft::Role::follower && !kit::detail::contains(world.members().all_voters(), i))
        return kit::detail::contains(world.members().members, i) ? "learner" : "outside";
    return names[static_cast<std::size_t>(role)];
}

inline Json replica_view(const World& world, std::size_t i) {
    const Simulator& simulator = world.simulator();
    const kit::detail::DiskImage& disk = simulator.ghost().disk(i);
    bool alive = simulator.is_alive(i);
    auto timeout =
        alive && !world.is(i, raft::Role::leader) ? simulator.until_poll(i) : raft::Duration{};
    return object(
        {{"role", role_of(world, i)},
         {"term", disk.term.value},
         {"vote", disk.voted_for ? Json(kit::detail::replica_of(*disk.voted_for)) : Json()},
         {"x", alive ? Json(simulator.machine(i).x) : Json()},
         {"member", kit::detail::contains(world.members().voters, i)},
         {"changing", world.member_requests().has(i)},
         {"slow", world.network().slow.test(i)},
         {"timeout", std::chrono::ceil<std::chrono::milliseconds>(timeout).count()},
         {"log", log_view(simulator, i)}});
}

inline Json flight_view(const Simulator& simulator, const Flight& flight) {
    const Message& message = simulator.message(flight.slot);
    Description what = describe(message);
    return object({{"id", flight.id},
                   {"from", kit::detail::replica_of(message.from)},
                   {"to", kit::detail::replica_of(message.to)},
                   {"kind", what.kind},
                   {"name", what.name},
                   {"text", what.meaning.text},
                   {"source", what.meaning.source},
                   {"left", flight.left},
                   {"heldUntil", flight.held_until},
                   {"arrival", flight.arrival}});
}

inline Json line_view(const Journal::Line& line) {
    return object(
        {{"time", line.time}, {"text", line.sentence.text}, {"source", line.sentence.source}});
}

/// How often each listed law was checked, and then all others together.
inline Json checks_view(const kit::SimulationCoverage& counts) {
    std::vector<Json> checks;
    std::uint64_t others = 0;
    for (std::size_t k = 0; k < kit::detail::law_kinds; ++k)
        others += counts[static_cast<kit::Law>(k)];
    for (kit::Law law : listed_laws) {
        checks.emplace_back(counts[law]);
        others -= counts[law];
    }
    checks.emplace_back(others);
    return checks;
}

inline Json failure_view(const Simulator& simulator) {
    const auto& failure = simulator.failure();
    if (!failure) return {};
    // The kit's own words are about leases, which nothing else on the page mentions.
    constexpr auto unconfirmed =
        "a leader answers a read without asking a majority, which only a lease allows, and it has "
        "none. This value happens to be current";
    return object(
        {{"law", law_view(failure->law)},
         {"detail", failure->law == kit::Law::leases_exclude ? unconfirmed : failure->detail},
         {"replica", failure->replica}});
}

/// Null once the visitor has taken over.
inline Json caption_view(const Session& session) {
    std::size_t number = session.world().caption(), count = session.captions().size();
    const Actions& actions = session.actions();
    bool is_scripted = !actions.empty() && actions.back().what == Do::caption;
    if (!is_scripted || count == 0 || number > count) return {};
    std::string text = number == 0 ? "Scripted actions lead to the scenario's first state."
                                   : session.captions()[number - 1];
    return object({{"number", number}, {"count", count}, {"text", text}});
}

inline Json view_of(const Session& session) {
    const World& world = session.world();
    const Simulator& simulator = world.simulator();
    std::vector<Json> replicas, cut;
    for (std::size_t i = 0; i < world.size(); ++i) {
        replicas.push_back(replica_view(world, i));
        for (std::size_t k = 0; k < i; ++k)
            if (world.network().cut[link_between(k, i)]) cut.emplace_back(link_between(k, i));
    }
    auto message_view = [&](const Flight& flight) { return flight_view(simulator, flight); };
    return object({{"scenario", session.setup().scenario},
                   {"founders", session.setup().founders},
                   {"bug", session.setup().bug},
                   {"time", world.now()},
                   {"horizon", session.horizon()},
                   {"atLimit", session.is_at_limit()},
                   {"caption", caption_view(session)},
                   {"leader", world.leader() ? Json(*world.leader()) : Json()},
                   {"replicas", replicas},
                   {"cut", cut},
                   {"messages", array_of(world.network().flights, message_view)},
                   {"events", array_of(world.journal().events, line_view)},
                   {"details", array_of(world.journal().details, line_view)},
                   {"checks", checks_view(simulator.ghost().coverage())},
                   {"failure", failure_view(simulator)}});
}

}  // namespace playground
