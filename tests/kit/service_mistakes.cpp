// Mistakes around a machine: in its handling of clients, its encoding, its storage and its
// transport. The transition has no operator==, and a payment does nothing to a new bank.
//
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>

#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <unordered_set>

#include "../../examples/addons/little_raft_answering.hpp"
#include "../../examples/addons/little_raft_file_storage.hpp"
#include "../testing/little_raft_testing/components/contracts.hpp"
#include "../testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
namespace lr = little_raft;

namespace {

enum class Twist {
    none,
    encoding_loses_amount,
    storage_loses_amount,
    loses_connection,
    loses_sign_of_id,
    refuses_timeout_now,
    fee_if_client_waits,
    applies_at_submission,
    refunds_refused_order,
    holds_all_back,
    hands_over_singly,
    counts_ids,
    requires_client_of_refusal,
    opens_no_account,
    fails_once,
    loses_large_chunks,
    loses_large_appends,
    throws_for_large_appends,
    receiver_throws_for_large_appends,
    keeps_inbox,
    keeps_last_message,
    rejects_huge_terms,
    streams_slowly,
} twist = Twist::none;

int applications = 0;

struct Order {
    std::uint64_t id = 0;
    int account = 0;
    bool opens = false;
    int amount = 0;
    int connection = 0;  // It has no effect on the state.
    std::uint64_t get_id() const { return id; }
    std::uint64_t get_size() const { return 0; }
};

void fields(auto& bytes, Order& order) {
    if (twist == Twist::loses_connection)
        bytes(order.id, order.account, order.opens, order.amount, bytes.omit(order.connection));
    else
        bytes(order.id, order.account, order.opens, order.amount, order.connection);
}

struct Bank {
    using Transition = Order;
    using SnapshotData = std::string;

    void submit(Order order) {
        if (twist == Twist::counts_ids) order.id = ++last_id;
        if (twist == Twist::applies_at_submission) apply_transition(order);
        pending.push_back(order);
        waiting.insert(order.id);
    }
    void apply_transition(const Order& order) {
        ++applications;
        const int fee = twist == Twist::fee_if_client_waits && waiting.contains(order.id) ? 1 : 0;
        if (order.opens)
            balances.emplace(order.account, 0);
        else if (balances.contains(order.account))
            balances[order.account] += order.amount - fee;
    }
    std::vector<Order> get_pending_transitions() {
        if (twist == Twist::holds_all_back || pending.empty()) return {};
        if (twist != Twist::hands_over_singly) return std::exchange(pending, {});
        const Order last = pending.back();
        pending.pop_back();
        return {last};
    }
    void register_transition_state(std::uint64_t id, lr::TransitionState state) {
        if (twist == Twist::requires_client_of_refusal &&
            state == lr::TransitionState::abandoned_not_leader && !waiting.contains(id))
            throw std::out_of_range("no such client");
        if (state < lr::TransitionState::applied || waiting.erase(id) == 0) return;
        ++ended;
        if (twist == Twist::refunds_refused_order && state != lr::TransitionState::applied)
            ++balances[0];
    }

    std::string create_snapshot(lr::Index index, lr::Term term) {
        saved = {{term, index}, lr::encode(balances)};
        return saved->data;
    }
    std::optional<lr::Snapshot<std::string>> get_snapshot() { return saved; }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        saved = snapshot;
        balances = lr::decode<std::map<int, int>>(snapshot.data).value();
        if (twist != Twist::fails_once) return;
        twist = Twist::none;
        balances[-1] = 1;
    }

    std::map<int, int> balances;
    std::vector<Order> pending;
    std::set<std::uint64_t> waiting;
    std::uint64_t last_id = 0, ended = 0;
    std::optional<lr::Snapshot<std::string>> saved;
};

using Mail = lr::MessageOf<Bank>;

