// Where tests find files. The paths are compiled in paths.cpp alone, so the tests' objects are
// equal in all clones and ccache can reuse them.
#ifndef LITTLE_RAFT_TESTS_PATHS_HPP
#define LITTLE_RAFT_TESTS_PATHS_HPP

#include <string>

namespace test_paths {

// `path` begins at the top of the repository.
std::string in_sources(const std::string& path);

// `path` begins at the top of the build directory.
std::string in_build(const std::string& path);

}  // namespace test_paths

#endif  // LITTLE_RAFT_TESTS_PATHS_HPP
