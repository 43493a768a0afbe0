// Values that are written and read in blocks. The tests cover the ends of blocks, of structs and of
// the input, and the standard streams on top of StreamWriter and StreamReader.
#include "little_raft/node/codec/streams.hpp"

#include <doctest/doctest.h>

#include <map>

#include "little_raft/node/codec/codec.hpp"
#include "little_raft/node/codec/iostreams.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using namespace std::string_literals;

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

struct Written {
    explicit Written(StreamLimits limits)
        : out(
              [this](std::uint64_t at, std::string_view piece) {
                  bytes.resize(std::max<std::size_t>(bytes.size(), at + piece.size()));
                  bytes.replace(at, piece.size(), piece);
                  ++writes;
                  largest = std::max(largest, piece.size());
              },
              limits) {}

    std::string bytes;
    int writes = 0;
    std::size_t largest = 0;  ///< Of the pieces.
    StreamWriter out;
};

/// Remembers the largest piece that went through it.
struct Medium {
    std::string bytes;
    std::size_t largest = 0;

    template <class T>
    void write(const T& value, StreamLimits limits) {
        Written written(limits);
        codec::put(written.out, value, 0);
        written.out.flush();
        bytes = written.bytes;
        largest = written.largest;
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

const std::string huge(huge_struct_begin);

void take_nothing(StreamReader&) {}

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
        medium.write(depot, {64, huge_from});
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
    }
}

