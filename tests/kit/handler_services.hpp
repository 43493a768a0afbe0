// Three correct services for check_handler. The bank's handler can be given a mistake.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>

#include "../../examples/addons/little_raft_exactly_once.hpp"
#include "../testing/little_raft_testing.hpp"

namespace services {

namespace lr = little_raft;
using lr::RaftCallOutcome;
using lr::testing::HandlerCall;
using lr::testing::Random;
using lr::testing::Subject;

inline std::chrono::milliseconds timeout{2'000};

// ----- A bank with sessions, which stamps its commands and redirects to the leader ---------------

enum class Mistake {
    none,
    reads_local_state,
    leader_reads_local_state,
    replies_before_commit,
    drops_request_id,
    denies_unknown_outcome,
    failure_is_final,
    decides_by_read,
    caches_balances,
    retries_without_id,
    replies_twice,
    throws,
    denies_lost_leadership,
    caches_refusals,
    numbers_payments,
    replies_from_state,
};
inline Mistake mistake = Mistake::none;
inline bool pays_in_turn = false;  // Not a mistake.

template <bool has_identity>
struct StampedPayment {
    int account = 0;
    int amount = 0;
    std::int64_t second = 0;
    bool is_checked = false;
    std::uint64_t reference = 0;
    auto get_raft_identity() const requires has_identity { return std::tie(account, amount); }
};

template <class Payment>
struct BankOf {
    using Transition = Payment;
    std::string apply_transition(const Payment& payment) {
        auto& [balance, changed] = accounts[payment.account];
        if (!payment.is_checked && balance + payment.amount < 0) return "insufficient funds";
        balance += payment.amount;
        changed = payment.second;
        last_reference = payment.reference;
        return "paid at " + std::to_string(changed);
    }
    int balance(int account) const {
        return accounts.contains(account) ? accounts.at(account).first : 0;
    }
    std::map<int, std::pair<int, std::int64_t>> accounts;
    std::uint64_t last_reference = 0;
};

template <bool has_identity>
struct StampingTest : Subject<lr::ExactlyOnceMachine<BankOf<StampedPayment<has_identity>>>> {
    using Payment = StampedPayment<has_identity>;
    using Bank = BankOf<Payment>;
    using Machine = lr::ExactlyOnceMachine<Bank>;
    struct Request {
        lr::RaftRequestId id;
        int account = 0;
        int amount = 0;  // 0 asks for the balance.
    };
    struct Reply {
        int code = 200;
        std::string text;
        std::uint64_t replica = 0;  // The leader in a redirection, and otherwise the sender.
    };
    using Call = HandlerCall<Reply>;

    static auto state(const Bank& bank) { return std::tie(bank.accounts, bank.last_reference); }
    static Request request(Random& random, std::uint64_t client, std::uint64_t sequence) {
        const int amount = random.one_in(3) ? 0 : int(random.below(20)) - 10;
        return {{{client}, sequence}, int(random.below(2)), amount};
    }
    static RaftCallOutcome outcome(const Reply& reply) {
        if (reply.code == 200) return RaftCallOutcome::answered;
        return reply.code == 504 ? RaftCallOutcome::unknown : RaftCallOutcome::no_effect;
    }
    static std::string compared(const Reply& reply) { return reply.text; }

    void handle(Machine& bank, const Request& request, const Call& call) {
        if (mistake == Mistake::throws) throw std::runtime_error("no such route");
        if (request.amount == 0) return tell_balance(bank, request.account, call);
        if (call.status.role != lr::Role::leader) {
            call.reply({307, "redirect", call.status.leader.value_or(lr::ReplicaId{}).value});
            if (mistake != Mistake::replies_twice) return;
        }
        const auto now = std::chrono::floor<std::chrono::seconds>(call.wall_time);
        Payment payment{request.account, request.amount, now.time_since_epoch().count()};
        payment.reference = mistake == Mistake::numbers_payments ? ++payments_ : call.random;
        if (mistake == Mistake::caches_refusals)
            return pay_unless_refused(bank, request.id, payment, call);
        if (pays_in_turn) return pay_in_turn(bank, request.id, payment, call);
        if (mistake != Mistake::decides_by_read) return pay(bank, request.id, payment, call);
        payment.is_checked = true;
        bank.read(timeout, [=, &bank](lr::RaftCallStatus status, const Bank* state) {
            if (!state) return call.reply(failure(status));
            if (state->balance(payment.account) + payment.amount < 0)
                return call.reply({200, "insufficient funds"});
            pay(bank, request.id, payment, call);
        });
    }

 private:
    static Reply failure(const lr::RaftCallStatus& status) {
        if (mistake == Mistake::failure_is_final) return {200, "failed"};
        if (mistake == Mistake::denies_lost_leadership &&
            status.reason == lr::RaftCallReason::leader_changed)
            return {503, "try again"};
        const bool is_unknown =
            status == RaftCallOutcome::unknown && mistake != Mistake::denies_unknown_outcome;
        return {is_unknown ? 504 : 503, is_unknown ? status.text() : "try again"};
    }

    static void pay(Machine& bank, lr::RaftRequestId id, const Payment& payment, const Call& call) {
        if (mistake == Mistake::replies_before_commit) {
            bank.submit(id, payment, timeout, {});
            return call.reply({200, "ok"});
        }
        const auto tell = [call](lr::RaftCallStatus status, const std::string* answer) {
            call.reply(answer ? Reply{200, *answer, call.status.id.value} : failure(status));
        };
        if (mistake == Mistake::drops_request_id) return bank.submit(payment, timeout, tell);
        bank.submit(id, payment, timeout, [=, &bank](lr::RaftCallStatus status, auto* answer) {
            if (mistake == Mistake::retries_without_id &&
                status.reason == lr::RaftCallReason::timed_out)
                return bank.submit(payment, timeout,
                                   [=](auto, const std::string* second) { tell(status, second); });
            if (answer && mistake == Mistake::replies_from_state)
                return call.reply({200, std::to_string(bank.machine().balance(payment.account))});
            tell(status, answer);
        });
    }

    void pay_unless_refused(Machine& bank, lr::RaftRequestId id, const Payment& payment,
                            Call call) {
        if (has_refused_) return call.reply({503, "try again"});
        call.reply = [this, reply = call.reply](const Reply& given) {
            has_refused_ = given.code != 200;
            reply(given);
        };
        pay(bank, id, payment, call);
    }

    /// Each payment begins when the one before it has its reply.
    void pay_in_turn(Machine& bank, lr::RaftRequestId id, const Payment& payment, Call call) {
        call.reply = [this, reply = call.reply](const Reply& given) {
            reply(given);
            turns_.pop_front();
            if (!turns_.empty()) std::function(turns_.front())();
        };
        turns_.emplace_back([=, &bank] { pay(bank, id, payment, call); });
        if (turns_.size() == 1) std::function(turns_.front())();
    }

    void tell_balance(Machine& bank, int account, const Call& call) {
        const auto tell = [call](int balance) {
            call.reply({200, std::to_string(balance), call.status.id.value});
        };
        const bool leads = call.status.role == lr::Role::leader;
        if (mistake == Mistake::reads_local_state ||
            (mistake == Mistake::leader_reads_local_state && leads))
            return tell(bank.machine().balance(account));
        if (mistake == Mistake::caches_balances && cache_.contains(account))
            return tell(cache_[account]);
        bank.read(timeout, [=, this](lr::RaftCallStatus status, const Bank* state) {
            if (!state) return call.reply(failure(status));
            tell(cache_[account] = state->balance(account));
        });
    }

    std::map<int, int> cache_;
    std::uint64_t payments_ = 0;
    bool has_refused_ = false;
    std::deque<std::function<void()>> turns_;
};
using BankTest = StampingTest<true>;

// ----- A queue that recognizes retries by itself, and whose server repeats a call once -----------

struct QueueCommand {
    std::uint64_t client = 0, sequence = 0;
    char pushed = 0;  // 0 pops.
};

struct Queue {
    using Transition = QueueCommand;
    std::string apply_transition(const QueueCommand& command) {
        auto& [sequence, result] = latest[command.client];
        if (command.sequence < sequence) return "too old";
        if (std::exchange(sequence, command.sequence) == command.sequence) return result;
        if (command.pushed) return result = std::to_string((items += command.pushed).size());
        result = items.substr(0, 1);
        items.erase(0, 1);
        return result;
    }
    std::string items;
    std::map<std::uint64_t, std::pair<std::uint64_t, std::string>> latest;
};

struct QueueTest : Subject<lr::AnsweringMachine<Queue>> {
    using Reply = std::pair<RaftCallOutcome, std::string>;

    static Machine machine() { return Machine({.id_seed = 1}); }
    static auto state(const Queue& queue) { return std::tie(queue.items, queue.latest); }
    static QueueCommand request(Random& random, std::uint64_t client, std::uint64_t sequence) {
        return {client, sequence, random.one_in(2) ? '\0' : char('a' + random.below(27))};
    }
    static RaftCallOutcome outcome(const Reply& reply) { return reply.first; }
    static void handle(Machine& queue, const QueueCommand& command, HandlerCall<Reply> call) {
        if (command.pushed > 'z') return call.reply({RaftCallOutcome::no_effect, "not a letter"});
        queue.submit(command, timeout, [=, &queue](RaftCallOutcome first, auto* result) {
            if (first != RaftCallOutcome::unknown)
                return call.reply({first, result ? *result : ""});
            queue.submit(command, timeout, [call](RaftCallOutcome second, auto* repeated) {
                call.reply(
                    {repeated ? second : RaftCallOutcome::unknown, repeated ? *repeated : ""});
            });
        });
    }
};

// ----- A counter without request ids, which reads through the log --------------------------------

struct Counter {
    using Transition = int;
    int apply_transition(int amount) { return value += amount; }
    int value = 0;
};

struct CounterTest : Subject<lr::AnsweringMachine<Counter>> {
    using Reply = std::pair<RaftCallOutcome, int>;

    static int state(const Counter& counter) { return counter.value; }
    static int request(Random& random, std::uint64_t, std::uint64_t) {
        return int(random.below(3));
    }
    static bool may_retry(int amount) { return amount == 0; }
    static RaftCallOutcome outcome(const Reply& reply) { return reply.first; }
    static void handle(Machine& counter, int amount, HandlerCall<Reply> call) {
        counter.submit(amount, timeout, [call](RaftCallOutcome ended, const int* sum) {
            call.reply({ended, sum ? *sum : 0});
        });
    }
};

}  // namespace services
