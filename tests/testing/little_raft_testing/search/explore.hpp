// Walks the real code through all interleavings within a bound: from each state every message that
// was sent arrives, every timer fires, every replica dies (also between any two calls of its disk)
// and starts again, a leader is given a transition. Each branch goes on from a copy of the whole
// cluster. There is no time: what a clock could bring about, a step can.
//
// A message that was sent stays in flight for good. So it may arrive late, more than once, before
// others that were sent earlier, or never, and any number may be in flight. Whatever is possible
// with some messages is possible with more; so a state is not walked if another was that differs
// only in having more of them. Nor is one that differs from another only in which replica is called
// which, since Raft knows no order among them. So the walk ends, and then the laws hold in every
// state within the bound, not in many of them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "../invariants/invariants.hpp"
#include "../model/case.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../simulator/simulator.hpp"
#include "../util/random.hpp"
#include "../util/threads.hpp"
#include "seen_states.hpp"
#include "state_prints.hpp"

namespace little_raft::testing {

/// The limits within which an Explorer visits every state.
struct Bounds {
    std::uint64_t replicas = 2;     ///< The size of the cluster.
    std::uint64_t terms = 2;        ///< The most terms that begin during the search.
    std::uint64_t transitions = 2;  ///< The most transitions that are proposed.
    std::uint64_t crashes = 1;      ///< The most crashes of all replicas together.
    std::uint64_t newcomers = 0;    ///< How many of the last replicas begin as non-members.
    std::uint64_t changes = 0;      ///< The most membership changes, to any set of voters.
    /// 1: PreVotes are walked too. 0: they count as won, which hides nothing that could break a law
    /// of safety, and leaves far fewer states.
    std::uint64_t prevote = 0;
    std::uint64_t snapshot_delta = 0;  ///< The replicas' Options::snapshot_delta.
    std::uint64_t harvest_steps = 0;   ///< The number of random steps before the search begins.
    std::uint64_t seed = 1;            ///< Selects the random steps before the search.
    std::uint64_t states_max = 0;      ///< The walk gives up after so many states; 0: never.

    /// A field of Bounds, for converting it to and from text.
    struct Field {
        const char* name;              ///< The field's name in the text.
        std::uint64_t Bounds::*value;  ///< The field itself.
    };
    /// Lists all fields with their names.
    static constexpr std::array<Field, 11> fields() {
        return {{{"replicas", &Bounds::replicas},
                 {"terms", &Bounds::terms},
                 {"transitions", &Bounds::transitions},
                 {"crashes", &Bounds::crashes},
                 {"newcomers", &Bounds::newcomers},
                 {"changes", &Bounds::changes},
                 {"prevote", &Bounds::prevote},
                 {"snapshot_delta", &Bounds::snapshot_delta},
                 {"harvest_steps", &Bounds::harvest_steps},
                 {"seed", &Bounds::seed},
                 {"states_max", &Bounds::states_max}}};
    }
    /// What differs from the default, and the replicas.
    std::string to_text() const {
        std::string text;
        for (const Field& field : fields()) {
            if (this->*field.value == Bounds{}.*field.value && field.value != &Bounds::replicas)
                continue;
            text += std::string(text.empty() ? "" : " ") + field.name + '=' +
                    std::to_string(this->*field.value);
        }
        return text;
    }
    /// The reverse of to_text; what is not named keeps its default. Nothing if the text names
    /// something else, or no number, or replicas or newcomers that no cluster can have.
    static std::optional<Bounds> of(const std::string& text) {
        std::optional<Bounds> bounds = detail::read_fields<Bounds>(text);
        bool possible = bounds && bounds->newcomers < bounds->replicas &&
                        bounds->replicas <= Configuration::replicas_max;
        return possible ? bounds : std::nullopt;
    }
};

/// The result of Explorer::run.
struct Exploration {
    /// All states within the bounds were walked, and no law broke. It is false if the bounds allow
    /// transitions but are too tight for any to be applied, because the search then tests nothing.
    bool complete = false;
    std::uint64_t states = 0;  ///< The number of distinct states that were visited.
    /// The number of visited states for which no otherwise equal state has more messages in flight.
    std::uint64_t maximal = 0;
    std::uint64_t transitions = 0;   ///< The number of steps between states that were tried.
    std::uint64_t depth = 0;         ///< Steps in the longest path walked.
    SimulationCoverage coverage;     ///< How often each kind of event happened.
    std::optional<Failure> failure;  ///< The invariant that broke, if any.
    /// If a law broke: the shortest, unless it lies deeper than search_max states show.
    Case counterexample;
};

/// Visits every state that a small cluster of the subject's machines can reach.
template <class S>
class Explorer {
 public:
    /// Prepares a search within these bounds.
    explicit Explorer(const Bounds& bounds) : bounds_(bounds) {
        Configuration& c = start_.configuration;
        c.replicas = bounds.replicas;
        c.newcomers = bounds.newcomers;
        c.snapshot_delta = bounds.snapshot_delta;
        c.snapshot_trailing = 0;
        c.chunk_bytes = 1000;
        c.entries_per_message = 8;
        c.inflight_messages = 2;
        c.flying_max = 10'000;
        c.untimed = bounds.prevote != 0 ? 1 : 2;
        if (bounds.harvest_steps > 0) harvest();
    }

