// A replicated state with its snapshot files and their threads, for the tests of saving and
// loading.
#pragma once

#include "little_raft/node/engine/snapshots/state_jobs.hpp"
#include "simulated_process.hpp"

namespace part_tests {

/// The test takes the place of the machine around them.
struct StateWithFiles {
    using Files = StateFiles<SimulatedDisk>;
    using Jobs = StateJobs<SimulatedDisk>;
    using Target = Files::Target;

    StateWithFiles(SimulatedProcess& its_process, const std::string& directory, Service service)
        : process(its_process),
          storage({.directory = directory, .id = {1}, .on_event = {}}, [] {}),
          state(std::move(service), [](const SessionReply&) {}) {}

    /// Loads what the directory has.
    void start() {
        const Files::OpenSnapshot stored = storage.open_snapshot();
        files.load(stored, ignore_bytes);
        if (!stored) return;
        applied = stored->head().last_included.index;
        files.on_identity();
    }
    void apply(const Proposal& entry) {
        state.set_position({{1}, ++applied});
        state.apply(entry, [] { return false; });
    }
    void apply_command(const std::string& command) {
        apply({.command = Batch{batch_of({command})}});
    }
    /// Applies the first entry. The letter tells clusters apart.
    void begin_cluster(char letter = 'i') {
        const std::string identity(identity_size, letter);
        apply({.command = BeginAtNodeVersion{state.service().version_min, identity}});
        files.on_identity();
    }

    void begin_save() {
        job = jobs.save(Target::snapshot, storage.snapshots().begin_own({{{1}, applied}}),
                        [this](Files::Draft& draft) { storage.install(draft); });
    }
    /// Throws what the job has thrown.
    void end_job() {
        run_for(1s);
        REQUIRE(job->has_ended());
        std::exchange(job, nullptr)->rethrow_failure();
    }
    void save() {
        begin_save();
        end_job();
    }
    Files::OpenSnapshot back_up() {
        process.make_directory("/backups");
        job = jobs.save(Target::backup,
                        std::make_shared<Files::Draft>("/backups/file",
                                                       SnapshotHead<Membership>{{{1}, applied}}),
                        [](Files::Draft& draft) { draft.replace_target(); });
        end_job();
        return open_checked<Membership, SimulatedDisk>("/backups/file", SnapshotCheck::own_file);
    }

    /// Writes a leader's snapshot to `received`, and returns its front.
    std::string receive(const Files::OpenSnapshot& snapshot) {
        applied = snapshot->head().last_included.index;
        received = storage.snapshots().begin_received({snapshot->head().last_included});
        received->write(0, read_whole(snapshot).data);
        received->finish();
        SnapshotReader<Membership, SimulatedDisk> reader(received->finished());
        StreamReader in = reader.stream(0);
        return Files::read_front(in);
    }
    void begin_load(StateWithFiles& leader) {
        const std::string front = receive(leader.storage.open_snapshot());
        jobs.load(received->finished(), front, [this] {
            CHECK((jobs.is_busy() && !jobs.load_job() && !state.cluster.identity.empty()));
            files.on_identity();
            storage.install(*received);
        });
    }
    void load(StateWithFiles& leader) {
        begin_load(leader);
        run_for(1s);
        REQUIRE(!jobs.is_busy());
    }

    void run_for(Duration time) {
        process.run_for(time);
        jobs.advance(log.logger());
    }

    SimulatedProcess& process;
    RecordedLog log;
    Index applied;
    std::function<void()> on_wake = [] {};
    Files::Storage storage;
    ReplicatedState state;
    Files files{state, storage, log.logger()};
    Jobs jobs{files, [this] { on_wake(); }};
    std::shared_ptr<Files::Draft> received;
    std::unique_ptr<Jobs::Job> job;
};

/// A type in two releases of a program.
struct NarrowValue {
    int first = 0;
};
struct WideValue {
    int first = 0, second = 0;
};

/// Of a machine whose commands and state have this type.
template <class T>
std::string shape_with() {
    const DescribedType type = ShapeBuilder::type_of<T>();
    return to_bytes(MachineShape{type.shape, type.shape, type.details, type.details});
}

}  // namespace part_tests
