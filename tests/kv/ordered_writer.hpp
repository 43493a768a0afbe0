// A client that pipelines numbered writes to one replica, and goes on whatever it is told. In the
// end they must stand in their order, each once at most, and as their replies have said.
#pragma once

#include <doctest/doctest.h>

#include <atomic>

#include "pipeline.hpp"

namespace kv_tests {

class OrderedWriter {
 public:
    /// After `limit` without a reply it connects again.
    OrderedWriter(Cluster& cluster, std::size_t replica, Milliseconds limit)
        : cluster_(cluster), replica_(replica), limit_(limit) {}
    ~OrderedWriter() { stop(); }

    /// Whether writes are acknowledged that were sent after this call.
    bool goes_on() {
        const std::size_t wanted = acknowledged_ + 2 * depth;
        return wait_until([&] { return acknowledged_ >= wanted; });
    }

    void stop() {
        stop_ = true;
        if (thread_.joinable()) thread_.join();
    }

    void finish_and_check() {
        stop();
        for (std::size_t connection = 0; connection < replies_.size(); ++connection)
            check(connection);
    }

    /// Of writes and reads; empty if there was none. Call it after the end.
    const std::string& first_error() const { return first_error_; }

 private:
    static constexpr std::size_t depth = 8;

    /// Order is promised within a connection, so each has a key of its own.
    std::string key_of(std::size_t connection) const {
        return "ordered." + std::to_string(replica_) + "." + std::to_string(connection);
    }

    void run() {
        for (; !stop_; std::this_thread::sleep_for(50ms)) {
            RawConnection connection(cluster_.client_address(replica_));
            if (!connection.is_connected()) continue;
            replies_.emplace_back();
            while (!stop_ && write_some(connection)) std::this_thread::sleep_for(1ms);
        }
    }

    /// False: the connection is of no more use.
    bool write_some(RawConnection& connection) {
        const std::string key = key_of(replies_.size() - 1);
        std::vector<std::string>& told = replies_.back();
        Commands commands;
        for (std::size_t i = 0; i < depth; ++i)
            commands.push_back({"APPEND", key, std::to_string(told.size() + i) + " "});
        commands.push_back({"EXISTS", key});
        const auto replies = pipeline(connection, commands, limit_);
        for (const std::string& reply : replies)
            if (!reply.starts_with(':') && first_error_.empty()) first_error_ = reply;
        for (std::size_t i = 0; i < depth; ++i) {
            told.push_back(replies[i]);
            if (replies[i].starts_with(':')) ++acknowledged_;
        }
        return replies.back() != "(no reply)";
    }

    void check(std::size_t connection) {
        const std::vector<std::string>& told = replies_[connection];
        INFO(key_of(connection));
        const Reply value = ask(cluster_, cluster_.wait_for_leader(), {"GET", key_of(connection)});
        std::istringstream numbers(value.is("nil") ? "" : value.text.substr(1));
        std::vector<bool> is_applied(told.size());
        for (std::size_t number = 0, least = 0; numbers >> number; least = number + 1) {
            REQUIRE_MESSAGE(number >= least, "it is out of order, or applied twice");
            is_applied.at(number) = true;
        }
        for (std::size_t i = 0; i < told.size(); ++i) {
            if (told[i] == "(no reply)" || told[i].starts_with("-UNKNOWN ")) continue;
            REQUIRE_MESSAGE(is_applied[i] == told[i].starts_with(':'), i, ": ", told[i]);
        }
    }

    Cluster& cluster_;
    std::size_t replica_;
    Milliseconds limit_;
    std::atomic<bool> stop_ = false;
    std::atomic<std::size_t> acknowledged_ = 0;
    std::vector<std::vector<std::string>> replies_;  // To the writes of each connection.
    std::string first_error_;
    std::thread thread_{[this] { run(); }};
};

}  // namespace kv_tests
