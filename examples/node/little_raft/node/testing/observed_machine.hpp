// The machine of a simulated replica. It keeps its state in the way that the schedule has drawn,
// tells the ledger what it applies, and checks when and where the node calls it.
#ifndef LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP
#define LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP

#include "observed_state.hpp"
#include "simulated_database.hpp"
#include "world.hpp"

namespace little_raft::node::detail::simulation {

class ObservedMachine {
 public:
    /// Nobody watches a recovery, which also applies what was not committed. Each program has
    /// digests of its own.
    ObservedMachine(World& world, bool is_watched, std::uint64_t program)
        : world_(world), is_watched_(is_watched), program_(program) {}
    ObservedMachine(const ObservedMachine&) = delete;

    /// These change its digests, and nothing that the ledger sees.
    bool answers_diverge = false, state_diverges = false;
    /// Called in each save that holds the state. It returns how long that takes.
    std::function<Duration()> save_time = [] { return Duration{}; };

    static std::size_t position_in(std::string_view answer) {
        Reader in(answer);
        std::size_t position = 0;
        codec::take(in, position, 0);
        if (in.failed()) throw_unreadable("the answer");
        return position;
    }

    /// An answer begins with the position of its command. This outlives the result.
    Service service() {
        Service service;
        service.shape = state_.users().service.shape;
        service.program = program_;
        service.digest_state = [this] {
            const Loan loan(*this);
            return StateDigest{state_.digest() + program_ + state_diverges};
        };
        service.digests_off_loop = service.streams_off_loop = is_off_loop();
        service.on_leadership = [this](const auto& leadership) { on_leadership(leadership); };
        add_apply(service);
        if (keeping_ == Keeping::database)
            add_database(service);
        else if (keeping_ == Keeping::bytes)
            add_bytes(service);
        else
            add_streams(service);
        return service;
    }

    /// A database that a start has opened may be replaced within that start.
    void on_started() {
        has_started_ = true;
        if (keeping_ == Keeping::database) on_loaded();
    }

    /// As count(), for code that the loop calls.
    std::size_t read() const {
        require_free();
        return count();
    }
    std::size_t count() const { return state_.applied().size(); }
    std::optional<WallTime> own_timer() const { return state_.own_timer(); }
    /// Of the last command or timer in its database.
    std::uint64_t stored_number() const { return DatabasePosition::parse(position_).number; }
    const std::optional<NodeLeadership>& leadership() const { return leadership_; }
    bool has_state_of(const ObservedMachine& other) const {
        return world_.subject.have_same_state(state_.users(), other.state_.users());
    }

 private:
    /// For a call that a job may make. The loop goes on meanwhile.
    class Loan {
     public:
        explicit Loan(ObservedMachine& machine) : machine_(machine) {
            machine.require(!machine.is_lent_, "one thread at a time has the machine");
            machine.require(machine.is_off_loop() || !Process::current->is_in_job,
                            "a machine stays on the loop unless it opts in");
            machine.is_lent_ = true;
            SimulatedHost::let_others_run(3);
        }
        Loan(const Loan&) = delete;
        ~Loan() { machine_.is_lent_ = false; }

     private:
        ObservedMachine& machine_;
    };

    bool is_off_loop() const { return keeping_ >= Keeping::streams_off_loop; }
    bool is_watched() const { return is_watched_ && Process::current->is_alive; }

    void require(bool holds, const char* law) const {
        world_.verdict.require(holds || !Process::current->is_alive, law, [] {
            return fmt::format("on replica {}", Process::current->computer);
        });
    }
    void require_free() const {
        require(!is_lent_ && (keeping_ != Keeping::database || database_.is_open()),
                "one thread at a time has the machine");
    }

    void add_apply(Service& service) {
        auto apply = [this](std::string_view bytes, const NodeApplyContext& context = {}) {
            auto command = decoded<ObservedCommand>(bytes, "a command");
            world_.scheduler.work(command.cost);
            return take(ObservedInput::of(std::move(command), context));
        };
        service.apply = apply;
        if (!world_.setup.uses_time) return;
        service.apply_in_context = apply;
        service.next_timer = [this] {
            require_free();
            return state_.next_timer();
        };
        service.on_timer = [this](const NodeApplyContext& context) {
            const std::optional<WallTime> due = state_.next_timer();
            require(due && *due <= context.time, "a timer fires only when it is due");
            ++world_.reached["a timer"];
            return take(ObservedInput::of(std::nullopt, context));
        };
    }

