// One of the auction's three replicas. Its clients type on standard input. See guide/header.md.
#include <poll.h>

#include "clients.hpp"
#include "network.hpp"

int main(int count, char** arguments) try {
    const bool is_init = count == 3 && std::string_view(arguments[2]) == "--init";
    const lr::ReplicaId id{count == 2 || is_init ? std::strtoull(arguments[1], nullptr, 10) : 0};
    require(id.value >= 1 && id.value <= 3, "usage: service ID [--init], where ID is 1, 2 or 3");
    lr::Directory directory("replica" + std::to_string(id.value));
    using Storage = lr::FileStorage<Machine::Transition>;
    if (is_init) {
        Storage::create(directory);
        return 0;
    }
    Storage storage(directory);
    Machine auction;
    Network network(id);
    lr::Replica replica{id, {{1}, {2}, {3}}, network, auction, storage, Network::options};

    for (std::string line;;) {
        const lr::Time next = auction.poll(replica, lr::Clock::now());
        if (auto fault = replica.status().fault) throw std::runtime_error(std::string(*fault));
        const auto wait = std::chrono::ceil<std::chrono::milliseconds>(next - lr::Clock::now());
        pollfd inputs[] = {{network.incoming.number, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
        ::poll(inputs, 2, int(std::clamp<std::int64_t>(wait.count(), 0, 1000)));
        if (inputs[1].revents == 0) continue;
        char typed[4096];
        const ssize_t size = ::read(STDIN_FILENO, typed, sizeof(typed));
        if (size <= 0) return 0;  // The end of standard input ends the program.
        for (char letter : std::string_view(typed, std::size_t(size))) {
            if (letter == '\n')
                serve(auction, std::exchange(line, {}));
            else
                line += letter;
        }
    }
} catch (const std::exception& error) {
    require(false, error.what());
}
