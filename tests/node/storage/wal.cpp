// Term, vote and entries in the stored log: what a cut keeps, which batches a start can read, and a
// comparison with a plain list.
#include "tests/node/fixtures/stored_files.hpp"

namespace {

using namespace storage_tests;
using Appends = Volume::Appends;

/// Compares the log with a plain list on random operations. After each clean stop, damage to the
/// last batch must be noticed.
class Model {
 public:
    Model(std::uint64_t seed, Appends way) : process_(seed) {
        process_.volume.appends = way;
        open();
    }

    void step() {
        if (random_.one_in(6)) vote();
        if (random_.one_in(8)) compact();
        if (!random_.one_in(8)) append();
        storage_->sync_and_wait();
        if (!random_.one_in(12)) return;
        if (random_.one_in(2))
            stop_and_damage();
        else
            process_.crash(/*loses_power=*/random_.one_in(2));
        open();
    }

    std::uint64_t direct_appends() const { return process_.volume.direct_appends; }

 private:
    Index last() const { return expected_.last_included.index + expected_.entries.size(); }

    void vote() {
        ++expected_.term.value;
        expected_.voted_for.reset();
        if (random_.one_in(2)) expected_.voted_for = ReplicaId{1 + random_.below(3)};
        storage_->save_vote(expected_.term, expected_.voted_for);
    }

    /// Up to an entry of the log, or as for the snapshot of a later leader.
    void compact() {
        auto& entries = expected_.entries;
        const std::size_t count = 1 + random_.index(entries.size() + 1);
        const bool holds_entry = count <= entries.size() && !random_.one_in(4);
        if (!holds_entry) vote();
        expected_.last_included = {holds_entry ? entries[count - 1].term : expected_.term,
                                   expected_.last_included.index + count};
        const auto removed = static_cast<std::ptrdiff_t>(holds_entry ? count : entries.size());
        entries.erase(entries.begin(), entries.begin() + removed);
        storage_->compact(expected_.last_included);
    }

    /// Now and then, a later leader overwrites the end of the log.
    void append() {
        if (random_.one_in(8)) {
            vote();
            expected_.entries.resize(random_.index(expected_.entries.size() + 1));
        }
        const Index first = last() + 1;
        Stored::Entries added;
        for (std::uint64_t count = 1 + random_.below(3); count > 0; --count) {
            last_text_ = fmt::format("<entry {}>", ++entries_made_);
            added.push_back({expected_.term, Proposal{.command = Batch{{}, last_text_}}});
            expected_.entries.push_back(added.back());
        }
        storage_->append(first, added);
    }

    void stop_and_damage() {
        append();
        storage_->sync_and_wait();
        storage_.reset();
        int damaged = 0;
        for (const std::string& name : process_.volume.list("/data")) {
            std::string& bytes = process_.volume.find("/data/" + name)->visible;
            const std::size_t at = bytes.find(last_text_);
            if (at == bytes.npos) continue;
            bytes[at] = '?';
            REQUIRE_THROWS_AS(open(), DiskError);
            bytes[at] = last_text_[0];
            ++damaged;
        }
        REQUIRE(damaged == 1);
    }

    void open() {
        storage_.reset();
        process_.restart();
        StorageOptions options{"/data", {1}, "test", {}, {}, 32 * log_block};
        storage_.emplace(options, [] {});
        storage_->enable_direct_appends();
        REQUIRE(describe(storage_->load()) == describe(expected_));
    }

    static std::string describe(const StoredState<Proposal, Membership>& state) {
        std::string text =
            fmt::format("term {}, vote {}, after {}/{}:", state.term.value,
                        state.voted_for.value_or(ReplicaId{}).value,
                        state.last_included.index.value, state.last_included.term.value);
        for (const auto& [term, command] : state.entries)
            text += fmt::format(" {}/", term.value) +
                    std::get<Batch>(std::get<Proposal>(command).command).identity;
        return text;
    }

    SimulatedProcess process_;
    Random& random_ = process_.random;
    StoredState<Proposal, Membership> expected_ = {};
    std::uint64_t entries_made_ = 0;
    std::string last_text_;
    std::optional<Stored> storage_;
};

}  // namespace

