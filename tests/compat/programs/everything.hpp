// A value with each type that the node could store in release 0.1.0b.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <variant>
#include <vector>

class Label {
 public:
    Label() = default;
    explicit Label(std::string text) : text_(std::move(text)) {}
    std::string encode() const { return "#" + text_; }
    static std::optional<Label> decode(std::string_view bytes) {
        if (!bytes.starts_with('#')) return std::nullopt;
        return Label(std::string(bytes.substr(1)));
    }
    bool operator==(const Label&) const = default;

 private:
    std::string text_;
};

struct Tree {
    int value = 0;
    std::vector<Tree> below = {};
    bool operator==(const Tree&) const = default;
};

enum Plain { low, high };
enum class Scoped : std::int16_t { minus = -300, plus = 300 };

struct Everything {  // 24 members, the most that a struct may have.
    int n;
    std::tuple<std::int8_t, std::int16_t, std::int32_t, std::int64_t> with_sign;
    std::tuple<std::uint8_t, std::uint16_t, std::uint32_t, std::uint64_t> without_sign;
    std::pair<bool, char> small;
    std::pair<float, double> real;
    std::pair<Plain, Scoped> enums;
    std::string text;
    std::pair<std::chrono::milliseconds, std::chrono::duration<double>> durations;
    std::chrono::sys_seconds time;
    std::array<std::optional<int>, 2> optionals;
    std::vector<std::variant<std::monostate, int, std::string>> variants;
    std::pair<std::vector<bool>, std::vector<std::uint8_t>> bits_and_bytes;
    std::deque<int> deque;
    std::list<std::string> list;
    std::set<int> set;
    std::multiset<int> multiset;
    std::unordered_set<int> unordered_set;
    std::unordered_multiset<int> unordered_multiset;
    std::map<std::string, int> map;
    std::multimap<int, int> multimap;
    std::unordered_map<int, int> unordered_map;
    std::unordered_multimap<int, int> unordered_multimap;
    Tree tree;
    Label label;
    bool operator==(const Everything&) const = default;
};

inline Everything sample(int n) {
    using namespace std::literals;
    return {n,
            {INT8_MIN, INT16_MAX, -n, INT64_MIN + n},
            {UINT8_MAX, UINT16_MAX, UINT32_MAX, UINT64_MAX - std::uint64_t(n)},
            {n % 2 == 1, '\xe9'},
            {float(n) + 0.25f, -1e300},
            {high, Scoped::minus},
            "\0\xff\n"s + std::to_string(n),
            {-n * 1ms, 1.5s},
            std::chrono::sys_seconds(4'102'444'800s),
            {std::nullopt, n},
            {std::monostate(), n, "v"},
            {{true, false}, {0, 200}},
            {n, 0},
            {"", "l"},
            {n, -n},
            {n, n},
            {n, -1},
            {n, n},
            {{"m", n}},
            {{n, 2}, {n, 1}},
            {{n, 1}, {-1, 2}},
            {{n, 1}, {n, 2}},
            {1, {{2, {{n}}}, {3}}},
            Label(std::to_string(n))};
}
