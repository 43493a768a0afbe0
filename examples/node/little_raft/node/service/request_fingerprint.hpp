// The NodeSubmitOptions::fingerprint of a request. Two attempts of one request may yield different
// commands, because the service fills in the caller, and a from_json may add a time or a random id.
#ifndef LITTLE_RAFT_NODE_SERVICE_REQUEST_FINGERPRINT_HPP
#define LITTLE_RAFT_NODE_SERVICE_REQUEST_FINGERPRINT_HPP

#include "router.hpp"

namespace little_raft::node::detail::web {

/// An object's members are sorted by name, and JsonParser has limited the depth.
inline void add_json(Digest& digest, const json& value) {
    if (value.is_object()) {
        digest.add('{').add(value.size());
        for (const auto& [name, member] : value.get_ref<const json::object_t&>())
            add_json(digest.add_mixed_bytes(name), member);
    } else if (value.is_array()) {
        digest.add('[').add(value.size());
        for (const json& item : value) add_json(digest, item);
    } else if (value.is_string()) {
        digest.add('"').add_mixed_bytes(value.get_ref<const std::string&>());
    } else if (value.is_binary()) {  // A parameter of the URL.
        digest.add('?').add(static_cast<const json::binary_t::container_type&>(value.get_binary()));
    } else if (value.is_number_float()) {
        digest.add('.').add(value.get<double>());
    } else if (value.is_number()) {
        digest.add(value.is_number_unsigned() ? '+' : '-').add(value.get<std::uint64_t>());
    } else {
        digest.add(value.is_null() ? 'n' : value.get<bool>() ? 't' : 'f');
    }
}

/// It ignores the spacing of the JSON and the order of its members. This is a stored format.
inline std::string fingerprint_of(const std::string& method, const Target& target,
                                  const json& arguments) {
    Digest digest;
    digest.add(method).add(target.segments.size());
    for (const auto& segment : target.segments) digest.add_mixed_bytes(segment);
    add_json(digest, arguments);
    return to_bytes(digest.value());
}

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_REQUEST_FINGERPRINT_HPP
