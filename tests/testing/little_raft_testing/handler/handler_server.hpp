// One process of the user's server: the handler and its state machine, without the replica. The
// owner plays the replica's part, by taking the machine's calls and telling it how they end.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "../components/contract_basics.hpp"
#include "handler_subject.hpp"
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Takes the place of a Replica in AnsweringMachine::poll.
struct ReplicaStandIn {
    const Status& current;
    std::function<void()> work;

    const Status& status() const { return current; }
    Time poll(Time) const {
        work();
        return never;
    }
    void request_snapshot(std::string_view) const {}  // These servers restore the log instead.
    friend ReplicaStandIn& raft_core_for_machine(ReplicaStandIn& replica) { return replica; }
};

template <class S>
class HandlerServer {
 public:
    using M = typename S::Machine;
    using T = typename M::Transition;
    using Reply = typename S::Reply;

    /// The calls that the handler has made since the last poll.
    struct Calls {
        std::vector<T> writes;
        std::vector<typename M::Read> reads;
    };

    /// Starts with the state after these transitions.
    explicit HandlerServer(const std::vector<T>& log = {}) {
        for (const T& call : log) apply_foreign(call);
    }

    M& machine() const { return *machine_; }
    Time next_timeout() const { return next_timeout_; }

    void handle(const RequestOf<S>& request, const Status& status, Duration time,
                std::function<void(Reply)> reply) {
        using Wall = std::chrono::system_clock;
        constexpr std::chrono::seconds start{1'700'000'000};
        const Wall::time_point wall_time(std::chrono::duration_cast<Wall::duration>(start + time));
        const std::uint64_t random = Random(static_cast<std::uint64_t>(time.count())).next();
        const HandlerCall<Reply> call{std::move(reply), status, Time{} + time, wall_time, random};
        Watch::call("the subject's handle()", [&] { subject_.handle(*machine_, request, call); });
    }

    /// Ends the calls that are overdue, and runs `work` where the replica would run.
    Calls poll(
        const Status& status, Time now, const std::function<void()>& work = [] {}) {
        Calls calls;
        ReplicaStandIn replica{
            status, [&] {
                work();
                calls = {machine_->get_pending_transitions(), machine_->get_pending_reads()};
            }};
        next_timeout_ = machine_->poll(replica, now);
        return calls;
    }

    void apply(const T& call) {
        SubjectTraits<S>::apply(*machine_, call, {Term{1}, ++applied_});
        SubjectTraits<S>::await_state(*machine_);
    }

    /// Applies the call of another process. Its id is changed so that it answers no client here,
    /// even if the subject gives all machines the same id_seed.
    void apply_foreign(T call) {
        call.id ^= std::uint64_t{1} << 63;
        apply(call);
    }

 private:
    S subject_{};  // It outlives the machine, whose destructor may run callbacks.
    std::unique_ptr<M> machine_ = new_machine<S>();
    Index applied_;
    Time next_timeout_ = never;
};

}  // namespace little_raft::testing::detail
