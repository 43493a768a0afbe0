// A follower's commands under random bursts, losses, snapshots and evictions of its session. Each
// call ends by its deadline and tells the truth, and commands apply once and in order.
#include "little_raft/node/engine/calls/proposer.hpp"
#include "little_raft/node/engine/state/replicated_state.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

class Model {
 public:
    explicit Model(std::uint64_t seed) : random_(seed) {
        own_.on_early_answers = std::bind_front(&Proposer::on_early_answers, &proposer_);
        const std::uint64_t version = 1 + seed % version_of_services;
        append({.command = RaiseClusterVersion{version}});
        proposer_.set_cluster_version(version);
    }

    void step() {
        const std::uint64_t choice = random_.below(100);
        if (choice < 12) return submit(random_.one_in(4) ? 30 : 2, 100ms * random_.below(60));
        if (choice < 35) return propose();
        if (choice < 60) return deliver_or_lose();
        if (choice < 85) return apply_next();
        if (choice < 88) return take_snapshot();
        if (choice < 90) return append({{}, 0, 0, OpenSession{.sessions_max = 1}});
        pass(100ms * random_.below(8));
    }

    /// Without faults, a further burst succeeds, and its answers are released.
    void finish() {
        settle();
        const std::size_t first = calls_.size();
        submit(40, 1h);
        settle();
        for (std::size_t number = first; number < calls_.size(); ++number)
            REQUIRE(calls_[number].ending.kind == "done");
        REQUIRE((proposer_.is_idle() && !proposer_.has_kept_answers()));
        REQUIRE(leader_.kept_answer_bytes() <= 1024);
        for (std::size_t number = 0; number < calls_.size(); ++number) check_ending(number);
    }

 private:
    struct Submitted {
        Time deadline;
        Ending ending = {};
        bool is_applied = false;
    };

    static std::string answer_to(std::string_view command) {
        return std::string(command) + std::string(300, '.');
    }
    Answer apply_on_leader(std::string_view command) {
        const std::size_t number = std::stoul(std::string(command));
        REQUIRE(number >= std::exchange(next_number_, number + 1));
        calls_[number].is_applied = true;
        return {answer_to(command)};
    }
    void check_ending(std::size_t number) const {
        const Submitted& call = calls_[number];
        if (call.ending.kind == "unknown") return;
        REQUIRE(call.ending.kind == (call.is_applied ? "done" : "not_done"));
        if (call.is_applied) REQUIRE(call.ending.text == answer_to(std::to_string(number)));
    }

    void submit(int count, Duration timeout) {
        for (int i = 0; i < count; ++i) {
            const std::string command = std::to_string(calls_.size());
            Submitted& call = calls_.emplace_back(Submitted{now_ + timeout});
            if (random_.one_in(5)) call.deadline += 2s;
            proposer_.add({call.deadline, call.ending.of_call(), command.size()}, command, now_);
        }
    }
    void propose() {
        while (auto proposal = proposer_.next(now_)) in_transit_.push_back(std::move(*proposal));
    }
    void deliver_or_lose() {
        if (in_transit_.empty()) return;
        if (random_.one_in(8)) std::swap(in_transit_.front(), in_transit_.back());
        if (!random_.one_in(8)) append(in_transit_.front());
        if (!random_.one_in(8)) in_transit_.pop_front();
    }
    void append(const Proposal& entry) {
        leader_.apply(entry, [] { return false; });
        unapplied_.push_back(entry);
    }
    void apply_next() {
        if (unapplied_.empty()) return;
        if (own_.apply(unapplied_.front(), [this] { return random_.one_in(8); }))
            unapplied_.pop_front();
    }
    void take_snapshot() {
        own_.load_own(leader_.save_own());
        unapplied_.clear();
        proposer_.on_snapshot();
    }
    void pass(Duration time) {
        proposer_.expire(now_ += time, "");
        const auto is_overdue = [this](const Submitted& call) {
            return call.ending.is_open() && call.deadline <= now_;
        };
        REQUIRE(std::none_of(calls_.begin(), calls_.end(), is_overdue));
    }
    void settle() {
        for (int round = 0; round < 100; ++round) {
            propose();
            for (const Proposal& entry : std::exchange(in_transit_, {})) append(entry);
            while (!unapplied_.empty()) apply_next();
            pass(200ms);
        }
    }

    Random random_;
    Time now_ = Time(1h);
    std::deque<Submitted> calls_;
    std::size_t next_number_ = 0;
    std::deque<Proposal> in_transit_, unapplied_;
    // A room that is never given back soon fills these limits.
    Tuning tuning_{.in_flight_max = 4,
                   .in_flight_bytes_max = 20 * sizeof(Call),
                   .kept_answer_bytes_max = 4000,
                   .first_window = 4};
    Proposer proposer_{100 * sizeof(Call), 500ms, [this] { return random_.next(); }, tuning_};
    ReplicatedState leader_{{std::bind_front(&Model::apply_on_leader, this), {}, {}},
                            [](const SessionReply&) {},
                            tuning_};
    ReplicatedState own_{
        {[](std::string_view command) { return Answer{answer_to(command)}; }, {}, {}},
        std::bind_front(&Proposer::on_reply, &proposer_),
        tuning_};
};

}  // namespace

TEST_CASE("proposer_keeps_its_promises_under_random_faults") {
    for (std::uint64_t seed = 1; seed <= 90; ++seed) {
        CAPTURE(seed);
        Model model(seed);
        for (int step = 0; step < 300; ++step) model.step();
        model.finish();
    }
}
