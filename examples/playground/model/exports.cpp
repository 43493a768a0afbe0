// The functions that the page calls. A text that one returns lasts until the next call.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "link.hpp"
#include "session.hpp"
#include "view.hpp"

using namespace playground;

namespace {

std::unique_ptr<Session> session = std::make_unique<Session>(Setup{});

const char* keep(std::string text) {
    static std::string kept;
    kept = std::move(text);
    return kept.c_str();
}

int known_bug(std::size_t bug) { return bug <= bugs.size() ? static_cast<int>(bug) : 0; }

}  // namespace

extern "C" {

const char* page_catalog() { return keep(catalog_view().text); }
const char* page_view() { return keep(view_of(*session).text); }
const char* page_link() { return keep(link_to(*session)); }

/// Returns an error, or an empty text. After an error the session is as it was.
const char* page_open(const char* link) {
    Opened opened = open_link(link);
    if (opened.session) session = std::move(opened.session);
    planted_bug = session->setup().bug;
    return opened.error;
}

void page_start(std::size_t scenario, std::size_t founders, std::size_t bug) {
    session = std::make_unique<Session>(Setup{std::min(scenario, scenarios.size() - 1),
                                              std::clamp(founders, replicas_min, replicas_max),
                                              known_bug(bug)});
}

void page_plant(std::size_t bug) { session->plant(known_bug(bug)); }

void page_act(char letter, std::uint32_t target) {
    if (is_action(letter)) session->act(static_cast<Do>(letter), target);
}

bool page_play(Millis duration) { return session->play(std::min(duration, time_max)); }
void page_forward() { session->step_forward(); }
void page_back() { session->step_back(); }
void page_seek(Millis time) {
    session->seek(position_after(std::min(time, time_max), session->actions()));
}
}