    Answer take(const ObservedInput& input) {
        const std::size_t position = read();
        note_kept_answer(position);
        const Answer users = state_.apply(input);
        if (is_watched())
            world_.ledger.on_apply(position, input.number_in_ledger(), input.context(),
                                   input.command ? world_.subject.describe_answer(users) : "");
        if (keeping_ == Keeping::database) {
            database_.append(to_bytes(input));
            store_position(input);
        }
        const std::uint64_t digest = mix(users.digest + program_, position + answers_diverge);
        std::string answer = to_bytes(position);
        if (input.command) answer.append(input.command->answer_bytes, 'a');
        return {.bytes = std::move(answer), .digest = static_cast<std::uint32_t>(digest)};
    }

    /// The node has finished with the command before this position.
    void note_kept_answer(std::size_t position) {
        const Volume& volume = Process::current->volume;
        const auto finished = std::exchange(last_taken_, position);
        if (finished && is_watched() && volume.errors_injected + volume.shortages == 0)
            world_.ledger.on_kept(*finished, volume);
    }

    void store_position(const ObservedInput& input) {
        if (input.command || world_.setup.timers_store_position)
            position_ = input.context().position();
    }

    void on_save() {
        ++world_.reached["a save"];
        SimulatedHost::take_time(save_time());
    }

    void add_bytes(Service& service) {
        service.save = [this]() -> SavedState {
            const Loan loan(*this);
            on_save();
            return [saved = state_.save()] {
                SimulatedHost::let_others_run(3);
                return to_bytes(saved());
            };
        };
        service.load = [this](std::string_view bytes) {
            const Loan loan(*this);
            state_.load(decoded<ObservedState::Saved>(bytes, "the snapshot"));
            on_loaded();
        };
    }

    void add_streams(Service& service) {
        service.write_state = [this](StreamWriter& out) {
            const Loan loan(*this);
            on_save();
            codec::put(out, state_.save()(), 0);
        };
        service.read_state = [this](StreamReader& in) {
            const Loan loan(*this);
            ObservedState::Saved saved;
            codec::take(in, saved, 0);
            if (!in.complete()) throw_unreadable("the snapshot");
            state_.load(std::move(saved));
            on_loaded();
        };
        add_bytes_from_streams(service);
    }

    void add_database(Service& service) {
        service.database = {[this](const std::string& directory) { open(directory); },
                            [this](const std::string& directory) {
                                const Loan loan(*this);
                                on_save();
                                database_.checkpoint(directory);
                            },
                            [this] {
                                require_free();
                                return position_;
                            },
                            [this] {
                                require_free();
                                database_.close();
                            }};
    }

    void open(const std::string& directory) {
        const Loan loan(*this);
        state_ = ObservedState(world_.subject);
        position_.clear();
        for (const std::string& record : database_.open(directory)) {
            const auto input = decoded<ObservedInput>(record, "a record");
            state_.apply(input);
            store_position(input);
        }
        if (has_started_) on_loaded();
    }

    void on_loaded() {
        if (!is_watched()) return;
        world_.ledger.on_load(state_.applied());
        if (Process::current->is_in_job) ++world_.reached["a load in a job"];
    }

    void on_leadership(const std::optional<NodeLeadership>& leadership) {
        require(leadership.has_value() != leadership_.has_value(),
                "leader work begins and ends in turn");
        leadership_ = leadership;
        if (leadership && is_watched()) world_.ledger.on_leadership(*leadership, count());
    }

    World& world_;
    const Keeping keeping_ = world_.setup.keeping;
    bool is_watched_;
    std::uint64_t program_;
    ObservedState state_{world_.subject};
    SimulatedDatabase database_;
    std::string position_;
    std::optional<std::size_t> last_taken_;
    std::optional<NodeLeadership> leadership_;
    bool has_started_ = false, is_lent_ = false;
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_OBSERVED_MACHINE_HPP
