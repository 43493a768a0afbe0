// What the measured programs share: their arguments, and the tally of one load.
//
// Each is one of three replicas, started as `PROGRAM ID DIRECTORY HOST BIND [MORE]`. It reads
// orders from standard input and responds to each with one line of JSON:
//
//     leads                                          true or false
//     load KIND OUTSTANDING BYTES SECONDS COMMANDS   a closed loop of "write" or "read" requests,
//                                                    until either bound is reached
#pragma once

#include <bit>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace bench {

using Clock = std::chrono::steady_clock;

inline constexpr unsigned replica_count = 3;

inline std::uint16_t port_of(unsigned id) { return static_cast<std::uint16_t>(15100 + id); }

inline std::string address_of(const std::string& host, unsigned id) {
    return host + ":" + std::to_string(port_of(id));
}

struct Arguments {
    unsigned id = 0;
    std::string directory;
    std::string host;  ///< Where the replicas reach each other.
    std::string bind;  ///< Where they listen. Another host if the relay is in between.
    std::string more;

    Arguments(int argc, char** argv) {
        if (argc < 5) throw std::invalid_argument("arguments: ID DIRECTORY HOST BIND [MORE]");
        id = static_cast<unsigned>(std::stoul(argv[1]));
        directory = argv[2];
        host = argv[3];
        bind = argv[4];
        if (argc > 5) more = argv[5];
    }
};

inline void respond(bool value) { std::cout << std::boolalpha << value << std::endl; }

/// Latencies, each rounded down by less than 2%.
class Histogram {
 public:
    void add(std::chrono::nanoseconds latency) {
        const auto value = static_cast<std::uint64_t>(latency.count());
        const auto shift = static_cast<std::size_t>(std::bit_width(value / steps));
        ++buckets_[shift * steps + (value >> shift)];
        ++count_;
    }

    std::uint64_t count() const { return count_; }

    /// In nanoseconds.
    std::uint64_t percentile(std::uint64_t percent) const {
        std::uint64_t seen = 0;
        for (std::size_t bucket = 0; bucket < buckets_.size(); ++bucket) {
            seen += buckets_[bucket];
            if (seen * 100 > count_ * percent) return (bucket % steps) << (bucket / steps);
        }
        return 0;
    }

 private:
    static constexpr std::size_t steps = 128;
    std::vector<std::uint64_t> buckets_ = std::vector<std::uint64_t>(64 * steps);
    std::uint64_t count_ = 0;
};

/// The program begins `outstanding` requests, and another whenever record() says so.
class Load {
 public:
    bool reads = false;
    std::size_t outstanding = 0;
    std::string payload;

    /// Reads what follows the word "load".
    explicit Load(std::istream& in) {
        std::string kind;
        std::size_t bytes = 0;
        double seconds = 0;
        if (!(in >> kind >> outstanding >> bytes >> seconds >> requests_max_))
            throw std::invalid_argument("load takes KIND OUTSTANDING BYTES SECONDS COMMANDS");
        reads = kind == "read";
        std::minstd_rand random;
        while (payload.size() < bytes) payload.push_back(static_cast<char>(random() >> 8));
        requests_ = outstanding;
        duration_ = std::chrono::duration<double>(seconds);
        now_ = began_ = Clock::now();
    }

    /// The time of the last response, which is when the next request begins.
    Clock::time_point now() const { return now_; }

    /// Counts the response to a request that began at that time. True: begin another. The first
    /// error ends the load.
    bool record(Clock::time_point began, bool succeeded = true) {
        now_ = Clock::now();
        if (succeeded)
            latencies_.add(now_ - began);
        else
            ++errors_;
        if (errors_ > 0 || requests_ >= requests_max_ || now_ - began_ >= duration_) return false;
        ++requests_;
        return true;
    }

    bool has_ended() const { return latencies_.count() + errors_ == requests_; }

    void print() const {
        std::cout << "{\"count\":" << latencies_.count() << ",\"errors\":" << errors_
                  << ",\"seconds\":" << std::chrono::duration<double>(now_ - began_).count()
                  << ",\"p50_ns\":" << latencies_.percentile(50)
                  << ",\"p99_ns\":" << latencies_.percentile(99) << "}" << std::endl;
    }

 private:
    Clock::time_point began_, now_;
    std::chrono::duration<double> duration_{};
    std::uint64_t requests_ = 0, requests_max_ = 0, errors_ = 0;
    Histogram latencies_;
};

}  // namespace bench
