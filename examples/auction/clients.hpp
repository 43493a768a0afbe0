// Serves one line that a client has typed: /open, ITEM, ITEM AMOUNT or ITEM AMOUNT CLIENT SEQUENCE.
#pragma once

#include <sstream>

#include "auction.hpp"

// Gives the reply to `print`, at once or later. Returns false if the line is not a valid request.
bool handle_line(auto& auction, const std::string& line, auto print) {
    constexpr std::chrono::seconds timeout{5};
    auto reply = [print](lr::RaftCallStatus status, const std::string* answer) {
        print(answer ? *answer : status.text());
    };
    std::istringstream words(line.size() <= 1000 ? line : "");  // Each bid must fit into a message.
    auto ends_with = [&](auto&... values) {
        return (words >> ... >> values) && (words.eof() || (words >> std::ws).eof());
    };
    Bid bid;
    lr::RaftRequestId request;
    if (line == "/open") {
        auction.open_session(
            timeout, [print](lr::RaftCallStatus status, const lr::ClientId* client) {
                print(client ? "client " + std::to_string(client->value) : status.text());
            });
    } else if (ends_with(bid.item)) {
        auction.read(
            timeout, [print, item = bid.item](lr::RaftCallStatus status, const Auction* state) {
                if (!state) return print(status.text());
                print("highest bid " +
                      std::to_string(state->highest.contains(item) ? state->highest.at(item) : 0));
            });
    } else if (ends_with(bid.amount)) {
        auction.submit(bid, timeout, reply);
    } else if (ends_with(request.client.value, request.sequence)) {
        auction.submit(request, bid, timeout, reply);
    } else {
        return false;
    }
    return true;
}

void serve(auto& auction, const std::string& line) {
    auto print = [line](const std::string& text) {
        std::cout << line << ": " << text << std::endl;
    };
    if (handle_line(auction, line, print)) return;
    std::cout << "expected /open or ITEM [AMOUNT [CLIENT SEQUENCE]], in at most 1,000 bytes"
              << std::endl;
}
