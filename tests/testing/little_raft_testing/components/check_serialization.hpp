// The contract of an encoding: messages survive it, and damaged bytes do no harm.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "../util/random.hpp"
#include "../util/watch.hpp"
#include "contract_basics.hpp"
#include "drawn_messages.hpp"
#include "little_raft.hpp"

namespace little_raft::testing {

namespace detail {

/// From memory of just that size, so that a sanitizer sees a decoder that reads on.
template <class S>
std::optional<typename SubjectTraits<S>::Message> decode_exactly(const std::string& text) {
    auto copy = std::make_unique<char[]>(text.size());
    std::copy(text.begin(), text.end(), copy.get());
    return SubjectTraits<S>::decode(std::string_view(copy.get(), text.size()));
}

/// A text that is nearly one that was encoded.
inline std::string damage(std::string text, Random& random) {
    switch (random.below(5)) {
        case 0:
            text.resize(static_cast<std::size_t>(random.below(text.size() + 1)));
            break;
        case 1:
            for (std::uint64_t left = 1 + random.below(16); left > 0; --left) {
                text.push_back(static_cast<char>(random.next()));
            }
            break;
        case 2: {
            std::string noise(static_cast<std::size_t>(random.below(80)), '\0');
            for (char& byte : noise) byte = static_cast<char>(random.next());
            text = noise;
            break;
        }
        case 3: {  // A piece is missing.
            auto at = static_cast<std::size_t>(random.below(text.size() + 1));
            text.erase(at, static_cast<std::size_t>(1 + random.below(8)));
            break;
        }
        default:
            for (std::uint64_t left = 1 + random.below(4); left > 0 && !text.empty(); --left) {
                char& byte = text[static_cast<std::size_t>(random.below(text.size()))];
                byte = random.one_in(4) ? static_cast<char>(255)
                                        : static_cast<char>(byte ^ (1 << random.below(8)));
            }
    }
    return text;
}

/// Lines that say what a round trip has changed, or an empty string.
template <class S, class Message>
std::string round_trip_changes(const Message& message, const std::optional<Message>& decoded) {
    if (!decoded) return "decode rejected the encoded message\n";
    const Differences<S> changed(message, *decoded);
    if (changed.text().empty()) return {};
    return "these fields changed: " + changed.text() + ". The decoded message is:\n    " +
           show_message<S>(*decoded) + '\n' + changed.details();
}

}  // namespace detail

/// Checks the subject's `encode` and `decode`. Each message must survive the round trip, and
/// damaged input must not crash `decode`. Run it under a sanitizer, to find reads past the end.
template <class S>
Check check_serialization(ContractSettings settings = {}) {
    using Message = typename detail::SubjectTraits<S>::Message;
    detail::SubjectTraits<S>::check();
    static_assert(detail::SubjectTraits<S>::encodes,
                  "little_raft: check_serialization requires a subject with encode and decode");
    detail::Watch watch;
    Random random(settings.seed);
    std::uint64_t number = 0;
    std::uint64_t damaged = 0;
    for (std::uint64_t round = 0; round < settings.rounds; ++round) {
        for (std::size_t kind = 0; kind < detail::message_kinds; ++kind) {
            Message message = detail::draw_message<S>(random, kind, number);
            std::string text;
            std::optional<Message> decoded;
            auto error = detail::thrown_by([&] {
                text = detail::SubjectTraits<S>::encode(message);
                decoded = detail::decode_exactly<S>(text);
            });
            const std::string what =
                error ? *error + '\n' : detail::round_trip_changes<S>(message, decoded);
            if (!what.empty())
                return {false, "A message does not survive encode and decode:\n    " +
                                   detail::show_message<S>(message) + "\n" + what};
            for (int i = 0; i < 10; ++i) {
                std::string damaged_text = detail::damage(text, random);
                ++damaged;
                error = detail::thrown_by([&] {
                    // What is decoded is used, so that nothing of it can be left undefined.
                    if (auto other = detail::decode_exactly<S>(damaged_text)) {
                        static_cast<void>(detail::SubjectTraits<S>::encode(*other));
                    }
                });
                if (error)
                    return {false,
                            "decode must return a message or std::nullopt for any input. Given " +
                                std::to_string(damaged_text.size()) +
                                " bytes made by corrupting the encoding of\n    " +
                                detail::show_message<S>(message) + "\n" + *error + "\n"};
            }
        }
    }
    return detail::verdict_of("check_serialization", settings.rounds > 0,
                              std::to_string(settings.rounds) + " messages of each kind, " +
                                  std::to_string(damaged) + " corrupted inputs");
}

}  // namespace little_raft::testing
