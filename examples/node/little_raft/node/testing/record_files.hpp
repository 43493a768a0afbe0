// Writes and checks the record of a release. record_files_impl.hpp defines these functions.
#ifndef LITTLE_RAFT_NODE_TESTING_RECORD_FILES_HPP
#define LITTLE_RAFT_NODE_TESTING_RECORD_FILES_HPP

#include <filesystem>

#include "search.hpp"

namespace little_raft::node::detail::simulation {

LITTLE_RAFT_NODE_TESTING_INLINE testing::NodeCheck write_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeRecordSettings& settings);

LITTLE_RAFT_NODE_TESTING_INLINE testing::NodeCheck check_record(
    const Subject& subject, const std::filesystem::path& file,
    const testing::NodeUpgradeCheckSettings& settings);

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TESTING_RECORD_FILES_HPP
