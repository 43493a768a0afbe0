// errors: 5
// expect: little_raft: write LITTLE_RAFT_JSON_CALLER in the namespace
// expect: little_raft: write LITTLE_RAFT_JSON_BODY in the namespace
// expect: little_raft: the caller.*field must be a std::string
// expect: little_raft: a struct with a caller field must not have a from_json
// expect: little_raft_json_caller.* is ambiguous
#include "examples/node/little_raft_node_service.hpp"

namespace notes {

struct Put {
    std::string owner, text;
    int number = 0;
};
LITTLE_RAFT_JSON(Put, owner, text)
#ifdef FIXED
LITTLE_RAFT_JSON_CALLER(Put, owner)
LITTLE_RAFT_JSON_BODY(Put, text)
#endif

struct Author {
    std::string name;
};
LITTLE_RAFT_JSON_CALLER(Author, name)
struct Review : Author {
    std::string reviewer;
};
#ifndef FIXED
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Author, name)
LITTLE_RAFT_JSON_CALLER(Review, reviewer)
#endif
const auto field = little_raft::node::detail::web::caller_field_of<Review>();

}  // namespace notes

#ifndef FIXED
LITTLE_RAFT_JSON_CALLER(notes::Put, number)
LITTLE_RAFT_JSON_BODY(notes::Put, text)
#endif
