// The side panel of a timeline: the events of a step, and the state of each replica after it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../model/record.hpp"
#include "timeline_run.hpp"
#include "timeline_text.hpp"

namespace little_raft::testing::detail::timeline {

/// The first entry that is shown.
inline std::uint64_t first_shown(const State& state) {
    const std::size_t size = state.log_terms.size();
    return state.first_log_index + (size > timeline_entries ? size - timeline_entries : 0);
}

class Panel : ShownRun {
 public:
    explicit Panel(const Record& record) : ShownRun(record) {
        for (std::size_t i = first_; i < record_.steps.size(); ++i) add_section(i);
    }

    /// The panel at the last step.
    std::string html() const {
        std::string rows = panel_rows_.empty() ? "" : panel_rows_.back();
        for (std::size_t r = 0; r < replicas_ && r < panel_rows_.size(); ++r)
            rows += panel_rows_[r];
        return text_of(
            "<p id='keys' class='dim' hidden='hidden'>Click a step or an arrow, or press &#8593; "
            "&#8595; ",
            "PgUp PgDn Home End.</p>", section_, "<div id='states' style='--b:", first_index_,
            ";--w:", index_count_, "'>", rows, "</div><p id='message' aria-live='polite'></p>");
    }

    /// A section for each step, from which the script fills the panel.
    const std::string& steps() const { return steps_; }

 private:
    /// What the panel shows of a step: its events, and those replicas that are no longer as they
    /// were shown last. The script finds the others in the steps before.
    void add_section(std::size_t i) {
        const Record::Step& step = record_.steps[i];
        section_ =
            text_of("<div id='what'><h2", is_wrong(i) ? " class='bad'" : "", ">Step ", i + 1,
                    " <small>of ", record_.steps.size(), "</small></h2><p>", escaped(step.text),
                    step.healing ? " <i>(after fault injection has stopped)</i>" : "", "</p>",
                    is_wrong(i) ? violation() : "", "<ol>");
        // The cause of a failure is among the last events of its step.
        const std::size_t shown = (std::min)(step.events.size(), timeline_events);
        const std::size_t omitted = step.events.size() - shown;
        const std::size_t first = is_wrong(i) ? omitted : 0;
        for (std::size_t k = first; k < first + shown; ++k) section_ += item(step.events[k]);
        section_ += "</ol>";
        if (omitted > 0)
            section_ += text_of("<p>... and ", omitted,
                                is_wrong(i) ? " more before these</p>" : " more</p>");
        section_ += "</div>";
        steps_ += text_of("<section>", section_);
        panel_rows_.resize(replicas_ + 1);
        plain_rows_.resize(replicas_ + 1);
        shown_.resize(replicas_);
        const std::string numbers = indexes(i);
        show_row(replicas_, numbers, numbers);
        for (std::size_t r = 0; r < replicas_; ++r) {
            const State& now = state(i, r);
            show_row(r, row_of(r, now, now, is_wrong(i)), row_of(r, now, shown_[r], is_wrong(i)));
            shown_[r] = now;
        }
        steps_ += "</section>\n";
    }

    void show_row(std::size_t row, std::string plain, std::string marked) {
        if (plain == plain_rows_[row]) return;
        plain_rows_[row] = std::move(plain);
        steps_ += marked;
        panel_rows_[row] = std::move(marked);
    }

    std::string item(const Event& event) const {
        const bool known = event.message && *event.message < record_.messages.size();
        const bool is_plain = event.what == What::send || event.what == What::deliver;
        std::string text = escaped(event.text);
        std::string word;
        if (is_of_message(event) && known) {
            text = message_text(*event.message) +
                   (text.empty() || is_plain ? "" : text_of(" (", text, ")"));
        }
        // The text of these is a thing; of the others it is what was done.
        if (is_of_message(event) || event.what == What::propose || event.what == What::append ||
            event.what == What::apply || text.empty()) {
            word = text_of("<i>", words_of(event.what), "</i> ");
        }
        return text_of("<li", event.what == What::violation ? " class='bad'" : "",
                       known ? text_of(" data-m='", *event.message, "'") : "", "><b>",
                       event.replica + 1, "</b> ", word, text, "</li>");
    }

