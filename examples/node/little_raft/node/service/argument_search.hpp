// Searches the type of a route's arguments for caller fields that read_json would leave empty, and
// for enums that it would not check. The service refuses such a route before its first request.
#ifndef LITTLE_RAFT_NODE_SERVICE_ARGUMENT_SEARCH_HPP
#define LITTLE_RAFT_NODE_SERVICE_ARGUMENT_SEARCH_HPP

#include <set>

#include "json_reading.hpp"

namespace little_raft::node::detail::web {

using codec::TypeList;

/// The types in an optional, a variant, a container or a tuple. A struct lists its own fields.
template <class T>
using JsonItems =
    decltype(codec::list_parts < T,
             codec::structure_of<T> == codec::Kind::plain_struct || std::same_as<T, json>
                 ? codec::Kind::unsupported
                 : codec::structure_of < T >> ());

/// Whether T has a caller field at any depth, listed or not. `Outer` ends the recursion.
template <class T, class... Outer>
constexpr bool holds_caller();

/// Unlike commands, the arguments of a read may have base classes, which with_fields() cannot
/// unpack. So the search offers this initializer to each member.
template <class T, class... Outer>
struct MemberWithCaller {
    template <class Member>
    requires(!std::is_base_of_v<Member, T> && holds_caller<Member, T, Outer...>()) operator Member()
        const {
        std::abort();
    }
};
/// Otherwise a JSON member would accept it by way of the to_json of a type with a caller field.
template <class Json, class... Types>
void to_json(Json&, MemberWithCaller<Types...>) = delete;

template <class... Outer, class... Items>
constexpr bool any_holds_caller(TypeList<Items...>) {
    return (holds_caller<Items, Outer...>() || ...);
}

template <class T, class... Outer>
constexpr bool holds_caller() {
    if constexpr (!std::is_class_v<T> || (std::same_as<T, Outer> || ...))
        return false;
    else if constexpr (HasCallerField<T>)
        return true;
    else if constexpr (std::same_as<JsonItems<T>, TypeList<>>)
        return count_fields_accepting<T, MemberWithCaller<T, Outer...>>() > 0;
    else
        return web::any_holds_caller<T, Outer...>(JsonItems<T>());
}

/// Follows the same fields as read_json.
class ArgumentSearch {
 public:
    bool has_caller = false;
    std::string flaw;  ///< If there is one, it continues a sentence about the route.

    template <class T>
    void visit() {
        if (!seen_.insert(&type_tag<T>).second) return;
        has_caller |= HasCallerField<T>;
        if (is_unchecked_enum<T>()) report_unchecked_enum(name_of<T>());
        if constexpr (JsonStruct<T>) {
            int unlisted = count_fields_accepting<T, MemberWithCaller<T>>();
            web::for_each_field_type<T>([&]<class Field>(const char*, std::type_identity<Field>) {
                if (holds_caller<Field, T>()) --unlisted;
                this->visit<Field>();
            });
            if (unlisted > 0) report_hidden_caller(name_of<T>());
        } else if constexpr (std::same_as<JsonItems<T>, TypeList<>>) {
            if (holds_caller<T>()) report_hidden_caller(name_of<T>());  // It has its own from_json.
            visit_hidden(codec::Parts<T>());
        } else {
            visit_all(JsonItems<T>());
        }
    }

 private:
    /// A from_json may cast any number to an enum within its type. require_enumerators() would then
    /// reject every request if it knows none of the enumerators.
    template <class... Parts>
    void visit_hidden(TypeList<Parts...>) {
        (visit_hidden<Parts>(), ...);
    }
    template <class T>
    void visit_hidden() {
        if (!seen_hidden_.insert(&type_tag<T>).second) return;
        if constexpr (std::is_enum_v<T> && !codec::EncodesItself<T>)
            if (examined_enumerators<T>().size() < 2 && is_unchecked_enum<T>())
                report_unchecked_enum(name_of<T>());
        visit_hidden(codec::Parts<T>());
    }

    void report_unchecked_enum(const std::string& type) {
        flaw = "cannot check the enum " + type +
               "; list its enumerators in NLOHMANN_JSON_SERIALIZE_ENUM, or allow any number with "
               "LITTLE_RAFT_JSON_NUMBER";
    }

    void report_hidden_caller(const std::string& type) {
        flaw = "cannot fill in a caller field within " + type +
               "; list every field on the path to it with LITTLE_RAFT_JSON";
    }

    template <class... Items>
    void visit_all(TypeList<Items...>) {
        (visit<Items>(), ...);
    }

    std::set<const void*> seen_, seen_hidden_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_ARGUMENT_SEARCH_HPP
