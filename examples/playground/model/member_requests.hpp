// The visitor's requests to add or remove a replica. A leader runs one membership change at a time,
// so the requests wait here in order, and each is repeated to every new leader until it is decided.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "journal.hpp"
#include "subject.hpp"
#include "words.hpp"

namespace playground {

class MemberRequests {
 public:
    using ReplicaSet = kit::detail::ReplicaSet;

    bool has(std::size_t replica) const { return find(replica) != waiting_.end(); }

    void push(std::size_t replica, bool adds, Journal& journal) {
        if (has(replica))
            return find(replica)->tell("is still open, so the new one is refused", journal);
        waiting_.push_back({replica, adds});
        if (waiting_.size() > 1) waiting_.back().tell("waits for the earlier ones", journal);
    }

    /// Ends the requests that are decided, and returns the voters to ask `leader` for now, if any.
    std::optional<ReplicaSet> advance(const Simulator& simulator, std::optional<std::size_t> leader,
                                      Journal& journal) {
        while (!waiting_.empty()) {
            Request& request = waiting_.front();
            const kit::detail::Electorate& committed = simulator.ghost().committed_electorate();
            if (!committed.joint && request.applied_to(committed.voters) == committed.voters) {
                end_first("is complete", journal);
                continue;
            }
            if (!leader || simulator.status(*leader).term <= request.asked_in) break;
            const kit::detail::Electorate& active = simulator.ghost().in_force(*leader);
            ReplicaSet wanted = request.applied_to(active.voters);
            bool is_leaving = !kit::detail::contains(active.voters, *leader);
            if (active.joint || is_leaving || wanted == active.voters) break;
            if (std::popcount(wanted) >= int{replicas_min}) {
                request.asked_in = simulator.status(*leader).term;
                return wanted;
            }
            end_first("is refused, because this page keeps at least three members", journal);
        }
        return std::nullopt;
    }

    /// The leader of this term has given up a change, although it still leads.
    void on_stalled(raft::Term term, Journal& journal) {
        if (!waiting_.empty() && waiting_.front().asked_in == term)
            end_first("has failed, because too few of the new members respond", journal);
    }

 private:
    struct Request {
        std::size_t replica = 0;
        bool adds = false;
        raft::Term asked_in = {};  ///< The term of the last leader that was asked.

        ReplicaSet applied_to(ReplicaSet voters) const {
            ReplicaSet one = ReplicaSet{1} << replica;
            return adds ? voters | one : voters & ~one;
        }

        void tell(const char* news, Journal& journal) const {
            journal.event({fill("The request to {} {} {}.", adds ? "add" : "remove",
                                kit::detail::id_of(replica), news),
                           "§6"});
        }
    };

    std::vector<Request>::const_iterator find(std::size_t replica) const {
        return std::find_if(waiting_.begin(), waiting_.end(),
                            [&](const Request& request) { return request.replica == replica; });
    }

    void end_first(const char* outcome, Journal& journal) {
        waiting_.front().tell(outcome, journal);
        waiting_.erase(waiting_.begin());
    }

    std::vector<Request> waiting_;
};

}  // namespace playground
