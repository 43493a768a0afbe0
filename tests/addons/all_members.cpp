// The snapshots of a state machine whose SnapshotData is AllMembers, between versions of a program.
// all_members_cluster.cpp runs such machines in a cluster.
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "random_values.hpp"

namespace {

using namespace little_raft;
using namespace std::literals;
using doctest::Contains;

/// A machine whose state is one member.
template <class State, class Result = int>
struct Holder {
    using Transition = int;
    using SnapshotData = AllMembers;
    Result apply_transition(int) { return result; }
    static inline Result result = {};
    State state = {};
};

template <class State>
std::string snapshot_of(const State& state) {
    AnsweringMachine<Holder<State>> machine;
    machine.state = state;
    return machine.create_snapshot({}, {});
}

/// Returns the fault, which is empty if the machine has taken the snapshot.
std::string restore(auto& machine, const std::string& snapshot) {
    machine.set_snapshot({{}, snapshot});
    return std::string(machine.get_raft_fault().value_or(""));
}

template <class State>
State restored(const std::string& snapshot) {
    AnsweringMachine<Holder<State>> machine;
    CHECK(restore(machine, snapshot) == "");
    return machine.state;
}

template <class State>
doctest::String fault_of(const std::string& snapshot) {
    AnsweringMachine<Holder<State>> machine;
    return restore(machine, snapshot).c_str();
}

/// Has a format of its own, whose length only its fields() can find.
struct Line {
    std::string text;
    bool operator==(const Line&) const = default;
};
void fields(Writer& bytes, Line& line) { bytes.bytes += line.text + '\n'; }
void fields(Reader& bytes, Line& line) {
    line.text.clear();
    for (char letter = 0; bytes(letter), bytes.good && letter != '\n';) line.text += letter;
}

namespace first {
enum class Kind : std::uint8_t { fixed, dynamic };
struct Lease {
    std::uint32_t address = 0;
    std::int64_t expires = 0;
    bool operator==(const Lease&) const = default;
};
struct Pool {
    std::string name;
    std::vector<Pool> children;
    bool operator==(const Pool&) const = default;
};
struct State {
    std::map<std::string, Lease> leases;
    std::vector<Kind> kinds;
    std::optional<Lease> last;
    std::array<Lease, 2> reserved;
    std::variant<bool, Lease> choice;
    std::deque<Pool> pools;
    std::chrono::seconds grace = {};
    bool operator==(const State&) const = default;
};
}  // namespace first

namespace second {
enum class Kind : std::uint8_t { fixed, dynamic, shared };
struct Lease {
    std::uint32_t address = 0;
    std::int64_t expires = 0;
    std::string owner = "nobody";
    std::uint16_t renewals = 0;
};
struct Pool {
    std::string name;
    std::vector<Pool> children;
    std::optional<int> limit;
};
struct State {
    std::map<std::string, Lease> leases;
    std::vector<Kind> kinds;
    std::optional<Lease> last;
    std::array<Lease, 2> reserved;
    std::variant<bool, Lease, double> choice;
    std::deque<Pool> pools;
    std::chrono::seconds grace = {};
    std::map<int, Lease> banned;
    Line motto = {"hello"};
};

/// Uses one of the things that the first version does not have.
void use_new_part(testing::Random& random, State& state) {
    switch (random.below(8)) {
        case 0:
            return void(state.leases["new"].owner = "nobody else");
        case 1:
            return state.kinds.push_back(Kind::shared);
        case 2:
            return void(state.last.emplace().renewals = 256);
        case 3:
            return void(state.reserved[1].owner.clear());
        case 4:
            return void(state.choice = 0.5);
        case 5:
            return void(state.pools.emplace_back().children.emplace_back().limit = 0);
        case 6:
            return void(state.banned[0]);
        default:
            return void(state.motto.text += '!');
    }
}
}  // namespace second

struct ReorderedLease {
    std::int64_t expires = 0;
    std::uint32_t address = 0;
};
struct LeaseWithInsertion {
    std::uint32_t address = 0;
    std::int64_t begins = 0, expires = 0;
};
struct NarrowLease {
    std::uint32_t address = 0;
    std::int32_t expires = 0;
};
struct RenamedLease {
    std::uint32_t host = 0;
    std::int64_t until = 0;
};
enum class Sparse { low = 0, high = 2 };
enum class Dense { low, middle, high };
enum class Code : std::int16_t { ok = 200, missing = 404 };
enum class MoreCodes : std::int16_t { unset = -1, ok = 200, created = 201, missing = 404 };

struct Stats {
    int sales = 0;
};
struct MoreStats {
    int sales = 0, refunds = 0;
};
template <class Inner>
class Account {
 public:
    friend void fields(auto& bytes, Account& account) { bytes(account.stats_, account.balance_); }

