// A cluster in time: turns actions, and whatever is due, into steps of the kit's simulator.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "action.hpp"
#include "journal.hpp"
#include "member_requests.hpp"
#include "narrator.hpp"
#include "network.hpp"
#include "subject.hpp"
#include "words.hpp"

namespace playground {

/// A copy goes on exactly as the original would.
class World {
 public:
    static constexpr Millis sync_time = 14;
    static constexpr Millis delay_time = 100;

    explicit World(std::size_t founders)
        : simulator_(configuration_for(founders)), size_(founders) {}

    const Simulator& simulator() const { return simulator_; }
    const Network& network() const { return network_; }
    const Journal& journal() const { return journal_; }
    const MemberRequests& member_requests() const { return member_requests_; }
    Position position() const { return journal_.now; }
    Millis now() const { return journal_.now.time; }
    /// The founders, and all that were added since.
    std::size_t size() const { return size_; }
    std::uint32_t caption() const { return caption_; }

    bool is(std::size_t i, raft::Role role) const {
        return simulator_.is_alive(i) && simulator_.status(i).role == role;
    }

    /// Of those that take themselves for the leader, the one with the latest term.
    std::optional<std::size_t> leader() const {
        std::optional<std::size_t> found;
        for (std::size_t i = 0; i < size_; ++i) {
            if (!is(i, raft::Role::leader)) continue;
            if (!found || simulator_.status(i).term > simulator_.status(*found).term) found = i;
        }
        return found;
    }

    const kit::detail::Electorate& members() const {
        const kit::detail::Ghost& ghost = simulator_.ghost();
        return leader() ? ghost.in_force(*leader()) : ghost.committed_electorate();
    }

    /// Does the next action, or goes to the next millisecond in which something is due. False: it
    /// is at `end`, or an invariant is broken, after which the replicas' behaviour is undefined.
    bool advance(const Actions& actions, Position end) {
        if (simulator_.failure() || position() >= end) return false;
        std::size_t done = position().actions;
        Millis until = done < end.actions ? actions[done].time : end.time;
        if (until > now()) {
            pass(std::min(until, next_due()) - now());
        } else {
            ++journal_.now.actions;
            perform(actions[done]);
        }
        constexpr int rounds_max = 20;  // What is due beyond that waits for the next millisecond.
        for (int round = 0; round < rounds_max && do_what_is_due();) ++round;
        return true;
    }

 private:
    using Step = kit::Step;

    // ----- What happens by itself

    void apply(Step step, std::size_t a, std::uint32_t b = 0) {
        simulator_.apply({step, static_cast<std::uint32_t>(a), b});
        network_.take_new(simulator_, now());
    }

    /// For a step that polls the living replica i.
    void poll(std::size_t i, Step step, std::size_t a, std::uint32_t b = 0) {
        if (simulator_.failure()) return;
        // Every sync takes the same time. The step adds 1 to it.
        simulator_.apply({Step::slow_disk, static_cast<std::uint32_t>(i), sync_time - 1});
        Narrator narrator(simulator_, i, journal_);
        std::uint64_t refusals = simulator_.coverage()[kit::Event::change_refused];
        apply(step, a, b);
        narrator.tell();
        if (simulator_.coverage()[kit::Event::change_refused] > refusals &&
            is(i, raft::Role::leader))
            member_requests_.on_stalled(simulator_.status(i).term, journal_);
        if (simulator_.failure()) journal_.mark_step();
    }

    /// Moves its clock to its deadline, unless it is there already.
    void fire_timer(std::size_t i) { poll(i, Step::time_out, i, 2); }

    void pass(Millis time) {
        journal_.now.time += time;
        apply(Step::advance, 0, time);
    }

    static Millis round_up(raft::Duration time) {
        auto count = std::chrono::ceil<std::chrono::milliseconds>(time).count();
        return static_cast<Millis>(std::clamp<decltype(count)>(count, 0, time_max));
    }

    Millis next_due() const {
        Millis wait = 500;  // One step of the simulator passes less than 700 ms.
        for (const Flight& flight : network_.flights)
            wait = std::min(wait, std::max(network_.end_of(flight), now()) - now());
        for (std::size_t i = 0; i < size_; ++i) {
            if (!simulator_.is_alive(i)) continue;
            wait = std::min(wait, round_up(simulator_.until_poll(i)));
            if (auto sync = simulator_.until_synced(i)) wait = std::min(wait, round_up(*sync));
        }
        return now() + std::max<Millis>(wait, 1);
    }

    /// False: nothing was.
    bool do_what_is_due() {
        bool any = false;
        for (std::size_t i = 0; i < size_; ++i) {
            if (!simulator_.is_alive(i)) continue;
            if (auto sync = simulator_.until_synced(i); sync && round_up(*sync) == 0) {
                journal_.detail(
                    {fill("The disk of {} has synced its writes.", kit::detail::id_of(i)),
                     "Figure 2"});
                poll(i, Step::end_sync, i);
                any = true;
            }
            if (round_up(simulator_.until_poll(i)) == 0) {
                fire_timer(i);
                any = true;
            }
        }
        for (std::size_t k = 0; k < network_.flights.size() && !simulator_.failure();) {
            if (network_.end_of(network_.flights[k]) > now()) {
                ++k;
                continue;
            }
            land(network_.flights[k]);
            any = true;
        }
        if (!simulator_.failure() && ask_for_next_change()) any = true;
        return any && !simulator_.failure();
    }

