// The table of idempotency keys, compared with a list that counts its bytes anew each time.
#include "little_raft/node/engine/state/key_table.hpp"

#include "little_raft/node/engine/state/retry_tables.hpp"
#include "tests/node/fixtures/keys.hpp"
#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

constexpr std::size_t keys_max = 5;
constexpr std::chrono::microseconds age_min = 8s;

struct NaiveTable {
    struct Row {
        KeyUse use;
        std::size_t bytes;  // Of the answer. 0: it is gone.
        bool is_dropped = false;
    };

    bool make_room(const std::string& key, std::chrono::microseconds time) {
        if (!rows.empty() && time > last_time) clock += time - last_time;
        last_time = time;
        auto is_its_row = [&](const Row& row) { return row.use.key == key; };
        if (std::erase_if(rows, is_its_row) > 0 || rows.size() < keys_max) return true;
        if (clock - rows.front().use.added < age_min) return false;
        rows.pop_front();
        return true;
    }
    void fill_gap(const KeyUse& use, std::size_t bytes) {
        for (Row& row : rows)
            if (row.use == use && row.bytes == 0 && !row.is_dropped) row.bytes = bytes;
        trim();
    }
    void trim() {
        std::size_t bytes = 0;
        for (auto row = rows.rbegin(); row != rows.rend(); ++row)
            if ((bytes += row->bytes) > KeyTable::answer_bytes_max) *row = {row->use, 0, true};
    }
    void load(const NaiveTable& snapshot) {
        const NaiveTable earlier = std::exchange(*this, snapshot);
        for (Row& row : rows) row.is_dropped = false;
        for (const Row& row : earlier.rows) fill_gap(row.use, row.bytes);
    }

    std::deque<Row> rows;
    std::chrono::microseconds clock = {}, last_time = {};
};

class Model {
 public:
    void step() {
        const std::uint64_t choice = random_.below(20);
        if (choice < 13) add();
        if (choice >= 13 && choice < 17 && !naive_.rows.empty()) fill_gap();
        if (choice == 17) save();
        if (choice > 17) load();
        compare();
    }

 private:
    /// Two large answers fill the table to its last byte.
    std::size_t draw_size() { return random_.one_in(3) ? KeyTable::answer_bytes_max / 2 : 1; }

    void add() {
        time_ += 1s * random_.below(6) - 1s;
        ++keys_;
        const bool is_client = random_.one_in(3) && !naive_.rows.empty();
        const std::string key = is_client ? draw_use().key : std::to_string(keys_);
        const auto sequence = static_cast<std::uint64_t>(keys_);
        const bool has_room = naive_.make_room(key, time_);
        const std::size_t bytes = random_.one_in(3) ? 0 : draw_size();
        const std::uint64_t losses = table_.losses();
        const Answer answer{std::string(bytes, 'a'), false, bytes == 0};
        REQUIRE(add_key(table_, key, answer, time_, sequence) == has_room);
        if (!has_room) return;
        REQUIRE((table_.losses() > losses) == (bytes == 0));
        naive_.rows.push_back({{naive_.clock, key, sequence}, bytes});
        naive_.trim();
    }
    KeyUse draw_use() { return naive_.rows[random_.index(naive_.rows.size())].use; }
    void fill_gap() {
        const KeyUse use = draw_use();
        const std::size_t bytes = draw_size();
        table_.fill_gap({use, {std::string(bytes, 'a')}});
        naive_.fill_gap(use, bytes);
    }
    /// The table goes on changing before the save ends.
    void save() {
        end_save_ = [begun = table_.begin_save()] { return bytes_of_table(begun); };
        naive_snapshot_ = naive_;
    }
    void load() {
        const std::string snapshot = end_save_();
        Reader in(snapshot);
        const std::uint64_t losses = table_.losses();
        table_.load(in);
        REQUIRE(in.complete());
        REQUIRE(table_.losses() > losses);
        naive_.load(naive_snapshot_);
    }

    void compare() const {
        std::vector<KeyUse> missing, listed;
        for (const auto& [use, bytes, is_dropped] : naive_.rows) {
            const KeyTable::Place place = table_.find(use.key);
            REQUIRE(place != KeyTable::none);
            REQUIRE((table_.use_at(place) == use));
            REQUIRE(table_[place].answer.bytes.size() == bytes);
            REQUIRE(table_[place].answer.is_gone == (bytes == 0));
            if (bytes == 0 && !is_dropped) missing.push_back(use);
        }
        for (std::optional<std::uint64_t> place = 0; place;)
            place = table_.list_missing(*place, listed.size() + 1, listed);
        REQUIRE(std::is_permutation(listed.begin(), listed.end(), missing.begin(), missing.end()));
        std::size_t known = 0;
        for (int key = 1; key <= keys_; ++key) known += table_.has_seen(std::to_string(key), 0);
        REQUIRE(known == naive_.rows.size());
    }

