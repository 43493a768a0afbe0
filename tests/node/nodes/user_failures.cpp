// What a node does when a function of the user throws or hangs. Most functions here throw a type
// that is no std::exception.
#include "tests/node/fixtures/journal.hpp"

namespace {

using namespace node_tests;

struct Foreign {};

/// A command names the function that fails from then on.
struct Failing {
    using Command = std::string;
    using WallTime = std::chrono::system_clock::time_point;
    static constexpr std::uint64_t node_version = 2, node_version_min = 1;

    void apply(const Command& command) {
        failing = command;
        fail_if("apply");
    }
    std::function<std::string()> save() const {
        fail_if("save");
        return [bytes = failing, wait = while_saving] { return wait(), bytes; };
    }
    void load(std::string_view bytes) {
        failing = bytes;
        fail_if("load");
    }
    std::uint64_t node_digest() const {
        fail_if("node_digest");
        if (failing == "node_digest, with a text") throw std::runtime_error("no such table");
        return failing.size();
    }
    std::optional<WallTime> next_timer() const {
        fail_if("next_timer");
        if (failing == "next_timer, out of memory") throw std::bad_alloc();
        if (failing == "next_timer, with a fault") throw ReplicaFault("no such row");
        return failing == "on_timer" ? std::optional(WallTime{}) : std::nullopt;
    }
    void on_timer(const NodeApplyContext&) {
        if (++timer_calls < 3) throw std::runtime_error("not yet");
        failing.clear();
    }
    void on_node_upgrade(const NodeApplyContext&) { fail_if("on_node_upgrade"); }

    void fail_if(const char* function) const {
        if (failing != function) return;
        ++failures;
        throw Foreign();
    }

    std::function<void()> while_saving = [] {};
    std::string failing = {};
    int timer_calls = 0;
    mutable int failures = 0;
};

/// A sole voter at version 1 that takes no snapshots, and its log.
class SoleVoter {
 public:
    explicit SoleVoter(Failing machine = {}) : node(make_options(), std::in_place, machine) {}

    std::size_t count_events(const std::string& text) {
        const std::lock_guard lock(mutex_);
        return static_cast<std::size_t>(std::count(events_.begin(), events_.end(), text));
    }
    std::string backup_file() const { return scratch_.path + "/backup"; }

 private:
    NodeOptions make_options() {
        NodeOptions made = sole_voter(scratch_);
        made.snapshot_every = 0;
        made.hold_version = 1;
        made.on_event = [this](const node::Event& event) {
            const std::lock_guard lock(mutex_);
            events_.emplace_back(event.text);
        };
        return made;
    }

    Scratch scratch_;
    std::mutex mutex_;
    std::vector<std::string> events_;

 public:
    Node<Failing> node;  // Last, because its hook uses the others.
};

/// Its checkpoints lack all writes, and it cannot be closed.
Journal careless_journal() {
    Journal made;
    made.after_checkpoint = [](const Journal&, const fs::path& directory) {
        fs::resize_file(directory / "journal", 0);
    };
    made.on_close = [](const Journal& journal) {
        if (!journal.words.empty()) throw Foreign();
    };
    return made;
}

/// Returns a callback that passes its result on to `promise`.
template <class T>
auto passing_to(std::promise<std::future<T>>& promise) {
    return [shared = std::make_shared<std::promise<std::future<T>>>(std::move(promise))](
               std::future<T> result) { shared->set_value(std::move(result)); };
}

template <class T>
void check_error(std::future<T> future, NodeError::Kind kind, const std::string& text) {
    try {
        future.get();
        FAIL_CHECK("no error, instead of: " << text);
    } catch (const NodeError& error) {
        CHECK(error.kind == kind);
        CHECK(error.what() == text);
    }
}

}  // namespace

TEST_CASE("failing_apply_read_and_callback_leave_the_node_running") {
    SoleVoter replica;
    check_error(replica.node.submit("apply"), NodeError::threw,
                "the state machine threw something that is not a std::exception, so the cause is "
                "unknown; catch it there, and throw a std::exception with a message instead");

    std::optional<NodeResult<int>> read;
    replica.node.read_then([](const Failing&) -> int { throw Foreign(); },
                           [&](NodeResult<int> result) {
                               read = std::move(result);
                               throw Foreign();
                           });
    REQUIRE(eventually([&] { return replica.count_events("a callback threw") == 1; }));
    CHECK(read->error().kind == NodeError::threw);
    CHECK_THROWS_WITH(read->value(), "something that is not a std::exception was thrown");
    CHECK(!error_of(replica.node.submit("nothing")));
}

TEST_CASE("failing_result_without_a_value_throws_when_it_is_taken") {
    CHECK_NOTHROW(NodeResult<void>(std::in_place).value());
    CHECK_THROWS_WITH(NodeResult<void>(NodeError(NodeError::refused, "why")).value(), "why");
}

#ifdef __cpp_lib_jthread
TEST_CASE("failing_leader_work_is_logged") {
    SoleVoter replica;
    replica.node.while_leading([](const std::stop_token&, const NodeLeadership&) {  //
        throw Foreign();
    });
    const std::string event =
        "the leader work threw an exception and will restart in a second: something that is not a "
        "std::exception";
    CHECK(eventually([&] { return replica.count_events(event) > 0; }));
}

TEST_CASE("hanging_leader_work_does_not_block_a_thread_that_must_not_wait") {
    std::promise<void> begun, release;
    std::atomic<bool> saw_stop = false;
    const auto work = std::make_shared<node::detail::LeaderWork>();
    work->add(
        [&, released = release.get_future().share()](const std::stop_token& stop,
                                                     const NodeLeadership&) {
            begun.set_value();
            released.wait();
            saw_stop = stop.stop_requested();
        },
        {});
    work->set(NodeLeadership{});
    begun.get_future().wait();
    work->close([] { return false; });
    release.set_value();
    REQUIRE(eventually([&] { return work.use_count() == 1; }));
    CHECK(saw_stop.load());
}
#endif

TEST_CASE("failing_digest_ends_only_the_verification") {
    SoleVoter replica;
    replica.node.submit("node_digest").get();
    check_error(replica.node.verify(), NodeError::not_done,
                "not done: node_digest() threw an exception");
    replica.node.submit("node_digest, with a text").get();
    check_error(replica.node.verify(), NodeError::not_done,
                "not done: node_digest() threw: no such table");

    replica.node.submit("nothing").get();
    std::promise<std::future<NodeVerification>> promise;
    auto called = promise.get_future();
    replica.node.verify(passing_to(promise));
    CHECK(called.get().get().all_agree());
}

TEST_CASE("failing_save_ends_only_the_backup") {
    SoleVoter replica;
    replica.node.submit("save").get();
    check_error(replica.node.backup(replica.backup_file()), NodeError::refused,
                "the state machine threw something that is not a std::exception");
    CHECK(!std::filesystem::exists(replica.backup_file()));
    replica.node.submit("nothing").get();
    CHECK(!error_of(replica.node.backup(replica.backup_file())));
}

TEST_CASE("failing_load_ends_a_restore") {
    SoleVoter replica;
    replica.node.submit("load").get();
    replica.node.backup(replica.backup_file()).get();
    const Scratch target;
    const NodeOptions restore{.id = {1},
                              .directory = target.path,
                              .address = own_address(2),
                              .restore = replica.backup_file()};
    CHECK_THROWS_WITH(Node<Failing>::recover(restore),
                      doctest::Contains("it threw something that is not a std::exception"));
}

TEST_CASE("failing_close_loses_no_command") {
    const Scratch scratch;
    NodeOptions start = sole_voter(scratch);
    start.snapshot_every = 0;
    Node<Journal>(start, careless_journal()).submit("a").get();
    CHECK(Node<Journal>(start, careless_journal()).submit("b").get() == "ab");
}

TEST_CASE("failing_checkpoint_is_found_by_a_restore") {
    const Scratch scratch;
    const std::string backup = scratch.path + "/backup";
    NodeOptions start = sole_voter(scratch);
    start.snapshot_every = 0;
    Node<Journal> node(start, careless_journal());
    node.submit("a").get();
    node.backup(backup).get();
    const NodeOptions restore{.id = {1},
                              .directory = scratch.path + "/restored",
                              .address = own_address(2),
                              .restore = backup};
    CHECK_THROWS_WITH(Node<Journal>::recover(restore, careless_journal()),
                      doctest::Contains("checkpoint() must include every write"));
}

TEST_CASE("hanging_backup_excludes_another_and_outlasts_a_stop") {
    std::promise<void> begun, release;
    SoleVoter replica({.while_saving = [&begun, released = release.get_future().share()] {
        begun.set_value();
        released.wait();
    }});
    auto hanging = replica.node.backup(replica.backup_file());
    begun.get_future().wait();
    check_error(replica.node.backup(replica.backup_file() + "2"), NodeError::not_done,
                "not done: another backup is being written");
    replica.node.stop();
    check_error(std::move(hanging), NodeError::unknown,
                "outcome unknown: the backup is still being written");
    release.set_value();
}

TEST_CASE("failing_timer_is_called_again_and_logged_once") {
    SoleVoter replica;
    replica.node.submit("on_timer").get();
    const auto has_fired = [](const Failing& machine) { return machine.failing.empty(); };
    CHECK(replica.node.read_when(has_fired, &Failing::timer_calls).get() == 3);
    CHECK(replica.count_events("on_timer threw an exception, and will be called again as long as "
                               "next_timer() is due: not yet") == 1);
}

TEST_CASE("failing_next_timer_counts_as_no_timer") {
    SoleVoter replica;
    replica.node.submit("next_timer").get();
    REQUIRE(eventually([&] { return replica.node.read(&Failing::failures).get() > 0; }));
    CHECK(!error_of(replica.node.submit("nothing")));
    CHECK(replica.node.read(&Failing::timer_calls).get() == 0);
}

TEST_CASE("failing_next_timer_stops_the_replica_for_a_local_cause") {
    for (const auto& [command, cause] :
         {std::pair("next_timer, out of memory", "out of memory: std::bad_alloc"),
          std::pair("next_timer, with a fault", "no such row")}) {
        SoleVoter replica;
        replica.node.submit(command).wait();
        REQUIRE(eventually([&] { return replica.node.status().stopped; }));
        CHECK(replica.node.status().fault.ends_with(cause));
    }
}

TEST_CASE("failing_migration_stops_the_replica") {
    SoleVoter replica;
    replica.node.submit("on_node_upgrade").get();
    std::promise<std::future<void>> promise;
    auto called = promise.get_future();
    replica.node.release_version(passing_to(promise));
    called.wait();
    REQUIRE(eventually([&] { return replica.node.status().stopped; }));
    CHECK(replica.node.status().fault.ends_with(
        "on_node_upgrade threw something that is not a std::exception"));
}

TEST_CASE("failing_line_of_an_operator_gets_the_usage") {
    SoleVoter replica;
    for (const char* line : {"", "add 2", "remove two", "verify"})
        CHECK(administer(replica.node, line).starts_with("error: try status, add ID HOST:PORT"));
}
