// The very small tools in util/ that only compute.
#include <doctest/doctest.h>

#include <array>

#include "little_raft/node/domain/program_versions.hpp"
#include "little_raft/node/util/address.hpp"
#include "little_raft/node/util/allocator.hpp"
#include "little_raft/node/util/logger.hpp"
#include "little_raft/node/util/mailbox.hpp"
#include "little_raft/node/util/printable.hpp"
#include "little_raft/node/util/progress.hpp"
#include "little_raft/node/util/unique_function.hpp"

using namespace little_raft;
using namespace std::chrono_literals;
using node::detail::ProgramVersions;
using Words = std::vector<std::string>;

TEST_CASE("address_is_a_harmless_host_and_a_port") {
    for (const std::string& text : Words{"a:1", "azAZ09.-_:65535", "[::1]:2", "[fe80::1%eth0]:2",
                                         std::string(255, 'h') + ":1"})
        CHECK(node::Address::parse(text).value().text() == text);
    for (const std::string& text :
         Words{"",      "1",     ":1",    "a:",      "a:0",
               "a:01",  "a:+1",  "a:1 ",  "a:65536", "[]:1",
               "[ab:1", "ab]:1", "a:b:1", "a b:1",   "a\n:1",
               "a/:1",  "a@:1",  "a`:1",  "a{:1",    std::string(256, 'h') + ":1"})
        CHECK_MESSAGE(!node::Address::parse(text), text);
    CHECK(node::detail::to_positive("9223372036854775807").has_value());
    CHECK(!node::detail::to_positive("9223372036854775808"));
    CHECK(!node::detail::to_positive("18446744073709551617"));
}

TEST_CASE("printable_text_is_short_and_has_no_control_characters") {
    CHECK(node::detail::printable("\x1f ~\x7f\\\xff") == R"(\x1f ~\x7f\x5c\xff)");
    CHECK(node::detail::printable("a\nbc", 3) == R"(a\x0ab)");
    const std::string longest_cluster_name(255, 'a');
    CHECK(node::detail::printable(longest_cluster_name) == longest_cluster_name);
    CHECK(node::detail::printable(std::string(100'000, 'a')).size() < 1000);
}

TEST_CASE("unique_function_owns_its_captures_once") {
    using Function = node::detail::UniqueFunction<void(int)>;
    const auto sum = std::make_shared<int>(0);
    {
        // The captures are const, so a move copies them, and each copy must be destroyed.
        Function small = [sum](int more) { *sum += more; };
        Function large = [sum, factors = std::array<int, 100>{10}](int more) {
            *sum += factors[0] * more;
        };
        Function moved = std::move(small);
        CHECK(moved);
        CHECK(!small);  // NOLINT(bugprone-use-after-move)
        CHECK(sum.use_count() == 3);
        moved(1);
        Function& same = moved;
        moved = std::move(same);
        moved(2);
        moved = std::move(large);
        CHECK(!large);  // NOLINT(bugprone-use-after-move)
        CHECK(sum.use_count() == 2);
        moved(3);
        CHECK(*sum == 33);
    }
    CHECK(sum.use_count() == 1);
}

TEST_CASE("mailbox_that_is_closed_keeps_what_it_has_and_leaves_other_items_alone") {
    node::Mailbox<std::unique_ptr<int>> mailbox([] {});
    mailbox.put(std::make_unique<int>(1));
    mailbox.close();
    auto late = std::make_unique<int>(2);
    CHECK(!mailbox.put(std::move(late)));
    CHECK((late != nullptr));
    CHECK(mailbox.take().size() == 1);
}

TEST_CASE("progress_counts_once_and_ends_a_cancelled_job") {
    node::detail::JobProgress progress;
    const node::detail::OnBytes count = progress.counter(), only_cancel = progress.canceller();
    count(3);
    only_cancel(5);
    count(4);
    CHECK(progress.bytes.load() == 7);
    progress.is_cancelled = true;
    CHECK_THROWS(count(1));
    CHECK_THROWS(only_cancel(1));
}

TEST_CASE("progress_is_logged_every_five_seconds") {
    std::vector<std::string> lines;
    const node::detail::Logger log{
        [&](const node::Event& event) { lines.emplace_back(event.text); }};
    const Time began(1h);
    node::detail::ProgressLog known("loads", 90'000'000, began), unknown("saves", 0, began);
    std::uint64_t bytes = 0;
    for (const Duration later : {4999ms, 5000ms, 9999ms, 20'000ms, 24'999ms})
        known.on_progress(bytes += 1'000'000, began + later, log);
    unknown.on_progress(bytes, began + 5s, log);
    CHECK(lines == std::vector<std::string>{"loads: 2 MB of 90 MB", "loads: 4 MB of 90 MB",
                                            "saves: 5 MB so far"});
}

TEST_CASE("load_of_a_large_state_reports_all_bytes_while_it_returns_free_memory") {
    std::uint64_t reported = 0;
    auto on_bytes =
        node::detail::returning_free_memory([&](std::uint64_t count) { reported += count; });
    for (int megabytes = 0; megabytes < 40; ++megabytes) on_bytes(1 << 20);
    CHECK(reported == 40 << 20);
}

TEST_CASE("program_fits_the_versions_from_its_minimum_to_its_maximum") {
    const ProgramVersions program{2, 4};
    for (std::uint64_t version = 1; version <= 5; ++version) {
        CAPTURE(version);
        const bool has = version >= 2 && version <= 4;
        CHECK(program.has(version) == has);
        CHECK(ProgramVersions{2, 4, version}.limit() == std::min<std::uint64_t>(version, 4));
        CHECK(node::detail::explain_misfit({program, 0}, {{}, version}, "it").empty() == has);
        // A replica that knows its cluster may be ahead of the other one.
        CHECK(node::detail::explain_misfit({program, 2}, {{}, version}, "it").empty() ==
              (version <= 4));
    }
    CHECK(program.limit() == 4);
    CHECK(node::detail::explain_misfit({program, 0}, {{}, 0}, "it").empty());
    const auto advice = [&](std::uint64_t version) {
        return node::detail::explain_missing_version(program, version, "the data");
    };
    CHECK(advice(5).find("node_version 5 or later") != std::string::npos);
    CHECK(advice(1).find("node_version_min 1 or lower until version 2") != std::string::npos);
}

TEST_CASE("event_line_begins_with_the_time_in_utc") {
    using namespace std::chrono;
    const auto before = floor<milliseconds>(system_clock::now());
    const std::string line = node::detail::event_line({node::Event::warning, "text"});
    const auto after = system_clock::now();
    std::tm parts{};
    const char* rest = ::strptime(line.c_str(), "%Y-%m-%dT%H:%M:%S.", &parts);
    REQUIRE(rest == line.c_str() + 20);
    CHECK(line.substr(23) == "Z warning text\n");
    const auto time = system_clock::from_time_t(::timegm(&parts)) + milliseconds(std::stoi(rest));
    CHECK((before <= time && time <= after));
}