    Random random_{1};
    KeyTable table_{{.keys_max = keys_max, .key_age_min = age_min}};
    NaiveTable naive_, naive_snapshot_;
    SavedState end_save_ = [] { return ""; };
    std::chrono::microseconds time_ = 1h;
    int keys_ = 0;
};

}  // namespace

TEST_CASE("key_table_equals_a_list") {
    Model model;
    for (int step = 0; step < 200; ++step) model.step();
}

TEST_CASE("key_table_keeps_an_answer_until_its_command_comes") {
    for (const bool comes_in_snapshot : {false, true}) {
        KeyTable table({}), leader({});
        table.supply({{0s, "key"}, {"answer"}});
        CHECK(table.find_answer({0s, "key"}));
        CHECK(!table.has_seen("key", 0));
        KeyTable& first = comes_in_snapshot ? leader : table;
        add_key(first, "key", {.bytes = {}, .is_gone = true}, 1h);
        const std::string snapshot = bytes_of_table(leader.begin_save());
        if (Reader in(snapshot); comes_in_snapshot) table.load(in);
        CHECK(retry_key(table, "key").bytes == "answer");
    }
}

TEST_CASE("key_table_misses_the_answers_that_it_has_discarded") {
    KeyTable table({});
    add_key(table, "a", {"wrong"});
    table.supply({{{}, "b"}, {"wrong"}});
    const std::uint64_t losses = table.losses();
    table.discard_answers();
    CHECK(table.losses() > losses);
    CHECK(table.has_seen("a", 0));
    CHECK(table.is_missing({{}, "a"}));
    CHECK(!table.find_answer({{}, "b"}));
    table.fill_gap({{{}, "a"}, {"right"}});
    CHECK(table.answer_to_retry(table.find("a")).bytes == "right");
}

TEST_CASE("key_table_finds_exactly_the_latest_of_many_keys") {
    constexpr int count = 1000;
    KeyTable table({.keys_max = count, .key_age_min = {}});
    for (int key = 0; key < 5 * count; ++key) REQUIRE(add_key(table, std::to_string(key), {}));
    for (int key = 0; key < 5 * count; ++key)
        REQUIRE(table.has_seen(std::to_string(key), 0) == (key >= 4 * count));
}

TEST_CASE("a_wrong_guess_finds_no_other_key") {
    KeyTable table({});
    for (const char* key : {"a", "b"}) add_key(table, key, {key});
    for (const KeyTable::Place guess : {0U, 1U, 2U}) {
        CHECK(table[table.find("b", guess)].key == "b");
        CHECK(table.find("c", guess) == KeyTable::none);
    }
}

TEST_CASE("missing_answers_of_keys_and_clients_are_each_listed_once") {
    constexpr std::size_t page = 1'024, clients = 2'500;
    for (const std::size_t keys : {std::size_t{0}, page, page + 500}) {
        CAPTURE(keys);
        RetryTables tables{Tuning{}};
        const Answer gone{.bytes = {}, .is_gone = true};
        for (std::size_t i = 0; i < keys; ++i) add_key(tables.keys, fmt::format("k{}", i), gone);
        for (std::size_t i = 0; i < clients; ++i)
            add_key(tables.clients, fmt::format("c{}", i), gone, {}, 1);

        std::set<std::string> listed;
        for (std::optional<std::uint64_t> place = 0; place;) {
            std::vector<KeyUse> uses;
            place = tables.list_missing(*place, page, uses);
            REQUIRE(uses.size() <= page);
            REQUIRE((!place || !uses.empty()));
            for (const KeyUse& use : uses) REQUIRE(listed.emplace(use.key).second);
        }
        CHECK(listed.size() == keys + clients);
    }
}

TEST_CASE("a_longer_key_does_not_double_the_memory_of_its_row") {
    KeyTable table(Tuning{.keys_max = 1, .key_age_min = 0s});
    const std::string longest(key_bytes_max, 'k');
    REQUIRE(add_key(table, longest.substr(1), {}));
    REQUIRE(add_key(table, longest, {}));
    CHECK(table[table.find(longest)].key.capacity() < key_bytes_max + 16);
}