    bool ask_for_next_change() {
        auto wanted = member_requests_.advance(simulator_, leader(), journal_);
        if (!wanted) return false;
        journal_.event({fill("{} is asked to make {} the members.", kit::detail::id_of(*leader()),
                             names_of(*wanted)),
                        "§6"});
        poll(*leader(), Step::change, *leader(), *wanted);
        return true;
    }

    void land(Flight flight) {
        const Message& message = simulator_.message(flight.slot);
        std::size_t to = kit::detail::replica_of(message.to);
        Description what = describe(message);
        if (network_.cut[flight.link] || !simulator_.is_alive(to)) {
            const char* why =
                network_.cut[flight.link] ? "the link is cut" : "its receiver is down";
            journal_.detail({fill("{} is lost: {}.", title_of(flight), why), "§5.1"});
            return lose(flight);
        }
        if (what.is_routine)
            journal_.detail(what.meaning);
        else
            journal_.event(what.meaning);
        poll(to, network_.remove(flight) ? Step::deliver : Step::duplicate, flight.slot);
    }

    void lose(Flight flight) {
        if (network_.remove(flight)) apply(Step::drop, flight.slot);
    }

    std::string title_of(const Flight& flight) const {
        const Message& message = simulator_.message(flight.slot);
        return fill("The message from {} to {} ({})", message.from, message.to,
                    describe(message).name);
    }

    // ----- Actions

    void perform(const Action& action) {
        journal_.mark_step();
        switch (action.what) {
            case Do::caption:
                caption_ = action.target;
                return;
            case Do::heal:
                network_.cut.reset();
                return journal_.event({"All links work again.", "§2"});
            case Do::toggle_link:
                return toggle_link(action.target / 10, action.target % 10);
            case Do::toggle_member:
                return toggle_member(action.target);
            case Do::drop:
            case Do::duplicate:
            case Do::delay:
                if (const Flight* flight = network_.find(action.target))
                    disturb(action.what, *flight);
                return;
            default:
                if (action.target < size_) act_on_replica(action.what, action.target);
        }
    }

    void act_on_replica(Do what, std::size_t i) {
        auto tell = [&](const char* pattern, const char* source) {
            journal_.event({fill(pattern, kit::detail::id_of(i)), source});
        };
        if (what == Do::isolate) {
            for (std::size_t k = 0; k < replicas_max; ++k)
                if (k != i) network_.cut.set(link_between(i, k));
            tell("All links of {} are cut.", "§2");
        } else if (what == Do::toggle_slow) {
            network_.slow.flip(i);
            tell(network_.slow[i] ? "The links of {} become slow."
                                  : "The links of {} are fast again.",
                 "§5.6");
        } else if (!simulator_.is_alive(i)) {
            if (what != Do::restart) return tell("{} is down and does not react.", "§5.5");
            tell("{} restarts with the term, vote and log on its disk.", "Figure 2");
            apply(Step::restart, i);
        } else if (what == Do::crash) {
            tell("{} crashes and loses all that is not on its disk.", "Figure 2");
            Narrator(simulator_, i, journal_).tell_lost_requests();
            apply(Step::crash, i);
        } else if (what == Do::write) {
            poll(i, Step::propose, i);
        } else if (what == Do::read) {
            tell("A client asks {} for x.", "§8");
            poll(i, Step::read, i, 4);  // One read, on exactly this replica.
        } else if (what == Do::time_out) {
            tell("The timer of {} is made to run out.", "§5.2");
            fire_timer(i);
        }
    }

    void toggle_link(std::size_t a, std::size_t b) {
        if (a >= b || b >= size_) return;
        network_.cut.flip(link_between(a, b));
        bool cut = network_.cut[link_between(a, b)];
        journal_.event({fill("The link between {} and {} {}.", kit::detail::id_of(a),
                             kit::detail::id_of(b), cut ? "is cut" : "works again"),
                        "§2"});
    }

    void toggle_member(std::size_t i) {
        if (i > size_ || i >= replicas_max) return;
        if (!leader())
            return journal_.event(
                {"Only a leader can change the members, and there is none.", "§6"});
        size_ = std::max(size_, i + 1);
        member_requests_.push(i, !kit::detail::contains(members().voters, i), journal_);
    }

    void disturb(Do what, Flight flight) {
        std::string title = title_of(flight);
        if (what == Do::drop) {
            journal_.event({title + " is dropped.", "§5.1"});
            lose(flight);
        } else if (what == Do::duplicate) {
            journal_.event({title + " will arrive twice.", "§5.5"});
            network_.duplicate(flight, now());
        } else {
            journal_.event({fill("{} is delayed by {} ms.", title, delay_time), "§5.6"});
            network_.delay(flight.id, now(), delay_time);
        }
    }

    Simulator simulator_;
    Network network_;
    Journal journal_;
    MemberRequests member_requests_;
    std::size_t size_;
    std::uint32_t caption_ = 0;
};

}  // namespace playground
