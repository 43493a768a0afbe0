// Clusters whose programs append fields to the state or have other initial states, in virtual time.
//
// Labels: slow nightly_only long_with_sanitizers
#include <boost/circular_buffer.hpp>

#include "little_raft/node/api/erased_machine.hpp"
#include "tests/node/fixtures/loop_cluster.hpp"

namespace {

using namespace loop_tests;

struct Order {
    int count = 0;
};
struct OldShop {
    using Command = std::variant<Order>;
    bool apply(const Command& command) {
        const int count = std::get<Order>(command).count;
        if (count > stock) return false;
        stock -= count;
        orders.push_back({count});
        return true;
    }
    int stock = 1000;
    std::vector<Order> orders = {};
};

struct GiftOrder {
    long count = 0;
    bool is_gift = false;
};
struct Refund {};

/// What changes the field `events`, apart from the new commands and the migration.
enum class Counting { nothing, orders_in_version_2, orders };

/// It makes all changes that are safe without a version.
template <Counting counting, bool in_thread = false>
struct NewShop {
    static constexpr std::uint64_t node_version = counting == Counting::orders_in_version_2 ? 2 : 1;
    static constexpr bool node_has_thread = in_thread;
    using Command = std::variant<GiftOrder, Refund>;

    bool apply(const Command& command, const NodeApplyContext& context) {
        const auto* order = std::get_if<GiftOrder>(&command);
        if (!order || order->is_gift || context.version > 1 || counting == Counting::orders)
            ++events;
        if (!order || order->count > left) return false;
        left -= order->count;
        orders.push_back(*order);
        return true;
    }
    void on_node_upgrade(const NodeApplyContext&) requires(node_version > 1) { events += 100; }

    long left = 1000;
    std::vector<GiftOrder> orders = {};
    int events = 5;
};
using SafeShop = NewShop<Counting::nothing>;
using VersionedShop = NewShop<Counting::orders_in_version_2>;
using CountingShop = NewShop<Counting::orders>;

/// A ring buffer in a map loses its capacity when it is loaded.
struct Recent {
    using Command = OldShop::Command;
    void apply(const Command& command) { rings.at(1).push_back(std::get<Order>(command).count); }
    std::map<int, boost::circular_buffer<int>> rings = {{1, boost::circular_buffer<int>(3)}};
};
struct LongerRecent {
    using Command = OldShop::Command;
    void apply(const Command& command) { rings.at(1).push_back(std::get<Order>(command).count); }
    decltype(Recent::rings) rings = Recent().rings;
    int added = 0;
};

constexpr const char* passed = "have left the state's new fields at their defaults";
constexpr const char* refused = "the field events of";

struct Shops : LoopCluster {
    explicit Shops(std::uint64_t voters) : LoopCluster(voters, 50ms), count(voters) {}
    ~Shops() {
        for (const auto& [id, machine] : machines) kill(id);
    }

    template <class M>
    M& install(std::uint64_t id, M initial = {}) {
        kill(id);
        const auto machine = std::make_shared<M>(std::move(initial));
        machines[id] = machine;
        (*this)[id].functions = functions_of(*machine);
        (*this)[id].log.lines.clear();
        return *machine;
    }
    template <class M>
    M& run(std::uint64_t id, M initial = {}) {
        M& machine = install(id, std::move(initial));
        start(id);
        return machine;
    }
    void begin_with_old_program() {
        for (std::uint64_t id = 1; id <= count; ++id) install<OldShop>(id);
        begin();
    }

    Ending& submit(std::uint64_t id, const SafeShop::Command& command) {
        return finish(id, {Call::submit, to_bytes(command)}, 10s);
    }
    void order(std::uint64_t id, int times = 1) {
        for (; times > 0; --times, ++ordered) REQUIRE(submit(id, GiftOrder{1}).kind == "done");
    }
    bool serves(std::uint64_t id) { return finish(id, {Call::read}, 10s).kind == "done"; }
    const Ending& watch_locally(std::uint64_t id, std::function<bool()> holds) {
        Call watch{Call::read_local};
        watch.condition = std::make_unique<std::function<bool()>>(std::move(holds));
        return ask(id, std::move(watch), 10s);
    }
    void save(std::uint64_t id) { REQUIRE(finish(id, {Call::snapshot}).kind == "done"); }
    std::string fault_of(std::uint64_t id) {
        wait_until([&] { return (*this)[id].status().stopped; });
        return (*this)[id].status().fault;
    }

