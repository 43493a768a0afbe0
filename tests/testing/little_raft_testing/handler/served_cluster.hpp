// Runs the user's server on each replica of a Simulator. The replicas agree on numbers, each of
// which stands for a transition that a handler has submitted. After each step, the servers learn
// what their replicas did. A server that falls behind a snapshot applies the log in its place,
// since other checks test snapshots.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "../simulator/simulator.hpp"
#include "call_clock.hpp"
#include "client_history.hpp"
#include "handler_server.hpp"

namespace little_raft::testing::detail {

/// `Numbers` is a parameter so that only users of check_handler compile its simulator.
template <class S, class Numbers = DigestTest>
class ServedCluster {
 public:
    using Attempt = typename ClientHistory<S>::Attempt;

    ServedCluster(const Configuration& configuration, ClientHistory<S>& history)
        : history_(history),
          simulator_(configuration, history.story ? &record_ : nullptr),
          hosts_(simulator_.replicas()) {}

    const Simulator<Numbers>& simulator() const { return simulator_; }
    /// The first replica from `i` onwards that takes itself for the leader, or else `i`.
    std::size_t leader_or(std::size_t i) const {
        return Targets<Numbers>(simulator_.shared_state()).leader_or(i);
    }

    void apply(const ScheduleStep& step) {
        const std::size_t told = record_.steps.size();
        simulator_.apply(step);
        if (record_.steps.size() > told && is_worth_telling(step.step))
            history_.tell([&] { return '[' + record_.steps[told].text + ']'; });
        catch_up();
    }

    void allow_timeouts(bool are_allowed) { has_timeouts_ = are_allowed; }

    void end_faults() {
        history_.tell([] { return std::string("[The faults stop.]"); });
        simulator_.converge();
        catch_up();
    }

    /// A replica that is dead or paused loses the request.
    void deliver(Attempt& attempt) {
        const std::size_t i = attempt.replica;
        catch_up();
        if (!runs(i)) return;
        prompt_ = Prompt::request;
        attempt.status = simulator_.status(i);
        attempt.committed_before = history_.log.size();
        hosts_[i].server->handle(attempt.request->content, attempt.status, attempt.time,
                                 [this, &attempt](const typename S::Reply& reply) {
                                     history_.add_reply(attempt, reply, prompt_);
                                 });
        prompt_ = Prompt::failure;
        collect(i, &attempt, hosts_[i].server->poll(attempt.status, hosts_[i].clock.now()));
        if (attempt.writes.empty() && attempt.reads == 0)
            hosts_[i].without_call.push_back(&attempt);
        catch_up();
    }

    /// Lets the next call on replica i time out, as if the cluster had been slow.
    void expire_call(std::size_t i) {
        Host& host = hosts_[i];
        if (!has_timeouts_ || !runs(i) ||
            host.server->next_timeout() - host.clock.now() > std::chrono::hours(24))
            return;
        host.skipped +=
            host.server->next_timeout() - host.clock.now() + std::chrono::milliseconds(1);
        catch_up();
    }

 private:
    using T = typename S::Machine::Transition;

    template <class Call>
    struct Made {
        Call call;
        Attempt* author;
    };
    struct Host {
        std::uint64_t incarnation = 0;
        Index applied;
        CallClock<Attempt> clock;
        Duration skipped{};
        Term led;
        std::vector<Made<T>> new_writes;
        std::vector<Made<typename S::Machine::Read>> new_reads;
        std::vector<std::uint64_t> writes;  // The numbers of those that have not ended.
        std::map<std::uint64_t, Made<typename S::Machine::Read>> reads;
        std::vector<const Attempt*> without_call;  // The handler made no call when they arrived.
        std::unique_ptr<HandlerServer<S>> server;
    };

    static bool is_worth_telling(Step step) {
        return step == Step::partition || step == Step::one_way || step == Step::heal ||
               step == Step::pause || step == Step::resume;
    }

    bool is_current(std::size_t i) const {
        return simulator_.is_alive(i) && simulator_.ghost().incarnation(i) == hosts_[i].incarnation;
    }
    bool runs(std::size_t i) const {
        return !simulator_.failure() && is_current(i) && !simulator_.is_paused(i);
    }

    /// The rounds are limited because a callback may answer each refusal with another call.
    void catch_up() {
        bool has_proposed = true;
        for (int round = 0; round < 8 && has_proposed && !simulator_.failure(); ++round) {
            note_commits();
            for (std::size_t i = 0; i < hosts_.size(); ++i) {
                if (!is_current(i)) replace_server(i);
                if (runs(i)) inform_server(i);
            }
            has_proposed = false;
            for (std::size_t i = 0; i < hosts_.size(); ++i) has_proposed |= propose_new_calls(i);
        }
        note_commits();
    }

    void note_commits() {
        for (const auto& log = simulator_.ghost().committed(); noted_ < log.size(); ++noted_) {
            const auto found = writes_.find(log[noted_].mark.number);
            if (found != writes_.end())
                history_.add_commit(found->second.call, found->second.author);
        }
    }

    /// The old server stops in an orderly way, so its handler replies to the calls that wait.
    void replace_server(std::size_t i) {
        Host& host = hosts_[i];
        if (host.server) {
            history_.tell([&] {
                return '[' + replica_name(i) +
                       (simulator_.is_alive(i) ? " restarts]" : " goes down]");
            });
            Status stopped;
            stopped.fault = "the process ends";
            prompt_ = Prompt::failure;
            host.server->poll(stopped, host.clock.now());
        }
        host = {};
        if (!simulator_.is_alive(i)) return;
        host.incarnation = simulator_.ghost().incarnation(i);
        host.server = std::make_unique<HandlerServer<S>>(history_.openings);
    }

