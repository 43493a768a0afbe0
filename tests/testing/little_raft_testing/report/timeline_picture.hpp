// The SVG of a timeline: a row for each step, a line for each replica, and an arrow for each
// message.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../model/record.hpp"
#include "timeline_run.hpp"
#include "timeline_text.hpp"

namespace little_raft::testing::detail::timeline {

/// "prev 3 in term 2" is "prev 3 T2" on an arrow.
inline std::string shorter(std::string_view fields) {
    static constexpr std::string_view words = " in term ";
    std::string text(fields);
    for (std::size_t at = 0; (at = text.find(words, at)) != std::string::npos;) {
        text.replace(at, words.size(), " T");
    }
    return text;
}

inline bool is_seen_in_states(What what) {
    return what >= What::fault && what != What::state && what != What::members &&
           what != What::violation;
}

/// A word beside a replica's line, escaped already.
struct Chip {
    std::string css;
    std::string label;
    std::size_t letters = 0;
};

/// The sign, an entity of one character, stands before the label.
inline Chip chip(std::string css, std::string_view label, std::string_view sign = {}) {
    const std::size_t size = std::min<std::size_t>(letters(label), 18) + (sign.empty() ? 0 : 1);
    return {std::move(css), text_of(sign, escaped(label, 18)), size};
}

class Picture : ShownRun {
 public:
    explicit Picture(const Record& record) : ShownRun(record) {
        space_ = replicas_ <= 5 ? 130 : 96;  // Seven fit beside the panel on most screens.
        const int lanes = space_ * static_cast<int>(replicas_);
        text_width_ = std::clamp(900 - lanes, 252, 420);
        width_ = text_width_ + 30 + (std::max)(static_cast<int>(replicas_), 1) * space_ + 18;
        before_.resize(replicas_);
        for (std::size_t r = 0; r < replicas_; ++r) before_[r] = beginning(r);
        sent_.resize(record.messages.size());
    }

    std::string html() {
        for (std::size_t i = first_; i < record_.steps.size(); ++i) add_row(i);
        for (const Flight& flight : flights_) add_arrow(flight);
        for (std::size_t m = 0; m < sent_.size(); ++m) {
            if (sent_[m].there && !sent_[m].ended) add_underway(m);
        }
        for (std::size_t r = 0; r < replicas_; ++r) add_lane(r);
        return text_of("<div id='names'>", svg(26), lane_names(), "</svg></div>", svg(top_ + 8),
                       "<g>", rows_, "</g><g>", lanes_, "</g><g>", arrows_, "</g><g>", chips_,
                       "</g>", wrong_, "</svg>");
    }

 private:
    static constexpr int line_height = 16;

    struct Sent {
        bool there = false;
        bool ended = false;  ///< Or it is not shown that it did not.
        bool copied = false;
        int y = 0;
        std::size_t step = 0;
    };
    struct Flight {
        std::size_t message = 0;
        What what = What::deliver;
        std::size_t step = 0;
        int y = 0;
        bool copy = false;
    };
    /// A stretch of a replica's line, until the next one begins.
    struct Stretch {
        int y = 0;
        std::string css;
        std::string label;
    };

    /// Its state before the first step that is shown; nobody says what it was before step 1, so
    /// there it is as it is after it, unless something happened to it.
    State beginning(std::size_t replica) const {
        if (first_ > 0) return state(first_ - 1, replica);
        auto concerns = [&](const Event& event) { return event.replica == replica; };
        const std::vector<Event>& events = record_.steps[0].events;
        return std::any_of(events.begin(), events.end(), concerns) ? State{} : state(0, replica);
    }
    int x_of(std::size_t replica) const {
        return text_width_ + 34 + static_cast<int>(replica) * space_;
    }
    std::string svg(int height) const {
        return text_of("<svg xmlns='http://www.w3.org/2000/svg' width='", width_, "' height='",
                       height, "' viewBox='0 0 ", width_, " ", height, "'>");
    }

    /// A place of `width` pixels from x on, in the current line or in the next where it is free.
    int place(int x, int width) {
        bool is_free = true;
        for (auto [from, to] : taken_) is_free = is_free && (x + width <= from || to <= x);
        if (!is_free) next_line();
        taken_.emplace_back(x, x + width);
        return line_y();
    }
    void next_line() {
        if (line_ == timeline_lines) return;
        ++line_;
        taken_.clear();
        cursors_.assign(replicas_, 0);
    }
    int line_y() const { return top_ + 5 + static_cast<int>(line_) * line_height; }

