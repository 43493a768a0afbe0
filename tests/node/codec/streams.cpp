// Values that are written and read in blocks.
//
// Group: node
#include <map>

#include "little_raft/node/codec/codec.hpp"
#include "little_raft/node/codec/iostreams.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft::node;
using detail::StreamLimits, detail::StreamReader, detail::StreamWriter;

struct Row {
    std::string text;
    std::vector<int> numbers;
    bool operator==(const Row&) const = default;
};
struct Shelf {
    std::map<int, Row> rows;
    std::optional<Row> spare;
    bool operator==(const Shelf&) const = default;
};
struct Depot {
    Shelf first;
    int count = 0;
    Shelf second = {};
    bool operator==(const Depot&) const = default;
};

Depot make_depot() {
    Depot depot{{}, -7};
    for (int i = 0; i < 40; ++i)
        (i % 2 ? depot.first : depot.second).rows[i] = {
            std::string(static_cast<std::size_t>(i * i), '\xc0'), {i, 1 << 20}};
    depot.second.spare = {"spare", {}};
    return depot;
}

/// Remembers the largest piece that went through it.
struct Medium {
    std::string bytes;
    std::size_t largest = 0;

    template <class T>
    void write(const T& value, StreamLimits limits) {
        StreamWriter out(
            [this](std::uint64_t at, std::string_view piece) {
                largest = std::max(largest, piece.size());
                bytes.replace(at, piece.size(), piece);
            },
            limits);
        codec::put(out, value, 0);
        out.flush();
    }
    template <class T>
    bool read(T& value, std::size_t block_bytes) {
        StreamReader in(
            [this](std::uint64_t at, std::span<char> into) {
                largest = std::max(largest, into.size());
                REQUIRE(bytes.copy(into.data(), into.size(), at) == into.size());
            },
            0, bytes.size(), block_bytes);
        codec::take(in, value, 0);
        return in.complete();
    }
};

}  // namespace

TEST_CASE("streams_keep_the_format") {
    const Depot depot = make_depot();
    Medium whole;
    whole.write(depot, {});
    CHECK(whole.bytes == to_bytes(depot));
    for (std::size_t block = 1; block < 300; block += 7) {
        Medium medium;
        medium.write(depot, {block});
        CHECK(medium.largest < 2 * block + 32);
        CHECK(from_bytes<Depot>(medium.bytes) == depot);
        Depot read;
        CHECK(medium.read(read, block));
        CHECK(read == depot);
        CHECK(medium.largest <= 39 * 39);
    }
}

TEST_CASE("streams_hold_huge_structs") {
    struct EarlierShelf {
        std::map<int, Row> rows;
    };
    struct EarlierDepot {
        EarlierShelf first;
        int count = 0;
    };
    struct LaterDepot {
        Shelf first;
        int count = 0;
        Shelf second;
        int added = 5;
    };
    const Depot depot = make_depot();
    for (const std::uint64_t huge_from : {0U, 100U, 5000U}) {
        Medium medium;
        medium.write(depot, {64, true, huge_from});
        CHECK(!from_bytes<Depot>(medium.bytes));
        Depot read;
        CHECK(medium.read(read, 16));
        CHECK(read == depot);
        EarlierDepot earlier;
        CHECK(medium.read(earlier, 16));
        CHECK(earlier.first.rows == depot.first.rows);
        CHECK(earlier.count == -7);
        LaterDepot later;
        CHECK(medium.read(later, 16));
        CHECK(later.second == depot.second);
        CHECK(later.added == 5);
        CHECK_THROWS_AS(Medium().write(depot, {64, false, huge_from}), std::length_error);
    }
}

TEST_CASE("streams_refuse_what_is_cut_short") {
    Depot depot;
    depot.first.rows = {{1, {"one", {1}}}, {2, {"two", {2, 300}}}};
    for (const std::uint64_t huge_from : {0U, 12U, 1000U}) {
        Medium whole;
        whole.write(depot, {8, true, huge_from});
        for (std::size_t size = 0; size < whole.bytes.size(); ++size) {
            Depot read;
            CHECK(!Medium{whole.bytes.substr(0, size)}.read(read, 8));
        }
    }
    Medium endless;
    for (int i = 0; i < 100'000; ++i) endless.bytes += detail::huge_struct_begin;
    struct Empty {
    } empty;
    CHECK(!endless.read(empty, 4096));
}

TEST_CASE("streams_report_a_failure_that_was_ignored") {
    StreamWriter out([](std::uint64_t, std::string_view) { throw std::range_error("full"); }, {8});
    const auto write_carelessly = [](std::ostream& stream) {
        stream.exceptions({});
        stream << std::string(100'000, 'x');
        stream.clear();
    };
    CHECK_THROWS_AS(detail::write_as_ostream(out, write_carelessly), std::range_error);

    StreamReader in([](std::uint64_t, std::span<char>) { throw std::range_error("bad"); }, 0, 10);
    const auto read_carelessly = [](std::istream& stream) {
        stream.exceptions({});
        stream.get();
    };
    CHECK_THROWS_AS(detail::read_as_istream(in, read_carelessly), std::range_error);
}

TEST_CASE("streams_report_a_load_that_stopped_halfway") {
    std::vector<double> loaded;
    const auto load = [&](std::string_view text) {
        StreamReader in(text);
        detail::read_as_istream(in, [&](std::istream& stream) {
            loaded.clear();
            for (double number = 0; stream >> number;) loaded.push_back(number);
        });
    };
    load("1 2 3\n");
    CHECK(loaded.size() == 3);
    CHECK_THROWS_WITH(load("1 ? 3\n"), doctest::Contains("failed state"));
}

TEST_CASE("streams_take_characters_back_across_blocks") {
    std::string text, read;
    while (text.size() < 100'000) text += std::to_string(text.size());
    StreamReader in(text);
    detail::read_as_istream(in, [&](std::istream& stream) {
        for (char next = 0; stream.get(next); read += next)
            if (stream.peek() != EOF) stream.unget().get(next);
    });
    CHECK(read == text);
}
