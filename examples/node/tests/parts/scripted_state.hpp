// A ReplicatedState whose machine records its calls, and to which the test gives each entry.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "little_raft/node/engine/state/replicated_state.hpp"
#include "parts.hpp"

namespace state_tests {

using namespace part_tests;

/// Empty if the work does not throw.
inline std::string exception_text(const std::function<void()>& work) {
    try {
        work();
    } catch (const std::exception& thrown) {
        return thrown.what();
    }
    return {};
}

struct ScriptedCommand {
    std::string bytes;
    std::optional<Conditions> conditions = {};
};

inline SharedBytes scripted_batch(const std::vector<ScriptedCommand>& commands) {
    std::string batch;
    Writer out(batch);
    for (const auto& [bytes, conditions] : commands)
        BatchItem{conditions ? to_bytes(*conditions) + bytes : bytes, conditions.has_value()}.put(
            out);
    return SharedBytes(std::move(batch));
}

struct ScriptedSetup {
    bool has_database = false;
    std::uint64_t version_min = 1, version_max = 3;
    Tuning tuning = {};
    std::function<void(Service&)> adapt = {};
};

/// The machine answers each command with its bytes.
struct ScriptedState {
    explicit ScriptedState(const ScriptedSetup& setup = {})
        : state(make_service(setup), std::bind_front(&ScriptedState::note_reply, this),
                setup.tuning, log.logger()) {}

    /// Applies entries 1 to 3, which also open session 1.
    void begin_cluster(std::uint64_t cluster_version = latest_cluster_version) {
        apply({.command = Batch{{}, identity}});
        apply({.command = RaiseClusterVersion{cluster_version}});
        apply({.command = OpenSession{8, 1}});
    }

    /// These return the calls of the machine, such as "a@4000001 timer@5000001 ".
    std::string apply(const Proposal& entry) {
        state.set_position({term, ++index});
        const bool is_done = state.apply(entry, [] { return false; });
        CHECK(is_done);
        return std::exchange(calls, {});
    }
    std::string submit(const std::vector<ScriptedCommand>& commands,
                       std::chrono::microseconds time = {}) {
        ++sequence;
        return apply({{1}, sequence, sequence, StampedBatch{scripted_batch(commands), time}});
    }
    std::string tick(std::chrono::microseconds time) { return apply({.command = TimerTick{time}}); }
    std::string upgrade(std::uint64_t to) { return apply({.command = RaiseNodeVersion{to}}); }

    void set_database_at(std::uint64_t number) { state.runner().skip_up_to({cluster, number}); }
    /// As --skip does.
    void skip(const CommandId& skipped) {
        state.runner().before_command = [skipped](const CommandId& id) { return id != skipped; };
    }

    const std::string identity = std::string(identity_size, 'i'), cluster = to_hex(identity);
    Term term{1};
    Index index;
    std::uint64_t sequence = 0;

    std::set<WallTime> timers;
    bool stores_position = true;
    /// Called within each call of the machine. It may change the answer, or throw.
    std::function<void(Answer&)> in_machine = [](Answer&) {};
    std::string calls, stored_position;
    NodeApplyContext context;  ///< Of the last call.

    std::vector<SessionReply> replies;
    Answers answers;  ///< Of the last reply.
    RecordedLog log;
    ReplicatedState state;

 private:
    Answer call(std::string_view name, const NodeApplyContext& at) {
        calls += fmt::format("{}@{} ", name, at.number);
        context = at;
        Answer answer{std::string(name)};
        in_machine(answer);
        if (stores_position) stored_position = at.position();
        return answer;
    }
    void note_reply(const SessionReply& reply) {
        answers = reply.answers ? *reply.answers : Answers{};
        replies.emplace_back(reply).answers = nullptr;
    }

    Service make_service(const ScriptedSetup& setup) {
        Service service;
        service.apply_in_context = std::bind_front(&ScriptedState::call, this);
        service.next_timer = [this]() -> std::optional<WallTime> {
            if (timers.empty()) return std::nullopt;
            return *timers.begin();
        };
        service.on_timer = [this](const NodeApplyContext& at) { return call("timer", at); };
        service.on_upgrade = [this](const NodeApplyContext& at) {
            call(fmt::format("upgrade{}", at.version), at);
        };
        service.version_min = setup.version_min;
        service.version_max = setup.version_max;
        if (setup.has_database)
            service.database = DatabaseCalls{{}, {}, [this] { return stored_position; }, {}};
        if (setup.adapt) setup.adapt(service);
        return service;
    }
};

}  // namespace state_tests
