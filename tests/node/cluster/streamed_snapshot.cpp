// The sender and the receiver of a streamed snapshot: the bytes, the memory that they take,
// and what follows from a failure of either disk.
#include "little_raft/node/cluster/snapshots/snapshot_receiver.hpp"
#include "little_raft/node/cluster/snapshots/snapshot_sender.hpp"
#include "tests/node/fixtures/simulated_process.hpp"

namespace {

using namespace part_tests;

constexpr std::uint64_t block = 16;

/// No two blocks are alike.
std::string numbers_of_size(std::size_t size) {
    std::string text;
    while (text.size() < size) text += std::to_string(text.size()) + " ";
    return text.substr(0, size);
}

struct SmallBlocks : SimulatedProcess {
    SmallBlocks() { simulation::Process::current->tuning.block_bytes = block; }
};

struct Site {
    SmallBlocks process;
    DrivenMachine::Machine::Storage storage{{.directory = "/data", .id = {1}, .on_event = {}},
                                            [] {}};
    RecordedLog log;
    int wakes = 0;
    std::string fault;
    LoopSignals loop{[this] { ++wakes; }, [this](const std::string& why) { fault = why; }};
};

struct Sending : Site {
    void save(std::uint64_t index, const std::string& data) {
        storage.write_snapshot({{{2}, {index}}, SharedBytes(data), {three_voters}});
    }
    /// Its data are a block of its own, and a block in each of two files.
    void save_with_checkpoint() {
        const auto name = storage.snapshots().reserve_checkpoint();
        checkpoint = "/data/" + *name;
        SimulatedDisk::make_directories(checkpoint);
        for (const char* file : {"/a", "/b"})
            SimulatedDisk::File(checkpoint + file, O_WRONLY | O_CREAT)
                .write(std::string(block, file[1]));
        const auto draft = storage.snapshots().begin_own({{{2}, {7}}});
        draft->set_checkpoint(name,
                              seal_checkpoint<SimulatedDisk>(checkpoint, nullptr, ignore_bytes));
        draft->write(0, numbers_of_size(block));
        draft->finish();
        storage.install(*draft);
    }
    void damage(const std::string& path, std::string_view near) {
        std::string& bytes = process.volume.find(path)->visible;
        bytes.at(bytes.find(near)) = '!';
    }

    void begin() { transfer = sender.get_snapshot().value().data; }
    /// "later" if the chunk is not ready, and empty after a failure.
    std::string read(std::uint64_t offset, std::uint64_t bytes_max = block) {
        const auto chunk = sender.read_chunk(transfer, offset, bytes_max);
        if (chunk) CHECK(chunk->get_raft_size() == chunk->encode().size());
        return chunk ? chunk->encode() : "later";
    }
    std::string await(std::uint64_t offset, std::uint64_t bytes_max = block) {
        const std::string at_once = read(offset, bytes_max);
        process.run_for(100ms);
        return at_once == "later" ? read(offset, bytes_max) : at_once;
    }

    SnapshotSender<Proposal, SimulatedDisk> sender{storage, loop, log.logger()};
    StreamedSnapshot transfer;
    std::string checkpoint;
};

struct Receiving : Site {
    bool offer(StreamedSnapshot& to, std::uint64_t offset, StreamedSnapshot chunk, bool is_last) {
        return receiver.append_chunk(
            to, {{{2}, {7}}, offset, std::move(chunk), is_last, {}, {three_voters}});
    }
    bool offer(std::uint64_t offset, std::string_view bytes, bool is_last = false) {
        return offer(received, offset, StreamedSnapshot::of_chunk(bytes), is_last);
    }
    std::string read_front(StreamReader& in) const {
        if (refuses_front) throw std::runtime_error("wrong bytes");
        return std::string(in.raw(3));
    }
    static int files() {
        int count = 0;
        for (const std::string& name : SimulatedDisk::list("/data"))
            count += name.starts_with("snapshot");
        return count;
    }

    bool refuses_front = false;
    SnapshotReceiver<Proposal, SimulatedDisk> receiver{
        storage, loop, log.logger(), std::bind_front(&Receiving::read_front, this)};
    StreamedSnapshot received;
};

}  // namespace

TEST_CASE("sender_gives_out_the_snapshot_in_chunks_of_any_size") {
    Sending leader;
    CHECK(!leader.sender.get_snapshot());
    const std::string data = numbers_of_size(100);
    leader.save(7, data);
    const auto snapshot = leader.sender.get_snapshot().value();
    CHECK(snapshot.last_included.term.value == 2);
    CHECK(snapshot.last_included.index.value == 7);
    CHECK(describe_members(snapshot.membership.members) == "1 2 3");
    CHECK(snapshot.data.get_raft_size() == 100);
    for (const std::uint64_t bytes_max : {5u, 16u, 1000u}) {
        leader.begin();
        std::string sent;
        while (sent.size() < data.size()) {
            const std::string chunk = leader.await(sent.size(), bytes_max);
            REQUIRE(!chunk.empty());
            REQUIRE(chunk.size() <= std::min(bytes_max, block));
            sent += chunk;
        }
        CHECK(sent == data);
    }
    CHECK(!leader.storage.snapshots().take_unreadable());
    CHECK(leader.log.lines.empty());
}

