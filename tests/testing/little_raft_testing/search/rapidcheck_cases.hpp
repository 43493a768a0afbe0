// rapidcheck generators for transitions and for whole cases, with their shrinks. Users include
// "rapidcheck.hpp".
#pragma once

#if __has_include(<rapidcheck.h>)

#include <rapidcheck.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "../model/case.hpp"
#include "../report/clock_probe.hpp"
#include "../simulator/committed_machine.hpp"
#include "../simulator/simulator.hpp"
#include "generator.hpp"
#include "shrinker.hpp"

namespace little_raft::testing::detail {

template <class T>
struct MissingArbitrary : rc::Gen<T> {};

/// A filter such as suchThat sometimes finds no value, so `draw` is tried with several seeds.
auto draw_with_retries(Random& random, const auto& draw) {
    constexpr int attempts_max = 100;
    for (int attempt = 1;; ++attempt) {
        try {
            return draw(rc::Random(random.next()));
        } catch (const rc::GenerationFailure& failure) {
            if (attempt < attempts_max) continue;
            throw rc::GenerationFailure("The subject's generator failed " +
                                        std::to_string(attempt) +
                                        " times in a row: " + failure.what());
        }
    }
}

}  // namespace little_raft::testing::detail

/// rapidcheck falls back to this template for a type without an rc::Arbitrary. Its own definition
/// has a static_assert, so asking whether a transition has an rc::Arbitrary would not compile.
template <class T>
requires requires(const T& transition) { transition.get_id(); }
struct rc::gen::detail::DefaultArbitrary<T> {
    static little_raft::testing::detail::MissingArbitrary<T> arbitrary() {
        static_assert(sizeof(T) == 0,
                      "little_raft: the transition has no rc::Arbitrary; specialize it, or give "
                      "the subject a public generator(id) or transition(random, number)");
        std::terminate();
    }
};

namespace little_raft::testing::detail {

/// Generates transitions with rc::Arbitrary, whose ids must be unique with high probability.
template <class T>
struct DrawTransition {
    static constexpr bool has_arbitrary() {
        return !std::is_same_v<decltype(rc::Arbitrary<T>::arbitrary()),
                               detail::MissingArbitrary<T>>;
    }

    static T draw(Random& random) {
        return detail::draw_with_retries(random, [](const rc::Random& source) {
            return rc::gen::arbitrary<T>()(source, rc::kNominalSize).value();
        });
    }
};

/// The transitions of a subject that has a `generator`.
template <class S>
struct GeneratedTransition {
    using T = typename S::Machine::Transition;

    static rc::Gen<T> generator(std::uint64_t number,
                                [[maybe_unused]] const typename S::Machine* state) {
        if constexpr (SubjectTraits<S>::generates_by_state) {
            return S::generator(number, *state);
        } else {
            return S::generator(number);
        }
    }

    /// Follows the path in `shrinks` as far as it exists, because the generator may have changed
    /// since the path was saved.
    static rc::Shrinkable<T> draw(Random& random, std::uint64_t number,
                                  const std::vector<std::uint32_t>& shrinks,
                                  const typename S::Machine* state) {
        rc::Shrinkable<T> drawn = draw_with_retries(random, [&](const rc::Random& source) {
            rc::Shrinkable<T> candidate = generator(number, state)(source, rc::kNominalSize);
            candidate.value();  // A generator fails only when its value is asked for.
            return candidate;
        });
        for (std::uint32_t position : shrinks) {
            rc::Maybe<rc::Shrinkable<T>> smaller = rc::seq::at(drawn.shrinks(), position);
            if (!smaller) break;
            drawn = *smaller;
        }
        return drawn;
    }
};

/// How a run ended.
struct TrialOutcome {
    std::optional<Failure> failure;
    std::optional<std::string> exception;  ///< What the user's code threw.
    SimulationCoverage coverage;
    bool generator_failed = false;  ///< The exception came from drawing a transition.
    ChangeCounts changes = {};