    void add_row(std::size_t i) {
        const Record::Step& step = record_.steps[i];
        line_ = 0;
        taken_.clear();
        cursors_.assign(replicas_, 0);
        changed_.assign(replicas_, 0);
        // What became of a replica is told after all that made it so, but a role that it only
        // passed through is told where it did.
        std::vector<std::size_t> last(replicas_, SIZE_MAX);
        std::vector<std::size_t> last_role(replicas_, SIZE_MAX);
        for (std::size_t k = 0; k < step.events.size(); ++k) {
            const Event& event = step.events[k];
            if (event.replica >= replicas_) continue;
            if (is_seen_in_states(event.what)) last[event.replica] = k;
            if (event.what == What::role) last_role[event.replica] = k;
        }
        for (std::size_t k = 0; k < step.events.size(); ++k) {
            const Event& event = step.events[k];
            if (is_of_message(event)) {
                if (event.message && *event.message < sent_.size()) add_end(i, event);
            } else if (event.replica < replicas_) {
                const bool passes = event.what == What::role && k != last_role[event.replica];
                const auto own = chip_of(event, step, passes);
                if (own && line_ < timeline_lines) add(event.replica, *own);
                if (k == last[event.replica]) add_changes(i, event.replica);
            }
        }
        for (std::size_t r = 0; r < replicas_; ++r) {
            if (last[r] == SIZE_MAX) add_changes(i, r);
            add_stretch(i, r);
        }
        const auto width = static_cast<std::size_t>(text_width_ - 54) / 6;
        std::vector<std::string> text = wrapped(step.text, width, 2);
        if (line_ == timeline_lines) text.push_back("(more in the side panel)");
        const std::size_t lines = (std::max)(line_ + 1, text.size() + (is_wrong(i) ? 1 : 0));
        const int height = 10 + line_height * static_cast<int>(lines);
        rows_ += text_of("<a id='s", i + 1, "' href='#s", i + 1, "' class='row",
                         is_wrong(i) ? " wrong" : "", "' data-y='", top_, "'><rect y='", top_,
                         "' width='", width_, "' height='", height, "'/>");
        if (step.healing) {
            rows_ += text_of("<path class='healing' d='M2 ", top_, "v", height, "'/>");
        }
        rows_ += text_of("<text class='n' x='40' y='", top_ + 17, "'>", i + 1, "</text>");
        for (std::size_t k = 0; k < text.size(); ++k) {
            rows_ += text_of("<text x='48' y='", top_ + 17 + static_cast<int>(k) * line_height,
                             "'>", text[k], "</text>");
        }
        rows_ += "</a>\n";
        if (is_wrong(i)) add_wrong(height);
        for (std::size_t r = 0; r < replicas_; ++r) {
            if (state(i, r).alive || before_[r].log_terms.empty()) before_[r] = state(i, r);
        }
        top_ += height;
    }

    void add_changes(std::size_t i, std::size_t replica) {
        const std::vector<Chip> chips = changes(i, replica);
        if (!chips.empty()) changed_[replica] = 0;
        for (const Chip& change : chips) add(replica, change);
    }

    void add_wrong(int height) {
        wrong_ +=
            text_of("<g id='wrong'><rect x='2' y='", top_ + 1, "' width='", width_ - 4,
                    "' height='", height - 2, "' rx='4'/><text class='law' x='48' y='",
                    top_ + height - 10, "'>&#10007; ", escaped(record_.invariant, 28), "</text>");
        if (record_.violator && *record_.violator < replicas_) {
            wrong_ += text_of("<circle cx='", x_of(*record_.violator), "' cy='",
                              changed_[*record_.violator] > 0 ? changed_[*record_.violator] + 7
                                                              : top_ + height / 2,
                              "' r='12'/>");
        }
        wrong_ += "</g>";
    }

