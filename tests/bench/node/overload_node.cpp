// One replica of little_raft::Node with a slow `apply`, under an open-loop load; see open_load.hpp.
// All options but the timeout are the defaults.
#include "little_raft_node.hpp"
#include "open_load.hpp"

namespace {

using bench::Ending;

struct SlowCounter {
    struct Command {
        std::string bytes;
    };
    std::uint64_t apply(const Command& command) {
        bench::sleep_as_apply();
        return sum += command.bytes.size();
    }
    std::uint64_t sum = 0;
};

little_raft::NodeOptions options_of(const bench::Arguments& arguments) {
    little_raft::NodeOptions options{{arguments.id}, arguments.directory};
    for (unsigned id = 1; id <= bench::replica_count; ++id)
        options.members.push_back({{id}, bench::address_of(arguments.host, id)});
    options.bind = arguments.bind;
    options.secret = "only for measuring on loopback";
    options.timeout = bench::command_timeout;
    return options;
}

Ending ending_of(const little_raft::NodeResult<std::uint64_t>& result) {
    if (result.has_value()) return Ending::answered;
    return result.error().may_have_happened() ? Ending::unknown : Ending::not_done;
}

class Replica {
 public:
    explicit Replica(const bench::Arguments& arguments) : node_(options_of(arguments)) {}

    bool leads() {
        const little_raft::Status status = node_.status().raft;
        return status.leader == status.id;
    }
    std::uint64_t term() { return node_.status().raft.term.value; }

    void submit(bench::OpenLoad& load, bench::Clock::time_point due) {
        node_.submit_then(
            command_, [&load, due](const auto& result) { load.record(due, ending_of(result)); });
    }

 private:
    little_raft::Node<SlowCounter> node_;
    const SlowCounter::Command command_{std::string(16, 'x')};
};

}  // namespace

int main(int argc, char** argv) {
    Replica replica({argc, argv});
    bench::obey_orders(replica);
}