    bool failed() const { return failure || exception; }
    std::optional<Law> law() const { return failure ? std::optional(failure->law) : std::nullopt; }
};

/// The type-erased view of a subject that generating and shrinking need. It keeps that code free of
/// templates, so that it is compiled only once for all subjects in a file.
struct TrialSubject {
    bool members_change = false;
    /// Runs a case. If the case passes, its log is offered to the probe, which may be null.
    TrialOutcome (*run)(const Case&, ClockProbe*) = nullptr;
    /// Returns the same case with steps that keep their meaning when other steps are deleted.
    Case (*exact)(const Case&) = nullptr;
    /// How many shrinks a transition of the case has.
    std::size_t (*count_shrinks)(const Case&, std::uint64_t number) = nullptr;
};

/// A case while rapidcheck works on it.
struct Trial {
    Case what;
    bool is_shrunk = false;
    std::optional<Law> law = {};  ///< The law that the generated case broke.
    std::size_t first_edit = 0;   ///< The edits before this one were just tried without success.
};

using CaseEdit = std::function<void(Case&)>;

/// How many transitions the first `steps` steps propose, if their replicas are alive.
inline std::size_t proposed_by(const Schedule& schedule, std::size_t steps) {
    std::size_t count = 0;
    for (std::size_t k = 0; k < steps; ++k)
        if (schedule[k].step == Step::propose) count += 1 + schedule[k].b % 4;
    return count;
}

template <class Element>
void erase_between(std::vector<Element>& elements, std::size_t first, std::size_t end) {
    auto at = [&](std::size_t k) {
        return elements.begin() + static_cast<std::ptrdiff_t>((std::min)(k, elements.size()));
    };
    elements.erase(at(first), at(end));
}

/// Adds edits that delete runs of steps, longest first. Their transitions are deleted with them, so
/// that the remaining steps still propose the same transitions.
inline void add_deletions(const Case& what, std::vector<CaseEdit>& edits) {
    const std::size_t size = what.schedule.size();
    for (std::size_t length = size; length > 0; length /= 2) {
        for (std::size_t first = 0; first < size; first += length) {
            edits.push_back([first, end = (std::min)(first + length, size)](Case& edited) {
                erase_between(edited.transitions, proposed_by(edited.schedule, first),
                              proposed_by(edited.schedule, end));
                erase_between(edited.schedule, first, end);
            });
        }
    }
}

/// Adds edits that replace the deliveries in a window of steps with a single `run` step. Deletion
/// alone cannot shorten an election, for example, because the election needs every message.
inline void add_runs(const Case& what, std::vector<CaseEdit>& edits) {
    auto is_delivery = [](const ScheduleStep& op) { return op.step == Step::deliver; };
    const auto size = static_cast<std::ptrdiff_t>(what.schedule.size());
    for (std::ptrdiff_t length = size; length > 1; length /= 2) {
        for (std::ptrdiff_t first = 0; first + length <= size; first += (length + 3) / 4) {
            const auto window = what.schedule.begin() + first;
            if (std::count_if(window, window + length, is_delivery) < 2) continue;
            edits.push_back([=](Case& edited) {
                const auto begin = edited.schedule.begin() + first;
                const auto kept = std::remove_if(begin, begin + length, is_delivery);
                *kept = {Step::run, 0, 99};
                edited.schedule.erase(kept + 1, begin + length);
            });
        }
    }
}

/// Adds edits that replace the first steps, except for proposals, with an undisturbed election. A
/// mere majority of founders needs several timeouts to elect a leader, and none can be deleted.
inline void add_quick_foundings(const Case& what, std::vector<CaseEdit>& edits) {
    constexpr std::ptrdiff_t steps_max = 40, steps_of_election = 2;
    auto is_replaced = [](const ScheduleStep& op) { return op.step != Step::propose; };
    const auto size = static_cast<std::ptrdiff_t>(what.schedule.size());
    for (std::ptrdiff_t end = (std::min)(size, steps_max); end > 0; --end) {
        const auto first = what.schedule.begin();
        if (std::count_if(first, first + end, is_replaced) <= steps_of_election) return;
        for (std::uint32_t replica = 0; replica < what.configuration.replicas; ++replica) {
            edits.push_back([=](Case& edited) {
                Schedule& steps = edited.schedule;
                const auto last = steps.begin() + end;
                steps.erase(std::remove_if(steps.begin(), last, is_replaced), last);
                steps.insert(steps.begin(), {{Step::time_out, replica, 2}, {Step::run, 0, 99}});
            });
        }
    }
}

/// Adds edits that use fewer replicas, or reset another field to its default.
inline void add_simpler_configurations(const Case& what, std::vector<CaseEdit>& edits) {
    auto add = [&](const Configuration& changed) {
        Configuration simpler = changed.without_spared_faults();
        simpler.newcomers %= simpler.replicas;
        if (simpler == what.configuration) return;
        edits.push_back([simpler](Case& edited) { edited.configuration = simpler; });
    };
    Configuration smaller = what.configuration;
    for (smaller.replicas = 1; smaller.replicas < what.configuration.replicas; ++smaller.replicas)
        add(smaller);
    for (const Configuration::Field& field : Configuration::fields()) {
        if (field.value == &Configuration::replicas || field.value == &Configuration::spared)
            continue;
        Configuration usual = what.configuration;
        usual.*field.value = Configuration{}.*field.value;
        add(usual);
    }
}

/// Adds edits that simplify a step, or remove one transition from a proposal.
inline void add_simpler_steps(const Case& what, std::vector<CaseEdit>& edits) {
    for (std::size_t k = 0; k < what.schedule.size(); ++k) {
        const ScheduleStep& op = what.schedule[k];
        for (const ScheduleStep& simpler : simpler_ops(op)) {
            if (is_simpler(simpler, op))
                edits.push_back([k, simpler](Case& edited) { edited.schedule[k] = simpler; });
        }
        if (op.step != Step::propose || op.b % 4 == 0) continue;
        for (std::size_t place = 0; place <= op.b % 4; ++place) {
            edits.push_back([k, place](Case& edited) {
                std::size_t deleted = proposed_by(edited.schedule, k) + place;
                erase_between(edited.transitions, deleted, deleted + 1);
                --edited.schedule[k].b;
            });
        }
    }
}

/// Yields the shrinks of a trial one at a time: first the edits, and then smaller transitions.
class TrialShrinks {
 public:
    TrialShrinks(const TrialSubject& subject, Trial trial)
        : subject_(subject), trial_(std::move(trial)) {
        add_deletions(trial_.what, edits_);
        add_runs(trial_.what, edits_);
        add_quick_foundings(trial_.what, edits_);
        add_simpler_configurations(trial_.what, edits_);
        add_simpler_steps(trial_.what, edits_);
    }

