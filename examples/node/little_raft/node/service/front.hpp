// All of a NodeService that does not depend on the user's types. little_raft_node/service.cpp
// defines it, so users' files include no Boost, Asio or OpenSSL.
#ifndef LITTLE_RAFT_NODE_SERVICE_FRONT_HPP
#define LITTLE_RAFT_NODE_SERVICE_FRONT_HPP

#include "../api/options.hpp"
#include "../api/program_options.hpp"
#include "../util/linkage.hpp"
#include "request_headers.hpp"
#include "routes.hpp"

namespace little_raft::node::detail::web::inline link_node_service_or_service_cpp {

/// Owns the settings, the routes and the server. Its functions run in the program's thread, and
/// run() starts the server's thread. Invariant: no route changes after run() has begun.
class Front {
    using LinkCheck = detail::LinkCheck<NodeOptions, NodeProgramOptions, NodeStatus, Route, Reply,
                                        ReadResult, NodeCalls>;

 public:
    /// Reads the command line and the files that it names. Exits if that fails.
    Front(NodeCallerFunction find_caller, int argc, const char* const* argv, NodeOptions defaults,
          NodeProgramOptions own, LinkCheck = {});
    ~Front();

    const NodeOptions& options() const;
    /// Throws std::logic_error after run() has begun.
    void add(Route route);
    /// Returns the exit status. This object outlives the node.
    int run(const NodeCalls& node);

 private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace little_raft::node::detail::web::inline link_node_service_or_service_cpp

#endif  // LITTLE_RAFT_NODE_SERVICE_FRONT_HPP