    /// Searches like run(), and calls `tell` with the Exploration after every 100,000 states.
    template <class Tell>
    Exploration run(Tell tell, std::uint64_t threads = 1) {
        Exploration found = Walk{*this, false, bounds_.states_max}.run(tell, threads);
        const bool wants_transitions = bounds_.transitions > 0 && bounds_.harvest_steps == 0;
        if (!found.failure && wants_transitions && found.coverage[Event::apply] == 0) {
            found.complete = false;
            std::fputs("little_raft: The search applied no transition. Increase its bounds.\n",
                       stderr);
        }
        if (!found.failure) return found;
        // The first path found is seldom the shortest; by the length of the way, it is.
        Exploration nearest = Walk{*this, true, search_max}.run([](const Exploration&) {}, 1);
        if (nearest.failure) {
            found.failure = nearest.failure;
            found.counterexample = nearest.counterexample;
        }
        return found;
    }
    /// Searches until all states are visited, an invariant breaks, or Bounds::states_max is
    /// reached.
    Exploration run() {
        return run([](const Exploration&) {});
    }

 private:
    using Traits = detail::SubjectTraits<S>;
    using Cluster = Simulator<S>;
    using Prints = detail::StatePrints<S>;
    using Print = typename Prints::Print;
    static constexpr std::uint64_t search_max = 300'000;

    /// One step of the walk: an op, after another that says when the replica dies in it.
    struct Move {
        ScheduleStep op;
        std::optional<ScheduleStep> crash = std::nullopt;
    };

    /// A state to go on from.
    struct State {
        std::unique_ptr<Cluster> cluster;
        std::uint64_t local = 0;  // As in Print; so is ...
        std::uint64_t all = 0;    // ... this.
        detail::SeenStates::Set messages = {};
        std::uint64_t rank = 0;
        std::size_t link = 0;  // The last step of the way here.
        std::size_t depth = 0;

        /// The heap has the largest first: those that are least far on, among them those with the
        /// most messages. So most are met with all the messages that they can have.
        friend bool operator<(const State& a, const State& b) {
            return std::tuple(b.rank, a.messages.size(), b.link) <
                   std::tuple(a.rank, b.messages.size(), a.link);
        }
    };

    class Walk {
     public:
        Walk(const Explorer& explorer, bool shortest, std::uint64_t states_max)
            : explorer_(explorer), shortest_(shortest), states_max_(states_max) {}

