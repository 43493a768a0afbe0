// Lists of members as text, for the command line of a program that runs a Transport itself.
#ifndef LITTLE_RAFT_NODE_MEMBER_LIST_HPP
#define LITTLE_RAFT_NODE_MEMBER_LIST_HPP

#include <algorithm>
#include <stdexcept>
#include <vector>

#include "../util/address.hpp"
#include "../util/printable.hpp"
#include "little_raft.hpp"

namespace little_raft::node {

namespace detail {

inline Member parse_listed_member(std::string_view item) {
    constexpr std::string_view learner_suffix = "/learner";
    const std::size_t equals = item.find('=');
    const auto id = detail::to_positive(item.substr(0, equals));
    std::string_view address = equals == item.npos ? "" : item.substr(equals + 1);
    const bool is_learner = address.ends_with(learner_suffix);
    if (is_learner) address.remove_suffix(learner_suffix.size());
    const auto parsed = Address::parse(address);
    if (!id || !parsed)
        throw std::invalid_argument(
            "a member must be written as ID=HOST:PORT or ID=HOST:PORT/learner, not '" +
            detail::printable(item) + "'");
    return {{*id}, parsed->text(), is_learner};
}

}  // namespace detail

/// Parses a list such as "1=alpha:7100,2=10.0.0.2:7100/learner", whose items are separated by
/// commas or whitespace. Throws std::invalid_argument if an item is malformed, or if two members
/// have the same id or address.
inline std::vector<Member> parse_member_list(std::string_view text) {
    std::vector<Member> members;
    while (!text.empty()) {
        const std::string_view item = text.substr(0, text.find_first_of(", \t\r\n"));
        text.remove_prefix(std::min(item.size() + 1, text.size()));
        if (item.empty()) continue;
        Member member = detail::parse_listed_member(item);
        for (const Member& other : members)
            if (other.id == member.id || other.address == member.address)
                throw std::invalid_argument("the id or the address of '" + detail::printable(item) +
                                            "' appears twice in the list");
        members.push_back(std::move(member));
    }
    return members;
}

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_MEMBER_LIST_HPP
