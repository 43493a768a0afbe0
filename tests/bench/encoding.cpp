// Encodes and decodes a message of 100 entries N times, for whoever counts instructions. The
// commands are plain structs, or have a hand-written fields().
//
//     encoding derived|listed N
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "../../examples/addons/little_raft_encoding.hpp"

namespace {

template <bool is_listed>
struct Line {
    std::uint32_t article = 0;
    std::int16_t count = 0;
};
template <bool is_listed>
struct Order {
    std::uint64_t id = 0;
    std::string customer;
    std::vector<Line<is_listed>> lines;
    std::optional<double> discount;
};
void fields(auto& bytes, Line<true>& line) { bytes(line.article, line.count); }
void fields(auto& bytes, Order<true>& order) {
    bytes(order.id, order.customer, order.lines, order.discount);
}

template <bool is_listed>
bool run(std::uint64_t rounds) {
    using Append = little_raft::AppendEntries<Order<is_listed>>;
    Append append{};
    for (std::uint32_t id = 0; id < 100; ++id)
        append.entries.push_back({{1}, Order<is_listed>{id, "a customer", {{id, 1}, {7, 2}}, 0.5}});
    for (; rounds > 0; --rounds)
        if (!little_raft::decode<Append>(little_raft::encode(append))) return false;
    return true;
}

}  // namespace

int main(int count, char** arguments) {
    const std::string_view kind = count == 3 ? arguments[1] : "";
    if (kind != "derived" && kind != "listed") {
        std::fputs("usage: encoding derived|listed N\n", stderr);
        return 2;
    }
    const std::uint64_t rounds = std::strtoull(arguments[2], nullptr, 10);
    return (kind == "listed" ? run<true>(rounds) : run<false>(rounds)) ? 0 : 1;
}