    /// One end of a message's way: its sending, or how it arrived or did not.
    void add_end(std::size_t i, const Event& event) {
        const std::size_t m = *event.message;
        const Record::Message& message = record_.messages[m];
        if (message.from >= replicas_ || message.to >= replicas_) return;
        if (event.what == What::send) {
            sent_[m] = {true, line_ == timeline_lines, false, line_y() + line_height - 3, i};
            return;
        }
        if (!taken_.empty() || (sent_[m].there && sent_[m].step == i)) next_line();
        const bool rightwards = message.from < message.to;
        const int width = space_ - 14;
        const int x = x_of(message.to) - (rightwards ? width : 0);
        const int y = place(x, width);
        if (line_ < timeline_lines) flights_.push_back({m, event.what, i, y, sent_[m].copied});
        sent_[m].ended = true;
        sent_[m].copied = event.what == What::duplicate;
    }

    void add(std::size_t replica, const Chip& what) {
        const bool bold = what.css == "bad" || what.css == "commit";
        const int width = static_cast<int>(what.letters) * (bold ? 7 : 6) + 8;
        if (cursors_[replica] > 0 && cursors_[replica] + width > space_ - 10) next_line();
        const int x = x_of(replica) + 11;
        const int y = place(x + cursors_[replica], width);
        const int at = x + cursors_[replica];
        cursors_[replica] += width + 2;
        if (changed_[replica] == 0) changed_[replica] = y;  // Where its line changes.
        chips_ += text_of("<g class='chip ", what.css, "'><rect x='", at, "' y='", y, "' width='",
                          width, "' height='14' rx='3'/><text x='", at + width / 2, "' y='", y + 11,
                          "'>", what.label, "</text></g>");
    }

    /// What became of the replica in this step, by its states before and after.
    std::vector<Chip> changes(std::size_t i, std::size_t replica) const {
        const State& before = before_[replica];
        const State& after = state(i, replica);
        std::vector<Chip> chips;
        if (!after.alive) return chips;
        const bool back = i > 0 && !state(i - 1, replica).alive;  // Then it follows, of course.
        const bool began = before.role.empty() || back;
        if (before.role != after.role && !(began && after.role == "follower")) {
            const bool leads = after.role == "leader";
            std::string role = after.role == "pre_candidate" ? "pre-candidate" : after.role;
            std::string label = text_of(role, " T", after.term);
            chips.push_back(
                chip((leads ? "full " : "") + colour(after.term), label, leads ? "&#9733; " : ""));
        } else if (before.term != after.term) {
            chips.push_back(chip(colour(after.term), text_of("T", after.term)));
        }
        if (after.voted_for && *after.voted_for != replica + 1 &&
            (before.voted_for != after.voted_for || before.term != after.term)) {
            chips.push_back(chip("vote", text_of("votes ", *after.voted_for)));
        }
        add_log_changes(before, after, chips);
        if (after.snapshot_index > before.snapshot_index) {
            chips.push_back(chip("", text_of("snapshot ", after.snapshot_index)));
        }
        if (after.commit_index > before.commit_index) {
            chips.push_back(chip("commit", text_of(after.commit_index), "&#10003;"));
        }
        if (after.last_applied > before.last_applied) {
            chips.push_back(chip("apply", text_of(after.last_applied), "&#9656;"));
        }
        if (before.fault.empty() && !after.fault.empty()) chips.push_back(chip("bad", "fault"));
        return chips;
    }

    static void add_log_changes(const State& before, const State& after, std::vector<Chip>& chips) {
        const std::uint64_t old_end = log_end(before);
        const std::uint64_t end = log_end(after);
        std::uint64_t kept = (std::max)(before.first_log_index, after.first_log_index);
        while (kept < old_end && kept < end && term_at(before, kept) == term_at(after, kept) &&
               content_at(before, kept) == content_at(after, kept)) {
            ++kept;
        }
        auto add_range = [&](const State& of, const char* sign, const char* css, std::uint64_t from,
                             std::uint64_t behind) {
            while (from < behind && chips.size() < timeline_lines) {
                std::uint64_t to = from + 1;
                while (to < behind && term_at(of, to) == term_at(of, from)) ++to;
                const std::string range =
                    to == from + 1 ? text_of(from) : text_of(from, "-", to - 1);
                chips.push_back(chip(css + colour(term_at(of, from)), range, sign));
                from = to;
            }
        };
        // What a snapshot took away was not cut off.
        add_range(before, "&#8722;", "cut ", kept, old_end);
        add_range(after, "+", "full ", (std::min)(kept, end), end);
    }

