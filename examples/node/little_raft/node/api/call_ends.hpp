// How the end of a call reaches the user: through a future, a callback or a handler. It may come
// after the node is gone. `make` turns the bytes of an answer into the result.
//
// The caller's thread sets Call::ended, which runs once, in the thread that ends the call. That is
// usually the loop, but the machine's thread for its reads, and the caller's for an early refusal.
#ifndef LITTLE_RAFT_NODE_CALL_ENDS_HPP
#define LITTLE_RAFT_NODE_CALL_ENDS_HPP

#include <atomic>
#include <future>

#include "callbacks.hpp"
#include "erased_machine.hpp"
#include "options.hpp"
#include "result.hpp"

namespace little_raft::node::detail {

/// A parameter that takes what a std::function would, but neither `{}` nor designated initializers.
template <class Callback>
struct GivenCallback {
    template <class Given>
    requires(!std::is_void_v<Given> && std::is_convertible_v<Given, Callback>)
        GivenCallback(Given given)
        : callback(std::move(given)) {}

    Callback callback;
};

/// A parameter that takes `{}` and nothing else. It is a better match for `{}` than any class, so
/// compilers need not choose between a timeout, options and a callback.
enum class EmptyBraces {};

/// A `make` that does not depend on the machine, so that machines share the code that uses it.
template <class T>
struct DecodeAnswer {
    auto operator()([[maybe_unused]] std::string_view bytes) const {
        if constexpr (!std::is_void_v<T>) return node::detail::decoded<T>(bytes, "the answer");
    }
};

/// The node's options live until all calls have ended, but a callback may run or go on after that.
struct KeptOptions : NodeOptions, std::enable_shared_from_this<KeptOptions> {
    explicit KeptOptions(NodeOptions options) : NodeOptions(std::move(options)) {}

    /// A member of the Node. After its destructor, what the event hook refers to may be gone.
    struct Owner {
        ~Owner() { options.outlive_node = true; }
        const KeptOptions& options;
    };
    mutable std::atomic<bool> outlive_node = false;
};

/// Runs a user's callback, and logs its exception, which nobody else could catch. `find_options`
/// returns a pointer, which may be null.
void call_and_log(const auto& find_options, auto&& callback) {
    auto log = [&] {
        const auto options = find_options();
        const bool has_node = options && !options->outlive_node;
        return Logger{has_node ? naming_cluster(options->on_event, options->cluster) : nullptr};
    };
    try {
        callback();
    } catch (const std::exception& thrown) {
        log().tell_with_private_detail(Event::error, "a callback threw: {}", thrown.what());
    } catch (...) {
        log().error("a callback threw");
    }
}

/// Calls `to(result)`. An answer usually comes straight from the loop, which keeps the options
/// alive. An error may come from any thread, and its callback may destroy the node.
template <class Callback, class Result>
void call_back(Callback& to, Result result, bool is_answer, const KeptOptions& options) {
    if (is_answer && CallbackNesting::is_outside())
        return detail::call_and_log([&] { return &options; }, [&] { to(std::move(result)); });
    CallbackNesting::call([result = std::move(result), to = std::move(to),
                           of_node = options.weak_from_this()]() mutable {
        detail::call_and_log([&] { return of_node.lock(); }, [&] { to(std::move(result)); });
    });
}

/// Gives the promise the error or the result of `make`. An exception of `make` goes there too.
template <class T>
void fulfil(std::promise<T>& promise, auto& make, const NodeError* error, std::string_view bytes) {
    try {
        if (error) {
            // The new error shares no text with the original, whose release would look like a race
            // to ThreadSanitizer.
            promise.set_exception(
                std::make_exception_ptr(NodeError(error->kind, error->what(), error->reason())));
        } else if constexpr (std::is_void_v<T>) {
            make(bytes);
            promise.set_value();
        } else {
            promise.set_value(make(bytes));
        }
    } catch (...) {
        promise.set_exception(std::current_exception());
    }
}

/// Makes the call end in a future. Returns that future, unless there is a callback to take it.
template <class T, class Make>
std::future<T> end_in_future(Call& call, Make make, std::function<void(std::future<T>)> callback,
                             const KeptOptions& options) {
    if (!callback) {
        std::promise<T> promise;
        std::future<T> future = promise.get_future();
        call.ended = [promise = std::move(promise), make = std::move(make)](
                         const NodeError* error, std::string_view bytes) mutable {
            detail::fulfil(promise, make, error, bytes);
        };
        return future;
    }
    call.calls_back = true;
    call.ended = [make = std::move(make), callback = std::move(callback), &options](
                     const NodeError* error, std::string_view bytes) mutable {
        std::promise<T> promise;
        detail::fulfil(promise, make, error, bytes);
        detail::call_back(callback, promise.get_future(), !error, options);
    };
    return {};
}

/// Makes a handler's argument. An exception of `make` becomes an error of the kind `threw`.
template <class T>
NodeResult<T> to_result(auto& make, const NodeError* error, std::string_view bytes) {
    if (error) return NodeResult<T>(*error);
    try {
        if constexpr (std::is_void_v<T>) {
            make(bytes);
            return NodeResult<T>(std::in_place);
        } else {
            return NodeResult<T>(std::in_place, make(bytes));
        }
    } catch (const std::exception& thrown) {
        return NodeResult<T>(NodeError(NodeError::threw, thrown.what()));
    } catch (...) {
        return NodeResult<T>(
            NodeError(NodeError::threw, "something that is not a std::exception was thrown"));
    }
}

/// Makes the call end in the handler. It allocates nothing if the handler is small.
template <class T, class Make, class Handler>
void end_in_handler(Call& call, Make make, Handler handler, const KeptOptions& options) {
    static_assert(std::is_invocable_v<Handler&, NodeResult<T>>,
                  "little_raft: a completion handler must accept a NodeResult");
    call.calls_back = true;
    call.ended = [make = std::move(make), handler = std::move(handler), &options](
                     const NodeError* error, std::string_view bytes) mutable {
        detail::call_back(handler, detail::to_result<T>(make, error, bytes), !error, options);
    };
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CALL_ENDS_HPP
