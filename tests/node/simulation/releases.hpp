// Successive releases of some machines. A later release makes the mistake that `mistake` names.
#pragma once

#include <ctime>
#include <deque>
#include <fstream>
#include <unordered_set>

#include "little_raft_node_testing.hpp"

namespace releases {

using little_raft::NodeApplyContext;
using little_raft::testing::Random;
using WallTime = std::chrono::system_clock::time_point;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

enum class Mistake {
    none,
    changed_rule,
    changed_effect,
    changed_initial_state,
    early_member,
    new_exception,
    lost_exception,
    replica_fault,
    random_migration,
    migration_by_hash_order,
    migration_throws,
    migration_throws_a_number,
    migration_reads_seconds,
    migration_without_position,
    new_rule_is_random,
    unsaved_member,
    changed_timer,
    refuses_old_format,
    load_throws_a_number,
    misreads_old_format,
    loads_on_top,
    loses_old_position,
    starts_without_migration,
    changed_order,
};
inline Mistake mistake = Mistake::none;

/// Never the same twice, like a clock.
inline int outside_number() {
    static int number = 0;
    return ++number;
}

inline int draw_number(Random& random) { return 1 + static_cast<int>(random.below(300)); }

// Plain machines.

struct OldLedger {
    static constexpr bool node_ignores_hash_order = true;
    struct Deposit {
        int account = 0, amount = 0;
    };
    struct Close {
        int account = 0;
    };
    using Command = std::variant<Deposit, Close>;
    struct Receipt {
        int balance = 0;
        std::unordered_set<int> open_accounts = {};
    };

    Receipt apply(const Command& command) {
        Receipt receipt;
        if (const auto* deposit = std::get_if<Deposit>(&command)) {
            receipt.balance = balances[deposit->account] += deposit->amount - fee;
            ++deposits;
        } else if (balances.erase(std::get<Close>(command).account) == 0) {
            throw std::invalid_argument(fmt::format("error {}", outside_number()));
        }
        for (const auto& [account, balance] : balances) receipt.open_accounts.insert(account);
        return receipt;
    }

    std::unordered_map<int, int> balances;
    int fee = 1, deposits = 0;
};

inline OldLedger::Command draw_old_command(Random& random) {
    const int account = static_cast<int>(random.below(6));
    if (random.one_in(5)) return OldLedger::Close{account};
    return OldLedger::Deposit{account, draw_number(random)};
}

struct Deposit {
    long account = 0, amount = 0;
    std::string note = {};
};
struct Close {
    long account = 0;
};
struct Audit {};
using LedgerCommand = std::variant<Deposit, Close, Audit>;
struct Receipt {
    long balance = 0;
    std::set<long> open_accounts = {};
    long fee = 0;
};

/// It has wider integers, other containers, a new command, a new rule, and new members in its
/// command, answer and state.
template <std::uint64_t lowest = 1, std::uint64_t highest = 2>
struct Ledger {
    static constexpr std::uint64_t node_version_min = lowest, node_version = highest;
    static constexpr bool node_ignores_hash_order = true;
    using Command = LedgerCommand;

    Receipt apply(const Command& command, const NodeApplyContext& context) {
        if (context.version != lowest + upgrades_run())
            throw little_raft::ReplicaFault("the version is not that of the last upgrade");
        ++commands_by_version[context.version];
        Receipt receipt;
        if (const auto* deposit = std::get_if<Deposit>(&command)) {
            receipt.fee = context.version >= 2 || mistake == Mistake::changed_rule ? 3 : fee;
            receipt.balance = book(*deposit, receipt.fee, context.version);
        } else if (const auto* close = std::get_if<Close>(&command)) {
            if (balances.erase(close->account) == 0 && mistake != Mistake::lost_exception)
                throw std::invalid_argument("no such account");
        } else if (context.version < 2) {
            throw little_raft::ReplicaFault("an audit needs version 2");
        }
        for (const auto& [account, balance] : balances) receipt.open_accounts.insert(account);
        return receipt;
    }

    long book(const Deposit& deposit, long charged, std::uint64_t version) {
        const bool is_large = deposit.amount > 200;
        if (is_large && mistake == Mistake::new_exception) throw std::range_error("too much");
        if (is_large && mistake == Mistake::replica_fault) throw little_raft::ReplicaFault("full");
        if (!is_large || mistake != Mistake::changed_effect) ++deposits;
        if (version >= 2 || mistake == Mistake::early_member) income += charged;
        if (version >= 2 && mistake == Mistake::new_rule_is_random) income += outside_number();
        return balances[deposit.account] += deposit.amount - charged;
    }