        template <class Tell>
        Exploration run(Tell tell, std::uint64_t threads) {
            threads_ = detail::threading::is_available ? threads : 1;
            auto start = std::make_unique<Cluster>(explorer_.start_.configuration);
            for (const ScheduleStep& op : explorer_.start_.schedule) start->apply(op);
            links_.push_back({});
            Print print = Prints::print_of(*start);
            add({}, {std::move(start), {}, std::move(print)});
            detail::threading::run(threads, [&] { work(tell); });
            result_.maximal = seen_.size();
            result_.complete = !result_.failure && heap_.empty();
            return std::move(result_);
        }

     private:
        struct Link {
            std::size_t before = 0;
            Move move = {};
        };
        struct Successor {
            std::unique_ptr<Cluster> cluster;
            Move move;
            Print print;
        };
        /// Messages that changed nothing, and brought about nothing that was not in flight, each
        /// with the state of its receiver and with what that had sent. They will not do so again.
        using Deliveries = std::unordered_set<std::uint64_t>;

        template <class Tell>
        void work(Tell& tell) {
            Deliveries without_effect;
            detail::threading::Lock lock(mutex_);
            while (std::optional<State> state = next(lock)) {
                lock.unlock();
                Exploration part;
                std::vector<Successor> successors = expand(*state, part, without_effect);
                lock.lock();
                result_.transitions += part.transitions;
                merge(result_.coverage, part.coverage);
                if (part.failure && !result_.failure) {
                    result_.failure = part.failure;
                    result_.counterexample = case_of(state->link, successors.back().move);
                    over_ = true;
                    changed_.notify_all();
                    return;
                }
                for (Successor& successor : successors) add(*state, std::move(successor));
                if (++result_.states % 100'000 == 0) {
                    result_.maximal = seen_.size();
                    tell(result_);
                }
            }
        }

        /// Nothing once all are walked.
        std::optional<State> next(detail::threading::Lock& lock) {
            ++idle_;
            while (true) {
                changed_.wait(lock, [&] { return over_ || !heap_.empty() || idle_ == threads_; });
                bool gives_up = states_max_ > 0 && result_.states >= states_max_;
                over_ = over_ || heap_.empty() || gives_up;
                if (over_) {
                    changed_.notify_all();
                    return std::nullopt;
                }
                std::pop_heap(heap_.begin(), heap_.end());
                State state = std::move(heap_.back());
                heap_.pop_back();
                // But of two ways the shorter may lead to the state with fewer.
                if (!shortest_ && seen_.is_covered(state.local, state.messages)) continue;
                --idle_;
                return state;
            }
        }

        /// Where a step may lead. Of a failure, the step that led to it is the last.
        std::vector<Successor> expand(const State& state, Exploration& part,
                                      Deliveries& without_effect) const {
            std::vector<std::uint64_t> receivers = Prints::receivers_of(*state.cluster);
            std::vector<Successor> successors;
            std::optional<ScheduleStep> done;
            for (const Move& move : explorer_.moves_of(*state.cluster)) {
                if (move.crash && move.op == done) continue;
                std::uint64_t delivery = 0;
                if (move.op.step == Step::duplicate) {
                    const auto& flying = state.cluster->shared_state().network.flying()[move.op.a];
                    delivery = detail::mix(detail::mix(receivers[flying.to], flying.from),
                                           detail::mix(flying.message->term.value, flying.hash));
                    if (!move.crash && without_effect.contains(delivery)) {
                        ++part.transitions;
                        done = move.op;
                        continue;
                    }
                }
                auto cluster = std::make_unique<Cluster>(*state.cluster);
                std::uint64_t crashes = cluster->coverage()[Event::crash];
                if (move.crash) cluster->apply(*move.crash);
                cluster->apply(move.op);
                if (move.crash && cluster->coverage()[Event::crash] == crashes) {
                    done = move.op;  // It makes fewer calls of its disk than that.
                    continue;
                }
                ++part.transitions;
                merge(part.coverage, cluster->coverage());
                part.failure = cluster->failure();
                if (!part.failure && !explorer_.is_within(*cluster)) continue;
                Print after = part.failure ? Print{} : Prints::print_of(*cluster);
                bool idle = !part.failure && !move.crash && after.local == state.local;
                if (idle) {
                    done = move.op;  // It calls no disk.
                    if (after.all == state.all) {
                        // If it was answered at all, the answer is still in flight.
                        std::uint64_t arrived = cluster->coverage()[Event::delivery] -
                                                state.cluster->coverage()[Event::delivery];
                        if (delivery != 0 && arrived == 1) without_effect.insert(delivery);
                        continue;
                    }
                    // What sends something new and changes nothing else can be done first: whatever
                    // was possible before is so after it. But of a shortest way no step is spared.
                    if (!shortest_) successors.clear();
                }
                successors.push_back({std::move(cluster), move, std::move(after)});
                if (part.failure || (idle && !shortest_)) break;
            }
            return successors;
        }

