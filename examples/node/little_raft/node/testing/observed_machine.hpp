// The machine of a simulated replica: the user's, and beside it the numbers of all commands that it
// has applied.
#ifndef LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP
#define LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP

#include "../api/erased_machine.hpp"
#include "ledger.hpp"
#include "scheduler.hpp"
#include "subject.hpp"

namespace little_raft::node::detail::simulation {

struct ObservedCommand {
    std::uint64_t number;
    std::string users;
    Duration cost = {};  ///< Of applying it.
    std::string padding = {};
};

class ObservedMachine {
 public:
    /// Without a ledger nobody watches, as in a recovery, which also applies what was not
    /// committed.
    ObservedMachine(const Subject& subject, Ledger* ledger)
        : subject_(subject), ledger_(ledger), users_(subject.make_machine()) {}
    ObservedMachine(const ObservedMachine&) = delete;

    /// An answer is the position of its command. This outlives the result.
    Service service() {
        return {{},
                [this] { return save(); },
                [this](std::string_view bytes) { load(bytes); },
                users_.service.shape,
                [this](std::string_view bytes, auto& context) { return apply(bytes, context); }};
    }

    std::size_t count() const { return applied_.size(); }
    bool has_state_of(const ObservedMachine& other) const {
        return subject_.have_same_state(users_, other.users_);
    }

 private:
    struct Saved {
        CommandNumbers applied;
        std::string users;
    };

    bool is_watched() const { return ledger_ && Process::current->is_alive; }

    Answer apply(std::string_view bytes, const NodeApplyContext& context) {
        const auto command = decoded<ObservedCommand>(bytes, "a command");
        Process::current->scheduler.spend(command.cost);
        const Answer answer = users_.apply(command.users, context);
        if (is_watched())
            ledger_->on_apply(count(), command.number, subject_.describe_answer(answer));
        applied_.push_back(command.number);
        return {to_bytes(count() - 1)};
    }
    SavedState save() const {
        return [applied = applied_, users = users_.service.save()] {
            return to_bytes(Saved{applied, users()});
        };
    }
    void load(std::string_view bytes) {
        Saved saved = decoded<Saved>(bytes, "the snapshot");
        users_.service.load(saved.users);
        applied_ = std::move(saved.applied);
        if (is_watched()) ledger_->on_load(applied_);
    }

    const Subject& subject_;
    Ledger* ledger_;
    Subject::Instance users_;
    CommandNumbers applied_;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP
