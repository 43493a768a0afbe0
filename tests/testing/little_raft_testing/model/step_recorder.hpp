// The output of a simulated run: a hash of everything that happened, and optionally a Record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "record.hpp"

namespace little_raft::testing::detail {

inline std::string replica_name(std::size_t i) { return "replica " + std::to_string(i + 1); }

/// Most runs have no record, so callers check is_on() before they spend time on building a text.
class StepRecorder {
 public:
    explicit StepRecorder(Record* record) : record_(record) {}
    /// A copy continues the trace, but has no record.
    StepRecorder(const StepRecorder& other) : trace_(other.trace_) {}
    StepRecorder& operator=(const StepRecorder&) = delete;

    std::uint64_t trace() const { return trace_; }
    void trace(std::uint64_t what) { trace_ = mix(trace_, what); }

    bool is_on() const { return record_ != nullptr; }
    std::size_t steps() const { return record_ ? record_->steps.size() : 0; }

    /// Marks all further steps as part of the recovery that follows the faults.
    void begin_healing() { healing_ = true; }

    void begin_step(std::string text) {
        if (!record_) return;
        if (!text.empty() && text[0] >= 'a' && text[0] <= 'z')
            text[0] = static_cast<char>(text[0] - 'a' + 'A');
        record_->steps.push_back({});
        record_->steps.back().text = std::move(text);
        record_->steps.back().healing = healing_;
    }

    /// Precondition: steps() > 0.
    void set_states(std::vector<Record::State> states) {
        record_->steps.back().states = std::move(states);
    }

    void note(Record::What what, std::size_t i, std::string text,
              std::optional<std::size_t> message = std::nullopt) {
        if (steps() > 0)
            record_->steps.back().events.push_back({what, i, message, std::move(text)});
    }
    void note(Record::What what, std::size_t i, const char* text,
              std::optional<std::size_t> message = std::nullopt) {
        if (record_) note(what, i, std::string(text), message);
    }

    /// Returns the message's number in the record. Precondition: is_on().
    std::uint32_t add_message(Record::Message message) {
        record_->messages.push_back(std::move(message));
        return static_cast<std::uint32_t>(record_->messages.size() - 1);
    }

    /// Precondition: is_on().
    std::string message_name(std::uint32_t number) const {
        const Record::Message& message = record_->messages[number];
        return message.kind + " from " + std::to_string(message.from + 1) + " to " +
               std::to_string(message.to + 1) + " (" + message.fields + ")";
    }

 private:
    Record* record_ = nullptr;
    std::uint64_t trace_ = 0;
    bool healing_ = false;
};

}  // namespace little_raft::testing::detail