 private:
    Inner stats_;
    int balance_ = 0;
};

/// What it lists depends on its value.
struct Discount {
    Discount() {}
    bool applies = false;
    int percent = 0;
    friend void fields(auto& bytes, Discount& discount) {
        bytes(discount.applies);
        discount.applies ? bytes(discount.percent) : bytes(bytes.omit(discount.percent));
    }
};
struct Shop {
    using Transition = int;
    using SnapshotData = AllMembers;
    void apply_transition(int) {}
    int limit = 0;
    Discount discount = {};
};

enum class KindWithInsertion : std::uint8_t { fixed, shared, dynamic };

/// A class with a local member, an index that it rebuilds, and an argument.
class Library {
 public:
    using Transition = std::string;
    using SnapshotData = AllMembers;

    explicit Library(std::string log_path) : log_path_(std::move(log_path)) {}
    void apply_transition(const std::string& book) { books_.push_back(book), ++count_; }
    std::string text() const { return log_path_ + ": " + std::to_string(count_); }
    std::optional<std::string_view> get_raft_fault() const {
        return count_ > 2 ? std::optional("too many books"sv) : std::nullopt;
    }

    template <class Bytes>
    friend void fields(Bytes& bytes, Library& library) {
        bytes(library.books_);
        bytes(bytes.omit(library.log_path_), bytes.omit(library.count_));
        if constexpr (std::is_same_v<Bytes, Reader>) library.count_ = library.books_.size();
    }

 private:
    std::string log_path_;
    std::vector<std::string> books_;
    std::size_t count_ = 0;
};

struct Limited {
    using Transition = int;
    using SnapshotData = AllMembers;
    void apply_transition(int) {}
    int state = 0;
    int limit = 0;
};

/// Stands for a replica that waits once, and then halts.
struct WakingReplica {
    const Status& status() const { return shown; }
    void start(auto wait_until) { wake(), wait_until(never); }
    void request_snapshot(const char*) { ++requests; }
    friend WakingReplica& raft_core_for_machine(WakingReplica& replica) { return replica; }

    std::function<void()> wake;
    Status shown = {};
    int requests = 0;
};

/// Applies the request {1, 1}, which is a retry if the machine has restored a session.
template <class Result>
std::optional<Result> request(ExactlyOnceMachine<Holder<int, Result>>& machine) {
    std::optional<Result> result;
    machine.open_session(1s, {});
    machine.submit({{1}, 1}, 0, 1s, [&](RaftCallStatus, const Result* given) {
        if (given) result = *given;
    });
    for (const auto& call : machine.get_pending_transitions()) machine.apply_transition(call);
    return result;
}

template <class Result>
std::string snapshot_with_result(const Result& result) {
    ExactlyOnceMachine<Holder<int, Result>> machine;
    machine.machine().result = result;
    REQUIRE(request(machine).has_value());
    machine.machine().result = {};
    return machine.create_snapshot({}, {});
}

}  // namespace

TEST_CASE("a state survives an upgrade and a rollback until it uses something new") {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        CAPTURE(seed);
        testing::Random random(seed);
        first::State old;
        random_values::fill(random, old);
        CHECK(restored<first::State>(snapshot_of(old)) == old);

        auto upgraded = restored<second::State>(snapshot_of(old));
        CHECK(upgraded.reserved[1].expires == old.reserved[1].expires);
        CHECK(upgraded.reserved[1].owner == "nobody");
        CHECK(upgraded.motto.text == "hello");
        CHECK(restored<first::State>(snapshot_of(upgraded)) == old);

        second::use_new_part(random, upgraded);
        const std::string snapshot = snapshot_of(upgraded);
        CHECK(encode(restored<second::State>(snapshot)) == encode(upgraded));
        AnsweringMachine<Holder<first::State>> machine;
        CHECK(restore(machine, snapshot).ends_with("needs the newer binary"));
        CHECK(machine.state == first::State{});
    }
}

