// The test kit for some subjects, compiled once, each in a file here, for all tests that run them.
#pragma once

#include "../../testing/little_raft_testing.hpp"

namespace little_raft::testing {

#define LITTLE_RAFT_COMPILED(keyword, S)                                                      \
    keyword template class Simulator<S>;                                                      \
    keyword template SimulationResult check<S>(const Settings&);                              \
    keyword template SimulationResult repeat<S>(const Case&, const Settings&, std::uint64_t); \
    keyword template SimulationResult replay<S>(const std::string&, const std::string&,       \
                                                const Settings&)

LITTLE_RAFT_COMPILED(extern, DigestTest);
LITTLE_RAFT_COMPILED(extern, detail::MembersTest);

}  // namespace little_raft::testing
