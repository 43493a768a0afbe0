// errors: 4
// expect: loads another type of transition .* FileStorage<Machine::Transition>
// expect: needs Membership if and only if the cluster is Reconfigurable
// expect: a Storage that reports faults needs std::optional<std::string_view> get_raft_fault\(\)
#include "../../../examples/addons/little_raft_answering.hpp"
#include "../../../examples/addons/little_raft_file_storage.hpp"
#include "minimal.hpp"

using namespace little_raft;

#ifdef FIXED
#define NAME(right, wrong) right
#else
#define NAME(right, wrong) wrong
#endif

template <class M, class C, class S>
void use(M* machine = nullptr, C* cluster = nullptr, S* storage = nullptr) {
    Replica replica{{1}, {}, *cluster, *machine, *storage};
}

namespace minimal {
void fields(auto& bytes, Add& add) { bytes(add.id, add.amount); }
}  // namespace minimal

struct Counter {
    using Transition = int;
    int apply_transition(int amount);
};
using Answering = AnsweringMachine<Counter>;

struct Explaining : minimal::Disk {
    std::optional<NAME(std::string_view, std::string)> get_raft_fault() const;
};

void use_all() {
    using minimal::Add, minimal::Machine, minimal::MemberMachine, minimal::Network;
    use<Answering, Network<Answering>, FileStorage<NAME(Answering::Transition, int)>>();
    use<MemberMachine, minimal::MemberNetwork<MemberMachine>,
        FileStorage<Add, NAME(Membership, Noop)>>();
    use<Machine, Network<Machine>, FileStorage<Add, NAME(Noop, Membership)>>();
    use<Machine, Network<Machine>, Explaining>();
}