TEST_CASE("storage_takes_no_entries_at_or_before_the_start_of_its_log") {
    for (const std::uint64_t first : {2U, 3U, 5U, 6U}) {
        Directory directory;
        Stored& storage = directory.open();
        directory.write_log({1, 1, 1, 1});
        storage.compact({{1}, {2}});
        storage.append({first}, {entry_with(2, "new")});
        const bool continues = first == 3 || first == 5;
        CHECK(disk_error_of([&] { storage.sync_and_wait(); }).empty() == continues);
        CHECK(directory.open().load().entries.size() == (continues ? first - 2 : 4));
    }
}

TEST_CASE("storage_removes_a_segment_with_its_last_entry") {
    Directory directory;
    directory.options.segment_bytes = 1;
    Stored& first = directory.open();
    for (const std::uint64_t index : {1U, 3U}) {
        first.append({index}, {entry_with(1, "a"), entry_with(1, "b")});
        first.sync_and_wait();
    }
    const auto segments_after = [&](std::uint64_t index) {
        directory.open().compact({{1}, {index}});
        directory.storage->sync_and_wait();
        return names_in_data(directory.process.volume, "raft.");
    };
    CHECK(segments_after(1) == "raft.1.packed raft.2.packed raft.3 raft.index");
    CHECK(segments_after(2) == "raft.2.packed raft.3.packed raft.4 raft.index");
    CHECK(segments_after(4) == "raft.5 raft.index");
}

TEST_CASE("storage_keeps_entries_behind_a_snapshot_only_if_the_log_holds_its_last_entry") {
    // The log has the terms 1 1 3 3 4, and had the term 2 from index 3 on.
    const std::pair<LogPosition, std::size_t> kept_behind[] = {
        {{{1}, {2}}, 3}, {{{3}, {3}}, 2}, {{{3}, {4}}, 1}, {{{4}, {5}}, 0},
        {{{3}, {2}}, 0}, {{{1}, {3}}, 0}, {{{2}, {4}}, 0}, {{{4}, {7}}, 0}};
    for (const auto& [position, kept] : kept_behind)
        for (const bool restarts : {false, true}) {
            Directory directory;
            directory.open().save_vote({4}, ReplicaId{2});
            directory.write_log({1, 1, 2, 2, 2, 2});
            directory.storage->append({3},
                                      {entry_with(3, "c"), entry_with(3, "d"), entry_with(4, "e")});
            directory.storage->sync_and_wait();
            if (restarts) directory.open();
            directory.storage->compact(position);
            directory.storage->sync_and_wait();
            const auto found = directory.open().load();
            CHECK((found.last_included == position));
            CHECK(found.entries.size() == kept);
            CHECK(found.term == Term{4});
            CHECK(found.voted_for == ReplicaId{2});

            directory.storage->save_vote({5}, std::nullopt);
            directory.storage->sync_and_wait();
            CHECK(!directory.open().load().voted_for);
        }
}

TEST_CASE("storage_skips_later_fields_of_a_batch_but_refuses_one_without_sense") {
    using namespace std::string_literals;
    // Term, no vote, the position before the log, the first index, and no entries.
    const std::pair<std::string, bool> batches[] = {{"\1\0\1\2\3\0"s, true},
                                                    {"\1\0\1\2\3\0\7"s, true},
                                                    {"\1\0\1\2\3\0\xc4"s, false},
                                                    {"\1\0\1\2\2\0"s, false}};
    for (const auto& [batch, is_readable] : batches) {
        Directory directory;
        directory.open();
        directory.storage.reset();
        TextLog(1000).append(batch);
        CHECK(directory.refusal() ==
              (is_readable ? "" : "/data contains a log that this binary cannot read"));
    }
}

TEST_CASE("log_equals_a_list") {
    for (const Appends way :
         {Appends::through_cache, Appends::direct_in_job, Appends::direct_on_loop})
        for (std::uint64_t seed = 1; seed <= 4; ++seed) {
            INFO("way ", static_cast<int>(way), ", seed ", seed);
            Model model(seed, way);
            for (int step = 0; step < 300; ++step) model.step();
            CHECK((model.direct_appends() > 0) == (way == Appends::direct_on_loop));
        }
}
