// A state machine without get_snapshot, and storages that save its snapshots well or badly.
//
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_file_storage.hpp"
#include "../testing/little_raft_testing/components/contracts.hpp"
#include "../testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
namespace lr = little_raft;

namespace {

enum class Mistake {
    none,
    merges_snapshot,
    creates_missing_log,
    never_saves,
    never_syncs,
    saves_after_compaction,
    overwrites_in_place,
    has_no_checksum,
} mistake = Mistake::none;

struct Add {
    std::uint64_t id = 0;
    std::uint64_t get_id() const { return id; }
};
void fields(auto& bytes, Add& add) { bytes(add.id); }

using Saved = lr::Snapshot<std::uint64_t>;

struct Sum {
    using Transition = Add;
    using SnapshotData = std::uint64_t;

    void apply_transition(const Add& add) { value += add.id; }
    std::vector<Add> get_pending_transitions() { return {}; }
    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    std::uint64_t create_snapshot(lr::Index, lr::Term) { return value; }
    void set_snapshot(const Saved& snapshot) {
        value = snapshot.data + (mistake == Mistake::merges_snapshot ? value : 0);
    }

    std::uint64_t value = 0;
};

using Log = lr::FileStorage<Add, lr::Noop, MemoryDisk>;

/// Keeps the snapshot in a file of its own, as two copies that serve as a checksum.
class Journal : public Log {
 public:
    explicit Journal(MemoryDisk& disk) : Log(prepared(disk)), files_(&disk) {}

    void save_raft_snapshot(const Saved& snapshot) {
        if (mistake != Mistake::never_saves) unsaved_ = lr::encode(snapshot);
    }
    void load_raft_snapshot(std::optional<Saved>& snapshot) {
        const std::string both = files_->read("snapshot"), first = both.substr(0, both.size() / 2);
        if (mistake != Mistake::has_no_checksum && both != first + first)
            throw std::runtime_error("the snapshot is damaged");
        snapshot = lr::decode<Saved>(first);
    }
    bool sync() {
        if (mistake == Mistake::saves_after_compaction) return Log::sync() && save();
        return save() && Log::sync();
    }

 private:
    static MemoryDisk& prepared(MemoryDisk& disk) {
        if (mistake == Mistake::creates_missing_log && !disk.exists("log")) Log::create(disk);
        return disk;
    }

    bool save() {
        const std::string bytes = unsaved_ + unsaved_;
        unsaved_.clear();
        if (bytes.empty()) return true;
        if (mistake != Mistake::never_syncs && mistake != Mistake::overwrites_in_place)
            return lr::replace_file(*files_, "snapshot", bytes);
        files_->truncate("snapshot", 0);
        files_->append("snapshot", bytes);
        return mistake == Mistake::never_syncs ||
               (files_->sync("snapshot") && files_->sync_directory());
    }

    MemoryDisk* files_;
    std::string unsaved_;
};

struct OnDisk : private lr::Directory, lr::FileStorage<Add> {
    explicit OnDisk(const std::filesystem::path& path)
        : Directory(path), FileStorage(static_cast<Directory&>(*this)) {}
    using FileStorage::append, FileStorage::sync;
};

struct WithoutCreate : Subject<Sum> {
    static Add transition(Random&, std::uint64_t id) { return {id}; }
    static std::uint64_t state(const Sum& sum) { return sum.value; }
};

struct SumTest : WithoutCreate {
    using Storage = OnDisk;
    static std::unique_ptr<OnDisk> open(const std::filesystem::path& path) {
        return std::make_unique<OnDisk>(path);
    }
    static void raft_create_log(const std::filesystem::path& path) {
        lr::Directory directory(path);
        lr::FileStorage<Add>::create(directory);
    }
    static void raft_create_log(MemoryDisk& disk) { Log::create(disk); }
};

std::unique_ptr<Journal> open_journal(MemoryDisk& disk) { return std::make_unique<Journal>(disk); }

Check check_journal(Mistake chosen, std::uint64_t rounds = 100) {
    mistake = chosen;
    return check_storage_on_memory_disk<SumTest>(open_journal, {.rounds = rounds, .length = 8});
}

Check check_journal_restarts(Mistake chosen) {
    mistake = chosen;
    return check_restarts_on_memory_disk<SumTest>(open_journal, {.rounds = 30, .length = 12});
}

void passes(const auto& result) { CHECK_MESSAGE(result.passed, result.text); }

void fails(const auto& result, const std::string& part) {
    CHECK_FALSE(result.passed);
    CHECK_MESSAGE(result.text.find(part) != part.npos, part, " is not in:\n", result.text);
}

}  // namespace

TEST_CASE("a machine without get_snapshot passes every check") {
    passes(check_journal(Mistake::none, 20));
    passes(check_journal_restarts(Mistake::none));
    passes(check_machine<SumTest>());
    passes(check_snapshots<SumTest>());
    passes(check<SumTest>({.schedules = 5, .timeline_directory = "saved_snapshots_timelines"}));
}

TEST_CASE("the snapshots of a machine without get_snapshot are checked") {
    mistake = Mistake::merges_snapshot;
    fails(check_snapshots<SumTest>(), "already has a state");
}

TEST_CASE("a storage that can lose its snapshot fails") {
    for (Mistake chosen : {Mistake::never_saves, Mistake::never_syncs,
                           Mistake::saves_after_compaction, Mistake::overwrites_in_place}) {
        CAPTURE(static_cast<int>(chosen));
        fails(check_journal(chosen), "snapshot");
    }
    for (Mistake chosen :
         {Mistake::never_saves, Mistake::never_syncs, Mistake::overwrites_in_place}) {
        CAPTURE(static_cast<int>(chosen));
        fails(check_journal_restarts(chosen), "does not survive a restart");
    }
}

TEST_CASE("a storage that loads a corrupted snapshot fails") {
    fails(check_journal(Mistake::has_no_checksum), "loaded an altered snapshot");
}

TEST_CASE("a log is created by the subject, and by nothing else") {
    fails(check_journal(Mistake::creates_missing_log), "opened an empty disk");
    mistake = Mistake::none;
    fails(check_storage_on_memory_disk<WithoutCreate>(open_journal), "raft_create_log");
}
