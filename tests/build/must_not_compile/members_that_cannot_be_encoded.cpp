// expect: an unordered container cannot be encoded.* use a std::map or a std::set
// expect: a pointer or a view cannot be encoded; use the value itself
// expect: a C array cannot be encoded; use a std::array
// expect: a container of empty structs cannot be encoded
// errors: 7
// Each message names the substitute.
#include <span>
#include <unordered_map>

#include "examples/addons/little_raft_encoding.hpp"

struct Command {
#ifndef FIXED
    std::unordered_map<int, int> table;
    const char* pointer;
    std::shared_ptr<int> shared;
    std::string_view view;
    std::span<const int> numbers;
    char letters[4];
    std::vector<std::pair<std::monostate, std::tuple<>>> nothing;
#endif
};

std::string use(const Command& command) { return little_raft::encode(command); }
