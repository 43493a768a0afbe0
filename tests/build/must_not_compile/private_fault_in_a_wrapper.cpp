// errors: any
// expect: Bare::get_raft_fault.* is private|private member of 'Bare'
// expect: Saved::get_raft_fault.* is private|private member of 'Saved'
// The wrappers have a get_raft_fault of their own, which must not hide the state machine's.
#include "examples/addons/little_raft_exactly_once.hpp"

#ifdef FIXED
#define PRIVATE public
#else
#define PRIVATE private
#endif

struct Counter {
    using Transition = int;
    int apply_transition(int);
};
class Bare : public Counter {
    PRIVATE : std::optional<std::string_view> get_raft_fault() const;
};
class Saved : public Counter {
    PRIVATE : std::optional<std::string_view> get_raft_fault() const;

 public:
    using SnapshotData = little_raft::AllMembers;
};

static_assert(sizeof(little_raft::ExactlyOnceMachine<Bare>) > 0);
static_assert(sizeof(little_raft::AnsweringMachine<Saved>) > 0);
