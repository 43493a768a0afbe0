// How long the digests of evicted keys last, and what a snapshot keeps of them.
#include "little_raft/node/engine/state/evicted_keys.hpp"

#include "little_raft/node/util/printable.hpp"
#include "tests/node/fixtures/keys.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace evicted_keys_tests {

using namespace part_tests;

using Segments = std::deque<EvictedKeys::StoredSegment>;

constexpr Tuning small{
    .keys_max = 2, .key_age_min = 10s, .key_segments_max = 2, .key_age_kept = 100s};

std::string known_of(const EvictedKeys& keys, std::string_view letters) {
    std::string known;
    for (const char letter : letters)
        if (keys.find(std::string(1, letter))) known += letter;
    return known;
}

std::string bytes_of_copy(const EvictedKeys::Copy& copy) {
    const std::string bytes = bytes_of_table([&](Writer& out) { copy.put(out); });
    CHECK(bytes.size() == copy.encoded_size());
    return bytes;
}

TEST_CASE("evicted_keys_make_room_only_if_the_whole_oldest_segment_is_old_enough") {
    EvictedKeys keys(small);
    REQUIRE(keys.add("a", 1, 1s, 5s));
    REQUIRE(keys.add("b", 2, 2s, 5s));
    REQUIRE(keys.add("c", 3, 3s, 5s));
    REQUIRE(keys.add("d", 4, 4s, 5s));
    CHECK(!keys.add("e", 5, 5s, 12s - 1us));
    CHECK(known_of(keys, "abcde") == "abcd");
    CHECK(keys.add("e", 5, 5s, 12s));
    CHECK(known_of(keys, "abcde") == "cde");
    CHECK(keys.find("d") == 4);
}

TEST_CASE("evicted_keys_expire_and_old_keys_take_no_memory") {
    EvictedKeys keys(small);
    CHECK(keys.add("a", 1, 0s, 100s));
    CHECK(keys.copy().parts.empty());
    REQUIRE(keys.add("b", 1, 1s, 101s - 1us));
    REQUIRE(keys.add("c", 1, 50s, 101s - 1us));
    REQUIRE(keys.add("d", 1, 50s, 150s - 1us));
    CHECK(known_of(keys, "abcd") == "bcd");
    REQUIRE(keys.add("e", 1, 50s, 150s));
    CHECK(keys.copy().parts.empty());
}

TEST_CASE("evicted_keys_are_saved_as_they_were_when_the_copy_was_made") {
    EvictedKeys keys(small), loaded(small);
    CHECK(bytes_of_copy(keys.copy()).empty());
    for (const char* key : {"a", "b", "c"}) REQUIRE(keys.add(key, 7, 2s, 5s));
    const EvictedKeys::Copy copy = keys.copy();
    for (const char* key : {"d", "e"}) REQUIRE(keys.add(key, 7, 3s, 50s));

    REQUIRE(loaded.add("z", 7, 1s, 1s));
    REQUIRE(loaded.load(from_bytes<Segments>(bytes_of_copy(copy)).value()));
    CHECK(known_of(loaded, "abcdez") == "abc");
    CHECK(loaded.find("c") == 7);
    CHECK(loaded.add("d", 7, 3s, 5s));
    CHECK(!loaded.add("e", 7, 3s, 12s - 1us));
    CHECK(loaded.add("e", 7, 3s, 12s));
}

TEST_CASE("evicted_keys_keep_their_format_and_refuse_others") {
    EvictedKeys keys(small);
    REQUIRE(keys.add("abc", 0x0102, 3us, 3us));
    CHECK(to_hex(bytes_of_copy(keys.copy())) ==
          "01c41706c414ba7816bf8f01cfea414140de0201000000000000");
    CHECK(!keys.load({{1s, std::string(19, 'x')}}));
    CHECK(!keys.load({{1s, std::string(60, 'x')}}));
    CHECK(!keys.load(Segments(3)));
}

TEST_CASE("a_full_segment_finds_exactly_its_keys") {
    constexpr std::uint64_t count = Tuning().keys_max;
    const auto digest = [](std::uint64_t n) { return KeySegment::digest_of(std::to_string(n)); };
    KeySegment segment(count);
    for (std::uint64_t n = 0; n < count; ++n) segment.add(digest(n), n);
    CHECK(segment.is_full());
    std::uint64_t wrong = 0;
    for (std::uint64_t n = 0; n < 2 * count; n += 7)
        wrong += segment.find(digest(n)) != (n < count ? std::optional(n) : std::nullopt);
    CHECK(wrong == 0);

    KeySegment::KeyDigest similar = digest(0);
    similar.back() ^= 1;
    CHECK(!segment.find(similar));
}

}  // namespace evicted_keys_tests