    /// What is told by the event alone. The rest is seen in the states.
    static std::optional<Chip> chip_of(const Event& event, const Record::Step& step, bool passes) {
        switch (event.what) {
            case What::role:
                if (!passes || event.text.empty()) return std::nullopt;
                return chip("", event.text);
            case What::crash:
                return chip("bad", "crash", "&#10007; ");
            case What::restart:
                return chip("life", "restart");
            case What::pause:
                return chip("life", "pause");
            case What::resume:
                return chip("life", "resume");
            case What::time_out:
                return chip("", "timer");
            case What::propose:
                return chip("", text_of("new ", event.text));
            case What::read:
            case What::members:
                return chip("", event.text);
            case What::install:
                return chip("", "installs");
            case What::violation:
                return chip("bad", "here", "&#10007; ");
            case What::disk:  // Every write is told; a mark is for the step that is about one.
                if (step.events.size() > 1) return std::nullopt;
                [[fallthrough]];
            case What::link:
            case What::clock:
                return chip("", event.text.empty() ? words_of(event.what) : event.text);
            default:
                return std::nullopt;
        }
    }

    void add_stretch(std::size_t i, std::size_t replica) {
        const State& now = state(i, replica);
        Stretch next{changed_[replica] == 0 ? top_ : changed_[replica] + 7, {}, {}};
        if (!now.alive) {
            next.css = "dead";
        } else {
            const std::string role = now.role.empty() ? "follower" : now.role;
            next.css = text_of(escaped(role), " ", colour(now.term), now.paused ? " paused" : "");
            if (role == "leader") next.label = std::to_string(now.term);
        }
        lane_.resize(replicas_);
        std::vector<Stretch>& lane = lane_[replica];
        if (lane.empty()) next.y = top_;
        if (lane.empty() || lane.back().css != next.css || lane.back().label != next.label) {
            lane.push_back(next);
        }
    }

    void add_lane(std::size_t replica) {
        const std::vector<Stretch>& lane = lane_[replica];
        const int x = x_of(replica);
        for (std::size_t k = 0; k < lane.size(); ++k) {
            const int end = k + 1 < lane.size() ? lane[k + 1].y : top_ + 6;
            lanes_ += text_of("<path class='lane ", lane[k].css, "' d='M", x, " ", lane[k].y, "V",
                              end, "'/>");
            for (int y = lane[k].y + 14; y < end - 4 && !lane[k].label.empty(); y += 48) {
                lanes_ += text_of("<text class='of ", lane[k].css, "' x='", x, "' y='", y, "'>",
                                  escaped(lane[k].label, 3), "</text>");
            }
        }
    }

    /// A message that waits for long goes to its receiver at once and waits beside its line: so it
    /// does not cross all that happens meanwhile.
    void add_arrow(const Flight& flight) {
        const Record::Message& message = record_.messages[flight.message];
        const Sent& sent = sent_[flight.message];
        const int direction = message.from < message.to ? 1 : -1;
        const int from = x_of(message.from);
        const int to = x_of(message.to);
        const int y = flight.y + 2;
        const bool arrives = flight.what == What::deliver || flight.what == What::duplicate;
        int tip = to - direction * (arrives || flight.what == What::corrupt ? 3 : 14);
        if (flight.what == What::drop) tip = to - direction * space_ / 2;
        const bool known = sent.there;
        const int start = known ? sent.y : first_ > 0 ? -10 : y;
        const bool waits = y - start >= 170;
        std::string way;
        if (!known && first_ == 0) {
            way = text_of("M", to - direction * 60, " ", y, "L", tip, " ", y);
        } else if (!waits) {
            way = text_of("M", from, " ", start, "L", tip, " ", y);
        } else {
            const int slot = slot_for(message.to, direction, start, y);
            const int wait = to - direction * (14 + slot * 5);
            const int there = (std::min)(start + 60, y - 30);
            way = text_of("M", from, " ", start, "L", wait, " ", there, "M", wait, " ", y - 12, "L",
                          tip, " ", y);
            arrow(flight, "wait", text_of("M", wait, " ", there, "V", y - 12), {});
        }
        std::string end = text_of("<path class='head' d='M", tip + direction * 2, " ", y, "l",
                                  -direction * 8, " -5v9z'/>");
        if (flight.what == What::drop || flight.what == What::corrupt) {
            end = text_of("<path class='end' d='M", tip - 4, " ", y - 4, "l8 8m0 -8l-8 8'/>");
        } else if (flight.what == What::blocked) {
            end = text_of("<path class='end' d='M", tip, " ", y - 6, "v12'/>");
        }
        end += label(flight, direction, arrives ? to : tip, y, waits);
        arrow(flight, flight.copy ? "copy" : "", way, end);
    }

