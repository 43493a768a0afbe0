// Frames of all sizes, however their bytes are cut on the way.
//
// Group: node
#include <doctest/doctest.h>

#include "little_raft/node/transport/frame_reader.hpp"
#include "little_raft/node/transport/frame_writer.hpp"
#include "little_raft_testing/random.hpp"

namespace {

using namespace little_raft::node::detail::frames;
using little_raft::testing::Random;

/// False: the reader has refused them.
bool feed(FrameReader& reader, std::string_view bytes, Random& random,
          std::vector<std::string>& frames) {
    while (!bytes.empty()) {
        const std::span<char> room = reader.room();
        const std::size_t count =
            bytes.copy(room.data(), random.one_in(2)
                                        ? room.size()
                                        : 1 + random.index(std::min<std::size_t>(room.size(), 20)));
        bytes.remove_prefix(count);
        if (!reader.on_arrived(
                count, [&](std::string_view frame) { return frames.emplace_back(frame), true; }))
            return false;
    }
    return true;
}

}  // namespace

TEST_CASE("frames_arrive_whole_and_in_order") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        Random random(seed);
        FrameWriter writer;
        FrameReader reader;
        reader.set_frame_max(8 << 20);
        writer.set_key(seed % 2 == 0 ? "" : "key");
        reader.set_key(seed % 2 == 0 ? "" : "key");
        std::vector<std::string> sent, arrived;
        const std::size_t sizes[] = {
            1,      70'000, part_max - 1, part_max, part_max + 1, 2 * part_max, 2 * part_max + 1,
            3 << 20};
        for (char letter = 'a'; letter < 'i'; ++letter) {
            std::string& frame = sent.emplace_back(sizes[random.index(std::size(sizes))], letter);
            for (std::size_t at = 0; at < frame.size(); at += 1 + random.index(999))
                frame[at] = static_cast<char>(random.below(26) + 'A');
            writer.add_later([frame](std::string& out) { out += frame; },
                             frame.size() - random.below(2));
        }
        std::size_t beats = 0;
        for (std::string_view bytes; !(bytes = writer.take()).empty();) {
            REQUIRE(feed(reader, bytes, random, arrived));
            if (!writer.has_later()) continue;
            writer.add([](std::string& out) { out += "beat"; });
            ++beats;
        }
        CHECK(std::erase(arrived, "beat") == beats);
        CHECK((arrived == sent));
        CHECK(writer.queued() == 0);
    }
}

TEST_CASE("parts_of_two_frames_never_mix") {
    Random random(1);
    FrameWriter writer;
    FrameReader reader;
    reader.set_frame_max(8 << 20);
    std::vector<std::string> sent, arrived;
    auto add_later = [&](std::size_t size, std::size_t estimate) {
        const std::string& frame = sent.emplace_back(size, static_cast<char>('a' + sent.size()));
        writer.add_later([frame](std::string& out) { out += frame; }, estimate);
    };
    SUBCASE("the first is smaller than its estimate") {
        add_later(part_max / 2, part_max + 1);
        add_later(part_max + 9, part_max + 9);
    }
    SUBCASE("other frames take the turn before its last part") {
        add_later(part_max + 9, part_max + 9);
        add_later(part_max + 9, part_max + 9);
        REQUIRE(feed(reader, writer.take(), random, arrived));
        const std::string& other = *sent.emplace(sent.begin(), part_max, 'x');
        writer.add([&](std::string& out) { out += other; });
    }
    for (std::string_view bytes; !(bytes = writer.take()).empty();)
        REQUIRE(feed(reader, bytes, random, arrived));
    CHECK((arrived == sent));
}

TEST_CASE("frames_beyond_the_limit_are_refused") {
    for (bool in_parts : {false, true}) {
        Random random(1);
        FrameWriter writer;
        FrameReader reader;
        reader.set_frame_max(1 << 20);
        auto write = [](std::string& out) { out.append((1 << 20) + 1, 'x'); };
        in_parts ? writer.add_later(write, 1 << 20) : writer.add(write);
        std::string all;
        for (std::string_view bytes; !(bytes = writer.take()).empty();) all += bytes;
        std::vector<std::string> arrived;
        CHECK(!feed(reader, all, random, arrived));
        CHECK(arrived.empty());
    }
}

TEST_CASE("frames_go_on_after_a_large_frame_that_was_not_cut_into_parts") {
    Random random(1);
    FrameWriter writer;
    FrameReader reader;
    reader.set_frame_max(8 << 20);
    const std::vector<std::string> sent{"first", std::string(3 << 20, 'a'), "last"};
    for (const std::string& frame : sent) writer.add([&](std::string& out) { out += frame; });
    std::vector<std::string> arrived;
    REQUIRE(feed(reader, writer.take(), random, arrived));
    CHECK((arrived == sent));
    CHECK(reader.is_empty());
}
