// A struct with each kind of member that the codec knows.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace codec_tests {

enum class Level : std::int8_t { low, high = 2 };

struct Everything {
    bool flag = true;
    char letter = '\xe9';
    std::int16_t number = -2;
    float share = 0.5F;
    Level level = Level::high;
    std::string text = "more than eight";
    std::chrono::sys_seconds when{std::chrono::seconds(3)};
    std::optional<bool> maybe = false;
    std::variant<bool, char> choice = 'x';
    std::vector<bool> list = {true, false};
    std::set<char> set = {'a', 'b'};
    std::multiset<char> bag = {'a', 'a'};
    std::map<char, bool> map = {{'a', true}};
    std::array<char, 2> array = {'a', 'b'};
};

}  // namespace codec_tests
