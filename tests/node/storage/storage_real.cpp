// DiskStorage on a real disk: the kit's contract, damage to each byte, files that are missing or
// another replica's, reused and packed segments, and direct appends.
//
// Group: node
// Labels: slow nightly_only
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/uio.h>

#include <thread>

#include "little_raft/node/cluster/membership/recovery.hpp"
#include "little_raft/node/storage/storage.hpp"
#include "tests/node/fixtures/first_log_format.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/subject.hpp"

namespace {

using namespace little_raft;
using namespace little_raft::node;
using namespace little_raft::node::detail;
namespace fs = std::filesystem;
using PutStorage = DiskStorage<Put>;
using Files = std::map<std::string, std::string>;

constexpr std::uint64_t block = node::detail::Tuning().log_block_bytes;

struct OpenLog {
    explicit OpenLog(const std::string& directory, std::uint64_t segment_bytes = 4 * block)
        : storage({.directory = directory,
                   .id = {1},
                   .on_event = [this](const Event& event) { note(event); },
                   .segment_bytes = segment_bytes},
                  [] {}),
          found(storage.load()),
          last(found.last_included.index.value + found.entries.size()) {}

    void note(const Event& event) {
        if (event.level >= Event::warning) warnings += event.text;
    }
    void add(std::size_t bytes) {
        ++last;
        storage.save_vote({1}, ReplicaId{2});
        storage.append({last}, {{{1}, Put{last, std::string(bytes, 'x')}}});
    }
    void append(std::uint64_t count, std::size_t bytes) {
        for (std::uint64_t i = 0; i < count; ++i) {
            add(bytes);
            storage.sync_and_wait();
        }
    }

    std::string warnings;
    PutStorage storage;
    StoredState<Put, Membership> found;
    std::uint64_t last;
};

/// A batch with so many bytes fills most of a block, so its segment is not packed.
constexpr std::size_t large = 3500;
/// A segment of `short_segment` bytes takes three batches with `tiny` bytes.
constexpr std::size_t tiny = 4, short_segment = 3 * block;

Files files_in(const std::string& directory, std::string_view prefix = "") {
    Files files;
    for (const auto& file : fs::directory_iterator(directory))
        if (const std::string name = file.path().filename(); name.starts_with(prefix))
            files[name] = File(file.path(), O_RDONLY).read_all();
    return files;
}

std::uint64_t bytes_in(const Files& files) {
    std::uint64_t sum = 0;
    for (const auto& [name, bytes] : files) sum += bytes.size();
    return sum;
}

/// The last index and the warnings of a start on these files, or "refused". A log that starts must
/// take a further entry. A log that is refused must be left alone.
std::string start_on(const Files& files, std::uint64_t segment_bytes = 4 * block) {
    Scratch scratch;
    for (const auto& [name, bytes] : files)
        File(scratch.path + "/" + name, O_WRONLY | O_CREAT).write(bytes);
    std::uint64_t last = 0;
    bool has_warned = false;
    try {
        OpenLog log(scratch.path, segment_bytes);
        last = log.last;
        has_warned = !log.warnings.empty();
        log.append(1, tiny);
    } catch (const DiskError& error) {
        CHECK(std::string(error.what()).find(scratch.path) != std::string::npos);
        CHECK((files_in(scratch.path) == files));
        return "refused";
    }
    CHECK(OpenLog(scratch.path, segment_bytes).last == last + 1);
    return std::to_string(last) + (has_warned ? " with a warning" : "");
}

/// How many entries a start finds in these short segments. -1: they are refused.
int entries_of(const Files& files) {
    const std::string outcome = start_on(files, short_segment);
    return outcome == "refused" ? -1 : std::stoi(outcome);
}

Files flipped(Files files, const std::string& name, std::size_t at) {
    char& byte = files.at(name).at(at);
    byte = static_cast<char>(byte ^ 1 << at % 8);
    return files;
}

void check_contract(StorageOptions options, std::size_t rounds) {
    Scratch scratch;
    const auto open = [&](const fs::path& place) {
        options.directory = place;
        return std::make_unique<PutStorage>(options, [] {});
    };
    const auto check = testing::check_storage<TextTest<Membership>>(
        open, {{.seed = options.segment_bytes, .rounds = rounds, .length = 12}, scratch.path});
    CHECK_MESSAGE(check.passed, check.text);
}

/// Six batches in two segments of the first format, and a snapshot.
struct Small {
    Files early, crashed, stopped;
    std::size_t last_begins, last_ends;

