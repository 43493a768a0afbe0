// Passes the replicas' connections from HOST to BIND, and delays each direction by half a round
// trip. It reads whatever arrives at once, so any number of bytes can be in flight.
// Usage: relay HOST BIND ROUND_TRIP_MS. It runs until it is killed.
#include <condition_variable>
#include <deque>
#include <mutex>

#include "sockets.hpp"

namespace {

using namespace bench;

/// One direction of a connection. Its two functions run in a thread each.
class DelayLine {
 public:
    explicit DelayLine(Clock::duration delay) : delay_(delay) {}

    void receive(tcp::socket& from) {
        std::vector<char> buffer(256 << 10);
        for (asio::error_code error; !error;) {
            const std::size_t size = from.read_some(asio::buffer(buffer), error);
            Chunk chunk{Clock::now() + delay_, {buffer.data(), size}};
            const std::lock_guard lock(mutex_);
            chunks_.push_back(std::move(chunk));
            arrived_.notify_one();
        }
    }

    void send(tcp::socket& to) {
        asio::error_code error;
        for (Chunk chunk = next(); !chunk.bytes.empty(); chunk = next()) {
            std::this_thread::sleep_until(chunk.due);
            asio::write(to, asio::buffer(chunk.bytes), error);
        }
        to.shutdown(tcp::socket::shutdown_both, error);
    }

 private:
    struct Chunk {
        Clock::time_point due;
        std::string bytes;  // Empty: the connection has ended.
    };

    Chunk next() {
        std::unique_lock lock(mutex_);
        arrived_.wait(lock, [this] { return !chunks_.empty(); });
        Chunk chunk = std::move(chunks_.front());
        chunks_.pop_front();
        return chunk;
    }

    Clock::duration delay_;
    std::mutex mutex_;
    std::condition_variable arrived_;
    std::deque<Chunk> chunks_;
};

void relay(tcp::socket client, tcp::socket server, Clock::duration delay) {
    DelayLine forth(delay), back(delay);
    const std::jthread threads[] = {
        std::jthread([&] { forth.receive(client); }), std::jthread([&] { forth.send(server); }),
        std::jthread([&] { back.receive(server); }), std::jthread([&] { back.send(client); })};
}

void serve(const tcp::endpoint& from, const tcp::endpoint& to, Clock::duration delay) {
    asio::io_context io;
    tcp::acceptor acceptor(io, from);
    while (true) {
        tcp::socket client = accept_from(acceptor);
        std::thread(relay, std::move(client), connect_to(io, to), delay).detach();
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 4) throw std::invalid_argument("arguments: HOST BIND ROUND_TRIP_MS");
    const Clock::duration round_trip = std::chrono::milliseconds(std::stoi(argv[3]));
    std::vector<std::jthread> listeners;
    for (unsigned id = 1; id <= replica_count; ++id)
        listeners.emplace_back(serve, endpoint_of(argv[1], id), endpoint_of(argv[2], id),
                               round_trip / 2);
}