void lose_amounts(std::vector<lr::Entry<Order>>& entries) {
    for (auto& entry : entries)
        if (Order* order = std::get_if<Order>(&entry.command)) order->amount = 0;
}

struct Journal : private lr::Directory, lr::FileStorage<Order> {
    explicit Journal(const std::filesystem::path& path)
        : Directory(path), FileStorage(static_cast<Directory&>(*this)) {}
    using FileStorage::sync;
    void append(lr::Index first, std::vector<lr::Entry<Order>> entries) {
        if (twist == Twist::storage_loses_amount) lose_amounts(entries);
        FileStorage::append(first, entries);
    }
};

struct BankTest : Subject<Bank> {
    static Order transition(Random& random, std::uint64_t id, const Bank& bank) {
        const bool opens =
            twist != Twist::opens_no_account && (bank.balances.empty() || random.one_in(3));
        return {id, static_cast<int>(random.below(3)), opens, opens ? 0 : 50, 9};
    }
    static auto state(const Bank& bank) { return bank.balances; }
    static void raft_submit(Bank& bank, const Order& order) { bank.submit(order); }
    static std::string encode(Mail mail) {
        auto* append = std::get_if<lr::AppendEntries<Order>>(&mail.body);
        if (append && twist == Twist::encoding_loses_amount) lose_amounts(append->entries);
        return lr::encode(mail);
    }
    static std::optional<Mail> decode(std::string_view bytes) {
        auto mail = lr::decode<Mail>(bytes);
        if (mail && twist == Twist::refuses_timeout_now &&
            std::holds_alternative<lr::TimeoutNow>(mail->body))
            mail.reset();
        return mail;
    }
    using Storage = Journal;
    static std::unique_ptr<Journal> open(const std::filesystem::path& path) {
        return std::make_unique<Journal>(path);
    }
    static void raft_create_log(const std::filesystem::path& path) {
        lr::Directory directory(path);
        lr::FileStorage<Order>::create(directory);
    }
};

struct ComparesPending : BankTest {
    static bool equal(const Bank& a, const Bank& b) {
        return a.balances == b.balances && a.pending.size() == b.pending.size();
    }
};

struct ComparesClients : BankTest {
    static bool equal(const Bank& a, const Bank& b) {
        return a.balances == b.balances && a.waiting == b.waiting && a.ended == b.ended;
    }
};

struct Wire {
    void send_message(lr::ReplicaId, const Mail& mail) {
        const std::string bytes = BankTest::encode(mail);
        const bool is_append = std::holds_alternative<lr::AppendEntries<Order>>(mail.body);
        if (bytes.size() > 16'000 &&
            twist == (is_append ? Twist::loses_large_appends : Twist::loses_large_chunks))
            return;
        if (is_append && bytes.size() > 16'000 && twist == Twist::throws_for_large_appends)
            throw std::length_error("the message is too long");
        if (twist == Twist::rejects_huge_terms && mail.term.value >> 62 != 0) return;
        if (twist == Twist::keeps_last_message) other->inbox.clear();
        if (twist == Twist::streams_slowly) other->calls_to_wait += bytes.size() / (64 * 1024);
        if (auto decoded = BankTest::decode(bytes)) other->inbox.push_back(*decoded);
    }
    std::vector<Mail> receive_messages() {
        if (calls_to_wait > 0 && --calls_to_wait > 0) return {};
        auto received = twist == Twist::keeps_inbox ? inbox : std::exchange(inbox, {});
        for (const Mail& mail : received) {
            const auto* append = std::get_if<lr::AppendEntries<Order>>(&mail.body);
            if (append && append->entries.size() > 500 &&
                twist == Twist::receiver_throws_for_large_appends)
                throw std::length_error("the message is too long");
        }
        return received;
    }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }
    Wire* other = nullptr;
    std::vector<Mail> inbox = {};
    std::size_t calls_to_wait = 0;
};

