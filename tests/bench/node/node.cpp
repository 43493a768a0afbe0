// One replica of little_raft::Node with default options, which makes its own load; see load.hpp.
// With "slow" as the last argument, its timeouts suit a process under valgrind. It takes more
// orders:
//
//     catch_up   waits until this replica has applied all that was committed
//     form NAME  chooses how later loads submit: keys, sequences, futures or callbacks
//     watch N    begins so many watches whose condition never holds
//     count      makes callgrind begin to count
//     dump       makes it write its counts
#include <valgrind/callgrind.h>

#include <charconv>
#include <condition_variable>
#include <deque>

#include "little_raft_node.hpp"
#include "load.hpp"

namespace {

using bench::Clock;

struct Counter {
#ifdef MACHINE_HAS_THREAD
    static constexpr bool node_has_thread = true;
#endif
    struct Command {
        std::string bytes;
    };
    std::uint64_t apply(const Command& command) { return sum += command.bytes.size(); }
    std::uint64_t sum = 0;
};

using Node = little_raft::Node<Counter>;

std::uint64_t sum_of(const Counter& counter) { return counter.sum; }

bool has_value(std::future<std::uint64_t> answer) {
    try {
        answer.get();
        return true;
    } catch (const little_raft::NodeError& error) {
        std::cerr << error.what() << '\n';
        return false;
    }
}

/// Calls `done(succeeded)`.
void submit(Node& node, const Counter::Command& command, auto done) {
    node.submit_then(command, [done](auto result) { done(result.has_value()); });
}

void read(Node& node, auto done) {
    node.read_then(sum_of, [done](auto result) { done(result.has_value()); });
}

/// Each looks up a name of its own, as a long poll would.
bool watch(Node& node, std::size_t count) {
    static std::map<std::string, std::uint64_t> versions;
    const auto has_changed = [](const std::string& name) {
        return [name](const Counter& counter) { return versions.at(name) == counter.sum; };
    };
    for (std::size_t i = 0; i < count; ++i) versions["service " + std::to_string(i)] = UINT64_MAX;
    for (const auto& [name, version] : versions)
        node.read_when(has_changed(name), sum_of, std::chrono::hours(1));
    return has_value(node.read(sum_of));
}

/// Gives each command a new key, or the next number of a random client that has no command under
/// way.
class Retriable {
 public:
    Retriable() {
        for (std::uint32_t name = 0; name < client_count; ++name) idle_.push_back({name, 0});
    }

    void submit_with_key(Node& node, const Counter::Command& command, auto done) {
        submit_as(++keys_, 0, node, command, done);
    }

    void submit_with_sequence(Node& node, const Counter::Command& command, auto done) {
        Numbered client = std::exchange(idle_[next_], idle_.back());
        idle_.pop_back();
        next_ = random_() % idle_.size();
        __builtin_prefetch(&idle_[next_]);
        ++client.sequence;
        submit_as(client.name, client.sequence, node, command,
                  [this, client, done](bool succeeded) {
                      idle_.push_back(client);
                      done(succeeded);
                  });
    }

 private:
    static constexpr std::size_t client_count = 100'000, uuid_size = 36;
    struct Numbered {
        std::uint32_t name, sequence;
    };

    /// As in a server, the key comes from a buffer that is used again and again.
    void submit_as(std::uint32_t name, std::uint64_t sequence, Node& node,
                   const Counter::Command& command, auto done) {
        static little_raft::NodeSubmitOptions how;
        how.key.assign(uuid_size, '-');
        std::to_chars(how.key.data(), how.key.data() + uuid_size, name);
        how.sequence = sequence;
        node.submit_then(
            command, [done](auto result) { done(result.has_value()); }, how);
    }