    void inform_server(std::size_t i) {
        Host& host = hosts_[i];
        const Status& status = simulator_.status(i);
        if (status.role == Role::leader && std::exchange(host.led, status.term) != status.term)
            history_.tell([&] { return '[' + replica_name(i) + " becomes the leader]"; });
        if (has_timeouts_) advance_clock(i, simulator_.shared_state().nodes[i].now + host.skipped);
        poll(i, Prompt::failure, nullptr, [] {});
        end_failed_writes(i);
        while (host.applied < status.last_applied)
            apply_entry(i, simulator_.ghost().committed_at(++host.applied).mark.number);
        end_reads(i);
    }

    /// Times out one call after another, so that the handler's reaction has a known author.
    void advance_clock(std::size_t i, Time now) {
        constexpr std::chrono::milliseconds step{1};
        Host& host = hosts_[i];
        for (int calls = 0; calls < 100 && host.server->next_timeout() <= now + step; ++calls) {
            const Time deadline = host.server->next_timeout();
            host.clock.set(deadline - step);
            prompt_ = Prompt::failure;
            Attempt* const author = author_in_callback(i, host.clock.author_of(deadline));
            collect(i, author, host.server->poll(simulator_.status(i), deadline));
        }
        host.clock.set(now);
    }

    void end_failed_writes(std::size_t i) {
        std::erase_if(hosts_[i].writes, [&](std::uint64_t number) {
            const Fate& fate = simulator_.ghost().fate_of(number);
            if (!fate.is_final() || fate.last == TransitionState::applied) return fate.is_final();
            const Made<T>& write = writes_.at(number);
            poll(i, Prompt::failure, write.author, [&] {
                hosts_[i].server->machine().register_transition_state(write.call.id, *fate.last);
            });
            return true;
        });
    }

    void apply_entry(std::size_t i, std::uint64_t number) {
        const auto found = writes_.find(number);
        if (found == writes_.end()) return;
        HandlerServer<S>& server = *hosts_[i].server;
        const Made<T>& write = found->second;
        const Fate& fate = simulator_.ghost().fate_of(number);
        if (fate.replica == i && fate.incarnation == hosts_[i].incarnation)
            poll(i, Prompt::result, write.author, [&] { server.apply(write.call); });
        else
            server.apply_foreign(write.call);
    }

    void end_reads(std::size_t i) {
        auto& machine = hosts_[i].server->machine();
        std::erase_if(hosts_[i].reads, [&](const auto& entry) {
            const ReadFate& fate = simulator_.ghost().read_fate(entry.first);
            const auto& read = entry.second;
            if (fate.abandoned)
                poll(i, Prompt::failure, read.author, [&] { machine.abandon_read(read.call); });
            else if (fate.ended)
                poll(i, Prompt::result, read.author, [&] { machine.apply_read(read.call); });
            return fate.ended;
        });
    }

    /// The calls that the handler makes during `work` belong to `author`.
    void poll(std::size_t i, Prompt prompt, Attempt* author, const std::function<void()>& work) {
        prompt_ = prompt;
        author = author_in_callback(i, author);
        collect(i, author,
                hosts_[i].server->poll(simulator_.status(i), hosts_[i].clock.now(), work));
    }

    /// While the handler keeps a request waiting, a callback may make a call for that request.
    Attempt* author_in_callback(std::size_t i, Attempt* author) {
        std::erase_if(hosts_[i].without_call,
                      [](const Attempt* kept) { return kept->replies > 0; });
        return hosts_[i].without_call.empty() ? author : nullptr;
    }

    void collect(std::size_t i, Attempt* author, const typename HandlerServer<S>::Calls& made) {
        if (made.writes.empty() && made.reads.empty()) return;
        Host& host = hosts_[i];
        prompt_ = Prompt::failure;
        // The next poll starts the timeouts of these calls.
        for (const auto& calls :
             {made, host.server->poll(simulator_.status(i), host.clock.now())}) {
            for (const T& call : calls.writes) host.new_writes.push_back({call, author});
            for (const auto& call : calls.reads) host.new_reads.push_back({call, author});
            if (!author) continue;
            author->writes.insert(author->writes.end(), calls.writes.begin(), calls.writes.end());
            author->reads += calls.reads.size();
        }
        host.clock.sign(author);
    }

    bool propose_new_calls(std::size_t i) {
        constexpr std::uint32_t one_write_here = 0, one_read_here = 4;  // See Steps::apply.
        Host& host = hosts_[i];
        const bool has_any = !host.new_writes.empty() || !host.new_reads.empty();
        for (const auto& write : std::exchange(host.new_writes, {})) {
            if (!runs(i)) break;
            host.writes.push_back(simulator_.ghost().fates().size());
            writes_.emplace(host.writes.back(), write);
            simulator_.apply({Step::propose, static_cast<std::uint32_t>(i), one_write_here});
        }
        for (const auto& read : std::exchange(host.new_reads, {})) {
            if (!runs(i)) break;
            host.reads.emplace(simulator_.ghost().reads().size(), read);
            simulator_.apply({Step::read, static_cast<std::uint32_t>(i), one_read_here});
        }
        return has_any;
    }

    ClientHistory<S>& history_;
    Record record_;
    Simulator<Numbers> simulator_;
    std::map<std::uint64_t, Made<T>> writes_;  // By the number that stands for them.
    std::size_t noted_ = 0;                    // The committed entries that the history has.
    Prompt prompt_ = Prompt::request;
    bool has_timeouts_ = true;
    std::vector<Host> hosts_;
};

}  // namespace little_raft::testing::detail
