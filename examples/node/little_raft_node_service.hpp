// A state machine as a replicated service whose clients speak HTTP and JSON.
//
//     LITTLE_RAFT_JSON(Stock::Command, item, change)
//
//     little_raft::NodeService<Stock> service(argc, argv);
//     service.command<Stock::Command>("/items/{item}");
//     service.read("/items", [](const Stock& stock) { return stock.items; });
//     return service.run();
//
// The guide is examples/guide/node_service.md. Link little_raft::node_service, or compile
// little_raft_node/service.cpp. That file needs Boost.Beast and nlohmann-json.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_SERVICE_PUBLIC_HPP
#define LITTLE_RAFT_NODE_SERVICE_PUBLIC_HPP

#include "little_raft_node.hpp"
// The other includes must follow the checks of that header.
#include "little_raft/node/service/front.hpp"

/// Lists the fields of a struct that requests or responses contain. Write it in the namespace of
/// the struct. A struct without fields needs no list. Clients never see unlisted fields.
///
/// In a request:
/// - Times are rounded down to the field's unit, but a sys_days takes only a date or midnight UTC.
/// - A variant prefers the alternative that would write the value the same way, so "5" is a string.
/// - Your own from_json may normalize a string, but not change an integer. It should throw on
///   invalid input, because the service tries garbage in place of a changed value, and rejects the
///   request if the result is the same.
///
/// In a URL, the field's type decides how the text is parsed:
/// - A bool may be `true`, `True` or `1`.
/// - For a variant of `long` and `std::string`, `7` is a number, whereas `07`, `1.0`, `[7]` and a
///   quoted 7 are strings. With a `double`, `1.0` and `1e-7` are numbers too.
/// - A list parameter that is given once is the whole list if it is valid JSON for that list.
///
/// In a response, NaN and infinity become null, and times are clamped to the years 0 to 9999. A
/// string that is not valid UTF-8 gives the status 500.
#define LITTLE_RAFT_JSON(Type, ...)                                                              \
    void little_raft_json_fields(std::type_identity<Type>, auto& little_raft_value,              \
                                 const auto& little_raft_use) {                                  \
        if constexpr (std::is_pointer_v<std::remove_reference_t<decltype(little_raft_value)>>) { \
            NLOHMANN_JSON_EXPAND(NLOHMANN_JSON_PASTE(LITTLE_RAFT_JSON_FIELD_TYPE, __VA_ARGS__))  \
        } else {                                                                                 \
            NLOHMANN_JSON_EXPAND(NLOHMANN_JSON_PASTE(LITTLE_RAFT_JSON_FIELD, __VA_ARGS__))       \
        }                                                                                        \
    }
/// A part of LITTLE_RAFT_JSON. Do not use it yourself.
#define LITTLE_RAFT_JSON_FIELD(name) little_raft_use(#name, little_raft_value.name);
/// A part of LITTLE_RAFT_JSON. Do not use it yourself.
#define LITTLE_RAFT_JSON_FIELD_TYPE(name) \
    little_raft_use(#name,                \
                    std::type_identity<std::remove_cvref_t<decltype(little_raft_value->name)>>());

