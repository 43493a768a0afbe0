// errors: any
// expect: little_raft: this type is its own value_type
#include <nlohmann/json.hpp>

#include "examples/node/little_raft/node/codec/codec.hpp"

struct Settings {
#ifdef FIXED
    std::string encode() const { return value.dump(); }
#endif
    nlohmann::json value;
};

std::string saved = little_raft::node::to_bytes(Settings());
