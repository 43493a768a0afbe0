// Types that the user's own code turns into bytes: by members, or by a NodeCodec.
#ifndef LITTLE_RAFT_NODE_USER_CODEC_HPP
#define LITTLE_RAFT_NODE_USER_CODEC_HPP

#include <concepts>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "reflection.hpp"

namespace little_raft {

/// Specialize it, also partially, for a type to which you cannot add members:
///
///     static std::string encode(const T& value);
///     static std::optional<T> decode(std::string_view bytes);
///
/// It takes the place of any other encoding of T. Every file that uses T with a node must see it.
/// Never specialize it for a standard type, because the node's own files use those too. If decode
/// rejects what encode has written, the command is refused, or the snapshot fails and the log is
/// kept.
template <class T>
struct NodeCodec {
    using LittleRaftUnspecialized = void;
};

namespace node::detail {

template <class T>
concept HasNodeCodec = !requires {
    typename NodeCodec<std::remove_cv_t<T>>::LittleRaftUnspecialized;
};

template <class T>
constexpr void check_node_codec() {
    // Safety: the node's own files and messages consist of numbers and strings.
    static_assert(!std::is_arithmetic_v<T> && !std::is_same_v<T, std::string>,
                  "little_raft: a NodeCodec must not match numbers or std::string");
    static_assert(
        requires(const T& value) {
            { NodeCodec<T>::encode(value) } -> std::same_as<std::string>;
        },
        "little_raft: NodeCodec<T> needs static std::string encode(const T&)");
    static_assert(
        requires(std::string_view bytes) {
            { NodeCodec<T>::decode(bytes) } -> std::same_as<std::optional<T>>;
        },
        "little_raft: NodeCodec<T> needs static std::optional<T> decode(std::string_view)");
}

template <class T>
decltype(auto) encode_by_user(const T& value) {
    if constexpr (HasNodeCodec<T>) {
        check_node_codec<T>();
        return NodeCodec<T>::encode(value);
    } else {
        return value.encode();
    }
}

template <class T>
std::optional<T> decode_by_user(std::string_view bytes) {
    if constexpr (HasNodeCodec<T>) {
        check_node_codec<T>();
        return NodeCodec<T>::decode(bytes);
    } else {
        return T::decode(bytes);
    }
}

/// Throws unless T's decode accepts the bytes that its encode has written.
template <class T>
void require_decodable(std::string_view bytes) {
    std::string why;
    try {
        if (detail::decode_by_user<T>(bytes)) return;
    } catch (const std::bad_alloc&) {
        throw;
    } catch (const std::exception& thrown) {
        why = std::string(" (") + thrown.what() + ")";
    }
    throw std::runtime_error("the state contains a value of type " + std::string(type_name<T>()) +
                             " that its own decode rejects" + why +
                             ", so it could not be loaded again. Remove that value with a command, "
                             "or deploy a decode that accepts it");
}

namespace codec {

// Either member is enough here, so that a misspelling of the other member does not compile.
template <class T>
concept EncodesItself = HasNodeCodec<T> ||(requires { &T::encode; }) || (requires { &T::decode; });

}  // namespace codec

}  // namespace node::detail

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_USER_CODEC_HPP