/// Lets a std::string field of a route's arguments receive the name of the caller. No client can
/// set the field, so the struct must have no from_json. Write it in the namespace of the struct. In
/// a nested struct, LITTLE_RAFT_JSON must list every field on the path to it, or the service
/// refuses to start, although it cannot look inside a class that is not an aggregate. If you add
/// such a field to a command, that command gets the status 503 until all replicas are upgraded.
#define LITTLE_RAFT_JSON_CALLER(Type, field)                                 \
    [[maybe_unused]] auto little_raft_json_caller(                           \
        const ::little_raft::node::detail::web::SameOrDerived<Type> auto*) { \
        ::little_raft::node::detail::web::forbid_from_json<Type>();          \
        return std::pair(#field, &Type::field);                              \
    }                                                                        \
    static_assert(std::same_as<decltype(Type::field), std::string>,          \
                  "little_raft: the caller field must be a std::string");    \
    static_assert(::little_raft::node::detail::web::HasCallerField<Type>,    \
                  "little_raft: write LITTLE_RAFT_JSON_CALLER in the namespace of the struct");

/// Lets a listed field of a command take the whole body. The other fields come from the path and
/// the query. Write it after the struct's LITTLE_RAFT_JSON. To accept any JSON, make the field an
/// nlohmann::json, and give that type a NodeCodec.
#define LITTLE_RAFT_JSON_BODY(Type, field)                                                \
    [[maybe_unused]] constexpr auto little_raft_json_body(const Type*) { return #field; } \
    static_assert(::little_raft::node::detail::web::HasBodyField<Type>,                   \
                  "little_raft: write LITTLE_RAFT_JSON_BODY in the namespace of the struct");

/// Lets clients send any number for an enum, also a number without an enumerator. Write it in the
/// namespace of the enum. That is the default for an enum class with the operator `|` or `&`.
///
/// Other enums accept only enumerators, which must lie between -128 and 1023 unless
/// NLOHMANN_JSON_SERIALIZE_ENUM lists them. A result that this list omits gives the status 500,
/// unless your own to_json hides it. Behind your own from_json, an enum is checked only in a
/// command without a custom codec, and the field's default is always accepted.
#define LITTLE_RAFT_JSON_NUMBER(Enum) \
    void little_raft_json_number(std::same_as<std::type_identity<Enum>> auto) {}

namespace little_raft {

/// One replica of the machine M, with a port for clients. Add the routes, and then call run().
///
/// The arguments of a route are a struct. Its fields come from the segments `{field}` of the path,
/// from the query, and from a command's body. A result chooses its status by a member
/// `http_status`, from 200 to 299 or from 400 to 499. For a variant, the held alternative chooses,
/// and the client sees only that alternative.
template <class M>
class NodeService {
    using NoArguments = node::detail::web::NoArguments;
    using NodeCalls = node::detail::web::NodeCalls;

    node::detail::web::Front front_;  // The node's callbacks use it, so it comes first.

 public:
    /// Reads the command line as node_options() does, and starts the replica. Exits if that fails.
    /// Further arguments, such as an initial state, go to the constructor of Node.
    template <class... Further>
    NodeService(int argc, const char* const* argv, NodeOptions defaults = {},
                NodeProgramOptions own = {}, Further&&... further)
        : NodeService(NodeCallerFunction(), argc, argv, std::move(defaults), std::move(own),
                      std::forward<Further>(further)...) {}

    /// A service with callers. `find_caller` sees the headers of each request, from run() on. Keys
    /// and client ids count for each caller, and the service needs no --token-file. If it has one,
    /// requests need that token too, which suits a gateway that names the caller in another header.
    /// So leave it out if callers send their own bearer tokens.
    template <class... Further>
    NodeService(NodeCallerFunction find_caller, int argc, const char* const* argv,
                NodeOptions defaults = {}, NodeProgramOptions own = {}, Further&&... further)
        : front_(std::move(find_caller), argc, argv, std::move(defaults), std::move(own)),
          node(front_.options(), std::forward<Further>(further)...) {}

    /// A POST to the path submits a Command, which is M::Command or an alternative of it. For
    /// another method, begin the path with "PUT ", "PATCH " or "DELETE ". The key and the sequence
    /// number come from the request's headers, and not from `options`.
    template <class Command = typename M::Command>
    void command(const std::string& path, const NodeSubmitOptions& options = {}) {
        namespace web = little_raft::node::detail::web;
        web::Route route = web::make_route<Command, typename Node<M>::Answer>(path);
        route.options = options;
        route.submit = [this](const web::json& given, std::string_view caller,
                              const NodeSubmitOptions& how, web::OnReply done) {
            submit(web::arguments_as<Command>(given, caller), how, std::move(done));
        };
        front_.add(std::move(route));
    }

    /// A GET of the path returns `look(machine)` or `look(machine, arguments)`, as Node::read does.
    /// An empty optional or std::out_of_range gives the status 404, and std::invalid_argument 400.
    /// `look` must not wait for the node; use watch() to wait for a change. The client gets the
    /// text of a std::invalid_argument.
    template <class Arguments = NoArguments, class Read>
    void read(const std::string& path, Read look) {
        front_.add(
            node::detail::web::make_read_route<M, Arguments>(path, &always, std::move(look), {}));
    }

    /// A long poll: a GET of the path returns the result of `look` once `holds` is true. Both
    /// functions take what read()'s function takes. After `wait`, the status is 204 instead.
    /// The poll may miss a condition that is true only for a moment.
    template <class Arguments = NoArguments, class Condition, class Read>
    void watch(const std::string& path, Condition holds, Read look,
               Duration wait = std::chrono::seconds(10)) {
        front_.add(node::detail::web::make_read_route<M, Arguments>(path, std::move(holds),
                                                                    std::move(look), wait));
    }

    /// A GET of the path returns a description of all other routes, in OpenAPI 3.1. It needs the
    /// same credentials as they do. Some schemas allow more than the service: each command lists
    /// all alternatives of the answer, a custom conversion allows any JSON, and the names of an
    /// enum are only examples unless it is an 8-bit enum class.
    void serve_openapi(const std::string& path, const std::string& title,
                       const std::string& version = "1") {
        auto route = node::detail::web::make_route<NoArguments, void>(path);
        route.openapi_info = nlohmann::json{{"title", title}, {"version", version}};
        front_.add(std::move(route));
    }

    /// Serves until SIGTERM, SIGINT, `node.stop()` or a fault. Returns the exit status.
    int run() {
        return front_.run({.read = std::bind_front(&NodeService::read_machine, this),
                           .await = std::bind_front(&NodeService::await, this),
                           .status = [this] { return node.status(); },
                           .wait = [this] { return node.wait(); }});
    }

    /// The replica, for leader work, your own metrics and calls of your own.
    Node<M> node;

 private:
    static bool always(const M&) { return true; }

    void submit(const typename M::Command& held, const NodeSubmitOptions& how,
                node::detail::web::OnReply done) {
        node::detail::web::require_enumerators(held);
        auto on_result =
            [done = std::move(done)](NodeResult<typename Node<M>::Answer> result) mutable {
                done(node::detail::web::reply_to_command(std::move(result)));
            };
        node.submit_then(held, std::move(on_result), how);
    }

    void read_machine(std::function<void(const void*)> look, Duration timeout,
                      NodeCalls::OnEnd done) {
        node.read_then([look = std::move(look)](const M& machine) { look(&machine); },
                       [done = std::move(done)](const NodeResult<void>& result) {
                           done(result.has_value() ? nullptr : &result.error());
                       },
                       timeout);
    }

    void await(std::function<bool(const void*)> holds, Duration timeout, NodeCalls::OnEnd done) {
        auto on_end = [done = std::move(done)](std::future<void> ended) {
            try {
                ended.get();
            } catch (const NodeError& error) {
                return done(&error);
            }
            done(nullptr);
        };
        node.read_when([holds = std::move(holds)](const M& machine) { return holds(&machine); },
                       [](const M&) {}, std::move(on_end), timeout);
    }
};

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SERVICE_PUBLIC_HPP
