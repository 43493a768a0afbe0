// Checks the auction's state machine, snapshots, encoding and transport with the test kit.
#include <little_raft_testing.hpp>

#include "network.hpp"

using namespace little_raft::testing;

struct AuctionTest : Subject<Machine> {
    // Opens a session, places a numbered bid, or places a plain one.
    static Machine::Transition transition(Random& random, std::uint64_t id) {
        const Bid bid{"item" + std::to_string(random.below(5)), int(random.below(1'000'000))};
        if (random.one_in(5)) return {id, {.opens = lr::OpenSession{}}};
        if (random.one_in(2)) return {id, {bid, lr::RaftRequestId{{1}, random.below(20)}}};
        return {id, {bid}};
    }
    static auto state(const Auction& auction) { return auction.highest; }
    static std::string encode(const Message& message) { return lr::encode(message); }
    static std::optional<Message> decode(std::string_view bytes) {
        return lr::decode<Message>(bytes);
    }
};

void expect(const auto& result) { require(result.passed, result.text.c_str()); }

int main() {
    expect(check_machine<AuctionTest>());
    expect(check_snapshots<AuctionTest>());
    expect(check_serialization<AuctionTest>());
    Network first({1}), second({2});
    expect(check_cluster<AuctionTest, Network>({&first, &second}, [] {}));
    expect(check<AuctionTest>(Settings::from_environment({.schedules = 100})));
}
