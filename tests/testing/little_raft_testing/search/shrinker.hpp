// Makes a failing case shorter and simpler.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "../invariants/laws.hpp"
#include "../model/case.hpp"
#include "../model/schedule.hpp"
#include "../model/subject.hpp"
#include "../simulator/simulator.hpp"
#include "../util/random.hpp"
#include "generator.hpp"

namespace little_raft::testing::detail {

/// Candidates to replace a step: smaller numbers, and ordinary steps for rare steps.
inline std::array<ScheduleStep, 8> simpler_ops(const ScheduleStep& op) {
    return {ScheduleStep{op.step, 0, 0},
            ScheduleStep{op.step, 0, op.b},
            ScheduleStep{op.step, op.a, 0},
            ScheduleStep{op.step, op.a % 8, op.b},
            ScheduleStep{op.step, op.a, op.b % 8},
            ScheduleStep{op.step, op.a, op.b % 64},
            ScheduleStep{op.step == Step::crash ? Step::crash : Step::deliver, op.a, op.b},
            ScheduleStep{Step::time_out, op.a, op.b}};
}

inline bool is_simpler(const ScheduleStep& a, const ScheduleStep& b) {
    auto cost = [](const ScheduleStep& op) {
        std::uint64_t rare = op.step == Step::deliver    ? 0
                             : op.step == Step::time_out ? 1
                             : Mix::is_fault(op.step)    ? 3
                                                         : 2;
        return rare << 40 | (std::uint64_t{op.a} + op.b);
    };
    return cost(a) < cost(b);
}

/// Looks for a shorter and simpler case that breaks the same law.
template <class S>
class Shrinker {
 public:
    Shrinker(Case found, Law law, std::uint64_t runs_max = 30'000)
        : best_(std::move(found)), law_(law), runs_left_(runs_max) {}

    Case shrink() {
        make_exact();
        for (bool progress = true; progress && runs_left_ > 0;) {
            progress = delete_pieces();
            progress = simplify_configuration() || progress;
            progress = simplify_steps() || progress;
        }
        return best_;
    }

 private:
    bool try_case(Case candidate) {
        if (runs_left_ == 0) return false;
        --runs_left_;
        Simulator<S> simulator(candidate.configuration, nullptr, candidate.transitions);
        if (simulator.run(candidate.schedule) || simulator.failure()->law != law_) return false;
        // What was to come after the failure is of no use.
        if (simulator.steps() < candidate.schedule.size())
            candidate.schedule.resize(static_cast<std::size_t>(simulator.steps()));
        best_ = std::move(candidate);
        return true;
    }

    /// Steps that keep their meaning where others are taken out.
    void make_exact() {
        Case exact = best_;
        Simulator<S> simulator(exact.configuration, nullptr, exact.transitions);
        for (ScheduleStep& op : exact.schedule) {
            op = simulator.resolve(op);
            simulator.apply(op);
            if (simulator.failure()) break;
        }
        try_case(std::move(exact));
    }

    /// Large pieces first, single steps last.
    bool delete_pieces() {
        bool progress = try_case(best_) && false;
        for (std::size_t piece = std::max<std::size_t>(best_.schedule.size() / 2, 1); piece > 0;
             piece /= 2) {
            for (std::size_t at = 0; at < best_.schedule.size() && runs_left_ > 0;) {
                Case shorter = best_;
                auto first = shorter.schedule.begin() + static_cast<std::ptrdiff_t>(at);
                std::size_t count = (std::min)(piece, shorter.schedule.size() - at);
                shorter.schedule.erase(first, first + static_cast<std::ptrdiff_t>(count));
                if (try_case(std::move(shorter))) {
                    progress = true;
                } else {
                    at += piece;
                }
            }
        }
        return progress;
    }

    /// Fewer replicas, and otherwise what a configuration is by default.
    bool simplify_configuration() {
        bool progress = false;
        for (std::uint64_t replicas = 1; replicas < best_.configuration.replicas; ++replicas) {
            Case smaller = best_;
            smaller.configuration.replicas = replicas;
            smaller.configuration.newcomers %= replicas;
            progress = try_case(std::move(smaller)) || progress;
        }
        for (const Configuration::Field& field : Configuration::fields()) {
            if (field.value == &Configuration::replicas || field.value == &Configuration::spared)
                continue;
            // Of costs half may do, and half of that.
            std::uint64_t half = best_.configuration.*field.value / 2;
            std::uint64_t usual = Configuration{}.*field.value;
            for (std::uint64_t value : {usual, field.is_cost ? (std::max)(half, usual) : usual}) {
                Case simpler = best_;
                simpler.configuration.*field.value = value;
                if (simpler.configuration == best_.configuration) continue;
                progress = try_case(std::move(simpler)) || progress;
            }
        }
        return progress;
    }

    /// Smaller numbers, and ordinary steps for rare ones.
    bool simplify_steps() {
        bool progress = false;
        for (std::size_t k = 0; k < best_.schedule.size(); ++k) {
            for (const ScheduleStep& simpler : detail::simpler_ops(best_.schedule[k])) {
                if (!detail::is_simpler(simpler, best_.schedule[k])) continue;
                Case candidate = best_;
                candidate.schedule[k] = simpler;
                progress = try_case(std::move(candidate)) || progress;
                if (k >= best_.schedule.size()) break;
            }
        }
        return progress;
    }

    Case best_;
    Law law_;
    std::uint64_t runs_left_;
};

/// Looks for another case that breaks the same law, in a small cluster and within few steps: it is
/// easier to find one than to make a large one small.
template <class S>
std::optional<Case> find_simpler(const Case& found, Law law, std::uint64_t seed) {
    if constexpr (SubjectTraits<S>::stores) return std::nullopt;  // Files are slow.
    static constexpr std::array<std::uint64_t, 4> sizes = {3, 2, 3, 4};
    static constexpr std::array<std::size_t, 4> lengths = {15, 30, 60, 120};
    for (std::size_t length : lengths) {
        if (length >= found.schedule.size()) break;
        for (std::uint64_t k = 0; k < 5'000; ++k) {
            Case drawn = draw_case(mix(seed, length), k, SubjectTraits<S>::members_change);
            drawn.configuration.replicas = sizes[as_size(k % sizes.size())];
            drawn.configuration.newcomers %= drawn.configuration.replicas;
            drawn.configuration.finale = found.configuration.finale;
            drawn.configuration.spared = found.configuration.spared;
            drawn.configuration.leases = found.configuration.leases;
            drawn.configuration.async_disk = found.configuration.async_disk;
            drawn.configuration.long_polls = found.configuration.long_polls;
            drawn.schedule.resize(length);
            Simulator<S> simulator(drawn.configuration);
            if (!simulator.run(drawn.schedule) && simulator.failure()->law == law) return drawn;
        }
    }
    return std::nullopt;
}

}  // namespace little_raft::testing::detail
