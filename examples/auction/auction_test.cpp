// Checks the auction's state machine, snapshots, encoding, transport and request handler.
#include <little_raft_testing.hpp>

#include "clients.hpp"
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

    // A client asks for the highest bid, or places a numbered one.
    using Reply = std::string;
    static std::string request(Random& random, std::uint64_t client, std::uint64_t sequence) {
        if (random.one_in(3)) return "vase";
        return "vase " + std::to_string(sequence * 10 + random.below(30)) + " " +
               std::to_string(client) + " " + std::to_string(sequence);
    }
    static void handle(Machine& auction, const std::string& line, HandlerCall<Reply> call) {
        handle_line(auction, line, call.reply);
    }
    static lr::RaftCallOutcome outcome(const Reply& reply) {
        using enum lr::RaftCallOutcome;
        if (reply.starts_with("no effect")) return no_effect;
        return reply.starts_with("outcome unknown") ? unknown : answered;
    }
};

void expect(const auto& result) { require(result.passed, result.text.c_str()); }

int main() {
    expect(check_machine<AuctionTest>());
    expect(check_snapshots<AuctionTest>());
    expect(check_serialization<AuctionTest>());
    Network first({1}), second({2});
    expect(check_cluster<AuctionTest, Network>(
        {&first, &second}, [] {}, Network::options));
    expect(check<AuctionTest>(Settings::from_environment({.schedules = 100})));
    expect(check_handler<AuctionTest>(Settings::from_environment({.schedules = 200})));
}
