// What surrounds a Node's loop: its thread, signals, and recovery.
#ifndef LITTLE_RAFT_NODE_ENGINE_IMPL_HPP
#define LITTLE_RAFT_NODE_ENGINE_IMPL_HPP

#include <asio/executor_work_guard.hpp>
#include <asio/signal_set.hpp>
#include <csignal>

#include "command_line.hpp"
#include "engine.hpp"
#include "loop.hpp"
#include "process.hpp"
#include "recovery.hpp"

namespace little_raft::node {

struct Engine::Parts {
    Parts(const NodeOptions& options, const Service& service, asio::io_context* given)
        : io(given ? *given : own.emplace(1)),
          loop(io, checked(options), service, [this] { on_end(); }) {}

    void on_end() {
        waiting.stop();
        if (own) own->stop();
    }

    void run() {
        try {
            io.run();
        } catch (const std::exception& wrong) {
            loop.end(wrong.what());
        }
    }

    std::optional<asio::io_context> own;
    asio::io_context& io;
    asio::io_context waiting;  // wait() runs it.
    Loop loop;
    std::thread thread;
};

// NOLINTBEGIN(misc-definitions-in-headers): they are inline, or engine.cpp alone includes them.
LITTLE_RAFT_NODE_INLINE Engine::Engine(const NodeOptions& options, const Service& service,
                                       asio::io_context* io) {
    const bool is_program = !options.program.empty();
    if (is_program) ignore_write_signals();
    open_standard_streams();
    try {
        if (options.recovers()) {
            require(is_program, "restore, alone and moves are options of Node::recover");
            fmt::print("{}", recover(options, service));
            std::exit(0);
        }
        parts_ = std::make_unique<Parts>(options, service, io);
    } catch (const std::invalid_argument& mistake) {
        if (!is_program) throw;
        exit_for_mistake(options.program, mistake.what());
    } catch (const std::exception& wrong) {
        if (!is_program) throw;
        fmt::print(stderr, "{}: {}\n", options.program, wrong.what());
        std::exit(1);
    }
    if (!io) parts_->thread = std::thread([this] { parts_->run(); });
}

LITTLE_RAFT_NODE_INLINE Engine::~Engine() {
    if (parts_->thread.joinable()) {
        ask({Call::stop});
        parts_->thread.join();
    }
    parts_->loop.end({});
}

LITTLE_RAFT_NODE_INLINE void Engine::ask(Call call) { parts_->loop.ask(std::move(call)); }
LITTLE_RAFT_NODE_INLINE NodeStatus Engine::status() const { return parts_->loop.status(); }

LITTLE_RAFT_NODE_INLINE int Engine::wait() {
    if (parts_->io.get_executor().running_in_this_thread())
        throw std::logic_error("little_raft: the node's loop cannot wait for itself");
    auto work = asio::make_work_guard(parts_->waiting);
    asio::signal_set signals(parts_->waiting, SIGINT, SIGTERM);
    signals.async_wait([this](std::error_code cancelled, int) {
        if (!cancelled) ask({Call::stop});
    });
    parts_->waiting.run();
    return status().fault.empty() ? 0 : 1;
}

LITTLE_RAFT_NODE_INLINE std::string Engine::recover(const NodeOptions& given,
                                                    const Service& service) {
    const NodeOptions o = checked(given);
    require(o.recovers(), "one of --restore, --alone and --move is needed");
    std::optional<Machine::Snapshot> backup;
    if (!o.restore.empty()) backup = read_backup(o.restore, o.directory);
    if (!backup && !has_data(o.directory)) throw DiskError("there is no data in " + o.directory);
    DiskStorage<Proposal> storage({o.directory, o.id, o.cluster, {o.address}, o.on_event}, [] {});
    if (!o.moves.empty()) {
        move_members(storage, o.moves);
        return "This replica knows the new addresses. Tell all others before you start one of "
               "them.\n";
    }
    Commands none(0, {});
    Machine machine(service, storage, none);
    if (backup) machine.set_snapshot(*backup);
    History old = backup ? History{backup->last_included, {}} : replay(storage, machine);
    if (!machine.error().empty()) throw DiskError(machine.error());
    begin_anew(storage, o.id, old.last, [&](const std::string& identity) {
        machine.begin_anew(identity, o.id);
        return machine.save();
    });
    return fmt::format(
        "Replica {} is a new cluster, with the state up to entry {}.\n"
        "MAY BE LOST: whatever was written later, though it was acknowledged.\n{}"
        "Start it without --members. Start others with --join and empty directories, and add "
        "them.\n",
        o.id.value, old.last.index.value, warn_of_old_members(old.membership, o.id));
}
// NOLINTEND(misc-definitions-in-headers)

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_ENGINE_IMPL_HPP
