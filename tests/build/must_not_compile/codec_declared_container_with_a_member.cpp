// errors: any
// expect: little_raft: only the elements of this container would be saved
#include "examples/node/little_raft_node_machine.hpp"

class Stack {
 public:
    using value_type = long long;
    auto begin() const { return items_; }
    auto end() const { return items_ + size_; }
    auto size() const { return size_; }
    void clear() noexcept { size_ = 0; }
    void insert(const value_type*, value_type item) { items_[size_++] = item; }

 private:
    value_type items_[4] = {};
    unsigned char size_ = 0;
};

template <>
inline constexpr bool little_raft::node_holds_only_elements<Stack> = true;

#ifdef FIXED
struct Tickets {
    Stack open;
    short last = 0;
};
#else
struct Tickets : Stack {
    short last = 0;  // It fits into the padding at the end of Stack.
};
#endif

// It comes last, because the state machine's header must be enough for the declaration.
#include "examples/node/little_raft/node/codec/codec.hpp"

std::string saved = little_raft::node::to_bytes(Tickets());
