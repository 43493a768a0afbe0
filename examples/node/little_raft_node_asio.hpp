// A Node's calls for Asio's completion tokens: coroutines, futures and handlers.
//
//     int apples = co_await little_raft::async_submit(node, command, asio::use_awaitable);
//
// A call completes with (std::exception_ptr, T), or without the T if that is void. Its handler is
// posted to the associated executor, whose context has work until then and must outlive the call.
// By default, that is asio::system_executor. With use_awaitable or use_future, a failed call
// throws. A call cannot be cancelled, but ends by its timeout. With clang++ and libstdc++, Asio
// 1.22 has no coroutines, but the other tokens work. The guide is examples/guide/node_clients.md.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_ASIO_HPP
#define LITTLE_RAFT_NODE_ASIO_HPP

#include "little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include <asio/async_result.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/version.hpp>

#include "little_raft_node.hpp"

namespace little_raft {

namespace node::detail {

/// engine.cpp defines this function only for its own version of Asio.
bool has_same_asio(CompiledForAsioVersion<ASIO_VERSION>);
[[maybe_unused]] static const bool is_asio_checked = has_same_asio({});

template <class T>
struct AsioSignature {
    static_assert(std::is_default_constructible_v<T>,
                  "little_raft: Asio passes a value together with an error, so the result needs a "
                  "default constructor; return a std::optional");
    using Type = void(std::exception_ptr, T);
};
template <>
struct AsioSignature<void> {
    using Type = void(std::exception_ptr);
};

/// The arguments for a handler, from a ready future.
template <class T>
auto to_asio_arguments(std::future<T>& ready) {
    std::conditional_t<std::is_void_v<T>, std::tuple<std::exception_ptr>,
                       std::tuple<std::exception_ptr, T>>
        arguments;
    try {
        if constexpr (std::is_void_v<T>)
            ready.get();
        else
            std::get<1>(arguments) = ready.get();
    } catch (...) {
        std::get<0>(arguments) = std::current_exception();
    }
    return arguments;
}

/// A Node's callback that posts the handler. It is copyable, which the handler need not be.
template <class T, class Handler>
auto to_node_callback(Handler handler) {
    using Work = asio::executor_work_guard<asio::associated_executor_t<Handler>>;
    struct Pending {
        Work work;
        Handler handler;
    };
    Work work(asio::get_associated_executor(handler));
    const auto pending = std::make_shared<Pending>(Pending{std::move(work), std::move(handler)});
    return [pending](std::future<T> ready) {
        // The work ends after post() has returned, so the context cannot be destroyed during it.
        const Work until_posted = std::move(pending->work);
        asio::post(until_posted.get_executor(),
                   [to = std::move(pending->handler), ready = std::move(ready)]() mutable {
                       std::apply(std::move(to), detail::to_asio_arguments(ready));
                   });
    };
}

/// `begin(callback)` makes the call. A lazy token keeps it until the call is awaited.
template <class T, class Token, class Begin>
auto initiate_node_call(Token& token, Begin begin) {
    return asio::async_initiate<Token, typename AsioSignature<T>::Type>(
        [](auto&& handler, Begin call) {
            call(detail::to_node_callback<T>(std::forward<decltype(handler)>(handler)));
        },
        token, std::move(begin));
}

}  // namespace node::detail

/// As Node::submit.
template <class M, class Token>
auto async_submit(Node<M>& node, typename M::Command command, NodeSubmitOptions options,
                  Token&& token) {
    return node::detail::initiate_node_call<typename Node<M>::Answer, Token>(
        token, [&node, command = std::move(command), options = std::move(options)](auto done) {
            node.submit(command, std::move(done), options);
        });
}
/// Submits a command with default options, as an operation of Asio.
template <class M, class Token>
auto async_submit(Node<M>& node, typename M::Command command, Token&& token) {
    return little_raft::async_submit(node, std::move(command), {}, std::forward<Token>(token));
}

/// As Node::read.
template <class M, class Read, class Token>
auto async_read(Node<M>& node, Read look, typename Node<M>::Timeout timeout, Token&& token) {
    return node::detail::initiate_node_call<typename Node<M>::template ResultOf<Read>, Token>(
        token, [&node, look = std::move(look), timeout](auto done) mutable {
            node.read(std::move(look), std::move(done), timeout);
        });
}
/// Reads linearizably with the default timeout, as an operation of Asio.
template <class M, class Read, class Token>
auto async_read(Node<M>& node, Read look, Token&& token) {
    return little_raft::async_read(node, std::move(look), {}, std::forward<Token>(token));
}

/// As Node::read_when.
template <class M, class Predicate, class Read, class Token>
auto async_read_when(Node<M>& node, Predicate holds, Read look, typename Node<M>::Timeout timeout,
                     Token&& token) {
    return node::detail::initiate_node_call<typename Node<M>::template ResultOf<Read>, Token>(
        token,
        [&node, holds = std::move(holds), look = std::move(look), timeout](auto done) mutable {
            node.read_when(std::move(holds), std::move(look), std::move(done), timeout);
        });
}
/// Reads once `holds` is true, with the default timeout, as an operation of Asio.
template <class M, class Predicate, class Read, class Token>
auto async_read_when(Node<M>& node, Predicate holds, Read look, Token&& token) {
    return little_raft::async_read_when(node, std::move(holds), std::move(look), {},
                                        std::forward<Token>(token));
}

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_ASIO_HPP