TEST_CASE("sender_reads_some_blocks_ahead_once_and_wakes_the_loop_for_each") {
    constexpr int blocks = 64;
    Sending leader;
    const std::string data = numbers_of_size(blocks * block);
    leader.save(7, data);
    leader.begin();
    CHECK(leader.read(3) == "later");
    CHECK(leader.read(3) == "later");
    leader.process.run_for(1s);
    CHECK(leader.wakes > 1);
    REQUIRE(leader.wakes < blocks);
    const std::uint64_t ahead = static_cast<std::uint64_t>(leader.wakes) * block;
    for (std::uint64_t at = 0; at < ahead; at += block)
        CHECK(leader.read(at) == data.substr(at, block));
    CHECK(leader.read(ahead) == "later");
    for (std::uint64_t at = ahead; at < data.size(); at += block)
        CHECK(leader.await(at) == data.substr(at, block));
    CHECK(leader.wakes == blocks);
}

TEST_CASE("sender_keeps_a_block_until_its_last_byte_is_sent") {
    Sending leader;
    const std::string data = numbers_of_size(block);
    leader.save(7, data);
    leader.begin();
    CHECK(leader.await(0, block - 1) == data.substr(0, block - 1));
    CHECK(leader.read(block - 1) == data.substr(block - 1));
    CHECK(leader.read(0) == "later");
    CHECK(leader.await(0) == data);
}

TEST_CASE("sender_keeps_a_bounded_number_of_blocks_for_all_followers") {
    constexpr std::uint64_t few = 16, many = 128;
    for (const std::uint64_t blocks : {few, many}) {
        Sending leader;
        leader.save(7, numbers_of_size(testing::detail::as_size(blocks * block)));
        leader.begin();
        for (std::uint64_t each = 0; each < blocks; ++each) leader.await(each * block, 1);
        CHECK(leader.read((blocks - few + 1) * block, 1) != "later");
        CHECK((leader.read(0, 1) == "later") == (blocks == many));
    }
}

TEST_CASE("sender_goes_on_with_a_snapshot_that_was_replaced") {
    Sending leader;
    leader.save(7, "old");
    leader.begin();
    leader.save(8, "newer");
    CHECK(leader.await(0) == "old");
    leader.begin();
    CHECK(leader.await(0) == "newer");
}

TEST_CASE("sender_never_offers_a_damaged_snapshot_again") {
    Sending leader;
    leader.save(7, "the state");
    leader.damage("/data/snapshot", "the state");
    leader.begin();
    CHECK(leader.await(0) == "");
    CHECK(leader.read(0) == "");
    CHECK(leader.wakes == 1);
    CHECK(leader.log.count("cannot be sent") == 1);
    CHECK(leader.storage.snapshots().take_unreadable());
    leader.process.run_for(1h);
    CHECK(!leader.sender.get_snapshot());
    CHECK(leader.storage.snapshots().take_unreadable());
    leader.save(8, "sound");
    leader.begin();
    CHECK(leader.await(0) == "sound");
    CHECK(!leader.storage.snapshots().take_unreadable());
    CHECK(leader.fault.empty());
}

TEST_CASE("sender_checks_the_files_before_the_place_where_a_transfer_resumes") {
    Sending leader;
    leader.save_with_checkpoint();
    leader.begin();
    CHECK(leader.transfer.size == 3 * block);
    CHECK(leader.await(2 * block) == std::string(block, 'b'));
    SUBCASE("an earlier file") { leader.damage(leader.checkpoint + "/a", "a"); }
    SUBCASE("the file itself") { leader.damage(leader.checkpoint + "/b", "b"); }
    leader.begin();
    CHECK(leader.await(2 * block) == "");
}

TEST_CASE("sender_tries_again_some_time_after_a_shortage") {
    Sending leader;
    leader.save_with_checkpoint();
    leader.begin();
    leader.process.volume.faults.opens_without_descriptor = 1;
    CHECK(leader.await(block) == "");
    leader.process.run_for(100ms);
    CHECK(!leader.sender.get_snapshot());
    CHECK(!leader.storage.snapshots().take_unreadable());
    leader.process.run_for(10s);
    leader.begin();
    CHECK(leader.await(block) == std::string(block, 'a'));
}

TEST_CASE("sender_reads_nothing_for_a_transfer_that_has_ended") {
    Sending leader;
    leader.save(7, "the state");
    leader.damage("/data/snapshot", "the state");  // A read would notice.
    leader.begin();
    leader.read(0);
    SUBCASE("it is dropped") { leader.transfer = {}; }
    SUBCASE("the program stops after a later transfer has begun") {
        const auto later = leader.sender.get_snapshot();
        leader.sender.stop();
        CHECK(leader.wakes == 1);
    }
    leader.process.run_for(1s);
    CHECK(!leader.storage.open_snapshot()->is_damaged());
}

