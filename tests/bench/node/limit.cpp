// What disk and loopback allow without consensus, TLS, checksums or a state machine; see load.hpp.
//
// Replica 1 sends all outstanding commands as one batch to the two others. All three write it into
// a file that exists already, and sync. It is done when replica 1 and one other have it. A batch of
// reads is a round trip.
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cstring>

#include "sockets.hpp"

namespace {

using namespace bench;

constexpr std::size_t batch_bytes_max = 8 << 20;

struct Header {
    std::uint32_t number = 0, bytes = 0;
};

void check(bool succeeded, const char* what) {
    if (!succeeded) throw std::system_error(errno, std::generic_category(), what);
}

/// A ring in a file whose blocks are all allocated, so that a sync writes no metadata.
class Log {
 public:
    explicit Log(const std::string& path) : file_(open(path.c_str(), O_WRONLY | O_CREAT, 0600)) {
        check(file_ >= 0, "open");
        const std::string zeros(64 << 10, '\0');
        while (end_ < file_bytes) write(zeros);
        check(fsync(file_) == 0, "fsync");
    }
    Log(const Log&) = delete;
    ~Log() { close(file_); }

    void append(std::string_view bytes) {
        if (end_ + bytes.size() > file_bytes) end_ = 0;
        write(bytes);
        check(fdatasync(file_) == 0, "fdatasync");
    }

 private:
    static constexpr std::size_t file_bytes = 32 << 20;

    void write(std::string_view bytes) {
        check(pwrite(file_, bytes.data(), bytes.size(), static_cast<off_t>(end_)) ==
                  std::ssize(bytes),
              "pwrite");
        end_ += bytes.size();
    }

    int file_;
    std::size_t end_ = 0;
};

/// All batches that have arrived share one sync.
void follow(tcp::socket leader, Log& log) {
    std::vector<char> buffer(batch_bytes_max);
    std::size_t filled = 0;
    for (asio::error_code error; !error;) {
        filled += leader.read_some(asio::buffer(buffer) + filled, error);
        std::size_t whole = 0;
        Header last;
        for (Header next; filled - whole >= sizeof(next); whole += sizeof(next) + next.bytes) {
            std::memcpy(&next, &buffer[whole], sizeof(next));
            if (filled - whole < sizeof(next) + next.bytes) break;
            last = next;
        }
        if (whole == 0) continue;
        if (last.bytes > 0) log.append({buffer.data(), whole});
        asio::write(leader, asio::buffer(&last.number, sizeof(last.number)), error);
        filled -= whole;
        std::memmove(buffer.data(), buffer.data() + whole, filled);
    }
}

class Leader {
 public:
    Leader(asio::io_context& io, const std::string& host, Log& log)
        : followers_{connect_to(io, endpoint_of(host, 2)), connect_to(io, endpoint_of(host, 3))},
          log_(log) {}

    void run(Load& load) {
        const std::size_t each = load.reads ? 0 : load.payload.size();
        std::string batch(sizeof(Header) + each * load.outstanding, '\0');
        if (batch.size() > batch_bytes_max) throw std::length_error("the batch is too large");
        std::vector<Clock::time_point> began(load.outstanding, Clock::now());
        while (!load.has_ended()) {
            const Header header{++sent_, static_cast<std::uint32_t>(each * began.size())};
            std::memcpy(batch.data(), &header, sizeof(header));
            for (std::size_t at = 0; at < header.bytes; at += each)
                load.payload.copy(&batch[sizeof(header) + at], each);
            replicate({batch.data(), sizeof(header) + header.bytes});

            std::size_t next = 0;
            for (const Clock::time_point time : began)
                if (load.record(time)) began[next++] = load.now();
            began.resize(next);
        }
    }

 private:
    void replicate(std::string_view batch) {
        for (tcp::socket& follower : followers_) asio::write(follower, asio::buffer(batch));
        if (batch.size() > sizeof(Header)) log_.append(batch);
        for (std::uint32_t confirmed = 0; confirmed < sent_;) {
            pollfd ready[] = {{followers_[0].native_handle(), POLLIN, 0},
                              {followers_[1].native_handle(), POLLIN, 0}};
            check(poll(ready, 2, -1) > 0, "poll");
            for (std::size_t i = 0; i < followers_.size(); ++i) {
                if (ready[i].revents == 0) continue;
                std::uint32_t number = 0;
                asio::read(followers_[i], asio::buffer(&number, sizeof(number)));
                confirmed = std::max(confirmed, number);
            }
        }
    }

    std::array<tcp::socket, 2> followers_;
    Log& log_;
    std::uint32_t sent_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    const Arguments arguments(argc, argv);
    asio::io_context io;
    Log log(arguments.directory + "/log");
    if (arguments.id != 1) {
        tcp::acceptor acceptor(io, endpoint_of(arguments.bind, arguments.id));
        follow(accept_from(acceptor), log);
        return 0;
    }
    Leader leader(io, arguments.host, log);
    for (std::string order; std::cin >> order;) {
        if (order == "leads") {
            respond(true);
        } else if (order == "load") {
            Load load(std::cin);
            leader.run(load);
            load.print();
        } else {
            throw std::invalid_argument("unknown order: " + order);
        }
    }
}
