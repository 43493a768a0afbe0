// The stored log, compared with a plain list on random operations, in each format and each way to
// append. After each clean stop, damage to the last batch must be noticed.
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;
using LogStorage = DrivenMachine::Machine::Storage;
using Appends = simulation::Volume::Appends;

class Model {
 public:
    Model(std::uint64_t seed, Appends way, bool has_second_format)
        : process_(seed), has_second_format_(has_second_format) {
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
        LogStorage::Entries added;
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
        StorageOptions options{"/data", {1}, "test", {}, {}, 32 * simulation::Inode::block_bytes};
        if (has_second_format_) options.cluster_version_of_log_blocks = first_cluster_version;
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
    bool has_second_format_;
    StoredState<Proposal, Membership> expected_ = {};
    std::uint64_t entries_made_ = 0;
    std::string last_text_;
    std::optional<LogStorage> storage_;
};

}  // namespace

TEST_CASE("log_equals_a_list") {
    for (const Appends way :
         {Appends::through_cache, Appends::direct_in_job, Appends::direct_on_loop})
        for (std::uint64_t seed = 1; seed <= 4; ++seed) {
            INFO("way ", static_cast<int>(way), ", seed ", seed);
            const bool has_second_format = seed > 1;
            Model model(seed, way, has_second_format);
            for (int step = 0; step < 300; ++step) model.step();
            CHECK((model.direct_appends() > 0) ==
                  (has_second_format && way == Appends::direct_on_loop));
        }
}
