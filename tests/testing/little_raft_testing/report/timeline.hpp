// What one run did, as one HTML file to look at: time runs downwards, a line for each replica, an
// arrow for each message, and beside it the state of all replicas at the step one points to. The
// picture is plain SVG, so it tells its story with scripts off too; they add the state of steps
// other than the last, keys and highlights. Nothing is fetched from anywhere.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "../model/record.hpp"
#include "timeline_panel.hpp"
#include "timeline_picture.hpp"
#include "timeline_run.hpp"
#include "timeline_script.hpp"
#include "timeline_style.hpp"
#include "timeline_text.hpp"

namespace little_raft::testing::detail {

namespace timeline {

class Page : ShownRun {
 public:
    explicit Page(const Record& record) : ShownRun(record) {}

    std::string html() const {
        const Panel panel(record_);
        std::string page = text_of(
            "<!DOCTYPE html>\n<html lang='en'><head><meta charset='utf-8'>"
            "<meta name='viewport' content='width=device-width'><title>",
            failed() ? text_of(escaped(record_.invariant), " is broken - ") : "",
            escaped(record_.title), "</title><style>", style(), "</style></head><body>\n",
            header());
        page += text_of("<main><div id='run' tabindex='-1'>", Picture(record_).html(), "</div>\n");
        page += text_of("<aside id='panel'>", panel.html(), legend(), "</aside></main>\n");
        page += text_of("<template id='steps'>", panel.steps(), "</template><script>", script(),
                        "</script></body></html>\n");
        return page;
    }

 private:
    std::string header() const {
        std::string text = failed() ? "<header class='bad'>" : "<header>";
        const std::size_t count = record_.steps.size();
        if (failed()) {
            text +=
                text_of("<h1>&#10007; ", escaped(record_.invariant), " is broken <small>",
                        count > 0 ? text_of("at <a href='#s", count, "'>step ", count, "</a>") : "",
                        record_.violator ? text_of(" by replica ", *record_.violator + 1) : "",
                        "</small></h1><p class='law'>", escaped(record_.violation, 2000), " <cite>",
                        escaped(record_.source), "</cite></p>");
            if (!record_.explanation.empty()) {
                text += text_of("<pre>", escaped(record_.explanation, 4000), "</pre>");
            }
        } else {
            text += text_of("<h1>", escaped(record_.title), "</h1><p>No invariant was broken in ",
                            count, " steps.</p>");
        }
        text += text_of("<p class='dim'>", failed() ? escaped(record_.title) + " | " : "", "seed ",
                        record_.seed);
        if (first_ > 0) {
            text += text_of(" | showing the last ", timeline_steps, " steps of ", count,
                            "; messages that were sent earlier enter from the top");
        }
        text += text_of("</p><details><summary>Settings</summary><p class='dim'>",
                        escaped(record_.configuration, 1000), "</p></details>");
        text += text_of("<details><summary>Schedule</summary><ol start='", first_ + 1, "'>");
        for (std::size_t i = first_; i < count; ++i) {
            text += text_of("<li", is_wrong(i) ? " class='bad'" : "", ">",
                            escaped(record_.steps[i].text), "</li>");
        }
        text += "</ol></details>";
        if (!record_.replay.empty()) {
            text += text_of("<details><summary>C++ test that reproduces this run</summary><pre>",
                            escaped(record_.replay, record_.replay.size() + 1), "</pre></details>");
        }
        return text + "</header>\n";
    }

    std::string legend() const {
        std::vector<std::string> kinds;
        for (const Record::Message& message : record_.messages) {
            if (std::find(kinds.begin(), kinds.end(), message.kind) == kinds.end() &&
                kinds.size() < 20) {
                kinds.push_back(message.kind);
            }
        }
        std::string text = "<h3>Legend</h3><ul class='legend'><li>Each colour is a term: ";
        for (std::uint64_t term = 1; term <= 6; ++term) {
            text += text_of("<span class='role full ", colour(term), "'>", term, "</span> ");
        }
        text +=
            "and then the colours repeat.</li><li>A replica's line has the colour of its term. It "
            "is <b>thick</b> for a leader, dashed during an election, pale while the replica is "
            "paused, and absent while it is down.</li><li>An arrow has the colour of its message's "
            "term. &#10007;: lost or corrupted; |: blocked; x2: a duplicate follows on a dashed "
            "line; dotted next to a replica: delayed; short and without a head: still in flight at "
            "the end.</li><li>+3: entry 3 was appended; &#8722;3: truncated; &#10003;3: committed; "
            "&#9656;3: applied; T3: the replica enters term 3.</li><li>In a log, the number is the "
            "entry's term. <span class='sample'><i class='t1 c'>1<small>x</small></i></span> A "
            "thick lower edge means committed. <span class='sample'><i class='t1 "
            "u'>1<small>x</small></i></span> Hatching means not yet durable.</li>";
        if (!kinds.empty()) text += "<li>Messages: ";
        for (std::size_t k = 0; k < kinds.size(); ++k) {
            text += text_of(k == 0 ? "" : ", ", "<b>", escaped(abbreviation(kinds[k])), "</b> ",
                            escaped(kinds[k], 40));
        }
        return text + (kinds.empty() ? "</ul>" : ".</li></ul>");
    }
};

}  // namespace timeline

/// The whole page. The same record gives the same bytes.
inline std::string to_html(const Record& record) { return timeline::Page(record).html(); }

}  // namespace little_raft::testing::detail