TEST_CASE("the fault names the member that an older program does not have") {
    const std::map<int, second::Lease> leases{{1, {.renewals = 1}}};
    CHECK(fault_of<std::map<int, first::Lease>>(snapshot_of(leases)) == Contains("'renewals'"));
}

TEST_CASE("a change that would misread the state is a fault, wherever it is") {
    const first::Lease lease{7, 5000};
    CHECK(fault_of<ReorderedLease>(snapshot_of(lease)) == Contains("'state.address' has moved"));
    const std::string listed = snapshot_of(std::vector{lease});
    CHECK(fault_of<std::vector<ReorderedLease>>(listed) == Contains("'address' has moved"));
    CHECK(fault_of<std::vector<LeaseWithInsertion>>(listed) == Contains("'expires' has moved"));
    CHECK(fault_of<std::vector<NarrowLease>>(listed) == Contains("was int64, and is now int32"));
    CHECK(fault_of<std::optional<first::Lease>>(listed) == Contains("is now optional"));
    CHECK(restored<std::vector<RenamedLease>>(listed).at(0).until == 5000);

    CHECK(fault_of<KindWithInsertion>(snapshot_of(first::Kind::dynamic)) == Contains("has moved"));
    CHECK(fault_of<std::variant<char, int>>(snapshot_of(std::variant<int>())) ==
          Contains("has moved"));
    using Named = std::pair<std::string, std::vector<std::string>>;
    CHECK(fault_of<std::vector<first::Pool>>(snapshot_of(std::vector<Named>())) ==
          Contains("different type"));
}

TEST_CASE("a struct in the middle of the state cannot grow") {
    using Old = std::pair<first::Lease, std::int64_t>;
    CHECK(fault_of<std::pair<LeaseWithInsertion, std::int64_t>>(snapshot_of(Old{})) ==
          Contains("has moved"));
    CHECK(fault_of<Account<MoreStats>>(snapshot_of(Account<Stats>())) == Contains("has moved"));
    CHECK(fault_of<std::vector<Account<MoreStats>>>(snapshot_of(std::vector<Account<Stats>>())) ==
          Contains("'#1' has moved"));
    CHECK(fault_of<std::vector<std::pair<MoreStats, int>>>(
              snapshot_of(std::vector<std::pair<Stats, int>>())) == Contains("has moved"));
}

TEST_CASE("an enumerator that fills a gap is new too") {
    CHECK(restored<Sparse>(snapshot_of(Dense::high)) == Sparse::high);
    CHECK(fault_of<Sparse>(snapshot_of(Dense::middle)) == Contains("needs the newer binary"));
}

TEST_CASE("a large or negative enumerator can be new") {
    CHECK(restored<Code>(snapshot_of(MoreCodes::missing)) == Code::missing);
    for (const MoreCodes code : {MoreCodes::unset, MoreCodes::created})
        CHECK(fault_of<Code>(snapshot_of(code)) == Contains("needs the newer binary"));
}

TEST_CASE("other arguments for the constructor are not a change of the type") {
    AnsweringMachine<Shop> from({}, 1), to({}, 2);
    from.discount.applies = true;
    from.discount.percent = 5;
    CHECK(restore(to, from.create_snapshot({}, {})) == "");
    CHECK(to.limit == 1);
    CHECK(to.discount.percent == 5);
}

TEST_CASE("a field with a format of its own is stepped over") {
    const std::vector<std::tuple<Line>> lines{{{"a"}}, {{"bc"}}};
    const auto longer = restored<std::vector<std::tuple<Line, int>>>(snapshot_of(lines));
    CHECK(longer == std::vector<std::tuple<Line, int>>{{{"a"}, 0}, {{"bc"}, 0}});
}

TEST_CASE("a damaged snapshot is a fault, or is read completely") {
    int faults = 0;
    AnsweringMachine<Holder<first::State>> same;
    AnsweringMachine<Holder<second::State>> newer;
    for (std::uint64_t seed = 0; seed < 200; ++seed) {
        CAPTURE(seed);
        testing::Random random(seed);
        random_values::fill(random, same.state);
        const std::string intact = same.create_snapshot({}, {});
        const std::size_t head = random.one_in(2) ? 0 : intact.size() - encode(same.state).size();
        const std::string snapshot =
            intact.substr(0, head) + random_values::damaged(random, intact.substr(head));
        const bool is_refused = !restore(same, snapshot).empty();
        faults += is_refused;
        if (snapshot.size() != intact.size()) CHECK(is_refused);
        if (!restore(newer, snapshot).empty()) continue;
        CHECK(snapshot.size() == intact.size());
    }
    CHECK(faults > 100);
}

