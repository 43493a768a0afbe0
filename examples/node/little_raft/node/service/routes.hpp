// The routes of a NodeService, without the user's types.
#ifndef LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP
#define LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP

#include "../api/result.hpp"
#include "argument_search.hpp"
#include "json_schema.hpp"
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

/// A read with its arguments. Both functions take the machine, and run in the thread that has it.
struct Reading {
    std::function<bool(const void*)> holds;
    std::function<ReadResult(const void*)> look;
};

/// The schemas of a route's results, by their status.
using ResultSchemas = std::map<int, json::array_t>;
/// Stands for a status that the result chooses at run time.
inline constexpr int chosen_status = 0;

/// A user's route has `submit` or `prepare`. Both throw std::invalid_argument for wrong arguments.
/// They run in the server's thread.
struct Route {
    std::string pattern;
    std::optional<std::vector<std::string>> fields;  ///< Clients may set these listed fields.
    std::function<void(const json&, std::string_view caller, const NodeSubmitOptions&, OnReply)>
        submit = {};
    NodeSubmitOptions options = {};
    std::function<Reading(const json&, std::string_view caller)> prepare = {};
    std::optional<Duration> wait = {};  ///< Only a long poll has this time.
    std::string body_field = {};        ///< If set, this field takes the whole body.
    json (*describe_arguments)(Schemas&) = nullptr;
    void (*describe_results)(Schemas&, ResultSchemas&) = nullptr;
    std::optional<json> openapi_info = {};  ///< The route serves the description of the others.
    bool takes_caller = false;  ///< The marked field may be at any depth of the arguments.
    std::string flaw = {};      ///< See ArgumentSearch.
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
T arguments_as(const json& given, std::string_view caller = {}) {
    T arguments{};
    web::read_json(given, arguments, {.caller = caller});
    return arguments;
}

template <class T>
std::optional<std::vector<std::string>> field_names() {
    if (!JsonStruct<T>) return std::nullopt;
    std::vector<std::string> names;
    web::for_each_field_type<T>([&](const char* name, auto) { names.emplace_back(name); });
    std::erase(names, caller_field_of<T>());
    return names;
}

template <class T>
concept ChoosesStatus = requires(const T& value) {
    value.http_status();
}
|| requires(const T& value) { value.http_status; };
template <class T>
concept HasFixedStatus = std::is_pointer_v<decltype(&T::http_status)> && requires {
    typename std::integral_constant<int, static_cast<int>(T::http_status)>;
};

template <class T>
constexpr bool always_chooses_status = ChoosesStatus<T>;
template <class... Types>
constexpr bool always_chooses_status<std::variant<Types...>> = (always_chooses_status<Types> &&
                                                                ...);

/// Unwraps variants and optionals, so that the held value chooses the status.
template <class T>
Reply reply_with(const T& value) {
    if constexpr (JsonVariant<T> && codec::Expected<T>)
        static_assert(always_chooses_status<typename T::error_type>,
                      "little_raft: the error type of a std::expected needs a member http_status, "
                      "or clients would get the error with the status 200");
    if constexpr (JsonVariant<T>)
        return codec::with_held(value, [](const auto& held) { return web::reply_with(held); });
    else if constexpr (is_a<T, std::optional>)
        return value ? web::reply_with(*value) : Reply{};
    else if constexpr (requires { value.http_status(); })
        return {web::write_json(value), static_cast<int>(value.http_status()), name_of<T>()};
    else if constexpr (requires { value.http_status; })
        return {web::write_json(value), static_cast<int>(value.http_status), name_of<T>()};
    else
        return {web::write_json(value)};
}

/// The cases follow those of reply_with.
template <class Qualified, class T = std::remove_cv_t<Qualified>>
void describe_results([[maybe_unused]] Schemas& schemas, ResultSchemas& results) {
    if constexpr (std::is_void_v<T>) {
        results[200].push_back(of_type("null"));
    } else if constexpr (JsonVariant<T>) {
        [&]<class... Types>(TypeList<Types...>) {
            (web::describe_results<Types>(schemas, results), ...);
        }(codec::PartsInMemory<T>());
    } else if constexpr (is_a<T, std::optional>) {
        web::describe_results<std::variant<typename T::value_type, std::monostate>>(schemas,
                                                                                    results);
    } else if constexpr (HasFixedStatus<T>) {
        results[static_cast<int>(T::http_status)].push_back(schemas.of<T>());
    } else if constexpr (ChoosesStatus<T>) {
        results[chosen_status].push_back(schemas.of<T>());
    } else {
        results[200].push_back(schemas.of<T>());
    }
}

template <class T>
json describe_arguments(Schemas& schemas) {
    if constexpr (JsonStruct<T>)
        return schemas.of_struct<T>();
    else
        return schemas.of<T>();
}

/// Returns a route with all that follows from the types.
template <class Arguments, class Result>
Route make_route(const std::string& pattern) {
    ArgumentSearch search;
    search.visit<Arguments>();
    return {.pattern = pattern,
            .fields = field_names<Arguments>(),
            .body_field = std::string(body_field_of<Arguments>()),
            .describe_arguments = &describe_arguments<Arguments>,
            .describe_results = &describe_results<Result>,
            .takes_caller = search.has_caller,
            .flaw = search.flaw};
}

/// An exception of a user's to_json must not look like wrong input, or like an error of the call.
template <class T>
Reply convert_result(const T& result) {
    try {
        return web::reply_with(result);
    } catch (const Unsendable&) {
        throw;
    } catch (const std::bad_alloc&) {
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
                      "little_raft: the function must take (const M&), or (const M&, const "
                      "Arguments&) in read<Arguments> and watch<Arguments>");
        return std::invoke(function, *static_cast<const M*>(machine));
    }
}

template <class M, class Arguments>
Route make_read_route(const std::string& pattern, auto holds, auto look,
                      std::optional<Duration> wait) {
    const auto functions = std::make_shared<std::pair<decltype(holds), decltype(look)>>(
        std::move(holds), std::move(look));
    using Result = decltype(web::call_on<M>(nullptr, std::declval<Arguments>(), look));
    Route route = make_route<Arguments, Result>(pattern);
    if constexpr (is_a<Result, std::optional>)  // An empty result is a failure, and not null.
        route.describe_results = &describe_results<typename Result::value_type>;
    route.wait = wait;
    route.prepare = [functions](const json& given, std::string_view caller) {
        const auto arguments = std::make_shared<Arguments>(arguments_as<Arguments>(given, caller));
        return Reading{
            [=](const void* machine) -> bool {
                return web::call_on<M>(machine, *arguments, functions->first);
            },
            [=](const void* machine) {
                return web::reply_to_read(web::call_on<M>(machine, *arguments, functions->second));
            }};
    };
    return route;
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ROUTES_HPP
