// The answers of idempotency keys, where the state is a database.
#include "little_raft/node/engine/calls/answer_exchange.hpp"
#include "little_raft/node/engine/state/answer_file.hpp"
#include "tests/node/fixtures/journal.hpp"
#include "tests/node/fixtures/keys.hpp"

namespace {

using namespace node_tests;
using node::detail::AnswerExchange;
using node::detail::AnswerRequest;

std::string retry(Node<Journal>& node, const std::string& command, const std::string& key) {
    try {
        return node.submit(command, {.key = key}).get();
    } catch (const NodeError& error) {
        return error.is_answer_gone() && error.kind == NodeError::unknown ? "gone" : error.what();
    }
}

NodeOptions without_snapshots(NodeOptions given) {
    given.snapshot_every = 0;
    return given;
}

struct Table : node::detail::RetryTables {
    explicit Table(std::size_t keys_max = 10'000, const node::detail::KeyTableHooks& hooks = {})
        : RetryTables({.keys_max = keys_max, .key_age_min = 1s}, hooks) {}

    /// Without bytes, the answer is gone.
    void put(const std::string& key, const std::string& bytes, std::chrono::seconds time = {}) {
        REQUIRE(add_key(keys, key, {.bytes = bytes, .is_gone = bytes.empty()}, time));
    }
    std::string get(const std::string& key) const { return keys[keys.find(key)].answer.bytes; }
};

/// Replica 1, which is connected to replica 2.
struct Asker {
    struct View {
        std::map<ReplicaId, int> members() const { return {{{1}, 0}, {{2}, 0}}; }
        bool is_connected(ReplicaId) const { return true; }
    };

    bool advance(Duration time = {}) {
        return exchange.advance(now += time, View(), /*connects=*/1);
    }
    void hear_from(Table& peer) {
        for (const AnswerRequest& request : std::exchange(sent, {}))
            exchange.on({2}, AnswerExchange(peer, {2}, 1s, {}).reply_to(request));
    }

