// Types with a NodeCodec. A specialization cannot stand in the namespace of a test file.
#pragma once

#include <memory>

#include "nodes.hpp"

namespace node_tests {

/// Its own encode is for another purpose.
struct Label {
    std::string text;
    int encode() const { return 0; }
};

struct Labels {
    using Command = std::unique_ptr<Label>;
    Label apply(const Command& label) { return {all += label ? label->text : "-"}; }
    std::string all;
};

}  // namespace node_tests

template <>
struct little_raft::NodeCodec<node_tests::Label> {
    static std::string encode(const node_tests::Label& label) { return label.text; }
    static std::optional<node_tests::Label> decode(std::string_view bytes) {
        if (bytes == "bad") return std::nullopt;
        return node_tests::Label{std::string(bytes)};
    }
};

template <std::same_as<node_tests::Label> T>
struct little_raft::NodeCodec<std::unique_ptr<T>> {
    static std::string encode(const std::unique_ptr<T>& held) {
        return held ? node::to_bytes(*held) : "";
    }
    static std::optional<std::unique_ptr<T>> decode(std::string_view bytes) {
        if (bytes.empty()) return nullptr;
        const std::optional<T> held = node::from_bytes<T>(bytes);
        if (!held) return std::nullopt;
        return std::make_unique<T>(*held);
    }
};

template <>
struct little_raft::NodeCodec<node_tests::Labels> {
    static std::string encode(const node_tests::Labels& labels) { return labels.all; }
    static std::optional<node_tests::Labels> decode(std::string_view bytes) {
        return node_tests::Labels{std::string(bytes)};
    }
};
