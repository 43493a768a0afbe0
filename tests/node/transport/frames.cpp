// The writer and the reader of frames: all sizes, however their bytes are cut on the way.
#include <doctest/doctest.h>

#include "little_raft/node/transport/frame_reader.hpp"
#include "little_raft/node/transport/frame_writer.hpp"
#include "little_raft_testing/util/random.hpp"

namespace {

using namespace little_raft::node::detail::frames;
using little_raft::testing::Random;
using Texts = std::vector<std::string>;

/// A writer, and a reader that gets its bytes in pieces of random sizes.
struct Link {
    explicit Link(std::uint64_t seed = 1) : random(seed) { reader.set_frame_max(8 << 20); }

    std::string take_all() {
        std::string all;
        for (std::string_view bytes; !(bytes = writer.take()).empty();) all += bytes;
        return all;
    }
    /// False: the reader has refused them.
    bool feed(std::string_view bytes) {
        const auto note = [this](std::string_view frame) {
            return arrived.emplace_back(frame), true;
        };
        while (!bytes.empty()) {
            const std::span<char> room = reader.room();
            const std::size_t few = 1 + random.index(std::min<std::size_t>(room.size(), 20));
            const std::size_t count = bytes.copy(room.data(), random.one_in(2) ? room.size() : few);
            bytes.remove_prefix(count);
            if (!reader.on_arrived(count, note)) return false;
        }
        return true;
    }

    Random random;
    FrameWriter writer;
    FrameReader reader;
    Texts arrived;
};

void add_later(FrameWriter& writer, std::size_t size, int& calls) {
    writer.add_later([size, &calls](std::string& out) { ++calls, out.append(size, 'x'); }, size);
}

}  // namespace

TEST_CASE("frames_arrive_whole_and_in_order") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        Link link(seed);
        Texts sent;
        const std::size_t sizes[] = {
            1,      70'000, part_max - 1, part_max, part_max + 1, 2 * part_max, 2 * part_max + 1,
            3 << 20};
        for (char letter = 'a'; letter < 'i'; ++letter) {
            std::string& frame =
                sent.emplace_back(sizes[link.random.index(std::size(sizes))], letter);
            for (std::size_t at = 0; at < frame.size(); at += 1 + link.random.index(999))
                frame[at] = static_cast<char>(link.random.below(26) + 'A');
            link.writer.add_later([frame](std::string& out) { out += frame; },
                                  frame.size() - link.random.below(2));
        }
        std::size_t beats = 0;
        for (std::string_view bytes; !(bytes = link.writer.take()).empty();) {
            REQUIRE(link.feed(bytes));
            if (!link.writer.has_later()) continue;
            link.writer.add([](std::string& out) { out += "beat"; });
            ++beats;
        }
        CHECK(std::erase(link.arrived, "beat") == beats);
        CHECK((link.arrived == sent));
        CHECK(link.writer.queued() == 0);
    }
}

TEST_CASE("parts_of_two_frames_never_mix") {
    Link link;
    Texts sent;
    auto add_later = [&](std::size_t size, std::size_t estimate) {
        const std::string& frame = sent.emplace_back(size, static_cast<char>('a' + sent.size()));
        link.writer.add_later([frame](std::string& out) { out += frame; }, estimate);
    };
    SUBCASE("the first is smaller than its estimate") {
        add_later(part_max / 2, part_max + 1);
        add_later(part_max + 9, part_max + 9);
    }
    SUBCASE("other frames take the turn before its last part") {
        add_later(part_max + 9, part_max + 9);
        add_later(part_max + 9, part_max + 9);
        REQUIRE(link.feed(link.writer.take()));
        const std::string& other = *sent.emplace(sent.begin(), part_max, 'x');
        link.writer.add([&](std::string& out) { out += other; });
    }
    REQUIRE(link.feed(link.take_all()));
    CHECK((link.arrived == sent));
}

TEST_CASE("frames_beyond_the_limit_are_refused") {
    for (bool in_parts : {false, true}) {
        Link link;
        link.reader.set_frame_max(1 << 20);
        auto write = [](std::string& out) { out.append((1 << 20) + 1, 'x'); };
        in_parts ? link.writer.add_later(write, 1 << 20) : link.writer.add(write);
        CHECK(!link.feed(link.take_all()));
        CHECK(link.arrived.empty());
    }
}

TEST_CASE("frames_go_on_after_a_large_frame_that_was_not_cut_into_parts") {
    Link link;
    const Texts sent{"first", std::string(3 << 20, 'a'), "last"};
    for (const std::string& frame : sent) link.writer.add([&](std::string& out) { out += frame; });
    REQUIRE(link.feed(link.writer.take()));
    CHECK((link.arrived == sent));
    CHECK(link.reader.is_empty());
}

TEST_CASE("frames_that_wait_are_encoded_only_in_their_turn") {
    FrameWriter writer;
    int calls = 0;
    add_later(writer, part_max, calls);
    CHECK(!writer.has_large());
    add_later(writer, part_max + 1, calls);
    add_later(writer, part_max, calls);
    CHECK(writer.has_large());
    CHECK(writer.queued() == 3 * part_max + 1);
    CHECK(calls == 0);
    CHECK(writer.take().size() == 4 + part_max);
    CHECK(calls == 1);
    CHECK(writer.take().size() < part_max + 100);
    CHECK(calls == 2);
    CHECK(writer.has_large());
    writer.take();
    CHECK(calls == 3);
    CHECK(!writer.has_large());
    CHECK(writer.take().empty());
    CHECK(writer.queued() == 0);
}

TEST_CASE("frames_take_turns_with_the_parts_of_a_large_one") {
    FrameWriter writer;
    int calls = 0;
    add_later(writer, 4 * part_max, calls);
    std::string turns;
    for (int i = 0; i < 6; ++i) {
        writer.add([](std::string& out) { out += "beat"; });
        turns += writer.take().size() > part_max ? 'P' : 'b';
    }
    CHECK(turns == "bPbPbP");
}

TEST_CASE("frames_get_memory_for_what_arrives_and_not_for_what_they_claim") {
    for (const std::string& beginning :
         {std::string("ordinary frame"), std::string(part_magic) + '\0' + "bytes"}) {
        FrameReader reader;
        reader.set_frame_max(64 << 20);
        std::string bytes = "...." + beginning;
        write_length(bytes.data(), 60 << 20);
        CHECK(bytes.starts_with(std::string("\x03\xc0\0\0", 4)));
        CHECK(reader.is_empty());
        bytes.copy(reader.room().data(), bytes.size());
        CHECK(reader.on_arrived(bytes.size(), [](std::string_view) { return false; }));
        CHECK(!reader.is_empty());
        CHECK(reader.room().size() <= part_max);
    }
}

TEST_CASE("frames_of_whole_parts_arrive") {
    Link link;
    int calls = 0;
    add_later(link.writer, 2 * part_max, calls);
    const std::string bytes = link.take_all();
    CHECK(bytes.size() == 2 * (part_head_size + part_max));
    REQUIRE(link.feed(bytes));
    CHECK((link.arrived == Texts{std::string(2 * part_max, 'x')}));
}