    /// As a leader, such a program puts no first state into the log, just like version 0.8.0.
    void install_with_own_save(std::uint64_t id) {
        install<OldShop>(id);
        MachineFunctions& functions = (*this)[id].functions;
        functions.state = StreamCalls(*functions.stream());
    }
    void begin_as_release_8() {
        for (std::uint64_t id = 1; id <= count; ++id) install_with_own_save(id);
        begin();
    }

    std::uint64_t count;
    int ordered = 0;
    std::map<std::uint64_t, std::shared_ptr<void>> machines;
};

/// Each replica has saved its snapshot at another entry, except that replica 3 has none.
void take_different_snapshots(Shops& shops) {
    for (const std::uint64_t id : {1u, 2u}) {
        shops.order(id, 3);
        shops.save(id);
    }
    shops.order(3, 3);
    for (const std::uint64_t id : {1u, 2u, 3u}) REQUIRE(shops.serves(id));
}

/// Upgrades each replica twice under writes, rolls all back, and upgrades them again.
template <class M>
void check_safe_rollout(Shops& shops) {
    take_different_snapshots(shops);
    std::map<std::uint64_t, const M*> upgraded;
    const auto restart_under_writes = [&](std::uint64_t id, const auto& restart) {
        const std::uint64_t other = id % 3 + 1;
        const Ending& in_flight =
            shops.ask(other, {Call::submit, to_bytes(SafeShop::Command(GiftOrder{1}))});
        shops.run_for(1ms);
        restart();
        shops.order(other, 2);
        shops.wait_for(in_flight);
        shops.ordered += in_flight.kind == "done";
        REQUIRE(shops.serves(id));
    };
    for (const std::uint64_t id : {1u, 2u, 3u}) {
        if (M::node_version > 1) shops[id].options.hold_version = 1;
        for (int start = 0; start < 2; ++start) {
            restart_under_writes(id, [&] { shops.run<M>(id); });
            CHECK(shops[id].log.count(passed) == 1);
        }
    }
    for (const std::uint64_t id : {3u, 2u, 1u}) {
        shops[id].options.hold_version.reset();
        restart_under_writes(id, [&] { shops.run<OldShop>(id); });
    }
    for (const std::uint64_t id : {1u, 2u, 3u})
        restart_under_writes(id, [&] { upgraded[id] = &shops.run<M>(id); });
    REQUIRE(shops.finish(1, {Call::release_version}).kind == "done");
    shops.run_for(1s);
    REQUIRE(shops.submit(1, Refund{}).kind == "done");
    REQUIRE(shops.submit(2, GiftOrder{0, true}).kind == "done");
    for (const std::uint64_t id : {1u, 2u, 3u})
        restart_under_writes(id, [&] { upgraded[id] = &shops.run<M>(id); });
    for (const auto& [id, machine] : upgraded) {
        REQUIRE(shops.serves(id));
        CHECK(machine->left == 1000 - shops.ordered);
        CHECK(machine->events == (M::node_version > 1 ? 5 + 100 + 2 + 9 : 5 + 2));
    }
}

}  // namespace

// ----- New fields --------------------------------------------------------------------------------

TEST_CASE("safe_changes_survive_writes_restarts_and_a_rollback") {
    for (const bool is_release_8 : {false, true}) {
        Shops plain(3);
        is_release_8 ? plain.begin_as_release_8() : plain.begin_with_old_program();
        check_safe_rollout<SafeShop>(plain);
    }
}

TEST_CASE("safe_changes_survive_with_a_version_and_a_thread") {
    Shops shops(3);
    shops.begin_with_old_program();
    check_safe_rollout<NewShop<Counting::orders_in_version_2, true>>(shops);
}