        void add(const State& from, Successor successor) {
            State state{std::move(successor.cluster), successor.print.local, successor.print.all};
            for (std::uint64_t message : successor.print.messages) {
                auto number = static_cast<std::uint32_t>(numbers_.size());
                state.messages.push_back(numbers_.try_emplace(message, number).first->second);
            }
            std::sort(state.messages.begin(), state.messages.end());
            if (!seen_.insert(state.local, state.messages)) return;
            state.depth = from.depth + 1;
            state.rank = shortest_ ? state.depth : explorer_.rank_of(*state.cluster);
            state.link = links_.size();
            links_.push_back({from.link, successor.move});
            result_.depth = std::max<std::uint64_t>(result_.depth, from.depth);
            heap_.push_back(std::move(state));
            std::push_heap(heap_.begin(), heap_.end());
            changed_.notify_one();
        }

        Case case_of(std::size_t link, const Move& last) const {
            std::vector<Move> moves = {last};
            for (; links_[link].before != 0; link = links_[link].before)
                moves.push_back(links_[link].move);
            Case result = explorer_.start_;
            for (std::size_t k = moves.size(); k > 0; --k) {
                if (moves[k - 1].crash) result.schedule.push_back(*moves[k - 1].crash);
                result.schedule.push_back(moves[k - 1].op);
            }
            return result;
        }

        const Explorer& explorer_;
        bool shortest_ = false;
        std::uint64_t states_max_ = 0;
        std::uint64_t threads_ = 1;
        detail::threading::Mutex mutex_;  // Of what follows.
        detail::threading::Condition changed_;
        std::uint64_t idle_ = 0;
        bool over_ = false;
        std::vector<State> heap_;
        std::vector<Link> links_;
        detail::SeenStates seen_;
        std::unordered_map<std::uint64_t, std::uint32_t> numbers_;  // Of messages.
        Exploration result_;
    };

    /// What has been used up of the bounds.
    struct Usage {
        std::uint64_t term = 0, transitions = 0, crashes = 0, changes = 0;
    };
    Usage usage_of(const Cluster& cluster) const {
        Usage used;
        for (std::size_t i = 0; i < cluster.replicas(); ++i) {
            Term term = cluster.is_alive(i) ? cluster.status(i).term : cluster.ghost().disk(i).term;
            used.term = (std::max)(used.term, term.value);
        }
        used.transitions = cluster.ghost().fates().size() - 1;
        used.crashes = cluster.ghost().coverage()[Event::crash];
        used.changes = cluster.shared_state().clients.changes();
        return used;
    }
    bool is_within(const Cluster& cluster) const {
        Usage used = usage_of(cluster);
        return used.term <= base_.term + bounds_.terms;
    }

    /// Coverage counts from the start along a path, so the largest count stands for all.
    static void merge(SimulationCoverage& all, const SimulationCoverage& path) {
        for (std::size_t i = 0; i < detail::event_kinds; ++i)
            all.events[i] = (std::max)(all.events[i], path.events[i]);
        for (std::size_t i = 0; i < detail::law_kinds; ++i)
            all.laws[i] = (std::max)(all.laws[i], path.laws[i]);
    }

    // ----- Moves

