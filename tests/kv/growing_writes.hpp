// Pipelines of short requests that each add much to the store, for the tests of --maxmemory.
#pragma once

#include <doctest/doctest.h>

#include "pipeline.hpp"

namespace kv_tests {

constexpr std::size_t growth_limit = 4'000'000;

/// The replicas run with --maxmemory of growth_limit. Leaves the store empty.
inline void check_growth_is_limited(Cluster& cluster, std::size_t replica) {
    constexpr std::size_t value_bytes = 500'000, copies = 40;
    const std::string last_byte = std::to_string(value_bytes - 1);
    const std::vector<std::string> make{"SETRANGE", "template", last_byte, "x"};
    RawConnection connection(cluster.client_address(replica));
    auto stored_after = [&](const Commands& commands) {
        const auto replies = pipeline(connection, commands);
        CHECK(std::ranges::any_of(replies, [](auto& reply) { return reply.starts_with("-OOM "); }));
        const auto sizes = pipeline(connection, {{"DBSIZE"}, {"FLUSHALL"}});
        return std::stoul(sizes[0].substr(1)) * value_bytes;
    };
    // In each, the template is still on its way when it is copied.
    Commands plain{make}, transactions{make}, scripts{make}, fills, one{{"MULTI"}, make};
    Commands renamed{{"SETRANGE", "draft", last_byte, "x"}, {"RENAME", "draft", "template"}};
    for (std::size_t i = 0; i < copies; ++i) {
        const std::string key = "copy" + std::to_string(i);
        const std::vector<std::string> copy{"COPY", "template", key};
        for (Commands* commands : {&plain, &renamed, &one}) commands->push_back(copy);
        transactions.insert(transactions.end(), {{"MULTI"}, copy, {"EXEC"}});
        fills.insert(fills.end(), {{"MULTI"}, {"SETRANGE", key, last_byte, "x"}, {"EXEC"}});
        scripts.push_back({"EVAL", "return redis.call('copy', 'template', KEYS[1])", "1", key});
    }
    one.push_back({"EXEC"});
    // After short scripts, a leader lets many be under way.
    pipeline(connection, Commands(100, {"EVAL", "return 1", "0"}));
    pipeline(connection, {{"FLUSHALL"}});
    for (const Commands* commands : {&plain, &renamed, &transactions, &fills, &scripts, &scripts}) {
        INFO(commands->at(1).front(), " ... ", commands->back().front());
        const std::size_t stored = stored_after(*commands);
        CHECK(stored >= growth_limit);
        CHECK(stored <= growth_limit + (1 << 20) + value_bytes);
    }
    CHECK(stored_after(one) == 0);

    // A transaction fills a key anew after each RENAME.
    Commands refills{{"MULTI"}};
    for (std::size_t i = 0; i < copies; ++i)
        refills.insert(refills.end(), {make, {"RENAME", "template", std::to_string(i)}});
    refills.push_back({"EXEC"});
    CHECK(stored_after(refills) == 0);

    // A script that has added nothing so far is given a large value.
    const std::string copy_script = "return redis.call('copy', KEYS[1], KEYS[2])";
    Commands jumps;
    for (std::size_t i = 0; i < copies; ++i)
        jumps.push_back({"EVAL", copy_script, "2", "template", std::to_string(i)});
    pipeline(connection, jumps);
    pipeline(connection, {make});
    CHECK(stored_after(jumps) <= growth_limit + (1 << 20) + value_bytes);
}

}  // namespace kv_tests