TEST_CASE("new_field_that_old_commands_change_is_refused_at_each_start") {
    Shops shops(3);
    shops.begin_with_old_program();
    take_different_snapshots(shops);
    for (const std::uint64_t id : {1u, 2u, 3u}) {
        const Index snapshot = shops[id].status().raft.snapshot.index;
        shops[id].options.snapshot_every = 1;
        const CountingShop& first = shops.run<CountingShop>(id);
        const Ending& watching = shops.watch_locally(id, [&] { return first.events > 5; });
        CHECK(!shops.serves(id));
        CHECK(contains(shops.fault_of(id), refused));
        CHECK(watching.kind == "not_done");
        shops.order(id % 3 + 1);

        shops.run<NewShop<Counting::orders, true>>(id);
        CHECK(contains(shops.fault_of(id), refused));
        CHECK(shops[id].status().raft.snapshot.index == snapshot);

        shops[id].options.snapshot_every = NodeOptions().snapshot_every;
        const OldShop& old = shops.run<OldShop>(id);
        REQUIRE(shops.serves(id));
        CHECK(old.stock == 1000 - shops.ordered);
    }
}

TEST_CASE("new_field_that_cannot_be_checked_is_not_served") {
    Shops shops(1);
    shops.begin_with_old_program();
    shops.order(1, 3);
    shops.install<CountingShop>(1);
    std::get<FieldCalls>(shops[1].functions.state).write_unchecked = [](StreamWriter&) {
        throw std::bad_alloc();
    };
    shops.start(1);
    CHECK(!shops.serves(1));
    CHECK(contains(shops.fault_of(1), "cannot be checked"));
    CHECK(contains(shops.fault_of(1), "out of memory"));

    const OldShop& previous = shops.run<OldShop>(1);
    REQUIRE(shops.serves(1));
    CHECK(previous.stock == 997);
}

TEST_CASE("new_field_is_checked_before_the_version_is_raised") {
    Shops shops(1);
    shops.begin_with_old_program();
    shops.order(1);
    CountingShop& counting = shops.install<CountingShop>(1);
    shops[1].functions.version_max = 2;
    shops.start(1);
    CHECK(contains(shops.fault_of(1), refused));
    CHECK(counting.events == 6);
    SUBCASE("the old program still starts") { shops.run<OldShop>(1); }
    SUBCASE("a corrected program starts") { shops.run<VersionedShop>(1); }
    SUBCASE("the operator accepts it") {
        shops[1].options.accept_changed_types = true;
        shops.run<CountingShop>(1);
        shops[1].options.accept_changed_types = false;
        shops.run<CountingShop>(1);
    }
    CHECK(shops.serves(1));
}

TEST_CASE("new_commands_may_replace_the_uncommitted_end_of_the_old_log") {
    for (const bool has_new_commands : {false, true}) {
        Shops shops(3);
        shops.begin_with_old_program();
        shops.order(1);
        for (const std::uint64_t id : {2u, 3u}) shops.kill(id);
        for (int i = 0; i < 30; ++i) {
            shops.ask(1, {Call::submit, to_bytes(OldShop::Command(Order{1}))});
            shops.run_for(5ms);
        }
        const Index old_end = shops[1].status().raft.last_log_index;
        shops.kill(1);
        for (const std::uint64_t id : {2u, 3u}) shops.run<SafeShop>(id);
        REQUIRE(shops.finish(2, {.kind = Call::read}).kind == "done");

        const SafeShop& shop = shops.run<SafeShop>(1);
        REQUIRE(shops.serves(1));
        if (has_new_commands) {
            shops.run_for(1s);
            REQUIRE(shops.submit(2, Refund{}).kind == "done");
        }
        REQUIRE(shops[2].status().raft.last_log_index < old_end);
        CHECK(shop.left == 999);
        const SafeShop& again = shops.run<SafeShop>(1);
        REQUIRE(shops.serves(1));
        CHECK(shops[1].log.count(passed) == 1);
        CHECK(again.events == (has_new_commands ? 6 : 5));
        shops.save(1);
        shops.run<SafeShop>(1);
        CHECK(shops.serves(1));
    }
}

TEST_CASE("new_command_at_which_the_old_program_has_stopped_is_no_old_command") {
    Shops shops(1);
    shops.begin_with_old_program();
    shops.order(1);
    shops.run<SafeShop>(1);
    shops.run_for(1s);
    shops.order(1);
    REQUIRE(shops.submit(1, GiftOrder{1, true}).kind == "done");
    shops.order(1);
    shops.run<OldShop>(1);
    REQUIRE(contains(shops.fault_of(1), "cannot read a command"));
    const SafeShop& shop = shops.run<SafeShop>(1);
    REQUIRE(shops.serves(1));
    CHECK(shops[1].log.count(passed) == 1);
    CHECK(shop.events == 6);

    // The thread must not run ahead from the old command into the new one.
    const auto& in_thread = shops.run<NewShop<Counting::nothing, true>>(1);
    REQUIRE(shops.serves(1));
    CHECK(in_thread.events == 6);
}

