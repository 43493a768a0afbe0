// The routes of a NodeService, without the user's types.
#ifndef LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP

#include "../api/result.hpp"
#include "json_reading.hpp"
#include "result_size.hpp"

namespace little_raft::node::detail::web {

/// What the machine or a read function has returned.
struct Reply {
    json value = {};
    int status = 200;
    std::string type = {};  ///< The name of the type that has chosen the status.
};

/// It runs in the server's thread, so the node's loop writes no JSON. It throws the call's error.
using MakeReply = std::function<Reply()>;
using OnReply = UniqueFunction<void(MakeReply)>;

struct ReadResult {
    MakeReply reply = {};
    std::size_t bytes = 0;  ///< See bytes_in().
};

/// A read with its arguments. Both functions take the machine.
struct Reading {
    std::function<bool(const void*)> holds;
    std::function<ReadResult(const void*)> look;
};

/// It has `submit` or `prepare`. Both throw std::invalid_argument for wrong arguments.
struct Route {
    std::string pattern;
    std::optional<std::vector<std::string>> fields;  ///< Of the arguments, if they are listed.
    std::function<void(const json&, const NodeSubmitOptions&, OnReply)> submit = {};
    NodeSubmitOptions options = {};
    std::function<Reading(const json&)> prepare = {};
    std::optional<Duration> wait = {};  ///< Of a long poll.
};

/// What the server calls of a Node.
struct NodeCalls {
    using OnEnd = std::function<void(const NodeError*)>;

    std::function<void(std::function<void(const void*)> look, Duration timeout, OnEnd)> read;
    std::function<void(std::function<bool(const void*)> holds, Duration timeout, OnEnd)> await;
    std::function<NodeStatus()> status;
    std::function<int()> wait;
};

struct NoArguments {};

template <class T>
T arguments_as(const json& given) {
    T arguments{};
    web::read_json(given, arguments, {});
    return arguments;
}

template <class T>
std::optional<std::vector<std::string>> field_names() {
    if (!JsonStruct<T>) return std::nullopt;
    std::vector<std::string> names;
    const T blank{};
    web::for_each_field(blank, [&](const char* name, auto&) { names.emplace_back(name); });
    return names;
}

template <class T>
Reply reply_with(const T& value) {
    if constexpr (is_a<T, std::variant>)
        return std::visit([](const auto& held) { return web::reply_with(held); }, value);
    else if constexpr (is_a<T, std::optional>)
        return value ? web::reply_with(*value) : Reply{};
    else if constexpr (requires { value.http_status(); })
        return {web::write_json(value), static_cast<int>(value.http_status()), name_of<T>()};
    else if constexpr (requires { value.http_status; })
        return {web::write_json(value), static_cast<int>(value.http_status), name_of<T>()};
    else
        return {web::write_json(value)};
}

/// An exception of a user's to_json must not look like wrong input, or like an error of the call.
template <class T>
Reply convert_result(const T& result) {
    try {
        return web::reply_with(result);
    } catch (const Unsendable&) {
        throw;
    } catch (const std::exception& thrown) {
        throw std::runtime_error(thrown.what());
    }
}

/// Even a moved NodeError shares its text with the original. ThreadSanitizer does not see the count
/// of those references, and reports a race if two threads hold them.
inline MakeReply reply_to_error(const NodeError& error) {
    return [kind = error.kind, text = std::string(error.what()),
            reason = error.reason()]() -> Reply { throw NodeError(kind, text, reason); };
}

template <class T>
MakeReply reply_to_command(NodeResult<T> result) {
    if (!result.has_value()) return reply_to_error(result.error());
    return [result = std::move(result)] {
        if constexpr (std::is_void_v<T>) {
            result.value();
            return Reply{};
        } else {
            return web::convert_result(result.value());
        }
    };
}

template <class T>
ReadResult reply_to_read(T result) {
    const std::size_t bytes = web::bytes_in(result);
    auto reply = [result = std::move(result)] {
        if constexpr (is_a<T, std::optional>)
            if (!result) throw std::out_of_range("the result is empty");
        return web::convert_result(result);
    };
    return {std::move(reply), bytes};
}

/// The user's function may leave out the arguments.
template <class M, class Arguments, class Function>
auto call_on(const void* machine, const Arguments& arguments, const Function& function) {
    if constexpr (std::invocable<const Function&, const M&, const Arguments&>) {
        return std::invoke(function, *static_cast<const M*>(machine), arguments);
    } else {
        static_assert(std::invocable<const Function&, const M&>,
                      "little_raft: the function takes (const M&), or (const M&, const Arguments&) "
                      "in read<Arguments> and watch<Arguments>");
        return std::invoke(function, *static_cast<const M*>(machine));
    }
}

template <class M, class Arguments>
Route make_read_route(const std::string& pattern, auto holds, auto look,
                      std::optional<Duration> wait) {
    const auto functions = std::make_shared<std::pair<decltype(holds), decltype(look)>>(
        std::move(holds), std::move(look));
    const auto prepare = [functions](const json& given) {
        const auto arguments = std::make_shared<Arguments>(arguments_as<Arguments>(given));
        return Reading{
            [=](const void* machine) -> bool {
                return web::call_on<M>(machine, *arguments, functions->first);
            },
            [=](const void* machine) {
                return web::reply_to_read(web::call_on<M>(machine, *arguments, functions->second));
            }};
    };
    return {
        .pattern = pattern, .fields = field_names<Arguments>(), .prepare = prepare, .wait = wait};
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP
