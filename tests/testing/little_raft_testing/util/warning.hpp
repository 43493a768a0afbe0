// The warnings of checks that pass.
#pragma once

#include <cstdio>
#include <string>

#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Appends a warning to the text of a result. Test frameworks do not print the text of a check that
/// passes, so it also goes to stderr. A warning is for something that a correct program may do; a
/// check that has seen a defect, or has tested nothing, fails instead.
inline void add_warning(std::string& text, const std::string& warning) {
    std::fprintf(stderr, "little_raft: Warning: %s\n", warning.c_str());
    if (!text.empty() && text.back() != '\n') text += '\n';
    text += "Warning: " + warning + '\n';
}

}  // namespace little_raft::testing::detail
