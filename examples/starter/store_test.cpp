#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "store.hpp"

#include <doctest/doctest.h>

#include <little_raft_testing/rapidcheck.hpp>

using namespace little_raft::testing;

struct StoreTest : Subject<Store> {
    static rc::Gen<Put> generator(std::uint64_t id) {
        using namespace rc::gen;  // Few keys, so that transitions conflict.
        return build<Put>(set(&Put::id, just(id)), set(&Put::key, inRange(0, 5)), set(&Put::value));
    }
    static auto state(const Store& store) { return store.values; }
    static void raft_submit(Store& store, const Put& put) { store.pending.push_back(put); }
};

TEST_CASE("replicas agree although messages are dropped, duplicated and reordered") {
    const InjectedFaults faults = {.drop = true, .duplicate = true, .reorder = true};
    const auto result = check_with_rapidcheck<StoreTest>(faults);
    CHECK_MESSAGE(result.passed, result.text);
}

TEST_CASE("replicas agree under all faults, including crashes and partitions") {
    const auto result = check_with_rapidcheck<StoreTest>();
    CHECK_MESSAGE(result.passed, result.text);
}
