// What a program needs to tell a NodeService who is calling.
#ifndef LITTLE_RAFT_NODE_SERVICE_REQUEST_HEADERS_HPP
#define LITTLE_RAFT_NODE_SERVICE_REQUEST_HEADERS_HPP

#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace little_raft {

/// The headers of a request to a NodeService.
struct NodeRequestHeaders {
    /// The names and values, in the order of their arrival.
    std::vector<std::pair<std::string, std::string>> fields = {};

    /// Returns the value, or "" if the header is missing. The name may have any case. Throws
    /// std::invalid_argument for a repeated header, of which a proxy may have checked one value.
    std::string get(std::string_view name) const;
    /// Returns the TOKEN of `Authorization: Bearer TOKEN`, or "" if there is no such header.
    std::string bearer_token() const;
};

/// A NodeCallerFunction throws this to refuse a request with a status of its choice.
class NodeCallerRefusal : public std::runtime_error {
 public:
    /// The status is 401, 403, 429 or 503. The client gets the text, which is not logged. Use 429
    /// to turn away one caller, because a proxy takes 503 for a failure of the replica.
    NodeCallerRefusal(int status, const std::string& text) : runtime_error(text), status_(status) {
        if (status != 401 && status != 403 && status != 429 && status != 503)
            throw std::invalid_argument(
                "the status of a NodeCallerRefusal must be 401, 403, 429 or 503");
    }
    /// The HTTP status of the response.
    int status() const { return status_; }

 private:
    int status_;
};

/// Returns the name of a request's caller. No name, an empty name or any exception other than a
/// NodeCallerRefusal gives the status 401. The function runs in the thread that serves all clients,
/// so it must not block. It runs before the body is read. The name is stored, so it must not be the
/// token or contain another secret.
using NodeCallerFunction = std::function<std::optional<std::string>(const NodeRequestHeaders&)>;

}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SERVICE_REQUEST_HEADERS_HPP
