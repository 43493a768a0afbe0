// What check_node says of on-disk machines with mistakes.
#include <doctest/doctest.h>

#include <fstream>

#include "little_raft_node_testing.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::testing;
namespace fs = std::filesystem;

enum class Mistake {
    none,
    ignores_position,
    position_in_memory,
    position_in_second_write,
    repetition_throws,
    count_in_memory,
    open_adds_to_memory,
    checkpoint_without_flush,
    checkpoint_links_journal,
    checkpoint_has_link,
    refuses_torn_line,
    throws,
};

/// Its database is a journal of lines "+NUMBER" and "@POSITION". A write has one of each.
struct Sum {
    using NodeState = NodeStateOnDisk;
    using Command = int;

    void open(const fs::path& directory) {
        fs::create_directory(directory / "data");
        path = directory / "data/journal";
        if (mistake != Mistake::open_adds_to_memory) sum = 0;
        last.clear();
        count = 0;
        std::ifstream in(path);
        char kind = '@';
        for (std::string line; in >> kind >> line;) read_line(kind, line);
        is_torn = kind != '@';
        if (is_torn && mistake == Mistake::refuses_torn_line) throw std::runtime_error("torn");
        journal = std::make_shared<std::ofstream>(path, std::ios::app);
    }
    void read_line(char kind, const std::string& line) {
        if (kind == '+') sum += std::stoi(line);
        if (kind == '+' && mistake != Mistake::count_in_memory) ++count;
        if (kind == '@' && mistake != Mistake::position_in_memory) last = line;
    }
    std::string position() const { return last; }

    std::pair<int, int> apply(int more, const NodeApplyContext& context) {
        if (mistake == Mistake::throws && more == 7) throw std::runtime_error("seven");
        if (mistake == Mistake::repetition_throws && is_torn)
            throw std::runtime_error("not unique");
        if (mistake != Mistake::ignores_position) last = context.position();
        *journal << '+' << more << '\n';
        if (mistake == Mistake::position_in_second_write || mistake == Mistake::refuses_torn_line ||
            mistake == Mistake::repetition_throws)
            journal->flush();
        *journal << '@' << last << '\n';
        if (more % 4 != 0) journal->flush();
        return {sum += more, ++count};
    }

    void checkpoint(const fs::path& directory) const {
        if (mistake != Mistake::checkpoint_without_flush) journal->flush();
        fs::create_directories(directory / "data");
        if (mistake == Mistake::checkpoint_has_link) fs::create_symlink(path, directory / "more");
        if (mistake == Mistake::checkpoint_links_journal)
            fs::create_hard_link(path, directory / "data/journal");
        else
            fs::copy(path, directory / "data");
    }
    void close() { journal.reset(); }

    Mistake mistake = Mistake::none;
    fs::path path = {};
    std::shared_ptr<std::ofstream> journal = {};
    std::string last = {};
    int sum = 0, count = 0;
    bool is_torn = false;
};

/// It halves itself when it is large.
template <bool stores_position>
struct TimedSum : Sum {
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        return sum > 30 ? std::optional(std::chrono::system_clock::time_point()) : std::nullopt;
    }
    void on_timer(const NodeApplyContext& context) {
        if (!stores_position) mistake = Mistake::ignores_position;
        apply(-sum / 2, context);
        mistake = Mistake::none;
    }
};

struct SilentSum : Sum {
    void apply(int more, const NodeApplyContext& context) { Sum::apply(more, context); }
};

struct MisdeclaredSum : Sum {
    static bool node_file_never_changes(std::string_view name) { return name == "data/journal"; }
};

struct ComparedSum : SilentSum {
    bool operator==(const ComparedSum& other) const { return sum == other.sum; }
};

/// The functions that it returns should read only what it had when it returned them.
template <bool copies_late, bool hashes_late>
struct DeferringSum : SilentSum {
    auto checkpoint(const fs::path& directory) const {
        journal->flush();
        auto move_only_size = std::make_unique<std::uintmax_t>(fs::file_size(path));
        return [this, directory, size = std::move(move_only_size)](const NodeOnProgress&) {
            Sum::checkpoint(directory);
            if (!copies_late) fs::resize_file(directory / "data/journal", *size);
        };
    }
    NodeDigestWork node_digest() const {
        return [this, earlier = sum](const NodeOnProgress&) {
            return static_cast<std::uint64_t>(hashes_late ? sum : earlier);
        };
    }
};