TEST_CASE("new_field_may_come_from_the_first_state") {
    Shops shops(1);
    shops.install(1, SafeShop{.events = 9});
    shops.begin();
    shops.order(1);
    shops.run<OldShop>(1);
    shops.order(1);
    const SafeShop& shop = shops.run<SafeShop>(1);
    REQUIRE(shops.serves(1));
    CHECK(shop.events == 9);
}

// ----- The initial state -------------------------------------------------------------------------

TEST_CASE("edited_initializer_does_not_change_the_replay") {
    Shops shops(1);
    shops.begin_with_old_program();
    REQUIRE(shops.submit(1, GiftOrder{2000}).text == to_bytes(false));
    shops.run_for(1s);
    const OldShop& edited = shops.run(1, OldShop{.stock = 5000, .orders = {{7}}});
    CHECK(edited.stock == 1000);  // A local read need not wait for the replay.
    REQUIRE(shops.serves(1));
    CHECK(edited.stock == 1000);
    CHECK(edited.orders.empty());
    CHECK(shops[1].log.count("initial value of the field stock") == 1);
    const auto& grown = shops.run(1, NewShop<Counting::nothing, true>{.left = 5000, .events = 9});
    REQUIRE(shops.serves(1));
    CHECK(grown.left == 1000);
    CHECK(grown.events == 9);
    shops.run(1, SafeShop{.events = 9});
    REQUIRE(shops.serves(1));
    CHECK(shops[1].log.count("is ignored") == 0);
}

TEST_CASE("first_state_that_would_not_load_whole_is_not_stored") {
    Shops shops(1);
    shops.install<Recent>(1);
    shops.begin();
    shops.order(1, 2);
    const LongerRecent& grown = shops.run<LongerRecent>(1);
    REQUIRE(shops.serves(1));
    CHECK(grown.rings.at(1).size() == 2);
}

TEST_CASE("first_state_is_taken_after_the_migrations_to_its_version") {
    Shops shops(1);
    shops.install<OldShop>(1);
    shops[1].functions.version_min = shops[1].functions.version_max = 2;
    shops.begin();
    const VersionedShop& shop = shops.run(1, VersionedShop{.left = 1});
    REQUIRE(shops.serves(1));
    CHECK(shop.left == 1000);
    CHECK(shop.events == 105);
}

TEST_CASE("founders_and_newcomers_take_the_first_leaders_state") {
    Shops shops(3);
    shops.for_each([](LoopSite& site) { site.options.snapshot_every = 0; });
    const OldShop& first = shops.install(1, OldShop{.stock = 10});
    const OldShop& second = shops.install(2, OldShop{.stock = 20});
    const SafeShop& third = shops.install(3, SafeShop{.left = 30});
    shops.begin();
    shops.order(2);
    shops.start_joining(4);
    const OldShop& newcomer = shops.run(4, OldShop{.stock = 40});
    REQUIRE(shops.finish(1, {.kind = Call::add, .member = voter(4)}).kind == "done");
    for (const std::uint64_t id : {1u, 2u, 3u, 4u}) REQUIRE(shops.serves(id));
    CHECK(shops[4].status().raft.snapshot.index == Index{});
    for (const long stock :
         {long{first.stock}, long{second.stock}, third.left, long{newcomer.stock}})
        CHECK(stock == 9);
}

