// The table of idempotency keys, compared with a list that counts its bytes anew each time.
#include "little_raft/node/engine/state/key_table.hpp"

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

    bool make_room(std::chrono::microseconds time) {
        if (!rows.empty() && time > last_time) clock += time - last_time;
        last_time = time;
        if (rows.size() < keys_max) return true;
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
        const bool has_room = naive_.make_room(time_);
        REQUIRE(table_.make_room(time_) == has_room);
        if (!has_room) return;
        const std::size_t bytes = random_.one_in(3) ? 0 : draw_size();
        const std::uint64_t losses = table_.losses();
        table_.add(std::to_string(++keys_), {std::string(bytes, 'a'), false, bytes == 0});
        REQUIRE((table_.losses() > losses) == (bytes == 0));
        naive_.rows.push_back({{naive_.clock, std::to_string(keys_)}, bytes});
        naive_.trim();
    }
    void fill_gap() {
        const KeyUse use = naive_.rows[random_.index(naive_.rows.size())].use;
        const std::size_t bytes = draw_size();
        table_.fill_gap({use, {std::string(bytes, 'a')}});
        naive_.fill_gap(use, bytes);
    }
    void save() {
        snapshot_.clear();
        table_.save(snapshot_);
        naive_snapshot_ = naive_.rows.empty() ? NaiveTable() : naive_;
    }
    void load() {
        Reader in(snapshot_);
        const std::uint64_t losses = table_.losses();
        table_.load(in);
        REQUIRE(in.complete());
        REQUIRE(table_.losses() > losses);
        naive_.load(naive_snapshot_);
    }

    void compare() const {
        std::vector<KeyUse> missing, listed;
        for (const auto& [use, bytes, is_dropped] : naive_.rows) {
            const Answer* answer = table_.find(use.key);
            REQUIRE(answer);
            REQUIRE(answer->bytes.size() == bytes);
            REQUIRE(answer->is_gone == (bytes == 0));
            if (bytes == 0 && !is_dropped) missing.push_back(use);
        }
        for (std::optional<std::uint64_t> place = 0; place;)
            place = table_.list_missing(*place, listed.size() + 1, listed);
        REQUIRE((listed == missing));
        std::size_t known = 0;
        for (int key = 1; key <= keys_; ++key) known += table_.find(std::to_string(key)) != nullptr;
        REQUIRE(known == naive_.rows.size());
    }

    Random random_{1};
    KeyTable table_{{.keys_max = keys_max, .key_age_min = age_min}};
    NaiveTable naive_, naive_snapshot_;
    std::string snapshot_;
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
        CHECK(!table.find("key"));
        KeyTable& first = comes_in_snapshot ? leader : table;
        first.make_room(1h);
        first.add("key", {.bytes = {}, .is_gone = true});
        std::string snapshot;
        leader.save(snapshot);
        if (Reader in(snapshot); comes_in_snapshot) table.load(in);
        CHECK(table.answer_to_retry("key").bytes == "answer");
    }
}