/// It writes its file only when it closes, so a kill loses everything.
struct UnflushedSum {
    using NodeState = NodeStateOnDisk;
    using Command = int;

    void open(const fs::path& directory) {
        *this = {.home = directory};
        std::ifstream(home / "sum") >> sum >> last;
    }
    int apply(int more, const NodeApplyContext& context) {
        last = context.position();
        return sum += more;
    }
    std::string position() const { return last; }
    void checkpoint(const fs::path& directory) const {
        fs::create_directory(directory);
        std::ofstream(directory / "sum") << sum << ' ' << last;
    }
    void close() const { checkpoint(home); }

    fs::path home = {};
    int sum = 0;
    std::string last = {};
};

struct SumInMemory {
    using Command = int;
    void apply(int more) { sum += static_cast<std::uint64_t>(more); }
    auto node_digest() const {
        return [this, earlier = sum](const NodeOnProgress&) { return hashes_late ? sum : earlier; };
    }
    bool hashes_late = false;
    std::uint64_t sum = 0;
};

int draw_number(Random& random) { return 1 + static_cast<int>(random.below(20)); }

template <class M = Sum>
void require_report(Mistake mistake, const std::string& cause) {
    M machine;
    machine.mistake = mistake;
    const NodeCheck check =
        check_node(draw_number, {.shrink_time = std::chrono::milliseconds(200)}, machine);
    CHECK_FALSE(check.passed);
    CHECK_MESSAGE(check.text.find(cause) != check.text.npos, check.text);
}

}  // namespace

TEST_CASE("passes_a_correct_database") {
    const NodeCheck check = check_node<TimedSum<true>>(draw_number, {.rounds = 20});
    CHECK_MESSAGE(check.passed, check.text);
}

TEST_CASE("finds_a_position_that_is_not_stored") {
    require_report(Mistake::ignores_position, "because the position is not stored.");
    require_report<TimedSum<false>>(Mistake::none, "the next timer");
    require_report(Mistake::position_in_memory, "because the position is not stored.");
}

TEST_CASE("finds_what_a_kill_breaks") {
    require_report(Mistake::position_in_second_write, "is not stored atomically");
    require_report(Mistake::repetition_throws, "is not stored atomically");
    require_report(Mistake::refuses_torn_line, "cannot be opened after");
}

TEST_CASE("finds_state_outside_the_database") {
    require_report(Mistake::count_in_memory, "part of the state exists only in memory");
    require_report(Mistake::open_adds_to_memory, "in memory across close() and open()");
}

TEST_CASE("finds_wrong_checkpoints") {
    require_report(Mistake::checkpoint_without_flush, "a checkpoint is missing writes");
    require_report(Mistake::checkpoint_links_journal, "a checkpoint changes after it was taken");
    require_report(Mistake::checkpoint_has_link, "more is not a regular file");
    require_report<MisdeclaredSum>(Mistake::none, "later writes to data/journal");
}

TEST_CASE("runs_returned_functions_after_later_commands") {
    const NodeCheck check = check_node<DeferringSum<false, false>>(draw_number, {.rounds = 5});
    CHECK_MESSAGE(check.passed, check.text);
    require_report<DeferringSum<true, false>>(Mistake::none, "checkpoint() returns sees later");
    require_report<DeferringSum<false, true>>(Mistake::none, "node_digest() returns sees later");
    require_report<DeferringSum<false, false>>(Mistake::open_adds_to_memory, "node_digest() says");
}

TEST_CASE("runs_the_digest_of_a_state_in_memory_after_later_commands") {
    const NodeCheck right = check_node<SumInMemory>(draw_number, {.schedules = 1});
    CHECK_MESSAGE(right.passed, right.text);
    const NodeCheck wrong = check_node(draw_number, {}, SumInMemory{.hashes_late = true});
    CHECK_MESSAGE(wrong.text.find("returns sees later") != wrong.text.npos, wrong.text);
}

TEST_CASE("fails_if_all_killed_databases_are_empty") {
    const NodeCheck check = check_node<UnflushedSum>(draw_number, {.rounds = 2});
    CHECK_FALSE(check.passed);
    CHECK_MESSAGE(check.text.starts_with("All databases were empty"), check.text);
}

TEST_CASE("finds_a_database_that_throws") { require_report(Mistake::throws, "seven"); }

TEST_CASE("databases_without_answers") {
    require_report<SilentSum>(Mistake::none, "cannot be compared");
    require_report<ComparedSum>(Mistake::open_adds_to_memory, "operator== says");
}