    std::minstd_rand random_;
    std::uint32_t keys_ = 0;
    std::vector<Numbered> idle_;
    std::size_t next_ = 0;
};

/// One thread keeps the futures, and always waits for the oldest.
void run_with_futures(Node& node, bench::Load& load) {
    const Counter::Command command{load.payload};
    std::deque<std::pair<Clock::time_point, std::future<std::uint64_t>>> open;
    while (open.size() < load.outstanding) open.emplace_back(Clock::now(), node.submit(command));
    for (; !open.empty(); open.pop_front())
        if (load.record(open.front().first, has_value(std::move(open.front().second))))
            open.emplace_back(load.now(), node.submit(command));
}

/// The handlers pass their results to one thread, which submits the next commands.
void run_with_callbacks(Node& node, bench::Load& load) {
    using Results = std::vector<std::pair<Clock::time_point, bool>>;
    const Counter::Command command{load.payload};
    std::mutex mutex;
    std::condition_variable has_results;
    Results results;
    const auto request = [&](Clock::time_point began) {
        submit(node, command, [&, began](bool succeeded) {
            const std::lock_guard lock(mutex);
            results.emplace_back(began, succeeded);
            if (results.size() == 1) has_results.notify_one();
        });
    };
    for (std::size_t i = load.outstanding; i > 0; --i) request(Clock::now());
    for (Results taken; !load.has_ended(); taken.clear()) {
        std::unique_lock lock(mutex);
        has_results.wait(lock, [&] { return !results.empty(); });
        taken.swap(results);
        lock.unlock();
        for (const auto& [began, succeeded] : taken)
            if (load.record(began, succeeded)) request(load.now());
    }
}

enum class Form { loop, keys, sequences, futures, callbacks };

/// All requests begin on the node's loop, as they do in the other programs.
class Client {
 public:
    Client(Node& node, bench::Load& load, Form form)
        : node_(node), load_(load), form_(form), command_{load.payload} {}

    void run() {
        std::future<void> ended = ended_.get_future();
        node_.read(sum_of, [this](auto) {
            for (std::size_t i = load_.outstanding; i > 0; --i) request(Clock::now());
        });
        ended.wait();
    }

 private:
    void request(Clock::time_point began) {
        const auto done = [this, began](bool succeeded) { on_response(began, succeeded); };
        if (load_.reads)
            read(node_, done);
        else if (form_ == Form::keys)
            retriable_.submit_with_key(node_, command_, done);
        else if (form_ == Form::sequences)
            retriable_.submit_with_sequence(node_, command_, done);
        else
            submit(node_, command_, done);
    }

    void on_response(Clock::time_point began, bool succeeded) {
        if (load_.record(began, succeeded))
            request(load_.now());
        else if (load_.has_ended())
            std::promise<void>(std::move(ended_)).set_value();  // It outlives this client.
    }

    Node& node_;
    bench::Load& load_;
    Form form_;
    static inline Retriable retriable_;
    const Counter::Command command_;
    std::promise<void> ended_;
};

void run(Node& node, bench::Load& load, Form form) {
    if (form == Form::futures && !load.reads) return run_with_futures(node, load);
    if (form == Form::callbacks && !load.reads) return run_with_callbacks(node, load);
    Client(node, load, form).run();
}

little_raft::NodeOptions options_of(const bench::Arguments& arguments) {
    little_raft::NodeOptions options{{arguments.id}, arguments.directory};
    for (unsigned id = 1; id <= bench::replica_count; ++id)
        options.members.push_back({{id}, bench::address_of(arguments.host, id)});
    options.bind = arguments.bind;
    options.secret = "only for measuring on loopback";
    options.admin_socket = true;  // As in a program that reads its command line.
    if (arguments.more == "slow") {
        options.heartbeat *= 10;
        options.election_timeout *= 10;
        options.timeout *= 10;
    }
    return options;
}

}  // namespace

int main(int argc, char** argv) {
    Node node(options_of({argc, argv}));
    const std::map<std::string, Form> forms{{"keys", Form::keys},
                                            {"sequences", Form::sequences},
                                            {"futures", Form::futures},
                                            {"callbacks", Form::callbacks}};
    Form form = Form::loop;
    for (std::string order; std::cin >> order;) {
        if (order == "leads") {
            const little_raft::Status status = node.status().raft;
            bench::respond(status.leader == status.id);
        } else if (order == "load") {
            bench::Load load(std::cin);
            run(node, load, form);
            load.print();
        } else if (std::string name; order == "form" && std::cin >> name) {
            form = forms.at(name);
            bench::respond(true);
        } else if (order == "catch_up") {
            bench::respond(has_value(node.read(sum_of)));
        } else if (std::size_t count = 0; order == "watch" && std::cin >> count) {
            bench::respond(watch(node, count));
        } else if (order == "count") {
            CALLGRIND_START_INSTRUMENTATION;
            bench::respond(true);
        } else if (order == "dump") {
            CALLGRIND_DUMP_STATS;
            bench::respond(true);
        } else {
            throw std::invalid_argument("unknown order: " + order);
        }
    }
}
