// The service that rolling_upgrade.py upgrades. It compiles with each release from 0.2.0 on. Its
// flag --machine chooses journal or table. It answers each line with a line:
//     put N [KEY [SEQUENCE]]  a command
//     fenced N                the same, in the last term in which this process led
//     leadership              that term, or "none" if this process does not lead
//     arm N                   a timer
//     list                    the number of lines, and the lines
//     verify                  "differ" if verify() finds a difference, or else "same"
#include <condition_variable>
#include <iostream>
#include <mutex>
#include <sstream>
#include <stop_token>

#include "../b6e482b/machines.hpp"

namespace lr = little_raft;
using namespace std::literals;

class LeaderWork {
 public:
    void run(const std::stop_token& stop, const lr::NodeLeadership& leadership) {
        std::unique_lock lock(mutex_);
        last_ = leadership;
        is_running_ = true;
        std::condition_variable_any().wait(lock, stop, [] { return false; });
        is_running_ = false;
    }
    lr::NodeLeadership last() {
        const std::lock_guard lock(mutex_);
        return last_;
    }
    bool is_running() const { return is_running_; }

 private:
    std::mutex mutex_;
    lr::NodeLeadership last_;
    std::atomic<bool> is_running_ = false;
};

template <class M>
std::string answer(lr::Node<M>& node, LeaderWork& work, const std::string& line) try {
    std::istringstream words(line);
    std::string verb;
    Put put{0, Colour("red")};
    lr::NodeSubmitOptions options;
    words >> verb >> put.n >> options.key;
#if LITTLE_RAFT_VERSION_NUMBER >= 400
    words >> options.sequence;
#endif
    if (verb == "put") return node.submit(put, options).get();
    if (verb == "fenced") return node.submit(put, {.in_term = work.last()}).get();
    if (verb == "leadership")
        return work.is_running() ? std::to_string(work.last().term.value) : "none";
    if (verb == "arm") return node.submit(Arm{put.n, 100ms}).get();
    if (verb == "verify") {
        const lr::NodeVerification result = node.verify().get();
        return result.different.empty() && !result.same.empty() ? "same" : "differ";
    }
    if (verb != "list") throw std::invalid_argument("unknown request: " + line);
    const std::vector<std::string> lines = node.read(&M::all).get();
    std::string text = std::to_string(lines.size());
    for (const std::string& each : lines) text += " " + each;
    return text;
} catch (const lr::NodeError& error) {
    return (error.kind == lr::NodeError::unknown ? "error unknown "s : "error other "s) +
           error.what();
}

template <class M>
int serve(const lr::NodeOptions& options) {
    LeaderWork work;
    lr::Node<M> node(options, std::in_place);
    node.while_leading(
        [&](std::stop_token stop, lr::NodeLeadership leadership) { work.run(stop, leadership); });
    for (std::string line; std::getline(std::cin, line);)
        std::cout << answer(node, work, line) << std::endl;
    node.stop();
    return node.wait();
}

int main(int argc, char** argv) {
    std::string machine;
    const lr::NodeOptions options =
        lr::node_options(argc, argv, {.timeout = 30s, .election_timeout = 1s},
                         {.flags = {{"--machine NAME", &machine, "journal or table"}}});
    return machine == "table" ? serve<Table>(options) : serve<Journal>(options);
}