TEST_CASE("a snapshot without the marker is the encoding of the members") {
    CHECK(restored<first::Lease>(encode(first::Lease{7, 5000})) == first::Lease{7, 5000});
    CHECK(fault_of<second::Lease>(encode(first::Lease{})) == Contains("not saved with AllMembers"));
    CHECK(fault_of<int>(encode(first::Lease{})) == Contains("not saved with AllMembers"));
}

TEST_CASE("start() asks for a snapshot while the last one has no schema") {
    AnsweringMachine<Holder<int>> machine;
    restore(machine, encode(3));
    WakingReplica replica{[&] { machine.notify(); }};
    machine.start(replica);
    CHECK(replica.requests == 1);
    machine.create_snapshot({}, {});
    machine.start(replica);
    CHECK(replica.requests == 1);
}

TEST_CASE("the format of a snapshot is stable") {
    using Kinds = std::map<std::string, std::string>;
    using Names = std::map<std::string, std::vector<std::string>>;
    using Defaults = std::map<std::string, std::pair<std::uint64_t, std::uint64_t>>;
    const std::tuple state(Kinds{{"value", "1 fields"}, {"value.0", "char"}},
                           Names{{"value", {"state"}}},
                           Defaults{{"value.0", {1, 0xaf63bd4c8601b7df}}});
    const std::tuple results(Kinds{{"value", "0 fields"}}, Names{}, Defaults{});
    CHECK(snapshot_of('x') == "\xffraft:members:1\xff" + encode(state) + encode(results) + 'x');
}

TEST_CASE("an appended member gets the value that it had after the constructor") {
    AnsweringMachine<Limited> machine({}, 0, 100);
    machine.limit = 5;
    CHECK(restore(machine, snapshot_of(3)) == "");
    CHECK(machine.state == 3);
    CHECK(machine.limit == 100);
    CHECK(restored<int>(machine.create_snapshot({}, {})) == 3);
}

TEST_CASE("a fields() chooses the members, and the machine's own fault still counts") {
    ExactlyOnceMachine<Library> from({}, "first"), to({}, "second");
    from.machine().apply_transition("a");
    from.machine().apply_transition("b");
    CHECK(restore(to, from.create_snapshot({}, {})) == "");
    CHECK(to.machine().text() == "second: 2");
    from.machine().apply_transition("c");
    CHECK(restore(to, from.create_snapshot({}, {})) == "too many books");
}

TEST_CASE("the two wrappers read each other's snapshots until a session is opened") {
    ExactlyOnceMachine<Holder<int>> machine;
    CHECK(restore(machine, snapshot_of(3)) == "");
    CHECK(restored<int>(machine.create_snapshot({}, {}, Membership{})) == 3);
    CHECK(fault_of<int>(snapshot_with_result(1)) == Contains("is damaged"));
}

TEST_CASE("a stored result is converted like the state") {
    ExactlyOnceMachine<Holder<int, second::Lease>> newer;
    CHECK(restore(newer, snapshot_with_result(first::Lease{7, 5000})) == "");
    CHECK(encode(request(newer).value()) == encode(second::Lease{7, 5000}));

    CHECK(restore(newer, newer.create_snapshot({}, {})) == "");
    CHECK(encode(request(newer).value()) == encode(second::Lease{7, 5000}));

    ExactlyOnceMachine<Holder<int, first::Lease>> older;
    CHECK(restore(older, newer.create_snapshot({}, {})) == "");
    CHECK(request(older) == first::Lease{7, 5000});
    CHECK(restore(older, snapshot_with_result(second::Lease{.renewals = 1}))
              .ends_with("needs the newer binary"));
}

TEST_CASE("a result may change its type only while none is stored") {
    ExactlyOnceMachine<Holder<int, ReorderedLease>> machine;
    const std::string fault = restore(machine, snapshot_with_result(first::Lease{7, 5000}));
    CHECK(doctest::String(fault.c_str()) == Contains("result of a client's request"));
    CHECK(doctest::String(fault.c_str()) == Contains("'address' has moved"));
    CHECK(restore(machine,
                  ExactlyOnceMachine<Holder<int, first::Lease>>().create_snapshot({}, {})) == "");
}
