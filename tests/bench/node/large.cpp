// One replica with a large state, which makes its own load. It takes the node's command line, and
// answers each order on standard input with a line of JSON:
//
//     leads             whether it is the leader
//     fill              writes all entries
//     catch_up          waits until it has applied all that was committed
//     settle            waits until no snapshot is under way, and returns free memory to the system
//     pace RATE         from now on it begins so many writes a second, and a read every 10 ms
//     overwrite RATE    the same, but each write replaces an entry of the fill
//     progress          its indexes, the snapshots that it has sent, and the size of its kept log
//     report            what it has seen since the last report
//     pause             ends the load, and waits for its answers
//     sample            the hash of a thousand entries
//     admin LINE        see little_raft::administer
#include <malloc.h>

#include <fstream>
#include <iostream>
#include <random>

#include "../../../examples/rocks_store/store.hpp"

namespace {

using namespace little_raft;
using Milliseconds = std::chrono::duration<double, std::milli>;

constexpr std::size_t small_bytes = 80;

std::string random_bytes(std::size_t size, std::mt19937_64& random) {
    std::string bytes(size, '\0');
    for (std::size_t at = 0; at + 8 <= size; at += 8) {
        const std::uint64_t number = random();
        std::memcpy(&bytes[at], &number, 8);
    }
    return bytes;
}

/// An entry takes 128 bytes in memory and 88 in a snapshot.
struct Table {
    using NodeState = NodeStateOffLoop;

    struct Value {
        std::array<char, small_bytes> bytes;
        std::string encode() const { return {bytes.data(), bytes.size()}; }
        static std::optional<Value> decode(std::string_view from) {
            Value value{};
            from.copy(value.bytes.data(), value.bytes.size());
            return value;
        }
    };
    struct Command {
        std::uint64_t key = 0;
        std::string value;
        std::uint64_t count = 1, entries = UINT64_MAX;
    };

    /// The step scatters the entries in memory, as a long life does.
    void apply(const Command& command) {
        const std::uint64_t step = command.count > 1 ? 611'953 : 1;
        for (std::uint64_t i = command.key; i < command.key + command.count; ++i)
            rows[i * step % command.entries] = *Value::decode(command.value);
    }
    std::string get(std::uint64_t key) const {
        return rows.contains(key) ? rows.at(key).encode() : "";
    }

    std::map<std::uint64_t, Value> rows;
};

struct InMemory {
    using Machine = Table;
    static constexpr std::uint64_t entries_per_fill = 2000;

    static Table::Command fill(std::uint64_t key, std::uint64_t entries, std::mt19937_64& random) {
        return {key, random_bytes(small_bytes, random), entries_per_fill, entries};
    }
    static Table::Command write(std::uint64_t key, std::string value) {
        return {key, std::move(value)};
    }
    static std::string get(const Table& table, std::uint64_t key) { return table.get(key); }
};

/// An entry is a value of 16 KiB that cannot be compressed, and a small one beside it.
struct OnDisk {
    using Machine = Store;
    static constexpr std::uint64_t entries_per_fill = 1;

    static Store::Command fill(std::uint64_t key, std::uint64_t, std::mt19937_64& random) {
        return {Store::Command::put, fmt::format("{:010}", key), random_bytes(16 << 10, random)};
    }
    static Store::Command write(std::uint64_t key, std::string value) {
        return {Store::Command::put, fmt::format("{:010}s", key), std::move(value)};
    }
    static std::string get(const Store& store, std::uint64_t key) {
        return store.get(fmt::format("{:010}", key)) + store.get(fmt::format("{:010}s", key));
    }
};

/// Of /proc/self/status, in MB.
double memory(const std::string& field) {
    std::ifstream status("/proc/self/status");
    double kib = 0;
    for (std::string word; status >> word;)
        if (word == field) status >> kib;
    return kib * 1024 / 1e6;
}

/// What a replica's clients and its operator see. Any thread may use it.
class Observer {
 public:
    void on_answer(Time due, bool succeeded) {
        const Time now = Clock::now();
        const std::lock_guard lock(mutex_);
        ++(succeeded ? seen_.answers : seen_.errors);
        seen_.longest = std::max(seen_.longest, now - due);
        if (saving_since_) return;
        const Duration took = now - std::max(due, saved_at_);
        if (took <= seen_.longest_free) return;
        seen_.longest_free = took;
        seen_.longest_free_at = now;
    }