struct Till {
    struct Transition {
        int amount = 0;
    };
    int apply_transition(Transition payment) { return sum += payment.amount; }
    int sum = 0;
};

using Payment = lr::RaftCall<Till::Transition>;

void fields(auto& bytes, Payment& payment) {
    std::uint64_t id = twist == Twist::loses_sign_of_id ? payment.id << 1 >> 1 : payment.id;
    bytes(id, payment.transition.amount);
    if (payment.id == 0) payment.id = id;  // The payment is being decoded.
}

struct TillTest : Subject<lr::AnsweringMachine<Till>> {
    using Message = lr::MessageOf<Machine>;
    static Payment transition(Random&, std::uint64_t id) { return {id, {1}}; }
    static int state(const Till& till) { return till.sum; }
    static void raft_create_log(MemoryDisk& disk) {
        lr::FileStorage<Payment, lr::Noop, MemoryDisk>::create(disk);
    }
    static std::string encode(const Message& message) { return lr::encode(message); }
    static std::optional<Message> decode(std::string_view bytes) {
        return lr::decode<Message>(bytes);
    }
};

Check check_wire(Twist chosen, std::uint64_t rounds = 20) {
    twist = chosen;
    Wire one, two{&one};
    one.other = &two;
    return check_cluster<BankTest, Wire>({&one, &two}, [] {}, {.rounds = rounds});
}

Check check_wire_with(const lr::Options<Bank>& options, Twist chosen) {
    twist = chosen;
    Wire one, two{&one};
    one.other = &two;
    return check_cluster<BankTest, Wire>({&one, &two}, [] {}, options, {.rounds = 5});
}

SimulationResult check_bank(Twist chosen, std::uint64_t schedules = 200, bool shrinks = false) {
    twist = chosen;
    applications = 0;
    Settings settings{.schedules = schedules, .timeline_directory = "mistakes_timelines"};
    settings.shrinks = shrinks;
    return check<BankTest>(settings);
}

void fails(const auto& result, const std::string& part) {
    CHECK_FALSE(result.passed);
    CHECK_MESSAGE(result.text.find(part) != part.npos, part, " is not in:\n", result.text);
}

void warns(const auto& result, const std::string& part) {
    CHECK_MESSAGE(result.passed, result.text);
    CHECK_MESSAGE(result.text.find(part, result.text.find("Warning: ")) != part.npos, part,
                  " is not in:\n", result.text);
}

void passes_silently(const auto& result) {
    CHECK_MESSAGE(result.passed, result.text);
    CHECK_MESSAGE(result.text.find("Warning") == std::string::npos, result.text);
}

const StorageSettings few_crashes{{.rounds = 5, .length = 8}};

}  // namespace

TEST_CASE("a correct service gets no warning") {
    passes_silently(check_bank(Twist::none, 5));
    passes_silently(check_wire(Twist::none));
    passes_silently(check_serialization<BankTest>());
    passes_silently(check_snapshots<BankTest>());
    passes_silently(check_storage<BankTest>(few_crashes));
}

TEST_CASE("an encoding that forgets a field or a kind of message is named") {
    fails(check_bank(Twist::encoding_loses_amount), "Likely cause: the encoding");
    fails(check_serialization<BankTest>(), "these fields changed: entries");
    fails(check_serialization<BankTest>(), "Order, member 4: 0 instead of 50");
    fails(check_wire(Twist::encoding_loses_amount), "differs in entries");
    fails(check_wire(Twist::encoding_loses_amount), "First difference: entries, element ");
    fails(check_bank(Twist::refuses_timeout_now), "decode rejects TimeoutNow");
    fails(check_serialization<BankTest>(), "TimeoutNow");
}

TEST_CASE("a storage that forgets a field is named") {
    fails(check_bank(Twist::storage_loses_amount), "Likely cause: in the storage, a field");
    fails(check_storage<BankTest>(), "a field of a transition is lost");
}