TEST_CASE("receiver_accepts_the_last_chunk_only_when_the_file_is_durable") {
    Receiving follower;
    CHECK(!follower.receiver.bytes_written());
    follower.process.hang_disk(1s);
    CHECK(follower.offer(0, "first "));
    CHECK(follower.offer(6, "second "));
    for (int repeats = 0; repeats < 2; ++repeats) CHECK(!follower.offer(13, "last", true));
    CHECK(follower.receiver.bytes_written().value() == 0);
    follower.process.run_for(2s);
    CHECK(!follower.offer(6, "second "));
    REQUIRE(follower.offer(13, "last", true));
    CHECK(follower.received.size == 17);
    CHECK(follower.receiver.bytes_written().value() == 17);
    CHECK(follower.process.volume.find("/data/snapshot.received.1")->is_durable());
    CHECK(!follower.storage.open_snapshot());

    const auto taken = follower.receiver.take(std::exchange(follower.received, {}));
    CHECK(taken.front == "fir");
    CHECK(!follower.receiver.bytes_written());
    follower.process.run_for(1s);
    follower.storage.install(*taken.draft);
    const auto stored = follower.storage.snapshot().value();
    CHECK(std::string_view(stored.data) == "first second last");
    CHECK(stored.last_included.term.value == 2);
    CHECK(stored.last_included.index.value == 7);
    CHECK(describe_members(stored.membership.members) == "1 2 3");
}

TEST_CASE("receiver_refuses_chunks_while_more_than_32_mib_wait_for_the_disk") {
    Receiving follower;
    // This chunk has a size but no bytes, so it stands for writes that never end.
    CHECK(follower.offer(follower.received, 0, {std::uint64_t{32} << 20}, false));
    CHECK(follower.offer(0, "a"));
    CHECK(!follower.offer(1, "b"));
    CHECK(follower.received.size == (std::uint64_t{32} << 20) + 1);
    follower.process.run_for(1s);
    CHECK(follower.offer(1, "b"));
}

TEST_CASE("receiver_removes_the_file_of_a_dropped_transfer_in_its_thread") {
    Receiving follower;
    follower.offer(0, "old leader's");
    follower.process.run_for(1s);
    StreamedSnapshot next;
    follower.offer(next, 0, StreamedSnapshot::of_chunk("new"), true);
    follower.received = {};
    CHECK(follower.files() == 1);
    follower.process.run_for(1s);
    CHECK(follower.files() == 1);
    CHECK(follower.receiver.bytes_written().value() == 3);
    CHECK(follower.receiver.take(next).front == "new");
}

TEST_CASE("receiver_writes_nothing_after_it_is_stopped") {
    Receiving follower;
    follower.offer(0, "first");
    follower.receiver.stop();
    follower.process.run_for(1s);
    CHECK(follower.files() == 0);
}

TEST_CASE("receiver_gives_up_a_transfer_that_fails") {
    Receiving follower;
    simulation::Volume::Faults& faults = follower.process.volume.faults;
    follower.offer(0, "first ");
    follower.process.run_for(1s);
    bool may_succeed_later = true;
    SUBCASE("the disk is full") { faults.capacity = 0; }
    SUBCASE("the machine finds wrong bytes") { follower.refuses_front = true; }
    SUBCASE("the disk is broken") {
        faults.operations_until_error = 1;
        may_succeed_later = false;
    }
    follower.offer(6, "second ");
    follower.offer(13, "last", true);
    follower.process.run_for(1s);
    CHECK(follower.files() == 0);
    CHECK(!follower.offer(13, "last", true));
    CHECK(follower.received.size == 0);
    CHECK(!follower.received.handle);
    CHECK(follower.fault.empty() == may_succeed_later);
    CHECK(follower.log.count("requested again") == (may_succeed_later ? 1 : 0));
    CHECK(follower.receiver.lacks_room({}, follower.process.now()) == faults.capacity.has_value());
    CHECK(!follower.receiver.lacks_room(/*committed=*/{1'000}, follower.process.now()));
    if (!may_succeed_later) return;

    faults = {};
    follower.refuses_front = false;
    follower.process.run_for(999ms);
    CHECK(!follower.offer(0, "anew"));
    CHECK(!follower.receiver.bytes_written());
    follower.process.run_for(1ms);
    CHECK(follower.offer(0, "anew"));
}

TEST_CASE("receiver_does_not_take_written_chunks_for_a_whole_file") {
    Site follower;
    SnapshotReceiver<Proposal, SimulatedDisk> receiver(follower.storage, follower.loop, {});
    StreamedSnapshot received;
    const auto offer = [&](std::uint64_t offset, bool is_last) {
        return receiver.append_chunk(received,
                                     {{}, offset, StreamedSnapshot::of_chunk("part"), is_last});
    };
    CHECK(offer(0, /*is_last=*/false));
    follower.process.run_for(1s);
    CHECK(!offer(4, /*is_last=*/true));
    CHECK(!offer(4, /*is_last=*/true));
    follower.process.run_for(1s);
    REQUIRE(offer(4, /*is_last=*/true));
    const auto taken = receiver.take(received);
    CHECK(taken.front.empty());
    CHECK(taken.draft->finished()->size() == 8);
}