    std::string row_of(std::size_t replica, const State& now, const State& was, bool wrong) const {
        std::string role = now.role.empty() ? "follower" : now.role;
        if (role == "pre_candidate") role = "pre-candidate";
        if (!now.alive) role = "crashed";
        if (!now.fault.empty()) role = "stopped: " + now.fault;
        auto attribute = [](const char* name, auto value, auto before) {
            const char* tag = value != before ? "em" : "span";
            return text_of("<", tag, ">", name, " ", value ? *value : 0, "</", tag, "> ");
        };
        auto some = [](std::uint64_t value) { return std::optional<std::uint64_t>(value); };
        const bool bad = wrong && record_.violator == replica;
        std::string row = text_of(
            "<div class='state", bad ? " bad" : "", now.alive ? "" : " gone", "' data-r='", replica,
            "'><p><b>", bad ? "&#10007; " : "", replica + 1, "</b> <span class='role ",
            role == "leader" ? "full " : "", now.role != was.role ? "new " : "", colour(now.term),
            "'>", escaped(role), "</span> ", now.paused ? "<em>paused</em> " : "",
            attribute("term", some(now.term), some(was.term)),
            attribute("commit", some(now.commit_index), some(was.commit_index)),
            attribute("applied", some(now.last_applied), some(was.last_applied)));
        if (now.voted_for) row += attribute("vote", now.voted_for, was.voted_for);
        if (now.leader && role != "leader") row += attribute("follows", now.leader, was.leader);
        if (now.snapshot_index > 0) {
            row += attribute("snapshot", some(now.snapshot_index), some(was.snapshot_index));
        }
        row += "</p><div class='log'>";
        if (now.first_log_index > 1) {
            row += text_of("<i class='before' style='--i:", first_shown(now) - 1,
                           "' title='earlier'>...</i>");
        }
        for (std::uint64_t index = first_shown(now); index < log_end(now); ++index) {
            row += cell(now, index);
        }
        return row + "</div></div>";
    }

    static std::string cell(const State& state, std::uint64_t index) {
        const bool committed = index <= state.commit_index;
        const bool durable = index <= state.durable_index;
        const std::uint64_t term = term_at(state, index);
        const std::string content = content_at(state, index);
        const std::string whole =
            letters(content) > 5 ? text_of(" title='", escaped(content, 60), "'") : "";
        return text_of("<i class='", colour(term), committed ? " c" : "", durable ? "" : " u",
                       "' style='--i:", index, "'", whole, ">", term, "<small>",
                       escaped(content, 5), "</small></i>");
    }

    /// The row of indexes above the logs, which says too where the leftmost one stands.
    std::string indexes(std::size_t i) {
        std::uint64_t first = UINT64_MAX;
        std::uint64_t last = 0;
        for (std::size_t r = 0; r < replicas_; ++r) {
            const State& now = state(i, r);
            if (now.log_terms.empty()) continue;
            first = (std::min)(first, first_shown(now) - (now.first_log_index > 1 ? 1 : 0));
            last = (std::max)(last, log_end(now) - 1);
        }
        if (last >= first + 4 * timeline_entries) first = last - 4 * timeline_entries;
        if (last == 0) first = 1;
        first_index_ = first;
        index_count_ = last + 1 - first;
        std::string row = text_of("<div class='log index' data-r='", replicas_, "' data-b='", first,
                                  "' data-w='", index_count_, "'>");
        for (std::uint64_t index = first; index <= last; ++index) {
            row += text_of("<i style='--i:", index, "'>", index, "</i>");
        }
        return row + "</div>";
    }

    std::string violation() const {
        return text_of("<p class='law'><b>", escaped(record_.invariant),
                       "</b>: ", escaped(record_.violation, 2000), "</p>");
    }

    std::string steps_;
    // Of the panel: what it shows at the end, and the same without marks of what changed.
    std::vector<std::string> panel_rows_, plain_rows_;
    std::vector<State> shown_;
    std::string section_;
    std::uint64_t first_index_ = 1;
    std::uint64_t index_count_ = 0;
};

}  // namespace little_raft::testing::detail::timeline
