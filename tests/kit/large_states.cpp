// The runs that grow the state, and mistakes that only one of the component checks can find.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <stdexcept>
#include <string>
#include <variant>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "../testing/little_raft_testing/components/contracts.hpp"

using namespace little_raft::testing;
namespace lr = little_raft;

namespace {

enum class Mistake {
    none,
    oversells,
    throws_when_crowded,
    counts_globally_when_crowded,
    result_counts_snapshots,
    result_shows_waiting_clients,
    encoding_loses_duration,
    encoding_loses_hidden_discount,
} mistake = Mistake::none;

constexpr std::size_t crowd = 20;
std::size_t seats = 0, peak = 0;
bool has_shrunk = false;
int global_counter = 0;

/// The kit cannot look into this class, and sees only what it does to the result.
class Discount {
 public:
    Discount() = default;
    explicit Discount(int percent) : percent_(percent) {}
    int percent() const { return percent_; }

 private:
    int percent_ = 0;
};

/// Only a `change` of 1 books a seat. The flags have nothing to do with the size of the state.
struct Booking {
    std::uint64_t id = 0;
    bool is_urgent = false, is_gift = false;
    int change = 0;
    std::size_t seat = 0;
    std::chrono::seconds hold = {};
    Discount discount;
    std::uint64_t get_id() const { return id; }
};

struct Hall {
    using Transition = Booking;
    using SnapshotData = std::set<std::size_t>;

    int apply_transition(const Booking& booking) {
        if (booking.change == 1) taken.insert(booking.seat);
        if (booking.change != 1 && !taken.empty()) taken.erase(taken.begin());
        own_peak = std::max(own_peak, taken.size());
        peak = std::max(peak, own_peak);
        has_shrunk = has_shrunk || taken.size() + 35 <= own_peak;
        if (taken.size() > crowd && mistake == Mistake::throws_when_crowded)
            throw std::length_error("too many guests");
        if (taken.size() > crowd && mistake == Mistake::counts_globally_when_crowded)
            return ++global_counter;
        if (mistake == Mistake::result_counts_snapshots) return snapshots;
        if (mistake == Mistake::result_shows_waiting_clients) return clients;
        return booking.discount.percent();
    }
    std::vector<Booking> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    SnapshotData create_snapshot(lr::Index, lr::Term) {
        ++snapshots;
        return taken;
    }
    void set_snapshot(const lr::Snapshot<SnapshotData>& snapshot) { taken = snapshot.data; }

    std::set<std::size_t> taken;
    std::vector<Booking> pending;
    std::size_t own_peak = 0;
    int snapshots = 0, clients = 0;
};

struct HallTest : Subject<Hall> {
    using Mail = lr::MessageOf<Hall>;

    /// It always books the first free seat, and throws if there is none.
    static Booking transition(Random& random, std::uint64_t id, const Hall& hall) {
        std::vector<std::size_t> free;
        for (std::size_t seat = 0; seat < seats && free.empty(); ++seat)
            if (!hall.taken.contains(seat)) free.push_back(seat);
        const int change = std::array{1, -1, -1, 2}.at(random.index(4));
        return {id,          random.one_in(2),  random.one_in(2),
                change,      random.pick(free), std::chrono::seconds(60),
                Discount(10)};
    }
    static auto state(const Hall& hall) { return hall.taken; }
    static std::string invariant(const Hall& hall) {
        return mistake == Mistake::oversells && hall.taken.size() > crowd ? "oversold" : "";
    }
    static void raft_submit(Hall& hall, const Booking& booking) {
        hall.pending.push_back(booking);
        ++hall.clients;
    }

    /// The bytes only refer to the last message.
    static inline Mail last;
    static std::string encode(const Mail& mail) {
        last = mail;
        if (auto* append = std::get_if<lr::AppendEntries<Booking>>(&last.body))
            for (auto& entry : append->entries)
                if (auto* booking = std::get_if<Booking>(&entry.command)) damage(*booking);
        return "last";
    }
    static std::optional<Mail> decode(std::string_view bytes) {
        return bytes == "last" ? std::optional(last) : std::nullopt;
    }
    static void damage(Booking& booking) {
        if (mistake == Mistake::encoding_loses_duration) booking.hold = {};
        if (mistake == Mistake::encoding_loses_hidden_discount) booking.discount = Discount();
    }
};

void prepare(Mistake chosen, std::size_t capacity = 1000) {
    mistake = chosen;
    seats = capacity;
    peak = 0;
    has_shrunk = false;
}

void fails(const Check& check, std::string_view part) {
    CHECK_FALSE(check.passed);
    CHECK_MESSAGE(check.text.find(part) != part.npos, check.text);
}

}  // namespace

TEST_CASE("the state grows and shrinks, although other fields have fewer values") {
    for (std::uint64_t seed = 1; seed <= 2; ++seed) {
        prepare(Mistake::none);
        const Check check = check_snapshots<HallTest>({.seed = seed});
        CHECK_MESSAGE(check.passed, check.text);
        CHECK(peak >= 60);
        CHECK(has_shrunk);
    }
}

TEST_CASE("a generator that has nothing left to choose ends the growth, and fails no check") {
    prepare(Mistake::none, 30);
    for (const Check& check : {check_machine<HallTest>(), check_snapshots<HallTest>()})
        CHECK_MESSAGE(check.passed, check.text);
    CHECK(peak == 30);
    prepare(Mistake::none, 0);
    CHECK_THROWS_AS(check_machine<HallTest>(), std::invalid_argument);
}

TEST_CASE("an invariant or an exception that needs a large state is reported") {
    prepare(Mistake::oversells);
    fails(check_snapshots<HallTest>(), "invariant: oversold");
    fails(check_machine<HallTest>(), "invariant: oversold");
    prepare(Mistake::throws_when_crowded);
    fails(check_snapshots<HallTest>(), "too many guests. The transitions:\n    {");
}

TEST_CASE("check_machine compares results in large states, after snapshots and with clients") {
    prepare(Mistake::counts_globally_when_crowded);
    fails(check_machine<HallTest>(), "Result of {");
    prepare(Mistake::result_counts_snapshots);
    fails(check_machine<HallTest>({.rounds = 3}), "one took snapshots");
    prepare(Mistake::result_shows_waiting_clients);
    fails(check_machine<HallTest>({.rounds = 3}), "raft_submit");
}

TEST_CASE("a lost field is found by its operator==, or else by the result that it changes") {
    prepare(Mistake::none);
    CHECK(check_serialization<HallTest>({.rounds = 5}).passed);
    prepare(Mistake::encoding_loses_duration);
    fails(check_serialization<HallTest>({.rounds = 5}), "a field of a transition is lost");
    prepare(Mistake::encoding_loses_hidden_discount);
    fails(check_serialization<HallTest>({.rounds = 5}), "entries");
}

TEST_CASE("the kinds of a call are the alternatives of the transition inside it") {
    using Call = lr::RaftCall<lr::RaftRequest<std::variant<Discount, Booking>>>;
    const auto held = value_detail::held_alternative(Call{1, {Booking{}}});
    CHECK(held.names().at(held.index) == "Booking");
}
