// What an operator does when the cluster is lost, as the guide describes it, with a crash in
// between.
#ifndef LITTLE_RAFT_NODE_RECOVERIES_HPP
#define LITTLE_RAFT_NODE_RECOVERIES_HPP

#include <cstdio>

#include "../world/simulated_cluster.hpp"

namespace little_raft::node::detail::simulation {

/// A recovery must be all or nothing: after a crash, it has either finished or can be repeated. The
/// recovered computer founds a new cluster, and all other computers are retired. An object serves
/// for one recovery, in the simulation's thread between events.
class Recoveries {
 public:
    explicit Recoveries(SimulatedCluster& cluster) : cluster_(cluster) {}

    /// Kills all replicas, and runs --alone on one of them. If no disk is lost, the replica with
    /// the latest entry has all that was answered. The operator prefers a contradicted replica.
    void go_on_alone(const Step& step) {
        Computer* survivor = nullptr;
        std::pair<std::uint64_t, std::uint64_t> latest;
        const std::optional<std::size_t> kept = count_surviving_commands();
        if (!kept) return;
        const std::vector<Computer*> all = cluster_.active();
        const bool has_witness = std::any_of(all.begin(), all.end(), is_witness);
        for (Computer* computer : all) {
            const bool is_candidate = has_witness ? is_witness(computer) : !computer->has_lost_data;
            computer->volume.faults = {};
            computer->crash(/*loses_power=*/false, {});
            computer->reap();
            if (!is_candidate) continue;
            if (const auto last = inspect(*computer); last > latest)
                std::tie(latest, survivor) = std::pair(last, computer);
        }
        require(survivor != nullptr, "no replica has a log");
        if (!survivor) return;
        world_.record_feature("--alone");
        if (has_witness) ++world_.reached["a recovery from a contradicted replica"];
        survivor->holds_cluster_version = false;
        if (world_.upgrade_laws && step.count % 2 == 0)
            survivor->deployment = {Rollout::old_release};
        NodeOptions options = survivor->options(false);
        options.alone = true;
        options.index_gap = world_.setup.index_gap;
        if (!run_and_crash(*survivor, options, step)) repeat(*survivor, options);
        begin_with(*survivor, *kept);
        survivor->start();
    }

    void restore(const Step& step) {
        const std::optional<Clients::Backup> backup = cluster_.clients.last_backup;
        if (!backup || backup->computer->has_lost_data) return;
        Computer& computer = cluster_.add_computer();
        for (const char* ending : {"", ".types"})
            computer.volume.copy_file(backup->computer->volume, backup->file + ending);
        NodeOptions options = computer.options(false);
        options.restore = backup->file;
        options.index_gap = world_.setup.index_gap;
        options.address = Computer::address_of(computer.id);
        world_.record_feature("a restore");
        begin_with(computer, backup->commands);
        fill_and_start(computer, options, step);
    }

    /// Founds a new cluster by importing the state that some new commands lead to.
    void import_data(const Step& step) {
        const std::uint64_t process = ++world_.processes;
        while (imported_.size() < step.count)
            imported_.emplace_back(world_.draw_command()).number =
                world_.ledger.on_submit(process, {}, 0);
        Computer& computer = cluster_.add_computer();
        NodeOptions options = computer.options(false);
        options.address = computer.address;
        world_.record_feature("an import");
        world_.ledger.on_import();
        begin_with(computer, 0);
        fill_and_start(computer, options, step);
        require(world_.ledger.applied() == imported_.size(), "imported data is missing");
    }

 private:
    static bool is_witness(const Computer* computer) {
        return computer->contradicted_at && computer->run();
    }

