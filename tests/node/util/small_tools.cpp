// The tools in util/ that only compute, and what service_of makes of a machine's failures.
#include <doctest/doctest.h>

#include <array>

#include "little_raft/node/api/erased_machine.hpp"
#include "little_raft/node/util/crypto.hpp"
#include "little_raft/node/util/mailbox.hpp"
#include "little_raft/node/util/printable.hpp"
#include "little_raft/node/util/progress.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;
using node::detail::ProgramVersions;

struct InMemory {};
struct OnDisk {
    using NodeState = NodeStateOnDisk;
};

}  // namespace

TEST_CASE("crypto_agrees_with_the_published_examples") {
    // RFC 4231, case 2. An empty key must not stand for the one before it.
    CHECK(node::to_hex(node::hmac("Jefe", "what do ya want for nothing?")) ==
          "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    CHECK(node::to_hex(node::hmac("", "")) ==
          "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad");
    CHECK(node::to_hex(node::sha256({"a", "", "bc"})) ==
          "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    CHECK(node::equals_secret("abc", "abc"));
    for (const char* other : {"", "ab", "abcd", "xbc", "abx"}) {
        CHECK(!node::equals_secret("abc", other));
        CHECK(!node::equals_secret(other, "abc"));
    }
}

TEST_CASE("random_numbers_use_all_their_bits") {
    std::uint64_t ever_set = 0, always_set = UINT64_MAX;
    for (int i = 0; i < 200; ++i) {
        const std::uint64_t number = node::random_number();
        ever_set |= number;
        always_set &= number;
    }
    CHECK(ever_set == UINT64_MAX);
    CHECK(always_set == 0);
}

TEST_CASE("printable_text_is_short_and_has_no_control_characters") {
    CHECK(node::printable("\x1f ~\x7f\\\xff") == R"(\x1f ~\x7f\x5c\xff)");
    CHECK(node::printable("a\nbc", 3) == R"(a\x0ab)");
    CHECK(node::printable(std::string(256, 'a')).size() == 255);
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
    const node::Logger log{[&](const node::Event& event) { lines.emplace_back(event.text); }};
    const Time began(1h);
    node::detail::ProgressLog known("loads", 90'000'000, began), unknown("saves", 0, began);
    std::uint64_t bytes = 0;
    for (const Duration later : {4999ms, 5000ms, 9999ms, 20'000ms, 24'999ms})
        known.note(bytes += 1'000'000, began + later, log);
    unknown.note(bytes, began + 5s, log);
    CHECK(lines == std::vector<std::string>{"loads: 2 MB of 90 MB", "loads: 4 MB of 90 MB",
                                            "saves: 5 MB so far"});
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
    CHECK(advice(1).find("node_version_min 1 or lower, until version 2") != std::string::npos);
}

TEST_CASE("exception_of_apply_is_an_answer_unless_its_cause_is_local") {
    using Change = std::function<int()>;
    const auto in_memory = [](const Change& change) {
        return node::detail::answer_of<InMemory>(change);
    };
    const auto on_disk = [](const Change& change) {
        return node::detail::answer_of<OnDisk>(change);
    };
    const Change ordinary = []() -> int { throw std::range_error("why"); };
    const Change foreign = []() -> int { throw 7; };
    CHECK(in_memory(ordinary).threw);
    CHECK(in_memory(ordinary).bytes == "why");
    CHECK(in_memory(foreign).threw);
    CHECK_THROWS_AS(in_memory([]() -> int { throw std::bad_alloc(); }), std::bad_alloc);
    CHECK_THROWS_AS(in_memory([]() -> int { throw ReplicaFault("why"); }), ReplicaFault);
    CHECK_THROWS_AS(on_disk(ordinary), std::range_error);
    CHECK_THROWS_AS(on_disk(foreign), ReplicaFault);

    const node::Answer one = on_disk([] { return 1; }), two = on_disk([] { return 2; });
    CHECK(!one.threw);
    CHECK(one.bytes == node::to_bytes(1));
    CHECK(one.digest != two.digest);
}
