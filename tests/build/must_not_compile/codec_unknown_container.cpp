// errors: any
// expect: little_raft: only the elements of this container would be saved
#include "examples/node/little_raft/node/codec/codec.hpp"

class Tickets {
 public:
    using value_type = int;
    auto begin() const { return open_.begin(); }
    auto end() const { return open_.end(); }
    auto size() const { return open_.size(); }
    void clear() noexcept { open_.clear(); }
    void insert(auto where, int ticket) { open_.insert(where, ticket); }

 private:
    std::vector<int> open_;
};

#ifdef FIXED
template <>
inline constexpr bool little_raft::node_holds_only_elements<Tickets> = true;
#endif

std::string saved = little_raft::node::to_bytes(std::vector<Tickets>());
