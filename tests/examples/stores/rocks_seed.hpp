// The seed of the RocksDB adapter's property tests.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace store_tests {

/// `tests/run --seed` chooses another.
inline std::uint64_t first_seed() {
    const char* chosen = std::getenv("LITTLE_RAFT_SEED");
    return chosen ? std::strtoull(chosen, nullptr, 10) : 1;
}

}  // namespace store_tests