    void on_node_upgrade(const NodeApplyContext& context) {
        if (mistake == Mistake::migration_throws && balances.size() > 2)
            throw std::runtime_error("too many accounts");
        if (mistake == Mistake::migration_throws_a_number) throw 1;
        if (mistake == Mistake::migration_reads_seconds) income = std::time(nullptr);
        if (mistake == Mistake::random_migration) income = outside_number();
        if (mistake == Mistake::migration_by_hash_order && !balances.empty())
            income = balances.begin()->first;
        upgrades.insert(context.version);
    }
    std::uint64_t upgrades_run() const {
        return static_cast<std::uint64_t>(
            std::distance(upgrades.upper_bound(lowest), upgrades.end()));
    }

    static std::set<std::uint64_t> dropped_upgrades() {
        std::set<std::uint64_t> dropped;
        if (mistake == Mistake::starts_without_migration) return dropped;
        for (std::uint64_t version = 2; version <= lowest; ++version) dropped.insert(version);
        return dropped;
    }

    static inline std::map<std::uint64_t, int> commands_by_version;

    std::unordered_map<long, long> balances;
    long fee = mistake == Mistake::changed_initial_state ? 2 : 1, deposits = 0;
    long income = 0;
    std::set<std::uint64_t> upgrades = dropped_upgrades();
};

inline LedgerCommand draw_command(Random& random, std::uint64_t version) {
    const auto account = static_cast<long>(random.below(6));
    if (version >= 2 && random.one_in(5)) return Audit{};
    if (random.one_in(5)) return Close{account};
    return Deposit{account, draw_number(random)};
}

/// Its releases differ in their types.
template <class Number, class Total = int, class Result = int>
struct Adder {
    using Command = Number;
    Result apply(Number more) { return static_cast<Result>(total += static_cast<Total>(more)); }
    Total total = 0;
};

/// Only a long list of commands sets its timer.
struct Kettle {
    using Command = int;
    void apply(int more) { heat += more; }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        return heat < 30 ? std::nullopt : std::optional(std::chrono::system_clock::time_point());
    }
    void on_timer(const little_raft::NodeApplyContext&) { heat = 0; }
    int heat = 0;
};

struct WithoutFee {
    int total = 0;
};
struct FeeAppended {
    int total = 0, fee = 0;
};
struct FeeInserted {
    int fee = 0, total = 0;
};
struct FeeInsertedAndTotalRenamed {
    int fee = 0, sum = 0;
};
template <class Answer>
struct Growing {
    static constexpr bool node_answers_grow_at_end = true;
    using Command = int;
    Answer apply(int more) {
        if constexpr (std::is_same_v<Answer, FeeInsertedAndTotalRenamed>)
            return {.sum = total += more};
        else
            return {.total = total += more};
    }
    int total = 0;
};

/// Its later releases drop the last member of the command or of the state.
struct Payment {
    int amount = 0;
    std::string note = {};
};
struct ShortPayment {
    int amount = 0;
};
struct Till {
    using Command = Payment;
    void apply(const Payment& payment) {
        total += payment.amount;
        if (!payment.note.empty()) ++notes;
    }
    int total = 0, notes = 7;
};
template <class Paid>
struct ShortTill {
    using Command = Paid;
    void apply(const Paid& payment) { total += payment.amount; }
    int total = 0;
};

/// The mistake changes only the end of a long state and of a long answer.
struct Histogram {
    using Command = int;
    std::vector<int> apply(int more) {
        counts.back() += mistake == Mistake::changed_effect ? 9 : 1;
        std::vector<int> answer(200, more);
        answer.back() = mistake == Mistake::changed_rule ? -9 : -1;
        return answer;
    }
    std::vector<int> counts = std::vector<int>(200);
};

// Machines whose bytes can change their order.

inline void enqueue(std::deque<int>& jobs, int job) {
    jobs.insert(mistake == Mistake::changed_order ? jobs.begin() : jobs.end(), job);
}
inline void enqueue(std::unordered_set<int>& jobs, int job) { jobs.insert(job); }

template <class Container>
class PrivateJobs {
 public:
    using Command = int;
    void apply(int job) { enqueue(jobs_, job); }
    std::string save() const { return little_raft::node::to_bytes(jobs_); }
    void load(std::string_view bytes) {
        jobs_ = little_raft::node::from_bytes<Container>(bytes).value();
    }

 private:
    Container jobs_;
};

enum class Equality { none, in_order, in_any_order };

template <class Container, Equality equality = Equality::none>
struct EncodedJobs {
    std::string encode() const { return little_raft::node::to_bytes(all); }
    static std::optional<EncodedJobs> decode(std::string_view bytes) {
        return EncodedJobs{little_raft::node::from_bytes<Container>(bytes).value()};
    }
    bool operator==(const EncodedJobs& other) const requires(equality != Equality::none) {
        if (equality == Equality::in_order) return all == other.all;
        return std::is_permutation(all.begin(), all.end(), other.all.begin(), other.all.end());
    }
    Container all;
};