    Small() {
        Scratch scratch;
        std::optional<OpenLog> log(std::in_place, scratch.path, short_segment);
        log->storage.save_snapshot({{{1}, {1}}, SharedBytes(std::string("text"))});
        log->append(6, tiny);
        log.reset();
        SegmentIndex index = convert_to_first_format<PosixDisk>(scratch.path);
        stopped = files_in(scratch.path);
        last_ends = stopped.at("raft.2").size();
        last_begins = last_ends / 3 * 2;
        index.segments.back().size = 0;
        index.write_to<PosixDisk>(scratch.path);
        SyncedSize<PosixDisk>(scratch.path).write(index.marker, 2, last_begins);
        crashed = files_in(scratch.path);
        SegmentIndex{index.marker, {{1}}}.write_to<PosixDisk>(scratch.path);
        early = files_in(scratch.path);
        REQUIRE(!stopped.contains("raft.3"));
        REQUIRE(entries_of(crashed) == 6);
        REQUIRE(entries_of(stopped) == 6);
    }
};

/// Entries 9 to 12 are in raft.3. Entries 13 and 14 are in raft.4, which has been raft.2 before.
Files crashed_in_reused_segment() {
    Scratch scratch;
    OpenLog log(scratch.path);
    log.append(11, large);
    log.storage.compact({{1}, {8}});
    log.append(1, large);
    const Files before = files_in(scratch.path);
    log.append(2, large);
    Files files = files_in(scratch.path);
    REQUIRE((files.at("raft.4").substr(2 * block) == before.at("spare.2").substr(2 * block)));
    REQUIRE(!files.contains("spare.2"));
    return files;
}

/// Not in memory, because such a file system takes no direct appends.
struct ScratchOnDisk {
    std::string path = fs::temp_directory_path() / "node_XXXXXX";

