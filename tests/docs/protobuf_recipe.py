"""Builds the files of protobuf.md with a replica around them. A message that protobuf cannot store must not cost any data."""
import pathlib
import re

from harness import run, scratch_directory

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILES = re.compile(r"^```\w+\n(?://|#) bids/(\S+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
MAIN = r"""
#include <google/protobuf/text_format.h>
#include <google/protobuf/wrappers.pb.h>

#include <iostream>
#include <little_raft_exactly_once.hpp>
#include <little_raft_file_storage.hpp>

#include "bid.hpp"

namespace lr = little_raft;
std::string mistake;

struct Bids {
    using Transition = Bid;
    using SnapshotData = std::string;
    void apply_transition(const Bid& bid) { *state.add_highest() = bid.message; }
    void set_snapshot(const lr::Snapshot<std::string>& snapshot) {
        state = parse<pb::State>(mistake == "unreadable" ? "\xff" : snapshot.data);
    }
    std::string create_snapshot(lr::Index, lr::Term) {
        if (mistake == "not_utf8") {
            google::protobuf::StringValue text;
            text.set_value("\xff");
            return serialize(text);
        }
        if (mistake != "too_large") return serialize(state);
        // All items are one object, so that more than 2 GiB take little memory.
        google::protobuf::Arena arena;
        auto* large = google::protobuf::Arena::CreateMessage<pb::State>(&arena);
        large->add_highest()->set_item(std::string(1 << 20, 'x'));
        for (int i = 0; i < 2100; ++i) large->mutable_highest()->UnsafeArenaAddAllocated(large->mutable_highest(0));
        return serialize(*large);
    }
    pb::State state;
};

struct Alone {
    using Message = lr::MessageOf<lr::ExactlyOnceMachine<Bids>>;
    void send_message(lr::ReplicaId, const Message&) {}
    std::vector<Message> receive_messages() { return {}; }
    void register_leader(std::optional<lr::ReplicaId>) {}
    bool halt() const { return false; }
};

// Submits a bid, takes a snapshot, and prints the state.
int main(int, char** arguments) try {
    mistake = arguments[1];
    Bid bid;
    if (!google::protobuf::TextFormat::ParseFromString(arguments[2], &bid.message)) return 1;
    using Storage = lr::FileStorage<lr::ExactlyOnceMachine<Bids>::Transition>;
    lr::Directory directory("data");
    if (mistake == "first") Storage::create(directory);
    Storage storage(directory);
    lr::ExactlyOnceMachine<Bids> bids;
    Alone cluster;
    lr::Replica replica{{1}, {}, cluster, bids, storage};
    for (int second = 0; second < 20; ++second) {
        if (second == 10) bids.submit(bid, std::chrono::seconds(5), {});
        if (second == 15) replica.request_snapshot();
        bids.poll(replica, lr::Time{} + std::chrono::seconds(second));
    }
    std::cout << bids.machine().state.ShortDebugString() << '\n';
} catch (const std::exception& error) {
    std::cout << "stopped: " << error.what() << '\n';
}
"""


def main() -> None:
    files = dict(FILES.findall((ROOT / "examples/guide/protobuf.md").read_text()), **{"main.cpp": MAIN})
    files["CMakeLists.txt"] = files["CMakeLists.txt"].replace("add_subdirectory(..", f'add_subdirectory("{ROOT}"')
    with scratch_directory() as directory:
        def build() -> None:
            for name, text in files.items():
                (directory / name).write_text(text)
            run(["cmake", "-S", directory, "-B", directory / "build"])
            run(["cmake", "--build", directory / "build"])

        def bid(mistake: str, text: str) -> str:
            return run([directory / "build/bids", mistake, text], cwd=directory).splitlines()[-1]

        build()
        assert bid("first", "amount: 1") == "highest { amount: 1 }"
        assert bid("too_large", "amount: 2") == "stopped: the message is too large"
        assert bid("not_utf8", "amount: 3") == "stopped: the message cannot be parsed"
        assert bid("unreadable", "amount: 0") == "stopped: the message cannot be parsed"

        # Every bid that was committed is still there, also for a program whose message has new fields.
        files["bid.proto"] = files["bid.proto"].replace("amount = 2;", "amount = 2;\n  bytes bidder = 3;\n  string note = 4;")
        build()
        assert bid("none", r'amount: 5 note: "\xff"') == "stopped: the message cannot be parsed"
        expected = 'highest { amount: 1 } highest { amount: 2 } highest { amount: 3 } highest { amount: 4 bidder: "acme" }'
        assert bid("none", 'amount: 4 bidder: "acme"') == expected


if __name__ == "__main__":
    main()
