// check_storage also crashes a storage while it syncs, opens and closes. Storages that are unsafe
// there must fail, and correct ones must pass, even if they look unsafe from outside.
//
// Labels: slow long_with_sanitizers
#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "../../examples/addons/little_raft_encoding.hpp"
#include "../../examples/addons/little_raft_syncs_beside.hpp"
#include "../testing/little_raft_testing/components/check_storage.hpp"

namespace little_raft::testing::detail {
void fields(auto& bytes, Command& command) { bytes(command.id); }
}  // namespace little_raft::testing::detail

using namespace little_raft::testing;
using namespace little_raft::testing::detail;
namespace lr = little_raft;
namespace fs = std::filesystem;

namespace {

using State = lr::StoredState<Command>;

/// Gives a real directory the interface of a MemoryDisk.
struct RealDisk {
    bool exists(const std::string& name) const { return fs::exists(path / name); }
    std::string read(const std::string& name) const {
        std::ifstream in(path / name, std::ios::binary);
        return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
    }
    void append(const std::string& name, std::string_view bytes) const {
        std::ofstream(path / name, std::ios::binary | std::ios::app) << bytes;
    }
    void truncate(const std::string& name, std::size_t size) const {
        append(name, "");
        fs::resize_file(path / name, size);
    }
    void rename(const std::string& from, const std::string& to) const {
        fs::rename(path / from, path / to);
    }
    void remove(const std::string& name) const { fs::remove(path / name); }
    static bool sync(const std::string&) { return true; }
    static bool sync_directory() { return true; }

    fs::path path;
};

/// How a storage adds the record of its current state to its file.
enum class Write {
    never,
    in_place,               // Unsafe: empties the file, and writes only the new record.
    by_rename,              // Replaces the file with one that has only the new record.
    by_append,              // Unsafe unless an incomplete record is tolerated.
    by_append_under_undo,   // Keeps a copy of the old file until the append is durable.
    by_append_then_commit,  // Writes the record's last byte only when the rest is durable.
    in_place_under_undo,    // Works like SQLite's default journal.
};

struct Design {
    Write in_sync = Write::by_rename;
    Write on_open = Write::never;
    Write on_close = Write::never;
    bool cuts_incomplete_record = false;
};

/// Keeps its changes in memory until it writes its whole state as one record. The last record of
/// its file counts, and it refuses to open a file in which a record is damaged.
template <class Disk>
class Buffering {
 public:
    Buffering(Disk disk, Design design) : disk_(disk), design_(design) {
        if (disk_.exists("undo")) disk_.rename("undo", "state");
        read_records();
        disk_.append("state", "");
        disk_.sync("state");
        disk_.sync_directory();
        write(design_.on_open);
    }
    Buffering(const Buffering&) = delete;
    Buffering& operator=(const Buffering&) = delete;
    ~Buffering() { write(design_.on_close); }

    State load() { return state_; }
    void save_vote(lr::Term term, std::optional<lr::ReplicaId> vote) {
        state_.term = term;
        state_.voted_for = vote;
    }
    void append(lr::Index first, const std::vector<lr::Entry<Command>>& entries) {
        state_.entries.resize(as_size(first - state_.last_included.index - 1));
        state_.entries.insert(state_.entries.end(), entries.begin(), entries.end());
    }
    void compact(lr::LogPosition last) {
        auto& log = state_.entries;
        const std::size_t count = as_size(last.index - state_.last_included.index);
        const bool is_held = count <= log.size() && log[count - 1].term == last.term;
        log.erase(log.begin(),
                  is_held ? log.begin() + static_cast<std::ptrdiff_t>(count) : log.end());
        state_.last_included = last;
    }
    bool sync() { return write(design_.in_sync); }

 private:
    static constexpr std::size_t header_size = 16;

    /// The size is stored twice, so that a damaged size does not pass for an incomplete record.
    static std::string record_of(std::string_view body) {
        std::uint64_t sum = 0;
        for (char byte : body) sum = mix(sum, static_cast<unsigned char>(byte));
        const std::string size = lr::encode(std::uint64_t{body.size()});
        return size + size + std::string(body) + lr::encode(sum);
    }

    void read_records() {
        const std::string file = disk_.read("state");
        std::string_view rest = file;
        while (rest.size() >= header_size) {
            if (rest.substr(0, 8) != rest.substr(8, 8)) throw std::runtime_error("damaged size");
            const auto size = as_size(lr::decode<std::uint64_t>(rest.substr(0, 8)).value());
            const std::string_view body = rest.substr(header_size, size);
            const std::string record = record_of(body);
            if (rest.size() < record.size()) break;
            if (!rest.starts_with(record)) throw std::runtime_error("damaged record");
            state_ = lr::decode<State>(body).value();
            rest.remove_prefix(record.size());
        }
        if (rest.empty()) return;
        if (!design_.cuts_incomplete_record) throw std::runtime_error("incomplete record");
        disk_.truncate("state", file.size() - rest.size());
    }

