// A run in which the visitor moves back and forth. Going back replays it from a checkpoint.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "action.hpp"
#include "bugs.hpp"
#include "scenarios.hpp"
#include "world.hpp"

namespace playground {

struct Setup {
    std::size_t scenario = 0;
    std::size_t founders = scenarios[0].founders;
    int bug = 0;
};

class Session {
 public:
    /// With the scenario's actions ahead, at its first caption.
    explicit Session(Setup setup) : setup_(setup) {
        planted_bug = 0;
        if (const Scenario& scenario = scenarios[setup.scenario]; scenario.script) {
            setup_.founders = scenario.founders;
            Director director(scenario.founders);
            scenario.script(director);
            actions_ = std::move(director.actions);
            captions_ = std::move(director.captions);
        }
        replay_to({});
        if (!captions_.empty()) play(time_max);
    }

    /// With other actions in the place of the scenario's.
    Session(Setup setup, Actions actions, Position position) : Session(setup) {
        actions_ = std::move(actions);
        replay_to(position);
    }

    const Setup& setup() const { return setup_; }
    const Actions& actions() const { return actions_; }
    const std::vector<std::string>& captions() const { return captions_; }
    const World& world() const { return *world_; }
    /// How far the run is known: visited, or planned by actions.
    Millis horizon() const {
        return std::max(visited_, actions_.empty() ? 0 : actions_.back().time);
    }

    bool is_at_limit() const {
        return world_->now() >= time_max || world_->position().actions >= actions_max;
    }

    /// The same actions, on replicas with another bug.
    void plant(int bug) {
        setup_.bug = bug;
        replay_to(world_->position());
    }

    /// Replaces all that was to follow.
    void act(Do what, std::uint32_t target) {
        if (is_at_limit() || world_->simulator().failure()) return;
        Position here = world_->position();
        while (checkpoints_.back().position() > here) checkpoints_.pop_back();
        actions_.resize(here.actions);
        actions_.push_back({here.time, what, target});
        visited_ = here.time;
        seek({here.time, actions_.size()});
    }

    /// True: it stopped early, at a caption.
    bool play(Millis duration) {
        Position end = position_after(std::min(world_->now() + duration, time_max), actions_);
        for (std::uint32_t caption = world_->caption(); advance(end);)
            if (world_->caption() != caption) return true;
        return false;
    }

    /// It stays if nothing will happen any more, as when all replicas are down.
    void step_forward() {
        Position end = position_after(time_max, actions_), from = world_->position();
        Millis visited = visited_;
        while (world_->journal().last_step <= from && advance(end)) continue;
        if (world_->journal().last_step > from) return;
        seek(from);
        visited_ = visited;
    }

    void step_back() {
        const Journal& journal = world_->journal();
        seek(journal.last_step < journal.now ? journal.last_step : journal.step_before);
    }

    void seek(Position position) {
        auto start = checkpoints_.rbegin();
        while (start->position() > position) ++start;
        if (position < world_->position() || start->position() > world_->position())
            world_.emplace(*start);
        while (advance(position)) continue;
    }

 private:
    void replay_to(Position position) {
        planted_bug = setup_.bug;
        checkpoints_.clear();
        world_.emplace(checkpoints_.emplace_back(setup_.founders));
        visited_ = 0;
        seek(position);
    }

    bool advance(Position end) {
        constexpr Millis checkpoint_distance = 1000;
        if (!world_->advance(actions_, end)) return false;
        visited_ = std::max(visited_, world_->now());
        if (world_->now() >= checkpoints_.back().now() + checkpoint_distance)
            checkpoints_.push_back(*world_);
        return true;
    }

    Setup setup_;
    Actions actions_;
    std::vector<std::string> captions_;
    std::deque<World> checkpoints_;  // The first is the start.
    std::optional<World> world_;     // A simulator can be copied, but not assigned.
    Millis visited_ = 0;
};

}  // namespace playground
