// A node with one of the ledgers: first, second, adapter, table, failing_table, which cannot save a
// snapshot, or wrong_second, which computes other results. The rolling upgrades also compile it
// against the last release. With ON_ROCKSDB, it has only the ledger on that. Its requests are:
//     note N [KEY]   the command that the second version adds
//     fenced N       a put in the last term in which this process was the leader
//     arm N          a timer that is due after N milliseconds
//     fill N         a command of N bytes, marked with frees_room
//     rest           the state apart from its lines
//     report         the alarms in status()
//     outvoted       yes or no
#include "ledger.hpp"

#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "adapter_ledger.hpp"
#include "terminal.hpp"
#ifdef ON_ROCKSDB
#include "rocks_ledger.hpp"
#endif

class LastLeadership {
 public:
    void hold(const std::stop_token& stop, const lr::NodeLeadership& leadership) {
        std::unique_lock lock(mutex_);
        last_ = leadership;
        std::condition_variable_any().wait(lock, stop, [] { return false; });
    }
    lr::NodeLeadership get() {
        const std::lock_guard lock(mutex_);
        return last_;
    }

 private:
    std::mutex mutex_;
    lr::NodeLeadership last_;
};

LastLeadership leadership;

std::string report(const lr::NodeStatus& status) {
    std::string text = status.lost_disk ? "disk=lost" : "disk=fine";
    for (const auto& each : status.divergences)
        text += (each.of_state ? " state=" : " answers=") + std::to_string(each.other.value) + ":" +
                std::to_string(each.first_command) + "-" + std::to_string(each.last_command);
    return status.fault.empty() ? text : text + " fault=" + status.fault;
}

template <class M>
Reply reply(lr::Node<M>& node, const Request& request) {
    const std::string& verb = request.verb;
    const int n = request.n;
    if (verb == "put") return node.submit(Put{n}, request.options).get();
    if constexpr (!std::is_same_v<M, FirstLedger>)
        if (verb == "note")
            return node.submit(Note{n}, {.key = request.options.key, .needs_version = 2}).get();
    if (verb == "fenced") return node.submit(Put{n}, {.in_term = leadership.get()}).get();
    if (verb == "arm") return node.submit(Arm{n, std::chrono::milliseconds(n)}).get();
    if (verb == "fill")
        return node.submit(Fill{std::string(std::size_t(n), 'x')}, {.frees_room = true}).get();
    if (verb == "rest") return node.read(&M::rest).get();
    if (verb == "report") return report(node.status());
    if (verb == "outvoted") return node.status().is_outvoted ? "yes" : "no";
    return std::nullopt;
}

template <class M>
int run(const lr::NodeOptions& options) {
    lr::Node<M> node(options, std::in_place);
    node.while_leading(
        [](std::stop_token stop, lr::NodeLeadership own) { leadership.hold(stop, own); });
    return serve(node, reply<M>);
}

int main(int argc, char** argv) {
    std::string machine;
    const lr::NodeOptions options = options_of(argc, argv, machine);
#ifdef ON_ROCKSDB
    return run<RocksLedger>(options);
#else
    checkpoints_fail = machine == "failing_table";
    spoils_lines = machine == "wrong_second";
    if (machine == "first") return run<FirstLedger>(options);
    if (machine == "adapter") return run<AdapterLedger>(options);
    return machine.ends_with("second") ? run<SecondLedger>(options) : run<Table>(options);
#endif
}