    std::string label(const Flight& flight, int direction, int x, int y, bool waits) const {
        const Record::Message& message = record_.messages[flight.message];
        std::string words = shorter(fields_of(message));
        if (waits) words = text_of("from ", message.from + 1, ", ", words);
        if (flight.what == What::drop) words = "lost";
        if (flight.what == What::corrupt) words = "corrupted";
        if (flight.what == What::blocked) words = "blocked";
        if (flight.what == What::duplicate) words = "x2 " + words;
        const std::string kind = abbreviation(message.kind);
        const auto room = static_cast<std::size_t>(space_ - 30) / 6;
        return text_of("<text x='", x - direction * 11, "' y='", y + 12, "' class='",
                       direction > 0 ? "to" : "", "'><tspan>", escaped(kind), "</tspan> ",
                       escaped(words, room > kind.size() ? room - kind.size() : 1), "</text>");
    }

    void arrow(const Flight& flight, const char* css, const std::string& way,
               const std::string& end) {
        const Sent& sent = sent_[flight.message];
        arrows_ += text_of(
            "<g class='m ", colour(record_.messages[flight.message].term), " ", css, "' data-m='",
            flight.message, "' data-s='", sent.there ? sent.step + 1 : 0, " ", flight.step + 1,
            "'><title>", message_text(flight.message), " (", words_of(flight.what),
            ")</title><path class='hit' d='", way, "'/><path d='", way, "'/>", end, "</g>\n");
    }

    /// It was sent and is on its way still.
    void add_underway(std::size_t m) {
        const Record::Message& message = record_.messages[m];
        const int direction = message.from < message.to ? 1 : -1;
        const Sent& sent = sent_[m];
        arrow({m, What::send, sent.step, sent.y}, "way",
              text_of("M", x_of(message.from), " ", sent.y, "l", direction * 34, " 12"), {});
    }

    int slot_for(std::size_t replica, int direction, int from, int to) {
        slots_.resize(2 * replicas_);
        auto& taken = slots_[2 * replica + (direction > 0 ? 1 : 0)];
        int slot = 0;
        auto clashes = [&](const Slot& other) {
            return other.slot == slot && from < other.to && other.from < to;
        };
        while (slot < 7 && std::any_of(taken.begin(), taken.end(), clashes)) ++slot;
        taken.push_back({slot, from, to});
        return slot;
    }

    std::string lane_names() const {
        std::string names;
        for (std::size_t r = 0; r < replicas_; ++r) {
            const bool bad = failed() && record_.violator == r;
            names += text_of("<text class='name", bad ? " bad" : "", "' x='", x_of(r), "' y='18'>",
                             bad ? "&#10007; " : "", "replica ", r + 1, "</text>");
        }
        return names + "<text class='name' x='48' y='18' style='text-anchor:start'>step</text>";
    }

    int text_width_ = 0;
    int space_ = 0;  ///< From line to line.
    int width_ = 0;
    int top_ = 0;
    std::vector<State> before_;  ///< Of each replica when it was last alive.
    std::vector<Sent> sent_;
    std::vector<Flight> flights_;
    std::vector<std::vector<Stretch>> lane_;
    struct Slot {
        int slot, from, to;
    };
    std::vector<std::vector<Slot>> slots_;

    // Of the row that is being made.
    std::size_t line_ = 0;
    std::vector<std::pair<int, int>> taken_;
    std::vector<int> cursors_;
    std::vector<int> changed_;

    std::string rows_, lanes_, arrows_, chips_, wrong_;
};

}  // namespace little_raft::testing::detail::timeline