TEST_CASE("streams_refuse_what_is_cut_short") {
    Depot depot;
    depot.first.rows = {{1, {"one", {1}}}, {2, {"two", {2, 300}}}};
    for (const std::uint64_t huge_from : {0U, 12U, 1000U}) {
        Medium whole;
        whole.write(depot, {8, huge_from});
        for (std::size_t size = 0; size < whole.bytes.size(); ++size) {
            Depot read;
            CHECK(!Medium{whole.bytes.substr(0, size)}.read(read, 8));
        }
    }
    Medium endless;
    for (int i = 0; i < 100'000; ++i) endless.bytes += huge_struct_begin;
    struct Empty {
    } empty;
    CHECK(!endless.read(empty, 4096));
}

TEST_CASE("stream_writer_holds_less_than_a_block") {
    const std::function<void(StreamWriter&)> steps[] = {
        [](StreamWriter& out) { out.number(1); }, [](StreamWriter& out) { out.raw("x"); },
        [](StreamWriter& out) { out.bytes("x"); }, [](StreamWriter& out) { out.nested([] {}); },
        [](StreamWriter& out) { out.raw(std::string(19, 'x')); }};
    for (const auto& step : steps) {
        Written written({.block_bytes = 8});
        for (int count = 0; count < 20; ++count) {
            step(written.out);
            CHECK(written.out.size() - written.bytes.size() < 8);
        }
        CHECK(written.writes <= static_cast<int>(written.out.size() / 8));
        written.out.flush();
        CHECK(written.bytes.size() == written.out.size());
        const int writes = written.writes;
        written.out.flush();
        CHECK(written.writes == writes);
    }
}

TEST_CASE("stream_writer_marks_a_struct_as_huge_from_its_limit_on") {
    const auto struct_of = [](const std::string& body, std::size_t block_bytes) {
        Written written({block_bytes, /*huge_from=*/4});
        written.out.number(7).nested([&] { written.out.raw(body); }).flush();
        return written.bytes;
    };
    CHECK(struct_of("abc", 100) == "\7\xc4\3abc");
    CHECK(struct_of("abc", 1) == "\7\xc6\0\0\0\3abc"s);
    CHECK(struct_of("abcd", 100) == "\7" + huge + "abcd\xc0");
    CHECK(struct_of("abcd", 1) == "\7" + huge + "abcd\xc0");
}

TEST_CASE("stream_reader_fails_for_good") {
    const std::pair<std::string, std::function<void(StreamReader&)>> wrongs[] = {
        {"\3", [](StreamReader& in) { in.number_below(3); }},
        {"\xc4\1a", [](StreamReader& in) { in.number(); }},
        {"\1", [](StreamReader& in) { in.bytes(); }},
        {"\xc4\2ab", [](StreamReader& in) { CHECK(in.bytes(1).empty()); }},
        {"\xc4\3", [](StreamReader& in) { CHECK(in.bytes().empty()); }},
        {"\xc4\1\xcc", [](StreamReader& in) { in.nested(take_nothing); }},
        {"\xc4\2\xc4\1", [](StreamReader& in) { in.nested(take_nothing); }},
        {"\xc4\0"s,
         [](StreamReader& in) { in.nested([](StreamReader& inner) { inner.number(); }); }},
        {huge + "\1", [](StreamReader& in) { in.nested(take_nothing); }}};
    for (const auto& [head, take] : wrongs) {
        const std::string bytes = head + "\5\5";
        StreamReader in(bytes);
        take(in);
        CHECK(in.failed());
        CHECK(!in.complete());
        CHECK(!in.has_more());
        CHECK(in.remaining() == 0);
        CHECK(in.number() == 0);
        CHECK(in.raw(1).empty());
    }
    StreamReader in("\2\xc4\2ab\5");
    CHECK(in.number_below(3) == 2);
    CHECK(in.bytes(2) == "ab");
    CHECK(in.offset() == 5);
    CHECK(in.remaining() == 1);
    CHECK(!in.complete());
    CHECK(in.number() == 5);
    CHECK(in.complete());
}

TEST_CASE("stream_reader_takes_the_end_of_a_huge_struct_only_within_one") {
    const std::string bytes = huge + "\xc4\1\1\2" + huge + "\3\xc0\xc0\4";
    StreamReader in(bytes);
    in.nested([](StreamReader& inner) {
        inner.nested(take_nothing);
        CHECK(inner.number() == 2);
    });
    CHECK(in.number() == 4);
    CHECK(in.complete());

    const std::string within_small = huge + "\xc4\1\xc0\xc0", behind = huge + "\xc0\xc0";
    StreamReader entering(within_small), skipping(behind);
    entering.nested([](StreamReader& inner) { inner.nested(take_nothing); });
    skipping.skip_rest();
    CHECK(entering.failed());
    CHECK(skipping.failed());
}

TEST_CASE("stream_reader_limits_the_depth_of_structs_but_not_their_number") {
    const auto skips = [](const std::string& bytes) {
        StreamReader in(bytes);
        in.skip_rest();
        return in.complete();
    };
    std::string deep, many;
    for (int depth = 0; depth < 256; ++depth) {
        deep = huge + deep + huge_struct_end;
        many += huge + huge_struct_end;
    }
    CHECK(skips(deep));
    CHECK(!skips(huge + deep + huge_struct_end));
    CHECK(skips(many + many));
}

TEST_CASE("stream_reader_reads_its_range_in_blocks_and_skips_without_reading") {
    const std::string bytes = "before" + std::string(40, '\1') + to_bytes(std::string(200, 'x'));
    std::size_t reads = 0, bytes_read = 0;
    StreamReader in(
        [&](std::uint64_t at, std::span<char> into) {
            REQUIRE(at >= 6);
            REQUIRE(at + into.size() <= bytes.size());
            ++reads;
            bytes_read += bytes.copy(into.data(), into.size(), at);
        },
        6, bytes.size(), /*block_bytes=*/32);
    CHECK(in.number() == 1);
    in.skip_rest();
    CHECK(in.complete());
    CHECK(reads == 2);
    CHECK(bytes_read == 64);
}

TEST_CASE("stream_of_a_save_passes_on_each_byte_and_each_failure") {
    std::string text;
    for (int count = 0; count < 40'000; ++count) text += static_cast<char>(count % 3 - 1);
    Written written({});
    write_as_ostream(written.out, [&](std::ostream& stream) { stream << text << 1234567; });
    written.out.flush();
    CHECK((written.bytes == text + "1234567"));

    std::string read;
    StreamReader in(written.bytes);
    read_as_istream(in, [&](std::istream& stream) {
        for (char next = 0; stream.get(next);) read += next;
    });
    CHECK((read == written.bytes));

    const auto give_up = [](std::ios& stream) { stream.setstate(std::ios::failbit); };
    const auto throw_own = [](std::ios&) { throw std::domain_error("of the user"); };
    CHECK_THROWS_WITH(write_as_ostream(written.out, give_up), doctest::Contains("failed state"));
    CHECK_THROWS_AS(write_as_ostream(written.out, throw_own), std::domain_error);
    CHECK_THROWS_AS(read_as_istream(in, throw_own), std::domain_error);
}

TEST_CASE("stream_of_a_save_ignores_the_locale_of_the_program") {
    struct Commas : std::numpunct<char> {
        char do_decimal_point() const override { return ','; }
    };
    Written written({});
    const std::locale before = std::locale::global({std::locale::classic(), new Commas});
    write_as_ostream(written.out, [](std::ostream& stream) { stream << 0.5; });
    std::locale::global(before);
    written.out.flush();
    CHECK(written.bytes == "0.5");
}

TEST_CASE("streams_report_a_failure_that_was_ignored") {
    StreamWriter out([](std::uint64_t, std::string_view) { throw std::range_error("full"); }, {8});
    const auto write_carelessly = [](std::ostream& stream) {
        stream.exceptions({});
        stream << std::string(100'000, 'x');
        stream.clear();
    };
    CHECK_THROWS_AS(write_as_ostream(out, write_carelessly), std::range_error);

    StreamReader in([](std::uint64_t, std::span<char>) { throw std::range_error("bad"); }, 0, 10);
    const auto read_carelessly = [](std::istream& stream) {
        stream.exceptions({});
        stream.get();
    };
    CHECK_THROWS_AS(read_as_istream(in, read_carelessly), std::range_error);
}

TEST_CASE("streams_report_a_load_that_stopped_halfway") {
    std::vector<double> loaded;
    const auto load = [&](std::string_view text) {
        StreamReader in(text);
        read_as_istream(in, [&](std::istream& stream) {
            loaded.clear();
            for (double number = 0; stream >> number;) loaded.push_back(number);
        });
    };
    load("1 2 3\n");
    CHECK(loaded.size() == 3);
    CHECK_THROWS_WITH(load("1 ? 3\n"), doctest::Contains("failed state"));
}

TEST_CASE("stream_of_a_load_reports_the_first_failure_of_the_disk") {
    int failures = 0;
    StreamReader in(
        [&](std::uint64_t, std::span<char>) { throw std::range_error(std::to_string(++failures)); },
        0, 1 << 20, /*block_bytes=*/8);
    const auto load = [](std::istream& stream) {
        CHECK_THROWS_AS(stream.get(), std::range_error);
        throw std::domain_error("of the user");
    };
    CHECK_THROWS_WITH(read_as_istream(in, load), "1");
}

TEST_CASE("stream_of_a_load_takes_back_64_characters_at_the_end_of_a_block") {
    std::string text(16 << 10, 'a');
    text.replace(text.size() - 64, 1, "b") += "c";
    StreamReader in(text);
    read_as_istream(in, [&](std::istream& stream) {
        CHECK(stream.ignore(16 << 10).peek() == 'c');
        for (int count = 0; count < 64; ++count) stream.unget();
        CHECK(stream.get() == 'b');
    });
}

TEST_CASE("streams_take_characters_back_across_blocks") {
    std::string text, read;
    while (text.size() < 100'000) text += std::to_string(text.size());
    StreamReader in(text);
    read_as_istream(in, [&](std::istream& stream) {
        for (char next = 0; stream.get(next); read += next)
            if (stream.peek() != EOF) stream.unget().get(next);
    });
    CHECK(read == text);
}