    void on_status(const NodeStatus& status) {
        const auto does = [&](NodeSnapshotWork::Kind kind) {
            return std::ranges::count(status.snapshot_work, kind, &NodeSnapshotWork::kind) > 0;
        };
        const Time now = Clock::now();
        const std::lock_guard lock(mutex_);
        if (does(NodeSnapshotWork::loading)) seen_.loading += now - looked_at_;
        looked_at_ = now;
        if (does(NodeSnapshotWork::saving) == saving_since_.has_value()) return;
        if (!saving_since_) {
            saving_since_ = now;
            memory_before_ = memory("VmRSS:");
            return;
        }
        seen_.saves.push_back(
            fmt::format(R"({{"began":{},"ended":{},"mb_before":{},"mb_peak":{}}})",
                        seconds(*saving_since_), seconds(now), memory_before_, memory("VmHWM:")));
        saving_since_.reset();
        saved_at_ = now;
    }

    std::string report(Term term) {
        const Seen seen = take_seen();
        if (seen.longest_free > std::chrono::milliseconds(100))
            log_.info("an answer took {:.0f} ms, and came {:.0f} ms ago",
                      Milliseconds(seen.longest_free).count(),
                      Milliseconds(Clock::now() - seen.longest_free_at).count());
        return fmt::format(R"({{"term":{},"answers":{},"errors":{},"longest_ms":{},)"
                           R"("longest_free_ms":{},"loading_ms":{},"saves":[{}]}})",
                           term.value, seen.answers, seen.errors,
                           Milliseconds(seen.longest).count(),
                           Milliseconds(seen.longest_free).count(),
                           Milliseconds(seen.loading).count(), fmt::join(seen.saves, ","));
    }

 private:
    struct Seen {
        std::uint64_t answers = 0, errors = 0;
        Duration longest = {}, longest_free = {}, loading = {};
        Time longest_free_at = {};
        std::vector<std::string> saves;
    };

    Seen take_seen() {
        const std::lock_guard lock(mutex_);
        return std::exchange(seen_, {});
    }

    static double seconds(Time time) { return Milliseconds(time.time_since_epoch()).count() / 1e3; }

    node::detail::Logger log_{node::print_event};
    std::mutex mutex_;
    Seen seen_;
    std::optional<Time> saving_since_;
    Time saved_at_ = {}, looked_at_ = Clock::now();
    double memory_before_ = 0;
};

template <class Subject>
class Program {
    using Machine = typename Subject::Machine;

 public:
    Program(const NodeOptions& options, std::uint64_t entries)
        : entries_(entries), random_(options.id.value), node_(options) {}

    std::string carry_out(const std::string& order, const std::string& argument) {
        if (order == "leads") return node_.status().raft.role == Role::leader ? "true" : "false";
        if (order == "report") return observer_.report(node_.status().raft.term);
        if (order == "progress") return progress();
        if (order == "overwrite") overwrites_ = true;
        if (order == "sample") return std::to_string(sample());
        if (order == "admin") return '"' + administer(node_, argument) + '"';
        if (order == "fill")
            fill();
        else if (order == "catch_up")
            node_.read([](const Machine&) { return 0; }, never_late).get();
        else if (order == "settle")
            settle();
        else if (order == "pace" || order == "overwrite")
            rate_ = std::stod(argument);
        else if (order == "pause")
            pause();
        else
            throw std::invalid_argument("unknown order: " + order);
        return "true";
    }

