// errors: 8
// expect: a subject must be a struct that derives from Subject<Machine>
// expect: a StateMachine needs void apply_transition
// expect: the subject has no public transition
// expect: the subject's generator must be declared as
// expect: the subject needs a public static auto state
// expect: the subject's invariant must be declared as static std::string invariant
// expect: the subject's observe must be declared as static Answer observe
// expect: the subject's raft_submit must be declared as static void raft_submit
// Each subject has one mistake and gives one error. They share a file, because the kit is slow to
// parse.
#include "tests/testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
using namespace little_raft::testing::detail;

struct Draws : Subject<DigestMachine> {
    static Command transition(Random&, std::uint64_t number) { return {number}; }
};

struct Correct : Draws {
    static auto state(const DigestMachine& machine) { return machine.digest; }
};

struct MachineWithoutApply : DigestMachine {
    void apply_transition() {}
};

struct WithoutTransitions : Subject<DigestMachine> {
    static auto state(const DigestMachine& machine) { return machine.digest; }
};

struct GeneratorReturnsTransition : WithoutTransitions {
    static Command generator(std::uint64_t id) { return {id}; }
};

struct InvariantReturnsBool : Correct {
    static bool invariant(const DigestMachine&) { return true; }
};

struct ObserveLacksTransition : Correct {
    static int observe(const DigestMachine&) { return 0; }
};

struct SubmitLacksMachine : Correct {
    static void raft_submit(const Command&) {}
};

void use() {
#ifdef FIXED
    SubjectTraits<Correct>::check();
#else
    check<DigestMachine>();
    check<Subject<MachineWithoutApply>>();
    check<WithoutTransitions>();
    check<GeneratorReturnsTransition>();
    check<Draws>();
    check<InvariantReturnsBool>();
    check<ObserveLacksTransition>();
    check<SubmitLacksMachine>();
#endif
}