    bool write(Write how) {
        const std::string record = record_of(lr::encode(state_));
        switch (how) {
            case Write::never:
                return true;
            case Write::in_place:
                return overwrite("state", record);
            case Write::by_rename:
                return replace("state", record);
            case Write::by_append:
                return add(record);
            case Write::by_append_under_undo:
                return save_undo() && add(record) && remove_undo();
            case Write::by_append_then_commit:
                return add(record.substr(0, record.size() - 1)) && add({record.back()});
            case Write::in_place_under_undo:
                return save_undo() && overwrite("state", record) && remove_undo();
        }
        return false;
    }
    bool add(const std::string& bytes) {
        disk_.append("state", bytes);
        return disk_.sync("state");
    }
    bool overwrite(const std::string& name, const std::string& bytes) {
        disk_.truncate(name, 0);
        disk_.append(name, bytes);
        return disk_.sync(name);
    }
    bool replace(const std::string& name, const std::string& bytes) {
        if (!overwrite("new", bytes)) return false;
        disk_.rename("new", name);
        return disk_.sync_directory();
    }
    bool save_undo() { return replace("undo", disk_.read("state")); }
    bool remove_undo() {
        disk_.remove("undo");
        return disk_.sync_directory();
    }

    Disk disk_;
    Design design_;
    State state_;
};

using InMemory = Buffering<MemoryDisk&>;

/// Does its work when sync() is called for the second time, and reports it in the third call.
struct Polled : InMemory {
    using InMemory::InMemory;
    std::optional<bool> sync() {
        if (++calls % 3 == 2) result = InMemory::sync();
        return calls % 3 == 0 ? std::optional(result) : std::nullopt;
    }
    int calls = 0;
    bool result = false;
};

/// Commits an append by storing the new size of the file in a second file, which it has mapped into
/// memory. Such a store need not change the modification time, and on tmpfs it never does.
class CommitsInMapping : public Buffering<RealDisk> {
 public:
    explicit CommitsInMapping(const fs::path& path)
        : Buffering({path}, {.in_sync = Write::by_append, .cuts_incomplete_record = true}),
          log_(path / "state") {
        RealDisk{path}.truncate("committed", sizeof(*committed_));
        const int file = open((path / "committed").c_str(), O_RDWR);
        void* mapped =
            mmap(nullptr, sizeof(*committed_), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
        close(file);
        REQUIRE(mapped != MAP_FAILED);
        committed_ = static_cast<std::uintmax_t*>(mapped);
    }
    ~CommitsInMapping() { munmap(committed_, sizeof(*committed_)); }

    State load() {
        if (fs::file_size(log_) < *committed_)
            throw std::runtime_error("committed data is missing");
        return Buffering::load();
    }
    bool sync() {
        if (!Buffering::sync()) return false;
        *committed_ = fs::file_size(log_);
        return msync(committed_, sizeof(*committed_), MS_SYNC) == 0;
    }

 private:
    fs::path log_;
    std::uintmax_t* committed_ = nullptr;
};

template <class Storage = InMemory>
Check on_memory_disk(Design design, auto&... first_arguments) {
    auto open = [&](MemoryDisk& disk) {
        return std::make_unique<Storage>(first_arguments..., disk, design);
    };
    return check_storage_on_memory_disk<DigestTest>(open, {.rounds = 15, .length = 8});
}

Check in_directory(Design design) {
    auto open = [&](const fs::path& path) {
        return std::make_unique<Buffering<RealDisk>>(RealDisk{path}, design);
    };
    return check_storage<DigestTest>(open, {.contract = {.rounds = 10, .length = 8}});
}

bool says(const Check& check, const char* words) {
    return check.text.find(words) != std::string::npos;
}

void passes(const Check& check) {
    CHECK_MESSAGE((check.passed && !says(check, "Warning")), check.text);
}

void warns(const Check& check, const char* words) {
    CHECK_MESSAGE((check.passed && says(check, "Warning") && says(check, words)), check.text);
}

void fails(const Check& check, const char* words) {
    CHECK_MESSAGE((!check.passed && says(check, words)), check.text);
}

}  // namespace

TEST_CASE("a storage that is unsafe inside sync() fails on a MemoryDisk") {
    fails(on_memory_disk({.in_sync = Write::in_place}), "during sync()");
    fails(on_memory_disk({.in_sync = Write::by_append}), "during sync()");
    passes(on_memory_disk({.in_sync = Write::by_rename}));
    passes(on_memory_disk({.in_sync = Write::in_place_under_undo}));
    passes(on_memory_disk({.in_sync = Write::by_append_under_undo}));
}

TEST_CASE("an asynchronous sync() is crashed at any time until it has ended") {
    fails(on_memory_disk<Polled>({.in_sync = Write::in_place}), "during sync()");
    passes(on_memory_disk<Polled>({.in_sync = Write::by_rename}));

    using Threaded = lr::SyncsBeside<InMemory>;
    lr::Notifier notifier;
    fails(on_memory_disk<Threaded>({.in_sync = Write::in_place}, notifier), "during sync()");
    passes(on_memory_disk<Threaded>({.in_sync = Write::by_rename}, notifier));
}

TEST_CASE("a storage that is unsafe while it opens or closes fails on a MemoryDisk") {
    auto creates_in_place = [](MemoryDisk& disk) {
        const Write on_open = disk.exists("state") ? Write::never : Write::in_place;
        return std::make_unique<InMemory>(disk, Design{.on_open = on_open});
    };
    fails(check_storage_on_memory_disk<DigestTest>(creates_in_place), "during open() and load()");
    fails(on_memory_disk({.on_close = Write::in_place}), "during the destructor");
    passes(on_memory_disk({.on_open = Write::by_rename, .on_close = Write::by_rename}));
}

TEST_CASE("a storage that is unsafe only while it recovers from a crash fails on a MemoryDisk") {
    auto open = [](MemoryDisk& disk) {
        if (disk.exists("undo")) {  // It copies the old state back, but removes the copy too early.
            const std::string old = disk.read("undo");
            disk.remove("undo");
            disk.truncate("state", 0);
            disk.append("state", old);
        }
        return std::make_unique<InMemory>(disk, Design{.in_sync = Write::in_place_under_undo});
    };
    fails(check_storage_on_memory_disk<DigestTest>(open), "during its recovery");
}

TEST_CASE("in a directory, a crash cuts short what sync() appends") {
    fails(in_directory({.in_sync = Write::by_append}), "during sync()");
    passes(in_directory({.in_sync = Write::by_append, .cuts_incomplete_record = true}));
}

TEST_CASE("in a directory, storages that protect or order their writes inside a call pass") {
    passes(in_directory({.in_sync = Write::by_rename}));
    passes(in_directory({.in_sync = Write::in_place_under_undo}));
    passes(in_directory({.in_sync = Write::by_append_under_undo}));
    passes(in_directory({.in_sync = Write::by_append_then_commit, .cuts_incomplete_record = true}));
}

TEST_CASE("in a directory, an append that a memory-mapped file commits is not cut short") {
    passes(check_storage<DigestTest>(
        [](const fs::path& path) { return std::make_unique<CommitsInMapping>(path); },
        {.contract = {.rounds = 10, .length = 8}}));
}

TEST_CASE(
    "in a directory, appends to two files are not cut short, because their order is unknown") {
    detail::DirectoryMedium medium([](const fs::path&) {}, default_parent());
    const fs::path place = medium.make({{"log", "one"}, {"index", "1"}});
    medium.before_call(place);
    RealDisk{place}.append("log", ", two");
    RealDisk{place}.append("index", ", 2");
    Random random(1);
    CHECK(medium.interruptions(place, random).crashes.empty());
}

TEST_CASE("in a directory, a write into reserved space is neither cut short nor warned of") {
    auto interruptions = [](const std::string& before, const std::string& after) {
        detail::DirectoryMedium medium([](const fs::path&) {}, default_parent());
        const fs::path place = medium.make({{"log", before}});
        medium.before_call(place);
        std::ofstream(place / "log", std::ios::binary) << after;
        Random random(1);
        const auto found = medium.interruptions(place, random);
        return found.crashes.size() + (found.untested_file.empty() ? 0 : 1);
    };
    auto padded = [](std::string bytes) { return bytes.append(4096 - bytes.size(), '\0'); };
    CHECK(interruptions("", padded("one")) == 0);
    CHECK(interruptions(padded("one"), padded("one, two")) == 0);
    CHECK(interruptions(padded("one"), padded("two")) == 1);
    CHECK(interruptions("one", "one, two") == 1);
}

TEST_CASE("in a directory, an overwrite without a journal causes a warning") {
    warns(in_directory({.in_sync = Write::in_place, .cuts_incomplete_record = true}),
          "sync(), the storage overwrote");
    warns(in_directory({.on_close = Write::in_place, .cuts_incomplete_record = true}),
          "the destructor, the storage overwrote");
}