    ScratchOnDisk() { REQUIRE(mkdtemp(path.data()) != nullptr); }
    ScratchOnDisk(const ScratchOnDisk&) = delete;
    ~ScratchOnDisk() {
        std::error_code ignored;
        fs::remove_all(path, ignored);
    }
};

/// Asks the kernel itself. Some file systems decline a write that changes the file's time.
bool has_direct_writes(const std::string& directory) {
    alignas(block) static const std::array<char, block> zeros{};
    const int fd = ::open((directory + "/probe").c_str(), O_WRONLY | O_CREAT | O_DIRECT, 0600);
    iovec range{const_cast<char*>(zeros.data()), block};
    bool works = ::pwritev2(fd, &range, 1, 0, RWF_DSYNC) > 0;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    works = works && ::pwritev2(fd, &range, 1, 0, RWF_DSYNC | RWF_NOWAIT) > 0;
    ::close(fd);
    unsigned long context = 0;
    constexpr int ext4 = 0xef53, xfs = 0x58465342;
    struct statfs system {};
    works = works && ::statfs(directory.c_str(), &system) == 0 &&
            (system.f_type == ext4 || system.f_type == xfs);
    works = works && ::syscall(SYS_io_setup, 1L, &context) == 0;
    if (works) ::syscall(SYS_io_destroy, context);
    works = works && node::detail::MappedPage(File(directory + "/probe", O_RDWR)).is_usable();
    if (!works) MESSAGE("this system takes no direct appends in ", directory);
    return works;
}

/// Afterwards the last segment has written blocks ahead.
void warm_up(OpenLog& log) { log.append(40, 10); }

/// From now on, this call fails in this thread and in the threads that it starts.
bool forbid(std::uint32_t call, std::uint32_t error) {
    sock_filter rules[] = {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                           {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, call},
                           {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | error},
                           {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}};
    const sock_fprog filter{std::size(rules), rules};
    return ::prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
           ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

}  // namespace

TEST_CASE("storage_fixed_voters") {
    const Scratch scratch;
    const auto open = [&] {
        return DiskStorage<Put, Noop>({.directory = scratch.path, .id = {1}}, [] {});
    };
    CHECK(open().claim_for_replica({1}, {{1}}));
    CHECK(open().claim_for_replica({1}, {{1}, {2}, {3}}));
    CHECK_FALSE(open().claim_for_replica({1}, {{1}}));
    open().replace_voters({1}, {{4}, {2}});
    CHECK_FALSE(open().claim_for_replica({1}, {{1}, {2}, {3}}));
    CHECK(open().claim_for_replica({1}, {{1}, {2}, {4}}));
}

TEST_CASE("storage_contract") {  // Labels: long_with_sanitizers
    for (const std::uint64_t bytes : {std::uint64_t{1}, 3 * block, 1000 * block})
        check_contract({.directory = {}, .id = {1}, .on_event = {}, .segment_bytes = bytes},
                       /*rounds=*/3);
}

TEST_CASE("storage_each_byte") {
    const Small small;
    for (const auto& [name, bytes] : small.stopped)
        for (std::size_t at = 0; at < bytes.size(); ++at) {
            CHECK(entries_of(flipped(small.stopped, name, at)) == -1);
            Files cut = small.stopped;
            cut[name].resize(at);
            CHECK(entries_of(cut) == -1);
        }
    for (const char* name : {"raft.1", "raft.2"})
        for (std::size_t at = 0; at < small.last_ends; ++at) {
            bool may_be_torn = name == std::string("raft.2") && at >= small.last_begins;
            CHECK(entries_of(flipped(small.crashed, name, at)) == (may_be_torn ? 5 : -1));
        }
}

TEST_CASE("storage_torn") {
    const Small small;
    for (std::size_t at = small.last_begins + 9; at < small.last_ends; ++at) {
        Files cut = small.crashed, front = cut, back = cut;
        cut["raft.2"].resize(at);
        std::fill(&front["raft.2"][at], &front["raft.2"][small.last_ends], '\0');
        std::fill(&back["raft.2"][small.last_begins], &back["raft.2"][at], '\0');
        for (const Files* torn : {&cut, &front, &back}) CHECK(entries_of(*torn) == 5);
    }
}

TEST_CASE("storage_lost_tail") {
    const Small small;
    for (std::size_t at = 0; at < small.last_begins; ++at) {
        Files cut = small.crashed, zeroed = cut;
        cut["raft.2"].resize(at);
        std::fill(&zeroed["raft.2"][at], &zeroed["raft.2"][small.last_ends], '\0');
        for (const Files* damaged : {&cut, &zeroed}) CHECK(entries_of(*damaged) == -1);
    }
    // What tells that is not synced, so a crash may leave anything in it.
    for (std::size_t at = 0; at < small.crashed.at("synced").size(); ++at)
        CHECK(entries_of(flipped(small.crashed, "synced", at)) == 6);
}

TEST_CASE("storage_directory_gone") {
    for (std::uint64_t segment_bytes : {1u, 1000u})
        for (const std::string how : {"deleted", "moved", "replaced by a copy"}) {
            Scratch scratch;
            const std::string directory = scratch.path + "/data", away = scratch.path + "/away";
            OpenLog log(directory, segment_bytes);
            log.append(1, tiny);
            fs::rename(directory, away);
            if (how == "deleted") fs::remove_all(away);
            if (how == "replaced by a copy") fs::copy(away, directory);
            CHECK_THROWS_AS(log.append(1, tiny), DiskError);
            CHECK(log.storage.error().find("was deleted, moved or replaced") != std::string::npos);
        }
}

TEST_CASE("storage_file_gone") {
    for (const std::string name :
         {"raft.1", "raft.2", "raft.index", "replica", "snapshot", "lock"}) {
        Scratch scratch;
        OpenLog(scratch.path, short_segment).storage.write_snapshot({});
        OpenLog(scratch.path, short_segment).append(4, large);
        OpenLog log(scratch.path, short_segment);  // Its first sync checks all files.
        REQUIRE(fs::remove(scratch.path + "/" + name));
        CHECK_THROWS_AS(log.append(1, tiny), DiskError);
    }
}

TEST_CASE("storage_without_descriptors") {  // Labels: no_ubsan
    for (int spare = 0; spare <= 2; ++spare) {
        CAPTURE(spare);
        Scratch scratch;
        std::optional<OpenLog> log(std::in_place, scratch.path, short_segment);
        log->append(6, tiny);
        rlimit usual{};
        getrlimit(RLIMIT_NOFILE, &usual);
        const rlimit few{64, usual.rlim_max};
        REQUIRE(setrlimit(RLIMIT_NOFILE, &few) == 0);
        std::deque<File> taken;
        while (node::detail::unless_short_of_descriptors(
            [&] { taken.emplace_back("/dev/null", O_RDONLY); }))
            continue;
        for (int i = 0; i < spare; ++i) taken.pop_back();

        log->storage.save_session(7);
        log->storage.compact({{1}, {5}});
        log->append(6, tiny);
        log->storage.save_mark(true);  // This waits for descriptors.
        taken.clear();
        setrlimit(RLIMIT_NOFILE, &usual);
        log->append(1, tiny);
        CHECK(files_in(scratch.path, "raft.1").empty());
        log.emplace(scratch.path, short_segment);
        CHECK(log->found.entries.size() == 8);
        CHECK(log->storage.session() == 7);
    }
}

TEST_CASE("storage_removes_a_half_written_snapshot") {
    Scratch scratch;
    OpenLog{scratch.path};
    File(scratch.path + "/snapshot.new", O_WRONLY | O_CREAT).write("half");
    OpenLog{scratch.path};
    CHECK(!files_in(scratch.path).contains("snapshot.new"));
}

TEST_CASE("storage_leaves_a_replaced_snapshot_to_its_readers") {
    Scratch scratch;
    const std::string several_steps(3 * node::detail::disk_step_bytes, 'a');
    OpenLog log(scratch.path, short_segment);
    log.storage.write_snapshot({{{1}, {1}}, SharedBytes(several_steps)});
    const File copying(scratch.path + "/snapshot", O_RDONLY);
    log.storage.write_snapshot({{{1}, {2}}, SharedBytes(several_steps)});
    CHECK(copying.size() > several_steps.size());
}

TEST_CASE("storage_wrong_files") {
    const Small small, other;
    for (const char* name : {"raft.1", "raft.2", "raft.index", "replica"}) {
        Files files = small.stopped;
        files.erase(name);
        CHECK(entries_of(files) == -1);
        files[name] = other.stopped.at(name);
        CHECK(entries_of(files) == -1);
    }
    Files swapped = small.stopped, stale = small.stopped, gap = small.crashed;
    std::swap(swapped["raft.1"], swapped["raft.2"]);
    stale["raft.index"] = small.early.at("raft.index");
    gap["raft.2"].erase(0, small.last_ends / 3);
    for (const Files* wrong : {&swapped, &stale, &gap}) CHECK(entries_of(*wrong) == -1);
}

TEST_CASE("storage_bounded") {
    Scratch scratch;
    std::optional<OpenLog> log(std::in_place, scratch.path, 15 * block);
    CHECK_THROWS_AS(OpenLog{scratch.path}, DiskError);
    for (std::uint64_t index = 1; index <= 500; ++index) {
        if (index % 20 == 0) log->storage.compact({{1}, {index - 10}});
        log->append(1, tiny);
        const std::size_t spares = files_in(scratch.path, "spare.").size();
        REQUIRE(files_in(scratch.path).size() - spares <= 4 + 4);  // Four are segments.
    }
    log.reset();
    CHECK(OpenLog(scratch.path).found.entries.size() == 10);
}

/// A replica's own snapshot and its leader's reach the disk in either order.
TEST_CASE("snapshot_overtaken") {
    Scratch scratch;
    PutStorage storage({scratch.path}, [] {});
    auto at = [](std::uint64_t index) { return PutStorage::Snapshot{{{1}, {index}}, {}, {}}; };
    auto synced_index = [&] {
        storage.sync_and_wait();
        return storage.snapshot().value().last_included.index.value;
    };
    storage.save_snapshot(at(20));
    CHECK(synced_index() == 20);
    storage.write_snapshot(at(10));
    CHECK(synced_index() == 20);
    storage.save_snapshot(at(30));
    storage.write_snapshot(at(40));
    CHECK(synced_index() == 40);
}

TEST_CASE("recovery_skips_overruled_entries") {
    struct Counts {
        int applied = 0;
        void set_snapshot(const PutStorage::Snapshot&) {}
        void apply_transition(const Put&) { ++applied; }
    };
    for (std::uint64_t term : {1u, 2u}) {
        Scratch scratch;
        std::optional<OpenLog> log(std::in_place, scratch.path, short_segment);
        // A crash came between a leader's snapshot and the cut of the log.
        log->storage.save_snapshot({{{term}, {2}}, {}});
        log->append(5, tiny);
        log.reset();
        Counts counts;
        PutStorage again({.directory = scratch.path, .id = {1}, .on_event = {}}, [] {});
        replay(again, counts);
        CHECK(counts.applied == (term == 1 ? 3 : 0));
    }
}

// ----- Blocks ------------------------------------------------------------------------------------

TEST_CASE("log_with_both_formats_notices_damage_in_either") {
    Scratch scratch;
    OpenLog(scratch.path).append(3, 10);
    convert_to_first_format<PosixDisk>(scratch.path);
    OpenLog log(scratch.path);
    log.append(2, 10);
    const Files both = files_in(scratch.path);
    CHECK(both.at("raft.1").size() < block);
    CHECK(both.at("raft.2").size() % block == 0);
    CHECK(start_on(both) == "5");
    for (const char* name : {"raft.1", "raft.2"})
        CHECK(start_on(flipped(both, name, 30)) == "refused");
}

TEST_CASE("log_reused_segment_tells_torn_writes_from_damage") {
    const Files crashed = crashed_in_reused_segment();
    CHECK(start_on(crashed) == "14");
    Files without_hint = crashed;
    without_hint.erase("synced");
    for (std::size_t at = 0; at < block; at += at < 40 ? 1 : 97) {
        CAPTURE(at);
        CHECK(start_on(flipped(crashed, "raft.3", 3 * block + at)) == "refused");
        CHECK(start_on(flipped(without_hint, "raft.4", at)) == "refused");
        const bool keeps_marker = at >= node::detail::log_marker_size;
        CHECK(start_on(flipped(crashed, "raft.4", block + at)) ==
              (keeps_marker ? "13 with a warning" : "13"));
        CHECK(start_on(flipped(crashed, "raft.4", 2 * block + at)) == "14");
    }
    Files lost_tail = crashed;
    lost_tail["raft.4"] = crashed.at("spare.1");
    CHECK(start_on(lost_tail) == "refused");
}

TEST_CASE("log_outdated_index_is_no_unfinished_reuse") {
    Files unfinished = crashed_in_reused_segment();
    unfinished["raft.5"] = unfinished.at("spare.1");
    CHECK(start_on(unfinished) == "14");

    Scratch scratch;
    OpenLog log(scratch.path);
    log.append(4, large);
    const std::string index = files_in(scratch.path).at("raft.index");
    for (const char* newer : {"raft.2", "raft.2.packed"}) {
        log.append(4, 10);
        Files outdated = files_in(scratch.path);
        REQUIRE(outdated.contains(newer));
        outdated["raft.index"] = index;
        CHECK(start_on(outdated) == "refused");
    }
}

TEST_CASE("log_spare_files_are_bounded") {
    const std::uint64_t bound = node::detail::Tuning().spare_segments_max * 4 * block;
    Scratch scratch;
    OpenLog log(scratch.path);
    log.append(200, large);
    log.storage.compact({{1}, {199}});
    log.append(1, large);
    const Files spares = files_in(scratch.path, "spare.");
    CHECK(bytes_in(spares) > bound / 2);
    CHECK(bytes_in(spares) <= bound);
    fs::remove(scratch.path + "/" + spares.rbegin()->first);
    log.append(8, large);
    CHECK(files_in(scratch.path, "spare.").size() < spares.size() - 1);
    log.storage.close();
    CHECK(files_in(scratch.path, "spare.").empty());
}

TEST_CASE("log_packs_small_batches_again_after_large_batches") {
    Scratch scratch;
    OpenLog log(scratch.path, 32 * block);
    log.append(32, large);
    for (int segment = 0; segment < 3; ++segment) {
        log.append(1, large);
        log.append(31, 10);
    }
    log.append(1, 10);
    // raft.2 follows large batches, so its first large batch has ended the copy.
    for (const char* name : {"raft.1", "raft.2", "raft.3.packed", "raft.4.packed"})
        CHECK_MESSAGE(fs::exists(scratch.path + "/" + name), std::string(name));
}

TEST_CASE("log_of_small_batches_is_packed") {
    constexpr std::uint64_t count = 1000, segment_bytes = 32 * block;
    Scratch scratch;
    for (int start = 0; start < 4; ++start) {
        OpenLog log(scratch.path, segment_bytes);
        log.append(count / 4, 10);
        // The last segment and a spare file, each with its zeros.
        CHECK(bytes_in(files_in(scratch.path)) < 64 * count + 4 * segment_bytes);
    }
    const Files stopped = files_in(scratch.path);
    CHECK(start_on(stopped) == std::to_string(count));
    CHECK(start_on(flipped(stopped, "raft.9.packed", 500)) == "refused");
    OpenLog log(scratch.path, segment_bytes);
    log.storage.compact({{1}, {count}});
    log.append(1, 10);
    CHECK(files_in(scratch.path, "raft.").size() == 2);
}

// ----- Direct appends ----------------------------------------------------------------------------

TEST_CASE("log_appends_directly_where_the_system_can") {
    ScratchOnDisk scratch;
    const bool is_available = has_direct_writes(scratch.path);
    std::uint64_t last = 0;
    {
        OpenLog log(scratch.path, segment_bytes_default);
        const auto& writer = log.storage.enable_direct_appends();
        warm_up(log);
        CHECK((log.storage.figures().direct_appends > 0 || !is_available));
        CHECK((log.storage.uses_direct_appends() || !is_available));
        // The end of a write is announced, and a stop waits for a write that is under way.
        pollfd event{writer.event_descriptor(), POLLIN, 0};
        CHECK((::poll(&event, 1, 0) == 1 || !is_available));
        log.add(10);
        log.storage.sync();
        last = log.last;
    }
    const OpenLog log(scratch.path);
    CHECK(log.last == last);
    CHECK(log.warnings.empty());
}

TEST_CASE("log_direct_append_notices_a_missing_file") {
    for (const std::string how : {"deleted", "moved", "replaced by a copy"}) {
        ScratchOnDisk scratch;
        const std::string directory = scratch.path + "/data", away = scratch.path + "/away";
        OpenLog log(directory, segment_bytes_default);
        log.storage.enable_direct_appends();
        warm_up(log);
        if (how == "deleted") fs::remove(directory + "/raft.1");
        if (how != "deleted") fs::rename(directory, away);
        if (how == "replaced by a copy") fs::copy(away, directory);
        CHECK_THROWS_AS(log.append(1, 10), DiskError);
        CHECK(log.storage.error().find("was deleted, moved or replaced") != std::string::npos);
    }
}

TEST_CASE("log_direct_append_notices_a_changed_symbolic_link") {
    ScratchOnDisk scratch;
    const std::string link = scratch.path + "/link";
    fs::create_directory(scratch.path + "/data");
    fs::create_directory_symlink("data", link);
    OpenLog log(link, segment_bytes_default);
    log.storage.enable_direct_appends();
    warm_up(log);
    fs::create_directory(scratch.path + "/other");
    fs::remove(link);
    fs::create_directory_symlink("other", link);
    CHECK_THROWS_AS(log.append(1, 10), DiskError);
}

TEST_CASE("log_notices_a_lost_tail_right_after_direct_appends") {
    ScratchOnDisk scratch;
    OpenLog log(scratch.path, segment_bytes_default);
    log.storage.enable_direct_appends();
    warm_up(log);
    for (int round = 0; round < 8; ++round) {
        log.append(2, 10);
        Files killed = files_in(scratch.path);
        killed.at("raft.1").resize((log.last - 1) * block);
        CHECK(start_on(killed) == std::to_string(log.last - 1));
        killed.at("raft.1").resize((log.last - 2) * block);
        CHECK(start_on(killed) == "refused");
    }
}

TEST_CASE("log_goes_on_when_its_hint_is_emptied") {
    ScratchOnDisk scratch;
    OpenLog log(scratch.path, segment_bytes_default);
    log.storage.enable_direct_appends();
    warm_up(log);
    fs::resize_file(scratch.path + "/synced", 0);
    log.append(3, 10);
    CHECK(fs::file_size(scratch.path + "/synced") > 0);
    CHECK(start_on(files_in(scratch.path)) == "43");
    const std::uint64_t before = log.storage.figures().direct_appends;
    log.append(1, segment_bytes_default);
    log.append(40, 10);
    CHECK((log.storage.figures().direct_appends > before || before == 0));
}

TEST_CASE("log_falls_back_on_its_thread") {
    const std::pair<std::uint32_t, std::uint32_t> refusals[] = {
        {SYS_io_setup, ENOSYS},  {SYS_io_setup, EAGAIN},    {SYS_io_submit, EPERM},
        {SYS_io_submit, EAGAIN}, {SYS_io_getevents, EPERM}, {SYS_eventfd2, EMFILE},
        {SYS_madvise, EINVAL},   {SYS_fstatfs, ENOSYS}};
    for (const auto& refusal : refusals) {
        ScratchOnDisk scratch;
        std::thread([&] {
            CAPTURE(refusal.first);
            const bool is_forbidden = forbid(refusal.first, refusal.second);
            OpenLog log(scratch.path, segment_bytes_default);
            log.storage.enable_direct_appends();
            CHECK_NOTHROW(warm_up(log));
            CHECK((log.storage.figures().direct_appends == 0 || !is_forbidden));
            CHECK((!log.storage.uses_direct_appends() || !is_forbidden));
        }).join();
        CHECK(OpenLog(scratch.path).last == 40);
    }
}
