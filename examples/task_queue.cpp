// A task queue in three processes. Start each in a terminal of its own, with 1, 2 and 3 for N:
//
//     task_queue --id N --dir dataN --members 1=127.0.0.1:7101 2=127.0.0.1:7102 3=127.0.0.1:7103
//
// Type at any of them. Kill one, go on at the others, and start it again: no task is lost.
//
//     put TEXT                adds a task
//     take WORKER [SECONDS]   gives the oldest free task to a worker, for so long (60)
//     done ID                 removes a task; otherwise it is free again when its time is over
//     list                    shows all tasks
//     status, add, remove, transfer, backup   see guide/node_operations.md
#include <unistd.h>

#include <chrono>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <variant>

#include "little_raft_node.hpp"

namespace {

using Seconds = std::chrono::seconds;
using Moment = std::chrono::system_clock::time_point;

struct Put {
    std::string text;
};
struct Take {
    std::string worker;
    // The command carries the time, because replicas that read their own clocks would disagree.
    Moment now;
    Seconds lease;
};
struct Done {
    std::uint64_t id;
};

struct Task {
    std::string text;
    std::string worker = {};
    Moment taken_until = {};
};

struct Queue {
    using Command = std::variant<Put, Take, Done>;

    std::string apply(const Command& command) {
        return std::visit([this](const auto& which) { return on(which); }, command);
    }

    std::string on(const Put& put) {
        tasks[++last_id] = {put.text};
        return "task " + std::to_string(last_id);
    }
    std::string on(const Take& take) {
        for (auto& [id, task] : tasks) {
            if (task.taken_until > take.now) continue;
            task.worker = take.worker;
            task.taken_until = take.now + take.lease;
            return "task " + std::to_string(id) + ": " + task.text;
        }
        return "no task is free";
    }
    std::string on(const Done& done) {
        return tasks.erase(done.id) > 0 ? "ok" : "error: no such task";
    }

    std::string list() const {
        std::string text;
        for (const auto& [id, task] : tasks) {
            text += (text.empty() ? "" : "; ") + std::to_string(id) + ": " + task.text;
            if (task.taken_until > Moment::clock::now()) text += " (" + task.worker + ")";
        }
        return text.empty() ? "no tasks" : text;
    }

    std::map<std::uint64_t, Task> tasks;
    std::uint64_t last_id = 0;
};

std::string carry_out(little_raft::Node<Queue>& node, const std::string& line) {
    std::istringstream words(line);
    std::string verb, text;
    auto at_end = [&] { return (words >> std::ws).eof(); };
    words >> verb;
    if (verb == "put") {
        if (!std::getline(words >> std::ws, text)) return "error: try put TEXT";
        return node.submit(Put{text}).get();
    }
    if (verb == "take") {
        int seconds = 60;
        bool fits = words >> text && (at_end() || (words >> seconds && at_end()));
        if (!fits || seconds < 1) return "error: try take WORKER [SECONDS]";
        return node.submit(Take{text, Moment::clock::now(), Seconds(seconds)}).get();
    }
    if (verb == "done") {
        std::uint64_t id = 0;
        if (!(words >> id) || !at_end()) return "error: try done ID";
        return node.submit(Done{id}).get();
    }
    if (verb == "list") return node.read(&Queue::list).get();
    std::string answer = little_raft::administer(node, line);
    return answer.starts_with("error: try") ? answer + "; or put, take, done, list" : answer;
}

}  // namespace

int main(int argc, char** argv) {
    little_raft::Node<Queue> node(little_raft::node_options(argc, argv, {.cluster = "tasks"}));
    const bool typed = isatty(STDIN_FILENO) != 0;
    for (std::string line; std::cout << (typed ? "> " : "") && std::getline(std::cin, line);) {
        if (line.empty()) continue;
        try {
            std::cout << carry_out(node, line) << std::endl;
        } catch (const little_raft::NodeError& error) {
            std::cout << "error: " << error.what() << std::endl;  // It says whether to ask again.
        }
    }
    // Ctrl-D ends it. Without a terminal it goes on as a replica until it is told to stop.
    if (typed) node.stop();
    return node.wait();
}
