// check_handler passes correct request handlers, and names the mistake in others.
//
// Labels: slow long_with_sanitizers
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "../support/compiled/compiled.hpp"
#include "handler_services.hpp"

using namespace little_raft::testing;
using namespace services;

namespace {

template <class S>
void passes(const Settings& settings) {
    const Check check = check_handler<S>(settings);
    CHECK_MESSAGE(check.passed, check.text);
    MESSAGE(check.text);
}

void fails(const Check& check, const std::string& words) {
    INFO(check.text);
    CHECK_FALSE(check.passed);
    CHECK(check.text.find(words) != std::string::npos);
    CHECK(std::count(check.text.begin(), check.text.end(), '\n') <= 40);
}

Check check_bank(Mistake made, const Settings& settings = {}) {
    mistake = made;
    return check_handler<BankTest>(settings);
}

}  // namespace

TEST_CASE("correct handlers pass") {
    mistake = Mistake::none;
    const Settings settings = Settings::from_environment({.schedules = 100});
    passes<BankTest>(settings);
    passes<QueueTest>(settings);
    passes<CounterTest>(settings);
}

TEST_CASE("a handler may keep requests waiting, and may have a very short timeout") {
    mistake = Mistake::none;
    pays_in_turn = true;
    passes<BankTest>({.schedules = 60});
    pays_in_turn = false;
    const auto usual = std::exchange(timeout, std::chrono::milliseconds(5));
    passes<BankTest>({.schedules = 20});
    timeout = usual;
}

TEST_CASE("a call times out even if its timeout is longer than a schedule") {
    const auto usual = std::exchange(timeout, std::chrono::hours(1));
    fails(check_bank(Mistake::retries_without_id), "applied twice");
    timeout = usual;
}

TEST_CASE("a read of the local state fails") {
    fails(check_bank(Mistake::reads_local_state), "Call read()");
    fails(check_bank(Mistake::caches_balances), "from a cache");
}

TEST_CASE("a read of the local state fails even if only the leader makes it") {
    fails(check_bank(Mistake::leader_reads_local_state), "Call read()");
}

TEST_CASE("a reply before the commit fails") {
    fails(check_bank(Mistake::replies_before_commit), "before the write has committed");
}

TEST_CASE("a dropped request id fails") {
    fails(check_bank(Mistake::drops_request_id), "applied twice");
}

TEST_CASE("an unknown outcome that is reported as no effect fails") {
    fails(check_bank(Mistake::denies_unknown_outcome), "reports an unknown outcome as no effect");
    fails(check_bank(Mistake::denies_lost_leadership), "reports an unknown outcome as no effect");
}

TEST_CASE("a time stamp without get_raft_identity fails") {
    mistake = Mistake::none;
    fails(check_handler<StampingTest<false>>({}), "get_raft_identity");
}

TEST_CASE("other mistakes in a handler fail") {
    fails(check_bank(Mistake::failure_is_final), "final reply to a call that has failed");
    fails(check_bank(Mistake::decides_by_read), "on the basis of a read");
    fails(check_bank(Mistake::retries_without_id), "applied twice");
    fails(check_bank(Mistake::replies_twice), "two replies");
    fails(check_bank(Mistake::throws), "no such route");
    fails(check_bank(Mistake::caches_refusals), "gets no final reply");
    fails(check_bank(Mistake::replies_from_state), "Without faults, request");
    fails(check_bank(Mistake::numbers_payments), "that the reference cannot repeat");
}

TEST_CASE("a failure repeats with the settings that its report names") {
    const Check found = check_bank(Mistake::reads_local_state, {.seed = 7});
    const std::string label = "{.seed = 7, .schedules = 1, .first = ";
    const std::size_t at = found.text.find(label);
    REQUIRE(at != std::string::npos);
    const std::uint64_t first = std::stoull(found.text.substr(at + label.size()));
    CHECK(
        check_bank(Mistake::reads_local_state, {.seed = 7, .schedules = 1, .first = first}).text ==
        found.text);
}

TEST_CASE("a check without schedules has tested nothing") {
    fails(check_bank(Mistake::none, {.schedules = 0}), "has tested nothing");
}