    rc::Maybe<Trial> operator()() {
        Trial next = trial_;
        if (!trial_.is_shrunk) {
            const TrialOutcome outcome = subject_.run(trial_.what, nullptr);
            if (!outcome.failed() || outcome.generator_failed) return rc::Nothing;
            trial_.is_shrunk = true;
            trial_.law = outcome.law();
            return Trial{subject_.exact(trial_.what), true, trial_.law};
        }
        if (edits_tried_ < edits_.size()) {
            next.first_edit = (trial_.first_edit + edits_tried_++) % edits_.size();
            edits_[next.first_edit](next.what);
            return next;
        }
        for (; transition_ < next.what.transitions.size(); ++transition_, shrink_ = 0) {
            TransitionChoice& choice = next.what.transitions[transition_];
            if (shrink_ == 0) shrinks_ = subject_.count_shrinks(next.what, transition_ + 1);
            if (shrink_ == shrinks_) continue;
            choice.shrinks.push_back(shrink_++);
            return next;
        }
        return rc::Nothing;
    }

 private:
    TrialSubject subject_;
    Trial trial_;
    std::vector<CaseEdit> edits_;
    std::size_t edits_tried_ = 0;
    std::size_t transition_ = 0;  // The transition whose shrinks are offered,
    std::uint32_t shrink_ = 0;    // ... the next of them,
    std::size_t shrinks_ = 0;     // ... and their number.
};

/// The schedule grows with rapidcheck's size, to about 500 steps at the default maximum.
inline Case generate_case(rc::Random source, int size, InjectedFaults faults, bool members_change) {
    constexpr std::size_t proposed_while_healing = 4;
    Random random(source.next());
    Case drawn;
    drawn.configuration = Configuration::draw(random, members_change);
    drawn.configuration.spared = faults.spared();
    drawn.configuration = drawn.configuration.without_spared_faults();
    std::size_t length = 20 + 5 * static_cast<std::size_t>(size);
    drawn.schedule = draw_schedule(random, length, drawn.configuration, members_change);
    std::erase_if(drawn.schedule,
                  [&](const ScheduleStep& op) { return !is_allowed(op.step, faults); });
    drawn.transitions.resize(proposed_by(drawn.schedule, drawn.schedule.size()) +
                             proposed_while_healing);
    for (TransitionChoice& choice : drawn.transitions)
        choice.seed = static_cast<std::uint32_t>(random.next());
    return drawn;
}

inline rc::Gen<Trial> generate_trials(const TrialSubject& subject, InjectedFaults faults) {
    return [subject, faults](const rc::Random& random, int size) {
        Trial trial{generate_case(random, size, faults, subject.members_change)};
        return rc::shrinkable::shrinkRecur(std::move(trial), [subject](const Trial& parent) {
            return rc::Seq<Trial>(TrialShrinks(subject, parent));
        });
    };
}

/// Describes the exception that is being handled.
inline std::string current_exception_text() {
    try {
        throw;
    } catch (const std::exception& error) {
        return error.what();
    } catch (const rc::detail::CaseResult& assertion) {
        return assertion.description;
    } catch (...) {
        return "not a std::exception";
    }
}

template <class S>
TrialOutcome run_trial(const Case& what, ClockProbe* probe) {
    try {
        Simulator<S> simulator(what.configuration, nullptr, what.transitions);
        ChangeCounts changes;
        if (simulator.run(what.schedule))
            count_changes<S>(simulator.ghost(), simulator.shared_state().clients.transitions(),
                             changes);
        if (probe && !simulator.failure()) probe->offer(simulator);
        return {simulator.failure(), std::nullopt, simulator.coverage(), false, changes};
    } catch (const rc::GenerationFailure& failure) {
        return {std::nullopt, failure.what(), {}, true};
    } catch (...) {
        return {std::nullopt, current_exception_text(), {}};
    }
}

/// Resolves each step to its exact target. It also drops proposals to dead replicas, and the steps
/// after a failure.
template <class S>
Case exact_case(const Case& what) {
    Case exact{what.configuration, {}, what.transitions};
    try {
        Simulator<S> simulator(what.configuration, nullptr, what.transitions);
        for (std::size_t k = 0; k < what.schedule.size() && !simulator.failure(); ++k) {
            ScheduleStep op = simulator.resolve(what.schedule[k]);
            if (op.step == Step::propose && !simulator.is_alive(op.a)) continue;
            exact.schedule.push_back(op);
            simulator.apply(op);
        }
    } catch (...) {
        // The step that threw is the last one, and run_trial reports the exception.
    }
    return exact;
}

/// The shrinks of a state-dependent generator depend on the state that it saw, so for such a
/// generator this runs the case to recover that state.
template <class S>
std::size_t count_shrinks(const Case& what, std::uint64_t number) {
    using Traits = SubjectTraits<S>;
    const TransitionChoice& choice = what.transitions[as_size(number - 1)];
    [[maybe_unused]] const auto count = [&](const auto* state) {
        Random random(choice.seed);
        return rc::seq::length(
            GeneratedTransition<S>::draw(random, number, choice.shrinks, state).shrinks());
    };
    if constexpr (Traits::draws || !Traits::generates) {
        return 0;
    } else if constexpr (!Traits::sees_state) {
        return count(static_cast<const typename Traits::M*>(nullptr));
    } else {
        std::optional<Simulator<S>> simulator;
        try {
            simulator.emplace(what.configuration, nullptr, what.transitions).run(what.schedule);
        } catch (...) {
            if (!simulator) return 0;  // Otherwise the transitions before the exception can shrink.
        }
        const auto& clients = simulator->shared_state().clients;
        if (number > clients.drawn_at().size()) return 0;
        CommittedMachine<S> machine;
        return count(&machine.at(clients.drawn_at()[as_size(number - 1)], simulator->ghost(),
                                 clients.transitions()));
    }
}

template <class S>
TrialSubject trial_subject() {
    return {SubjectTraits<S>::members_change, run_trial<S>, exact_case<S>, count_shrinks<S>};
}

}  // namespace little_raft::testing::detail

#endif
