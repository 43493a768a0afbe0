// A command with each kind of field.
#pragma once

#include <little_raft_node_service.hpp>

namespace orders {

enum class Speed { slow, fast };
NLOHMANN_JSON_SERIALIZE_ENUM(Speed, {{Speed::slow, "1"}, {Speed::fast, "fast"}})

struct Foreign {
    std::uint64_t size = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Foreign, size)

struct Cash {};
struct Card {
    std::uint8_t digits = 0;
};
LITTLE_RAFT_JSON(Card, digits)

struct Order {
    std::vector<std::variant<std::monostate, Cash, Card, std::int64_t, std::string>> pay;
    std::map<int, std::set<std::string>> tags;
    std::tuple<bool, float, std::chrono::seconds> parts;
    std::optional<std::chrono::sys_time<std::chrono::nanoseconds>> due;
    Speed speed = {};
    Foreign foreign;
};
LITTLE_RAFT_JSON(Order, pay, tags, parts, due, speed, foreign)

inline const std::string sample =
    R"({"due":"1969-12-31T23:59:59.250Z","foreign":{"size":1},"parts":[true,0.5,60],)"
    R"("pay":[null,{"Cash":{}},{"Card":{"digits":255}},-1,"x"],"speed":"fast",)"
    R"("tags":{"-7":["a","b"]}})";

}  // namespace orders
