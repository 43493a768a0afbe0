// A transition that is a plain struct, for the kit's checks of the parts.
#pragma once

#include "little_raft/node/codec/messages.hpp"
#include "little_raft_testing/contracts.hpp"

struct Put {
    std::uint64_t id = 0;
    std::string text;
    std::uint64_t get_id() const { return id; }
    std::uint64_t get_size() const { return text.size(); }
    bool operator==(const Put&) const = default;
};

struct Text {
    using Transition = Put;
    using SnapshotData = std::string;
    using Snapshot = little_raft::Snapshot<std::string>;

    void apply_transition(const Put& put) { text += put.text; }
    std::vector<Put> get_pending_transitions() { return std::exchange(pending, {}); }
    void register_transition_state(std::uint64_t, little_raft::TransitionState) {}
    std::string create_snapshot(little_raft::Index index, little_raft::Term term) {
        saved = {{term, index}, text};
        return text;
    }
    std::optional<Snapshot> get_snapshot() { return saved; }
    void set_snapshot(const Snapshot& snapshot) {
        saved = snapshot;
        text = snapshot.data;
    }

    std::string text;
    std::vector<Put> pending;
    std::optional<Snapshot> saved;
};

template <class Config>
struct TextTest : little_raft::testing::Subject<Text> {
    using Message = little_raft::MessageOf<Text, Config>;
    static constexpr bool members_change = std::is_same_v<Config, little_raft::Membership>;

    static Put transition(little_raft::testing::Random& random, std::uint64_t number) {
        return {number, std::string(random.below(40), static_cast<char>(random.below(256)))};
    }
    static bool equal(const Text& a, const Text& b) { return a.text == b.text; }
    static std::string encode(const Message& message) {
        std::string bytes;
        little_raft::node::encode_message(message, bytes);
        return bytes;
    }
    static std::optional<Message> decode(std::string_view bytes) {
        return little_raft::node::decode_message<Message>(bytes);
    }
};
