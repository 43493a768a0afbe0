#include "../little_raft/node/util/text_file.hpp"  // IWYU pragma: export
