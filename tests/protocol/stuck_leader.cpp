// A leader whose followers answer its heartbeats, but never get one of its entries.
#include <doctest/doctest.h>

#include "../support/support.hpp"

namespace {

using namespace support;
using lr::Role;

/// What a follower answers to each heartbeat.
struct Follower {
    bool rejects = false;
    std::uint64_t has = 1;
};

/// Leads term 1. Entry 1 is committed, and 20 more entries follow it.
struct Leader : Node {
    explicit Leader(std::vector<std::uint64_t> followers = {2, 3}) : Node(1, std::move(followers)) {
        elect();
        for (std::uint64_t number = 1; number <= 20; ++number) machine.pending.push_back({number});
        REQUIRE(leads_after(100ms, std::vector<Follower>(peers.size())));
    }

    /// Runs until the time is over or the replica has stepped down.
    bool leads_after(lr::Duration time, const std::vector<Follower>& followers) {
        for (; time > 0ms && status().role == Role::leader; time -= 100ms) {
            now += 100ms;
            std::uint64_t peer = 2;
            for (const auto& [rejects, has] : followers) {
                const lr::AppendEntriesResponse rejection{false, {21}, {{1}, {has}}};
                const lr::AppendEntriesResponse success{true, {has}, {}};
                wire.inbox.push_back(from(peer++, 1, rejects ? rejection : success));
            }
            poll();
        }
        return status().role == Role::leader;
    }
};

constexpr Follower stuck{.rejects = true}, slow{}, healthy{.has = 21};

// Deviation: sick replicas.

TEST_CASE("a leader steps down if a majority misses the same entry for 16 election timeouts") {
    Leader leader;
    CHECK(leader.leads_after(15s, {stuck, stuck}));
    CHECK_FALSE(leader.leads_after(4s, {stuck, stuck}));
}

TEST_CASE("a leader that was stuck lets the others campaign first, but not for ever") {
    Leader leader;
    REQUIRE_FALSE(leader.leads_after(20s, {stuck, stuck}));
    for (int skipped = 0; skipped < 3; ++skipped) {
        leader.time_out();
        CHECK(leader.status().role == Role::follower);
    }
    leader.time_out();
    CHECK(leader.status().role == Role::pre_candidate);
}

TEST_CASE("a leader stays if its followers are slow, even if they rejected something earlier") {
    Leader leader;
    CHECK(leader.leads_after(1s, {stuck, stuck}));
    CHECK(leader.leads_after(60s, {slow, slow}));
}

TEST_CASE("a leader stays if its followers lose messages, but catch up") {
    Leader leader;
    for (std::uint64_t has = 2; has < 10; ++has) {
        CHECK(leader.leads_after(100ms, {{false, has}, {false, has}}));
        CHECK(leader.leads_after(10s, {{true, has}, {true, has}}));
    }
}

TEST_CASE("a leader stays if only a minority is stuck") {
    CHECK(Leader().leads_after(60s, {stuck, healthy}));
    CHECK(Leader().leads_after(60s, {stuck, slow}));
    CHECK(Leader({2, 3, 4, 5}).leads_after(60s, {stuck, stuck, slow, slow}));
    CHECK_FALSE(Leader({2, 3, 4, 5}).leads_after(60s, {stuck, stuck, stuck, healthy}));
}

TEST_CASE("a large entry gets time for its size, and a snapshot is no stuck entry") {
    struct Large {
        std::uint64_t get_size() const { return 100 << 16; }
    };
    lr::detail::Log<lr::Entry<Large>> log;
    log.append({{1}, Large{}});
    lr::Status status;
    status.id = {1};
    status.last_log_index = log.last.index;
    for (std::uint64_t id = 1; id <= 3; ++id) {
        status.progress.push_back({.id = {id}, .votes = true});
        if (id > 1) status.progress.back().internal.rejected = lr::Time(1s);
    }
    const auto timeouts_until_stuck = [&] {
        lr::detail::Health health;
        int timeouts = 1;
        while (timeouts < 1000 && !health.check_is_stuck(status, log, {})) ++timeouts;
        return timeouts;
    };
    CHECK(timeouts_until_stuck() == 116);
    status.progress.back().state = lr::Progress::snapshot;
    CHECK(timeouts_until_stuck() == 1000);
}

TEST_CASE("a leader stays if nobody can be elected without it") {
    CHECK(Leader({2}).leads_after(60s, {stuck}));
}

}  // namespace