TEST_CASE("an encoding and a storage must keep all bits of an AnsweringMachine's ids") {
    auto open = [](MemoryDisk& disk) {
        return std::make_unique<lr::FileStorage<Payment, lr::Noop, MemoryDisk>>(disk);
    };
    twist = Twist::none;
    passes_silently(check_serialization<TillTest>({.rounds = 10}));
    passes_silently(check_storage_on_memory_disk<TillTest>(open, few_crashes.contract));
    twist = Twist::loses_sign_of_id;
    fails(check_serialization<TillTest>(), "these fields changed: entries");
    fails(check_storage_on_memory_disk<TillTest>(open), "but should have loaded");
}

TEST_CASE("a zero byte in a string does not cut off a report") {
    CHECK(detail::printed(std::string{'a', 0, 'b'}) == R"("a\0b")");
}

TEST_CASE("a lost field fails the check even if it has no effect") {
    fails(check_bank(Twist::loses_connection, 20), "a field of a transition is lost");
    fails(check_serialization<BankTest>(), "a field of a transition is lost");
    fails(check_storage<BankTest>(few_crashes), "a field of a transition is lost");
    fails(check_wire(Twist::loses_connection), "a field of a transition is lost");
}

TEST_CASE("a field that is not replicated may be left at its default") {
    struct WithoutConnection : BankTest {
        static Order transition(Random& random, std::uint64_t id, const Bank& bank) {
            Order order = BankTest::transition(random, id, bank);
            order.connection = 0;
            return order;
        }
    };
    twist = Twist::loses_connection;
    passes_silently(check_serialization<WithoutConnection>({.rounds = 10}));
}

TEST_CASE("a state that depends on waiting clients is found") {
    for (Twist chosen :
         {Twist::applies_at_submission, Twist::refunds_refused_order, Twist::fee_if_client_waits}) {
        fails(check_bank(chosen), "when a client waits");
        fails(check_machine<BankTest>(), "when a client waits");
    }
    fails(check_machine<ComparesPending>(), "when a client waits");
}

TEST_CASE("a machine may delay transitions, but its clients must be testable") {
    twist = Twist::hands_over_singly;
    passes_silently(check_machine<ComparesPending>());
    fails(check_machine<ComparesClients>(), "raft_submit alone makes two state machines differ");
    twist = Twist::holds_all_back;
    fails(check_machine<ComparesPending>(), "held back");
}

TEST_CASE("ids from a counter are found") {
    fails(check_bank(Twist::counts_ids, 5), "unique across replicas and restarts");
}

TEST_CASE("a transport's size limit causes only a warning") {
    warns(check_wire(Twist::loses_large_chunks), "snapshot_chunk_bytes");
    warns(check_wire(Twist::loses_large_chunks, 2), "(16 KiB of content)");
    warns(check_wire(Twist::loses_large_appends), "append_bytes_max");
    warns(check_wire(Twist::loses_large_appends), "a short read");
    warns(check_wire(Twist::throws_for_large_appends), "append_bytes_max");
    warns(check_wire(Twist::receiver_throws_for_large_appends), "append_bytes_max");
}

