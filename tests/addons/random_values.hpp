// Fills a value of any type that little_raft_encoding.hpp derives with random content.
#pragma once

#include "../../examples/addons/little_raft_encoding.hpp"
#include "../testing/little_raft_testing/util/random.hpp"

namespace random_values {

namespace shape = little_raft::encoding_detail;
using little_raft::testing::Random;

template <class X>
void fill(Random& random, X& value, std::uint64_t room = 4);

template <class X>
void fill_list(Random& random, X& items, std::uint64_t room) {
    items.clear();
    for (std::uint64_t left = random.below(room + 1); left > 0; --left) {
        if constexpr (shape::is_a<X, std::map>) {
            typename X::key_type key{};
            fill(random, key, room - 1);
            fill(random, items[key], room - 1);
        } else {
            typename X::value_type item{};
            fill(random, item, room - 1);
            items.insert(items.end(), item);
        }
    }
}

template <std::size_t... Each>
void fill_variant(Random& random, auto& value, std::uint64_t room, std::index_sequence<Each...>) {
    const std::size_t chosen = random.index(sizeof...(Each));
    ((Each == chosen ? fill(random, value.template emplace<Each>(), room) : void()), ...);
}

/// `room` is the most items in a container, and falls with each level.
template <class X>
void fill(Random& random, X& value, std::uint64_t room) {
    using enum shape::Form;
    constexpr shape::Form form = shape::form<X>;
    if constexpr (std::is_same_v<X, bool> || std::is_enum_v<X>) {
        value = static_cast<X>(random.below(2));
    } else if constexpr (form == number) {
        value = static_cast<X>(random.next() >> random.below(64));
    } else if constexpr (form == time) {
        value = X(std::chrono::duration<typename X::rep, typename X::period>(random.below(1000)));
    } else if constexpr (form == text || form == list) {
        fill_list(random, value, room);
    } else if constexpr (form == array) {
        for (auto& item : value) fill(random, item, room);
    } else if constexpr (form == optional) {
        random.one_in(2) ? value.reset() : fill(random, value.emplace(), room);
    } else if constexpr (form == variant) {
        fill_variant(random, value, room, std::make_index_sequence<std::variant_size_v<X>>());
    } else {
        shape::with_members(value, [&](auto&... all) { (fill(random, all, room), ...); });
    }
}

/// Cuts the bytes short, extends them, or changes one of them.
inline std::string damaged(Random& random, std::string bytes) {
    if (random.one_in(4)) return bytes.substr(0, random.index(bytes.size()));
    if (random.one_in(8)) return bytes + 'x';
    char& byte = bytes[random.index(bytes.size())];
    byte = static_cast<char>(byte ^ static_cast<char>(1 + random.below(255)));
    return bytes;
}

}  // namespace random_values