template <class Jobs>
struct JobQueue {
    using Command = int;
    Jobs apply(int job) {
        enqueue(jobs.all, job);
        return jobs;
    }
    Jobs jobs;
};

// A machine with timers, private members, no answers, and its own format in a stream.

template <std::uint64_t release>
class Reminders {
 public:
    static constexpr std::uint64_t node_version = release;
    using NodeState = little_raft::NodeStateOffLoop;
    using Command = int;

    void apply(int seconds, const NodeApplyContext& context) {
        const bool waits_longer = context.version >= 2 || mistake == Mistake::changed_timer;
        due_.insert(context.time + 1s * seconds * (waits_longer ? 2 : 1));
    }
    std::optional<WallTime> next_timer() const {
        return due_.empty() ? std::nullopt : std::optional(*due_.begin());
    }
    void on_timer(const NodeApplyContext& context) {
        due_.erase(due_.begin(), due_.upper_bound(context.time));
        fired_ += context.version >= 2 || mistake == Mistake::changed_effect ? 2 : 1;
    }
    void on_node_upgrade(const NodeApplyContext&) {}

    void save(std::ostream& out) const {
        out << release << ' ' << fired_;
        for (const WallTime time : due_) out << ' ' << time.time_since_epoch() / 1us;
    }
    void load(std::istream& in) {
        std::uint64_t format = 0;
        in >> format >> fired_;
        const Mistake made = format < release ? mistake : Mistake::none;
        if (made == Mistake::refuses_old_format) throw std::runtime_error("unknown format");
        if (made == Mistake::misreads_old_format) fired_ = 0;
        if (made != Mistake::loads_on_top) due_.clear();
        for (std::int64_t count = 0; in >> count;) due_.insert(WallTime(1us * count));
    }

 private:
    std::set<WallTime> due_;
    int fired_ = 0;
};

/// It saves bytes, in the same format in each release.
template <std::uint64_t release>
struct Tally {
    static constexpr std::uint64_t node_version = release;
    using Command = int;

    void apply(int more, const NodeApplyContext& context) {
        sum += mistake == Mistake::changed_effect ? 1000 : more;
        if (context.version >= 2 && mistake == Mistake::unsaved_member) ++count;
    }
    void on_node_upgrade(const NodeApplyContext&) {}
    std::string save() const { return std::to_string(sum); }
    void load(std::string_view bytes) {
        if (mistake == Mistake::load_throws_a_number) throw 1;
        sum = mistake == Mistake::misreads_old_format ? 0 : std::stoi(std::string(bytes));
    }

    int sum = 0, count = 0;
};

// An on-disk machine. Its database is one file, which each write replaces.

template <std::uint64_t release, std::uint64_t lowest = 1, class Number = int>
struct Meter {
    static constexpr std::uint64_t node_version_min = lowest, node_version = release;
    static constexpr long bonus = 5;
    using NodeState = little_raft::NodeStateOnDisk;
    using Command = Number;

    void open(const fs::path& directory) {
        file = directory / "meter";
        last.clear();
        total = lowest == 2 && mistake != Mistake::starts_without_migration ? bonus : 0;
        std::uint64_t writer = release;
        std::ifstream(file) >> writer >> total >> last;
        const Mistake made = writer < release ? mistake : Mistake::none;
        if (made == Mistake::refuses_old_format) throw std::runtime_error("no such column");
        if (made == Mistake::misreads_old_format) total = 0;
        if (made == Mistake::loses_old_position) last.clear();
    }
    void close() {}
    std::string position() const { return last; }
    void checkpoint(const fs::path& directory) const {
        fs::create_directories(directory / "subdirectory");
        if (fs::exists(file)) fs::copy(file, directory);
    }

    long apply(const auto& payment, const NodeApplyContext& context) {
        return apply(payment.amount, context);
    }
    long apply(int more, const NodeApplyContext& context) {
        if (more > 200 && mistake == Mistake::new_exception) throw std::runtime_error("constraint");
        total += context.version >= 2 || mistake == Mistake::changed_rule ? 10 * more : more;
        commit(context.position());
        return total;
    }
    void on_node_upgrade(const NodeApplyContext& context) {
        if (mistake == Mistake::migration_throws) throw std::runtime_error("duplicate column");
        total = 10 * total + (mistake == Mistake::random_migration ? outside_number() : bonus);
        commit(mistake == Mistake::migration_without_position ? last : context.position());
    }
    void commit(std::string new_position) {
        last = std::move(new_position);
        const fs::path draft = file.string() + ".draft";
        std::ofstream(draft) << release << ' ' << total << ' ' << last;
        fs::rename(draft, file);
    }

    fs::path file;
    std::string last;
    long total = 0;
};

}  // namespace releases