    /// Returns how many commands --alone must keep, or nothing if no recovery should be tried.
    /// After the loss of a disk, only a log that has been committed to its end is certain to hold
    /// no overruled command.
    std::optional<std::size_t> count_surviving_commands() const {
        const std::vector<Computer*> all = cluster_.active();
        if (world_.ledger.seen() == 0) return std::nullopt;
        if (std::none_of(all.begin(), all.end(), std::mem_fn(&Computer::has_lost_data)))
            return world_.ledger.seen();
        if (!world_.setup.combines_features) return std::nullopt;
        if (const auto witness = std::find_if(all.begin(), all.end(), is_witness);
            witness != all.end())
            return (*witness)->run()->machine.count();
        for (const Computer* computer : all) {
            const Status raft = computer->status().raft;
            if (computer->run() && !computer->has_lost_data && raft.last_applied > Index{} &&
                raft.progress.front().match_index >= raft.last_log_index &&
                raft.last_applied == raft.last_log_index &&
                computer->run()->machine.count() == world_.ledger.applied())
                return world_.ledger.seen();
        }
        return std::nullopt;
    }

    /// Restores or imports into a new directory, and starts the replica.
    void fill_and_start(Computer& computer, const NodeOptions& options, const Step& step) {
        if (run_and_crash(computer, options, step)) return void(computer.start());
        // A supervisor may start it first. It must have the whole state then, or refuse.
        computer.excuse_one_start();
        if (computer.start().empty())
            return require(!world_.ledger.awaits_recovery(), "it serves an empty state");
        computer.reap();
        repeat(computer, options);
        computer.start();
    }

    void require(bool holds, const std::string& why) {
        world_.verdict.require(holds, "a recovery is all or nothing", [&] { return why; });
    }

    /// Returns the term and index of the computer's last entry, as --inspect prints them.
    std::pair<std::uint64_t, std::uint64_t> inspect(Computer& computer) {
        if (!computer.volume.find(std::string(Computer::directory) + "/replica")) return {};
        NodeOptions options = computer.options(false);
        options.inspect = true;
        const auto [is_whole, text] = computer.run_offline(options);
        require(is_whole, text);
        unsigned long long term = 0, index = 0;
        if (const std::size_t at = text.find("last entry: term"); at != text.npos)
            std::sscanf(text.c_str() + at, "last entry: term %llu, index %llu", &term, &index);
        return {term, index};
    }

    /// If the computer's release is refused, the operator takes the new release.
    std::pair<bool, std::string> recover(Computer& computer, const NodeOptions& options) {
        const bool awaits_crash = computer.volume.faults.crash != nullptr;
        auto result = computer.run_offline(options, imported_);
        const bool has_crashed = awaits_crash && !computer.volume.faults.crash;
        if (!world_.upgrade_laws || has_crashed) return result;
        if (result.first && computer.deployment.release == Rollout::old_release)
            ++world_.reached["a recovery by the old program"];
        if (result.first ||
            !world_.upgrade_laws->excuses_failed_recovery(computer.deployment, result.second))
            return result;
        world_.add_to_story("    the new release takes over, after: " + result.second);
        computer.deployment.release = Rollout::new_release;
        return computer.run_offline(options, imported_);
    }

    /// Crashes the computer within the recovery or just after it. Returns true in the latter case.
    bool run_and_crash(Computer& computer, const NodeOptions& options, const Step& step) {
        Random random(step.seed);
        const bool loses_power = !random.one_in(3);
        computer.volume.faults.operations_until_crash = 1 + random.below(90);
        computer.volume.faults.crash = [&] { computer.crash(loses_power, {}); };
        const auto [has_ended, text] = recover(computer, options);
        require(has_ended || !computer.volume.faults.crash, text);
        computer.volume.faults = {};
        if (has_ended) computer.crash(loses_power, {});
        return has_ended;
    }

    void repeat(Computer& computer, const NodeOptions& options) {
        const auto [has_ended, text] = recover(computer, options);
        require(has_ended, "it cannot be run again: " + text);
    }

    void begin_with(Computer& first, std::size_t commands_kept) {
        for (Computer* computer : cluster_.active())
            if (computer != &first) computer->retire();
        first.become_sole_member();
        cluster_.clients.on_new_cluster();
        if (world_.upgrade_laws) world_.upgrade_laws->on_new_cluster(first.id);
        world_.ledger.on_recovery(commands_kept);
    }

    SimulatedCluster& cluster_;
    World& world_ = cluster_.world;
    std::vector<ObservedCommand> imported_;  // If it has commands, recover() is an import.
};

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_RECOVERIES_HPP