    Table table;
    std::vector<AnswerRequest> sent;
    AnswerExchange exchange{table, {1}, 1s, [this](ReplicaId, auto& one) { sent.push_back(one); }};
    Time now = {};
};

struct DiskWithFewKeys : node::detail::PosixDisk {
    static node::detail::Tuning tuning() { return {.keys_max = 3}; }
};

}  // namespace

TEST_CASE("kept_answers_survive_restarts_of_a_database") {
    Scratch scratch;
    const NodeOptions alone = without_snapshots(sole_voter(scratch));
    CHECK(Node<Journal>(alone).submit("a", {.key = "first"}).get() == "a");
    CHECK(Node<Journal>(alone).submit("b", {.key = "second"}).get() == "ab");
    const std::string file = alone.directory + "/answers";
    std::string second = "ab";
    SUBCASE("whole") {}
    SUBCASE("a power loss has torn the file") {
        fs::resize_file(file, fs::file_size(file) - 1);
        second = "gone";
    }
    CHECK(Node<Journal>(alone).submit("c", {.key = "third"}).get() == "abc");
    Node<Journal> node(alone);
    CHECK(retry(node, "a", "first") == "a");
    CHECK(retry(node, "b", "second") == second);
    CHECK(reason_of(node.submit("other", {.key = "second"})) == NodeError::Reason::key_reused);
    CHECK(retry(node, "c", "third") == "abc");
    CHECK(node.read(&Journal::words).get() == "abc");
}

TEST_CASE("kept_answers_come_from_peers") {
    NodeTestCluster<Journal> nodes(cluster_of(1, [](std::size_t index, NodeOptions& made) {
        made.snapshot_every = 0;
        if (index == 1) made.election_timeout = 30s;  // It waits so long for the answers.
    }));
    const std::size_t leader = 0, learner = nodes.add_learner();
    CHECK(nodes[learner].submit("a", {.key = "asked"}).get() == "a");
    CHECK(nodes[learner].submit("b", {.key = "unasked"}).get() == "ab");

    nodes.stop(learner);
    fs::remove(nodes.options(learner).directory + "/answers");
    nodes.restart(learner);
    auto asked = nodes[learner].submit("a", {.key = "asked"}), later = nodes[learner].submit("c");
    CHECK(later.get() == "abc");
    CHECK(asked.wait_for(0s) == std::future_status::ready);
    CHECK(asked.get() == "a");

    // The learner fills its other gap without a retry, so the leader may lose its answers next.
    REQUIRE(eventually([&] {
        std::ifstream in(nodes.options(learner).directory + "/answers");
        return std::string(std::istreambuf_iterator<char>(in), {}).find("unasked") !=
               std::string::npos;
    }));
    nodes.stop(leader);
    nodes.stop(learner);
    fs::remove(nodes.options(leader).directory + "/answers");
    nodes.restart(leader);
    nodes.restart(learner);
    CHECK(retry(nodes[learner], "b", "unasked") == "ab");
}

TEST_CASE("kept_answers_outlast_a_snapshot_without_them") {
    std::string recorded;
    Table leader;
    Table follower(10'000, {.on_answer = [&](const auto& kept) { recorded = kept.answer.bytes; }});
    leader.put("key", "");
    follower.put("key", "answer");
    const std::string snapshot = node::detail::bytes_of_table(leader.keys.begin_save());
    recorded.clear();
    node::detail::Reader in(snapshot);
    follower.load(in);
    CHECK(follower.get("key") == "answer");
    CHECK(recorded == "answer");
}

TEST_CASE("kept_answers_belong_to_one_use_of_a_key") {
    Asker asker;
    Table peer(1);
    asker.table.put("key", "");
    peer.put("key", "first");
    peer.put("other", "other", 1s);
    peer.put("key", "second", 2s);
    const node::detail::Answer gone = retry_key(asker.table.keys, "key");
    CHECK(asker.exchange.ask_for(gone));
    CHECK(!asker.advance());
    asker.hear_from(peer);
    CHECK(asker.advance());
    CHECK(!asker.exchange.find(gone));
}

TEST_CASE("kept_answers_are_awaited_once_from_a_silent_peer") {
    Asker asker;
    asker.table.put("key", "");
    const node::detail::Answer gone = retry_key(asker.table.keys, "key");
    asker.exchange.ask_for(gone);
    CHECK(!asker.advance());
    CHECK(!asker.advance(999ms));
    CHECK(asker.advance(1ms));
    asker.advance();
    asker.exchange.ask_for(gone);
    CHECK((asker.advance() || asker.advance()));

    for (int second = 0; second < 300; ++second) asker.advance(1s);
    asker.sent.clear();
    asker.advance(1h);
    CHECK(asker.sent.empty());
}

TEST_CASE("kept_answers_arrive_in_parts") {
    Asker asker;
    Table peer;
    constexpr std::size_t count = 3000;
    for (std::size_t i = 0; i < count; ++i) {
        asker.table.put(std::to_string(i), "");
        peer.put(std::to_string(i), std::string(1000, 'a'));
    }
    asker.advance();
    asker.advance(250ms);
    std::size_t requests = 0;
    for (; !asker.sent.empty(); asker.advance(), ++requests) asker.hear_from(peer);
    CHECK(requests > 10);
    CHECK(requests < 20);
    std::vector<node::detail::KeyUse> missing;
    asker.table.list_missing(0, count, missing);
    CHECK(missing.empty());
}

TEST_CASE("kept_answers_files_are_bounded_and_name_their_cluster") {
    Scratch scratch;
    const auto last_answers = [&](const char* cluster, bool is_first_time) {
        std::optional<node::detail::AnswerFile<DiskWithFewKeys>> file;
        Table table(3, node::detail::appending_to_file(file));
        file.emplace(scratch.path, table.keys, node::detail::Logger{}).begin(cluster, true);
        for (int i = 0; i < 97; ++i)
            table.put(std::to_string(i), is_first_time ? std::to_string(i) : "", i * 1s);
        return table.get("94") + table.get("95") + table.get("96");
    };
    CHECK(last_answers("ours", true) == "949596");
    CHECK(fs::file_size(scratch.path + "/answers") + fs::file_size(scratch.path + "/answers.old") <
          500);
    CHECK(last_answers("ours", false) == "949596");
    CHECK(last_answers("another", false) == "");
}
