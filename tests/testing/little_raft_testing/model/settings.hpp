// The settings of a simulation, and the environment variables that override them.
#pragma once

#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

#include "../util/supported_header.hpp"

namespace little_raft::testing {

/// The settings of check and check_with_rapidcheck.
struct Settings {
    std::uint64_t seed = 1;           ///< Selects the schedules.
    std::uint64_t schedules = 2'000;  ///< The number of schedules to run.
    std::uint64_t first = 0;          ///< The number of the first schedule of this seed.
    std::uint64_t threads = 1;        ///< The number of threads. It does not affect the result.
    /// Whether a run of 1,000 schedules and more fails if something was never seen.
    bool wants_all_events = true;
    std::string title = {};  ///< The title of a failure's timeline.
    /// Where a failure's timeline is written. The default is the working directory.
    std::string timeline_directory = {};
    bool shrinks = true;  ///< Whether a schedule that fails is made short, which takes a while.
    bool prints_counters = false;  ///< Whether the text of a passing check has all counters.
    /// Whether schedules also call campaign(), forget_leader(), yield_first_campaign() and
    /// drop_covered_entries().
    bool steers = false;

    /// Reads LITTLE_RAFT_SEED, LITTLE_RAFT_SCHEDULES, LITTLE_RAFT_THREADS, LITTLE_RAFT_TIMELINE_DIR
    /// and LITTLE_RAFT_COUNTERS. Throws std::invalid_argument for a malformed number, and for a
    /// count of 0. Without exceptions, it prints the message and aborts.
    static Settings from_environment() { return from_environment(Settings{}); }
    /// Like from_environment(), but `otherwise` gives the values for variables that are not set.
    static Settings from_environment(Settings otherwise) {
        number_from("LITTLE_RAFT_SEED", otherwise.seed);
        number_from("LITTLE_RAFT_SCHEDULES", otherwise.schedules);
        number_from("LITTLE_RAFT_THREADS", otherwise.threads);
        const char* directory = std::getenv("LITTLE_RAFT_TIMELINE_DIR");
        if (directory && *directory) otherwise.timeline_directory = directory;
        const char* counters = std::getenv("LITTLE_RAFT_COUNTERS");
        if (counters && *counters) otherwise.prints_counters = counters != std::string_view("0");
        return otherwise;
    }

 private:
    static void number_from(const char* variable, std::uint64_t& number) {
        const char* text = std::getenv(variable);
        if (!text || !*text) return;
        const char* end = text + std::strlen(text);
        bool is_seed = variable == std::string_view("LITTLE_RAFT_SEED");
        auto [stopped, error] = std::from_chars(text, end, number);
        if (error == std::errc{} && stopped == end && (number > 0 || is_seed)) return;
        std::string complaint = std::string(variable) + " is '" + text + "', but must be a " +
                                (is_seed ? "non-negative integer" : "positive integer");
#ifdef __cpp_exceptions
        throw std::invalid_argument(complaint);
#else
        std::fprintf(stderr, "little_raft: %s\n", complaint.c_str());
        std::abort();
#endif
    }
};

}  // namespace little_raft::testing
