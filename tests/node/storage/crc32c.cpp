// The checksum of the log's second format, by the processor's instructions and by tables.
#include "little_raft/node/storage/crc32c.hpp"

#include <doctest/doctest.h>

#include "little_raft_testing/util/random.hpp"

using namespace little_raft::node::detail;
using little_raft::testing::Random;

TEST_CASE("log_crc32c") {
    CHECK(crc32c("123456789") == 0xe3069283);
    CHECK(crc32c(std::string(32, '\0')) == 0x8a9136aa);
    CHECK(crc32c("6789", crc32c("12345")) == 0xe3069283);
    Random random(1);
    std::string bytes(7 * crc::lane_bytes, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.next());
    std::uint32_t bit_by_bit = UINT32_MAX;
    for (std::size_t size = 0; size + 1 < bytes.size(); ++size) {
        const std::string_view unaligned = std::string_view(bytes).substr(1, size);
        REQUIRE(crc32c(unaligned) == ~bit_by_bit);
        REQUIRE(crc::update_by_tables(UINT32_MAX, unaligned) == bit_by_bit);
        bit_by_bit ^= static_cast<unsigned char>(bytes[1 + size]);
        for (int bit = 0; bit < 8; ++bit)
            bit_by_bit = bit_by_bit >> 1 ^ (bit_by_bit & 1) * 0x82f63b78;
    }
}
