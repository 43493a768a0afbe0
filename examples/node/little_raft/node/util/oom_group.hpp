// Whether the kernel's OOM killer takes this process's whole container at once.
#ifndef LITTLE_RAFT_NODE_OOM_GROUP_HPP
#define LITTLE_RAFT_NODE_OOM_GROUP_HPP

#include <fstream>
#include <string>

namespace little_raft::node::detail {

/// Whether this process's cgroup v2, or an ancestor of it, has memory.oom.group, as on Kubernetes.
/// Tests pass a directory that stands in for the root.
inline bool is_in_oom_group(const std::string& root = {}) {
    std::ifstream groups(root + "/proc/self/cgroup");
    for (std::string line; std::getline(groups, line);) {
        if (!line.starts_with("0::/")) continue;
        for (std::string group = line.substr(3);; group.erase(group.rfind('/'))) {
            if (std::ifstream(root + "/sys/fs/cgroup" + group + "/memory.oom.group").get() == '1')
                return true;
            if (group.empty()) break;
        }
    }
    return false;
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_OOM_GROUP_HPP