TEST_CASE_TEMPLATE("local_read_of_a_new_member_waits_for_the_first_state", Shop, SafeShop,
                   NewShop<Counting::nothing, true>) {
    Shops shops(1);
    SUBCASE("it replays the log") {
        shops[1].options.snapshot_every = 0;
        shops.begin_with_old_program();
    }
    SUBCASE("it gets a snapshot") {
        shops.begin_with_old_program();
        shops.save(1);
    }
    shops.start_joining(2);
    const Shop& shop = shops.run(2, Shop{.left = 40});
    CHECK(shops.finish(2, {Call::read_local}, 1s).is("not_done", "not a member"));

    const Ending& wrong = shops.watch_locally(2, [&] { return shop.left != 1000; });
    const Ending& right = shops.watch_locally(2, [&] { return shop.left == 1000; });
    REQUIRE(shops.finish(1, {.kind = Call::add, .member = learner(2)}).kind == "done");
    shops.wait_for(right);
    shops.wait_for(wrong);
    CHECK(right.kind == "done");
    CHECK(wrong.kind == "not_done");
}

TEST_CASE("local_read_of_a_founder_waits_for_the_first_state") {
    Shops shops(2);
    const OldShop& first = shops.run(1, OldShop{.stock = 10});
    CHECK(shops.finish(1, {Call::read_local}, 1s).is("not_done", "waiting for all members"));

    const OldShop& second = shops.run(2, OldShop{.stock = 20});
    const Ending& read = shops.ask(1, {Call::read_local});
    REQUIRE(shops.finish(2, {Call::read_local}).kind == "done");
    shops.wait_for(read);
    CHECK(read.kind == "done");
    CHECK(first.stock == second.stock);
}

TEST_CASE("local_read_waits_for_the_digests_if_the_log_has_no_first_state") {
    Shops shops(2);
    shops.install_with_own_save(1);
    shops.start(1);
    const OldShop& shop = shops.run(2, OldShop{.stock = 5});
    const Ending& wrong = shops.watch_locally(2, [&] { return shop.stock != 1000; });
    shops.wait_for(wrong);
    CHECK(wrong.kind == "not_done");
    CHECK(contains(shops.fault_of(2), "initial value of the field stock"));
}

TEST_CASE("local_read_does_not_see_a_snapshot_from_before_the_first_state") {
    Shops shops(2);
    shops.run<OldShop>(1);
    const OldShop& founder = shops.run(2, OldShop{.stock = 1});
    shops.wait_until([&] { return shops[2].status().raft.last_log_index >= Index{1}; });
    shops.save(2);
    REQUIRE(shops[2].status().raft.snapshot.index == Index{1});
    shops.wait_until([&] { return founder.stock == 1000; });
    shops.kill(1);
    const OldShop& restarted = shops.run(2, OldShop{.stock = 1});
    CHECK(shops.finish(2, {Call::read_local}, 1s).kind == "not_done");
    shops.start(1);
    REQUIRE(shops.finish(2, {Call::read_local}).kind == "done");
    CHECK(restarted.stock == 1000);
}

TEST_CASE("local_read_that_waits_for_the_first_state_does_not_delay_a_stop") {
    Shops shops(1);
    shops.begin_with_old_program();
    shops.start_joining(2);
    shops.run<OldShop>(2);
    const Ending& read = shops.ask(2, {Call::read_local});
    shops.run_for(1s);
    shops.ask(2, {Call::stop});
    CHECK(shops.wait_until([&] { return shops[2].status().stopped; }) < 100ms);
    CHECK(read.is("not_done", "stopping"));
}

TEST_CASE("local_read_does_not_wait_if_the_machine_has_its_own_save") {
    Shops shops(2);
    shops.install_with_own_save(1);
    shops.start(1);
    CHECK(shops.finish(1, {Call::read_local}, 1s).kind == "done");
}

TEST_CASE("local_read_after_a_restart_needs_no_other_replica") {
    Shops shops(2);
    SUBCASE("the log has the first state") { shops.begin_with_old_program(); }
    SUBCASE("version 0.8.0 has begun the cluster") { shops.begin_as_release_8(); }
    SUBCASE("the state is large") {
        shops.tuning.batch_bytes = 1;
        shops.begin_with_old_program();
    }
    SUBCASE("there is a snapshot") {
        shops.begin_with_old_program();
        shops.save(1);
    }
    shops.run_for(1s);
    shops.kill(2);
    shops.run<OldShop>(1);
    CHECK(shops.finish(1, {Call::read_local}, 1s).kind == "done");
}

