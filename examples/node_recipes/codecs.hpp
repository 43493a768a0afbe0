// Lets a node store all protobuf messages and JSON values. Include it first in every source file
// that uses them with a node.
//
// The order of a protobuf `map` differs between processes, so `apply` must not depend on it.
// Deeply nested JSON can overflow the stack, so limit the depth of a client's JSON before you
// submit it.
#pragma once

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <nlohmann/json.hpp>

#include "little_raft_node.hpp"

template <std::derived_from<google::protobuf::MessageLite> T>
struct little_raft::NodeCodec<T> {
    static std::string encode(const T& message) {
        std::string bytes;
        {
            google::protobuf::io::StringOutputStream stream(&bytes);
            google::protobuf::io::CodedOutputStream out(&stream);
            // The node recognizes a retry by these bytes, so a map must always have the same order.
            out.SetSerializationDeterministic(true);
            if (!message.SerializeToCodedStream(&out))
                throw std::length_error("the message is too large");
        }
        return bytes;
    }
    static std::optional<T> decode(std::string_view bytes) {
        T message;
        if (!std::in_range<int>(bytes.size())) return std::nullopt;
        if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
            return std::nullopt;
        return message;
    }
};

template <>
struct little_raft::NodeCodec<nlohmann::json> {
    static std::string encode(const nlohmann::json& value) {
        std::string bytes;
        nlohmann::json::to_cbor(value, bytes);
        return bytes;
    }
    static std::optional<nlohmann::json> decode(std::string_view bytes) {
        nlohmann::json value = nlohmann::json::from_cbor(bytes, true, false);
        if (value.is_discarded()) return std::nullopt;
        return std::optional<nlohmann::json>(std::in_place, std::move(value));
    }
};
