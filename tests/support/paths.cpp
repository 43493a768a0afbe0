#include "paths.hpp"

std::string test_paths::in_sources(const std::string& path) {
    return LITTLE_RAFT_SOURCE_DIR "/" + path;
}

std::string test_paths::in_build(const std::string& path) {
    return LITTLE_RAFT_BINARY_DIR "/" + path;
}
