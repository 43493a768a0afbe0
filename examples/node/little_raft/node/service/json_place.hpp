// Where a value stands in a request, and how it is being read.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_PLACE_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_PLACE_HPP

#include "json_writing.hpp"

namespace little_raft::node::detail::web {

/// Runs a user's from_json, and then the matching to_json.
using Conversion = json (*)(const json&);

struct Place {
    const Place* outer = nullptr;
    std::string_view name = {};
    std::optional<std::size_t> index = {};
    /// Only the spelling that write_json uses is taken. Where several readings could fit, a strict
    /// attempt comes first. So a further spelling never changes the meaning of a valid request.
    bool is_strict = outer && outer->is_strict;
    std::string_view caller = outer ? outer->caller : std::string_view();
    /// Another reading follows if this one fails, so a mismatch needs no message and no exception.
    bool is_attempt = outer && outer->is_attempt;
    /// The conversions that have refused nonsense, for all items of a list; see ConversionCheck.
    std::vector<Conversion>* checking = outer ? outer->checking : nullptr;

    Place strictly() const {
        Place strict = *this;
        strict.is_strict = true;
        return strict;
    }
    /// Returns this place for the last way to read a value. No other attempt follows, so a mismatch
    /// throws an exception that explains it.
    Place finally() const {
        Place last = *this;
        last.is_attempt = false;
        return last;
    }
    /// Returns a text such as /items/0/price.
    std::string path() const {
        return outer ? outer->path() + '/' + (index ? std::to_string(*index) : std::string(name))
                     : "";
    }
    [[noreturn]] void refuse(const std::string& why) const {
        throw std::invalid_argument((outer ? "the field " + path() : "the request body") + ' ' +
                                    why);
    }
    void require(bool holds, const char* why) const {
        if (!holds) refuse(why);
    }
    /// As require(), but an attempt returns false instead of throwing.
    [[nodiscard]] bool expect(bool holds, const char* why) const {
        if (!is_attempt) require(holds, why);
        return holds;
    }
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_PLACE_HPP