TEST_CASE("local_read_waits_for_a_first_state_of_a_later_version") {
    Shops shops(2);
    for (const std::uint64_t id : {1u, 2u}) {
        shops.install<OldShop>(id);
        shops[id].functions.version_min = shops[id].functions.version_max = 2;
    }
    shops.begin();
    shops.run_for(1s);
    shops.kill(2);
    const VersionedShop& shop = shops.run(1, VersionedShop{.left = 1});
    CHECK(shops.finish(1, {Call::read_local}, 1s).kind == "not_done");
    shops.start(2);
    REQUIRE(shops.finish(1, {Call::read_local}).kind == "done");
    CHECK(shop.left == 1000);
}

TEST_CASE("other_initial_state_is_refused_if_the_log_has_only_digests") {
    Shops shops(1);
    shops[1].options.snapshot_every = 0;
    SUBCASE("the state is large") {
        shops.tuning.batch_bytes = 1;
        shops.begin_with_old_program();
    }
    SUBCASE("version 0.8.0 has begun the cluster") { shops.begin_as_release_8(); }
    shops.order(1);
    CHECK_THROWS_WITH(shops.run(1, OldShop{.stock = 5}),
                      doctest::Contains("initial value of the field stock"));
    CHECK_THROWS_WITH(shops.run(1, SafeShop{.orders = {{1}}}),
                      doctest::Contains("initial value of the field orders"));
    shops.run<SafeShop>(1);
    REQUIRE(shops.serves(1));

    shops.start_joining(2);
    shops.run(2, OldShop{.stock = 5});
    shops.ask(1, {.kind = Call::add, .member = learner(2)});
    CHECK(contains(shops.fault_of(2), "initial value of the field stock"));
    const OldShop& corrected = shops.run<OldShop>(2);
    REQUIRE(shops.serves(2));
    CHECK(corrected.stock == 999);
    shops.run_for(1s);

    shops[2].options.accept_changed_types = true;
    shops.run(2, OldShop{.stock = 5});
    shops[2].options.accept_changed_types = false;
    shops.run(2, OldShop{.stock = 5});
    CHECK(shops.serves(2));
    CHECK_THROWS_WITH(shops.run(2, OldShop{.stock = 6}), doctest::Contains("last ran here"));
}

TEST_CASE("initial_value_of_a_new_field_is_kept_until_a_snapshot_has_that_field") {
    Shops shops(1);
    shops.begin_with_old_program();
    shops.order(1);
    SUBCASE("the log begins with the old type") {}
    SUBCASE("the snapshot has the old type") { shops.save(1); }
    shops.run<SafeShop>(1);
    shops.run_for(1s);
    REQUIRE(shops.submit(1, Refund{}).kind == "done");
    const doctest::Contains refusal("initial value of the field events");
    CHECK_THROWS_WITH(shops.run(1, SafeShop{.events = 50}), refusal);

    SafeShop recovering{.events = 50};
    NodeOptions alone = shops[1].options;
    alone.alone = true;
    {
        const auto process = shops.make_process(1, shops[1].volume);
        const simulation::InProcess inside(process.get());
        CHECK_THROWS_WITH(simulation::run_simulated_offline(alone, functions_of(recovering)),
                          refusal);
        process->is_alive = false;
    }

    shops.run<SafeShop>(1);
    REQUIRE(shops.serves(1));
    shops.save(1);
    const SafeShop& edited = shops.run(1, SafeShop{.left = 1, .events = 50});
    REQUIRE(shops.serves(1));
    CHECK(edited.left == 999);
    CHECK(edited.events == 6);
}

TEST_CASE("newcomer_with_a_varying_initial_state_may_crash_at_any_step") {
    bool has_crashed = true;
    for (std::uint64_t steps = 1; has_crashed; ++steps) {
        Shops shops(1);
        shops.begin_with_old_program();
        shops.order(1);
        shops.start_joining(2);
        shops.run(2, OldShop{.stock = 1});
        has_crashed = false;
        shops[2].volume.faults.crash = [&] {
            has_crashed = true;
            shops[2].process->is_alive = false;
        };
        shops[2].volume.faults.operations_until_crash = steps;
        shops.ask(1, {.kind = Call::add, .member = learner(2)});
        shops.run_for(500ms);
        shops[2].volume.faults.operations_until_crash = 0;
        const OldShop& shop = shops.run(2, OldShop{.stock = 2});
        shops.wait_until([&] { return shop.stock == 999; });
    }
}
