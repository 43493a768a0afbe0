// errors: 8
// expect: where Machine is an AnsweringMachine or an ExactlyOnceMachine
// expect: the subject needs using Reply
// expect: the subject needs static YourRequest request
// expect: the subject needs void handle
// expect: the subject needs static little_raft::RaftCallOutcome outcome
// expect: the subject's may_retry must be declared as
// expect: the subject's compared must be declared as
// expect: replies cannot be compared
// Each subject has one mistake and gives one error. They share a file, because the kit is slow to
// parse.
#include "examples/addons/little_raft_answering.hpp"
#include "tests/testing/little_raft_testing/handler/check_handler.hpp"

using namespace little_raft::testing;

struct Counter {
    using Transition = int;
    int apply_transition(int amount) { return value += amount; }
    int value = 0;
};

using WithoutReply = Subject<little_raft::AnsweringMachine<Counter>>;

struct Correct : WithoutReply {
    using Reply = int;
    static int state(const Counter& counter) { return counter.value; }
    static int request(Random&, std::uint64_t, std::uint64_t) { return 1; }
    static void handle(Machine&, int, HandlerCall<int>) {}
    static little_raft::RaftCallOutcome outcome(int) { return {}; }
};

struct RequestLacksId : Correct {
    static int request(Random&) { return 1; }
};

struct HandleReturnsReply : Correct {
    static int handle(Machine&, int) { return 0; }
};

struct OutcomeIsBool : Correct {
    static bool outcome(int) { return true; }
};

struct MayRetryLacksRequest : Correct {
    static bool may_retry() { return true; }
};

struct ComparedTakesTwo : Correct {
    static bool compared(int, int) { return true; }
};

struct ComparesPointer : Correct {
    static const int* compared(const int& reply) { return &reply; }
};

void use() {
#ifdef FIXED
    static_assert(little_raft::testing::detail::HandlerCheck<Correct>::passes);
#else
    check_handler<DigestTest>();
    check_handler<WithoutReply>();
    check_handler<RequestLacksId>();
    check_handler<HandleReturnsReply>();
    check_handler<OutcomeIsBool>();
    check_handler<MayRetryLacksRequest>();
    check_handler<ComparedTakesTwo>();
    check_handler<ComparesPointer>();
#endif
}