TEST_CASE("a transport fails if it loses messages that the given Options allow") {
    const lr::Options<Bank> small{
        .snapshot_chunk_bytes = 8'000, .append_bytes_max = 8'000, .transition_bytes_max = 8'000};
    const auto raised = [&](std::uint64_t lr::Options<Bank>::*option) {
        lr::Options<Bank> options = small;
        options.*option = 64'000;
        return options;
    };
    for (const Twist limit : {Twist::loses_large_chunks, Twist::loses_large_appends})
        passes_silently(check_wire_with(small, limit));
    const auto appends = raised(&lr::Options<Bank>::append_bytes_max);
    const auto chunks = raised(&lr::Options<Bank>::snapshot_chunk_bytes);
    const auto transitions = raised(&lr::Options<Bank>::transition_bytes_max);
    fails(check_wire_with(appends, Twist::loses_large_appends), "append_bytes_max allows");
    fails(check_wire_with(appends, Twist::throws_for_large_appends), "append_bytes_max allows");
    fails(check_wire_with(chunks, Twist::loses_large_chunks), "snapshot_chunk_bytes allows");
    fails(check_wire_with(chunks, Twist::loses_large_chunks), "a short read");
    fails(check_wire_with(transitions, Twist::loses_large_chunks), "transition_bytes_max allows");
    passes_silently(check_wire_with(transitions, Twist::none));
    passes_silently(check_wire_with({.transition_bytes_max = 2'000'000}, Twist::streams_slowly));
}

TEST_CASE("a transport that loses or repeats messages systematically fails") {
    fails(check_wire(Twist::refuses_timeout_now), "No message of type TimeoutNow");
    fails(check_wire(Twist::keeps_inbox), "clears its list");
    fails(check_wire(Twist::keeps_last_message), "frames and queues");
}

TEST_CASE("a transport may reject implausible messages, although most of the kit's are") {
    passes_silently(check_wire(Twist::rejects_huge_terms));
}

TEST_CASE("an exception fails the check") {
    twist = Twist::requires_client_of_refusal;
    fails(check_machine<BankTest>(), "no such client");
}

TEST_CASE("a failure that does not repeat is not shrunk") {
    const SimulationResult result = check_bank(Twist::fails_once, 200, true);
    fails(result, "does not fail every time");
    const int with_shrinking = applications;
    check_bank(Twist::fails_once);
    CHECK(with_shrinking < applications + 2000);

    std::vector<int> items(100);
    int runs = 0;
    detail::shrink(items, 3, [&](const auto&) { return ++runs < 0; });
    CHECK(runs == 3);
}

TEST_CASE("a check that has tested nothing fails") {
    const std::string nothing = "has tested nothing";
    fails(check_bank(Twist::none, 0), nothing);
    fails(check_wire(Twist::none, 0), nothing);
    fails(check_machine<BankTest>({.rounds = 0}), nothing);
    fails(check_serialization<BankTest>({.rounds = 0}), nothing);
    fails(check_storage<BankTest>(StorageSettings{{.rounds = 0}}), nothing);
    fails(check_restarts<BankTest>([](const auto&) { return std::make_unique<Bank>(); },
                                   {{.rounds = 0}}),
          nothing);
    fails(check_pending<BankTest>(BankTest::raft_submit, {.length = 3}), nothing);
    twist = Twist::opens_no_account;
    fails(check_snapshots<BankTest>(), nothing);
}

TEST_CASE("values without an operator== are compared field by field") {
    using detail::Likeness, detail::likeness_of;
    using Nested = std::map<std::string, std::variant<double, std::optional<Order>>>;
    const Nested value{{"a", std::nan("")}, {"b", Order{1}}};
    CHECK(likeness_of(value, value) == Likeness::same);
    for (const Nested::mapped_type& other :
         {Nested::mapped_type(0.5), {Order{2}}, {std::nullopt}}) {
        Nested changed = value;
        changed["b"] = other;
        CHECK(likeness_of(value, changed) == Likeness::different);
    }
    CHECK(likeness_of(value, {}) == Likeness::different);
    CHECK(likeness_of({}, value) == Likeness::different);
    CHECK(likeness_of(std::vector{true}, {false}) == Likeness::different);
    CHECK(likeness_of(std::unordered_set{1, 2}, {2, 1}) != Likeness::different);
    struct Handle {
        int number;
        void operator&() const = delete;
    };
    CHECK(likeness_of<std::variant<Handle>>(Handle{1}, Handle{2}) == Likeness::different);
    CHECK(likeness_of(std::make_shared<int>(), {}) == Likeness::unknown);
    CHECK(likeness_of(std::filesystem::path("a"), {}) == Likeness::unknown);
}
