// A sink for spdlog that writes through the node's LogThread. With spdlog's own asynchronous
// logger, a crash loses the last lines, and a log that stalls keeps the process from ending.
#ifndef KV_LOG_SINK_HPP
#define KV_LOG_SINK_HPP

#include <spdlog/details/log_msg_buffer.h>
#include <spdlog/sinks/sink.h>

#include "little_raft/node/util/log_thread.hpp"

namespace kv {

class LogSink final : public spdlog::sinks::sink {
 public:
    explicit LogSink(spdlog::sink_ptr target) : target_(std::move(target)) {}

    void log(const spdlog::details::log_msg& line) override {
        thread_.add(
            [to = target_, copy = spdlog::details::log_msg_buffer(line)] { write(*to, copy); });
    }
    void flush() override {}  // Each line is.
    void set_pattern(const std::string& pattern) override { target_->set_pattern(pattern); }
    void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
        target_->set_formatter(std::move(formatter));
    }

    /// False: the log stalls.
    bool drain() { return thread_.drain(); }

 private:
    static void write(sink& to, const spdlog::details::log_msg& line) {
        try {
            to.log(line);
            to.flush();
        } catch (const spdlog::spdlog_ex& error) {
            little_raft::node::detail::write_to_standard_error(
                fmt::format("kv_server: {}\n", error.what()));
        }
    }

    spdlog::sink_ptr target_;
    little_raft::node::detail::LogThread thread_{[to = target_](const std::string& line) {
        write(*to, {"kv", spdlog::level::warn, line});
    }};
};

}  // namespace kv

#endif  // KV_LOG_SINK_HPP