 private:
    static constexpr std::chrono::hours never_late{1};
    static constexpr int tick_ms = 5;

    std::string progress() {
        const NodeStatus status = node_.status();
        return fmt::format(R"({{"committed":{},"applied":{},"transfers":{},"kept_bytes":{}}})",
                           status.raft.commit_index.value, status.raft.last_applied.value,
                           status.raft.counters.snapshots_sent, status.kept_log_bytes);
    }

    void fill() {
        std::mt19937_64 random;
        std::deque<std::future<typename Node<Machine>::Answer>> answers;
        const std::size_t window = Subject::entries_per_fill > 1 ? 2 : 64;
        for (std::uint64_t key = 0; key < entries_; key += Subject::entries_per_fill) {
            answers.push_back(node_.submit(Subject::fill(key, entries_, random), never_late));
            for (; answers.size() > window; answers.pop_front()) answers.front().get();
        }
        for (auto& answer : answers) answer.get();
    }

    void settle() {
        do std::this_thread::sleep_for(std::chrono::milliseconds(500));
        while (!node_.status().snapshot_work.empty());
        ::malloc_trim(0);
    }

    void pause() {
        rate_ = 0;
        do std::this_thread::sleep_for(std::chrono::milliseconds(100));
        while (outstanding_ > 0);
    }

    std::size_t sample() {
        const auto hash = [this](const Machine& machine) {
            std::string values;
            for (std::uint64_t i = 0; i < 1000; ++i)
                values += Subject::get(machine, i * entries_ / 1000);
            return std::hash<std::string>()(values);
        };
        return node_.read(hash, never_late).get();
    }

    /// An open loop: a request's time counts from when it was due, however late this thread is.
    void run(const std::stop_token& stop) {
        double owed = 0;
        Time due = Clock::now();
        for (std::uint64_t tick = 0; !stop.stop_requested(); ++tick) {
            std::this_thread::sleep_until(due += std::chrono::milliseconds(tick_ms));
            observer_.on_status(node_.status());
            const auto handler = [this, due] {
                ++outstanding_;
                return [this, due](const auto& result) {
                    observer_.on_answer(due, result.has_value());
                    --outstanding_;
                };
            };
            for (owed += rate_ * tick_ms / 1000; owed >= 1; owed -= 1) {
                const std::uint64_t key = random_() % entries_;
                node_.submit_then(overwrites_
                                      ? Subject::fill(key, entries_, random_)
                                      : Subject::write(key, random_bytes(small_bytes, random_)),
                                  handler());
            }
            if (rate_ > 0 && tick % 2 == 0)
                node_.read_then([](const Machine&) { return 0; }, handler());
        }
    }

    std::uint64_t entries_;
    std::mt19937_64 random_;  // For thread_.
    std::atomic<double> rate_ = 0;
    std::atomic<bool> overwrites_ = false;
    std::atomic<std::uint64_t> outstanding_ = 0;
    Observer observer_;
    Node<Machine> node_;
    std::jthread thread_{[this](const std::stop_token& stop) { run(stop); }};
};

template <class Subject>
void serve(const NodeOptions& options, std::uint64_t entries) {
    Program<Subject> program(options, entries);
    for (std::string order, argument; std::cin >> order && std::getline(std::cin, argument);)
        std::cout << program.carry_out(order, argument) << std::endl;
}

}  // namespace

int main(int argc, char** argv) {
    std::uint64_t entries = 1000;
    bool on_disk = false;
    const NodeOptions options =
        node_options(argc, argv,
                     {.secret = "only for measuring on loopback",
                      .timeout = std::chrono::minutes(1),
                      .change_timeout = std::chrono::minutes(15)},
                     {.flags = {{"--entries N", &entries}, {"--on-disk", &on_disk}}});
    try {
        on_disk ? serve<OnDisk>(options, entries) : serve<InMemory>(options, entries);
    } catch (const std::exception& error) {
        std::cerr << error.what() << '\n';
        return 1;
    }
}
