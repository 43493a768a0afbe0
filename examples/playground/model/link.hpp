// A session as the text behind the # of an address:
//
//     FORMAT-SCENARIO-FOUNDERS-BUG-TIME-DONE-DIGEST-ACTION-ACTION-...-CHECKSUM
//
// An action is the time since the last one, its letter and its target, as in 120w0. The checksum
// tells a damaged text. The digest is of the state that the link leads to: it tells a version of
// the page that would show something else, and lets all other versions open the link.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "session.hpp"

namespace playground {

inline constexpr std::uint32_t link_format = 1;
inline constexpr std::size_t link_bytes_max = 10'000;  // Enough for actions_max.

inline std::uint32_t checksum_of(std::string_view text) {
    std::uint32_t hash = 2166136261;  // FNV-1a.
    for (char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 16777619;
    return hash;
}

inline std::uint32_t digest_of(const World& world) {
    std::uint64_t hash = kit::detail::mix(world.simulator().trace(), world.now());
    for (const Flight& flight : world.network().flights)
        hash = kit::detail::mix(hash, flight.arrival);
    return static_cast<std::uint32_t>(hash);
}

inline std::string link_to(const Session& session) {
    const Setup& setup = session.setup();
    Position position = session.world().position();
    std::string text = fill("{}-{}-{}-{}-{}-{}-{}-", link_format, setup.scenario, setup.founders,
                            static_cast<unsigned>(setup.bug), position.time, position.actions,
                            digest_of(session.world()));
    Millis last = 0;
    for (const Action& action : session.actions()) {
        text += text_of(action.time - std::exchange(last, action.time));
        text += static_cast<char>(action.what) + text_of(action.target) + '-';
    }
    return text + text_of(checksum_of(text));
}

class LinkReader {
 public:
    explicit LinkReader(std::string_view text) : rest_(text) {}

    bool is_valid() const { return valid_; }
    bool has_more() const { return valid_ && !rest_.empty(); }

    /// A number within these bounds, and the dash after it.
    std::uint32_t field(std::size_t min, std::size_t max) {
        std::uint32_t value = number();
        valid_ = letter() == '-' && valid_ && min <= value && value <= max;
        return value;
    }

    Action action(Millis last) {
        Millis wait = number();
        char what = letter();
        valid_ = valid_ && wait <= time_max - last && is_action(what);
        return {last + wait, static_cast<Do>(what), field(0, UINT32_MAX)};
    }

 private:
    std::uint32_t number() {
        std::uint32_t value = 0;
        auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
        valid_ = valid_ && error == std::errc{};
        rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
        return value;
    }

    char letter() {
        if (rest_.empty()) return '\0';
        return std::exchange(rest_, rest_.substr(1)).front();
    }

    std::string_view rest_;
    bool valid_ = true;
};

/// Either a session, or why there is none.
struct Opened {
    std::unique_ptr<Session> session;
    const char* error = "";
};

inline Opened open_link(std::string_view text) {
    constexpr auto damaged = "This link is damaged: a part of it is missing or was changed.";
    constexpr auto impossible = "This link is damaged: it describes a run that cannot exist.";
    constexpr auto foreign =
        "This link is from another version of this page, and would not show the same state here.";
    if (text.size() > link_bytes_max)
        return {nullptr, "This link is too long to be from this page."};
    std::string_view body = text.substr(0, text.rfind('-') + 1);
    if (body.empty() || text.substr(body.size()) != text_of(checksum_of(body)))
        return {nullptr, damaged};

    LinkReader reader(body);
    reader.field(link_format, link_format);
    if (!reader.is_valid()) return {nullptr, foreign};
    Setup setup{reader.field(0, scenarios.size() - 1), reader.field(replicas_min, replicas_max),
                static_cast<int>(reader.field(0, bugs.size()))};
    Position position{reader.field(0, time_max), reader.field(0, actions_max)};
    std::uint32_t digest = reader.field(0, UINT32_MAX);
    Actions actions;
    while (reader.has_more())
        actions.push_back(reader.action(actions.empty() ? 0 : actions.back().time));
    if (!reader.is_valid() || actions.size() > actions_max) return {nullptr, impossible};
    bool skips =
        position.actions < actions.size() && actions[position.actions].time < position.time;
    if (skips || position > position_after(position.time, actions)) return {nullptr, impossible};

    auto session = std::make_unique<Session>(setup, std::move(actions), position);
    if (digest_of(session->world()) != digest) return {nullptr, foreign};
    return {std::move(session)};
}

}  // namespace playground