    std::vector<Move> moves_of(const Cluster& cluster) const {
        std::vector<Move> moves;
        Usage used = usage_of(cluster);
        bool may_crash = used.crashes < base_.crashes + bounds_.crashes;
        auto number = [](std::size_t i) { return static_cast<std::uint32_t>(i); };
        // `replica` is the one that the op polls: it may die in that, before each call of its disk
        // or after the last, and of what it wrote since its last sync more or less may survive.
        auto add = [&](ScheduleStep op, std::size_t replica) {
            moves.push_back({op});
            if (!may_crash || !cluster.is_alive(replica)) return;
            for (std::uint32_t calls = 1; calls <= 5; ++calls) {
                for (std::uint32_t kept = 0; kept < (calls == 1 ? 1 : 2 * calls); ++kept)
                    moves.push_back(
                        {op, ScheduleStep{Step::crash, number(replica), calls % 6 + 6 * kept}});
            }
        };
        for (std::size_t k = 0; k < cluster.messages_in_flight(); ++k) {
            std::size_t to = detail::replica_of(cluster.message(k).to);
            if (cluster.is_alive(to)) add(ScheduleStep{Step::duplicate, number(k), 0}, to);
        }
        for (std::size_t i = 0; i < cluster.replicas(); ++i) {
            if (!cluster.is_alive(i)) {
                moves.push_back({ScheduleStep{Step::restart, number(i), 0}});
                continue;
            }
            bool leads = cluster.status(i).role == Role::leader;
            add(ScheduleStep{Step::time_out, number(i), 0}, i);
            if (leads) add(ScheduleStep{Step::time_out, number(i), 1}, i);
            if (leads && used.transitions < base_.transitions + bounds_.transitions)
                add(ScheduleStep{Step::propose, number(i), 0}, i);
            if (Traits::members_change && leads && used.changes < base_.changes + bounds_.changes) {
                const detail::Electorate& now = cluster.ghost().in_force(i);
                for (std::uint32_t voters = 1; voters >> cluster.replicas() == 0; ++voters)
                    if (now.joint || voters != now.voters)
                        add(ScheduleStep{Step::change, number(i), voters}, i);
            }
            if (may_crash) moves.push_back({ScheduleStep{Step::crash, number(i), 0}});
        }
        return moves;
    }

    /// Some moves at random, with losses, to begin in the middle of things.
    void harvest() {
        constexpr std::size_t few = 4;  // Messages.
        Random random(bounds_.seed);
        Bounds wanted = std::exchange(bounds_, Bounds{});
        bounds_.transitions = bounds_.crashes = 2 * wanted.harvest_steps;
        bounds_.changes = wanted.changes > 0 ? 2 * wanted.harvest_steps : 0;
        Cluster cluster(start_.configuration);
        while (start_.schedule.size() < wanted.harvest_steps) {
            std::vector<Move> moves = moves_of(cluster);
            ScheduleStep op = moves[random.index(moves.size())].op;
            if (cluster.messages_in_flight() > few)
                op = {Step::drop, static_cast<std::uint32_t>(random.below(100)), 0};
            cluster.apply(op);
            start_.schedule.push_back(op);
        }
        bounds_ = wanted;
        base_ = usage_of(cluster);
    }

    /// How far on a state is: it grows along most ways.
    std::uint64_t rank_of(const Cluster& cluster) const {
        std::uint64_t rank = 10'000 * cluster.ghost().coverage()[Event::crash];
        for (std::size_t i = 0; i < cluster.replicas(); ++i) {
            const detail::DiskImage& disk = cluster.ghost().disk(i);
            rank += 500 * disk.term.value + 20 * disk.log.last_index().value;
            rank += disk.voted_for ? 5 : 0;
            if (!cluster.is_alive(i)) continue;
            const Status& status = cluster.status(i);
            rank += 5 + 20 * status.commit_index.value;
            if (status.role != Role::leader) continue;
            for (const Progress& peer : status.progress)
                rank += peer.match_index.value + peer.next_index.value +
                        peer.internal.sent_commit.value;
        }
        return rank;
    }

    Bounds bounds_;
    Case start_;
    Usage base_;
};

}  // namespace little_raft::testing
