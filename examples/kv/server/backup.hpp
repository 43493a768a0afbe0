// RAFT SNAPSHOT and --admin backup: the state as a file, from which a new cluster can begin.
#ifndef KV_BACKUP_HPP
#define KV_BACKUP_HPP

#include "context.hpp"
#include "little_raft/node/cluster/outcome.hpp"
#include "little_raft/node/storage/backup_target.hpp"

namespace kv {

/// Writes one backup at a time, while the replica goes on. It begins after a linearizable read, so
/// it has every acknowledged write. The previous file stays until the new one is complete.
class Backup {
    using Result = node::detail::Outcome;

 public:
    /// No client has it, so Reads takes that read back before it is done.
    static constexpr std::uint64_t read_ticket = Machine::forwarded_min - 1;

    /// The context outlives this.
    explicit Backup(ServerContext& server)
        : server_(server),
          own_path_(std::filesystem::absolute(server.options.directory) / "backup") {}

    static bool is_asked(const Words& words) { return equals_nocase(words[1], "snapshot"); }

    /// The file of RAFT SNAPSHOT, whose clients may not choose a path.
    const std::string& own_path() const { return own_path_; }
    bool is_writing() const { return step_ == Step::writing; }

    /// Without a file, it writes to own_path(). `ended` is called once, and maybe at once. Before
    /// that, `on_copy` is called if the state has been fixed, so that later writes are left out.
    void begin(
        std::optional<std::string> file, node::detail::OnOutcome ended,
        std::function<void()> on_copy = [] {}) {
        if (step_ != Step::none)
            return ended({Result::try_again, "another backup is being written"});
        if (server_.machine.is_loading()) return ended({Result::try_again, loading});
        if (const std::string why = refusal_of(file); !why.empty())
            return ended({Result::refused, why});
        if (server_.view.was_removed()) return ended({Result::try_again, explain_unconfirmed()});
        file_ = std::move(file);
        ended_ = std::move(ended);
        on_copy_ = std::move(on_copy);
        step_ = Step::reading;
        server_.machine.read({nullptr, read_ticket, {}});
        server_.needs_poll = true;
    }

    /// The read with read_ticket is due, or was abandoned.
    void on_read(bool is_due) { step_ = is_due ? Step::up_to_date : Step::unconfirmed; }

    /// Called after each poll. True: the next turn should come at once.
    bool advance() {
        const Step before = step_;
        try {
            if (step_ == Step::unconfirmed) end({Result::try_again, explain_unconfirmed()});
            if (step_ == Step::up_to_date) begin_writing();
            if (auto saved = saver_.take_result()) succeed(*saved);
        } catch (const BlockQueue::Abandoned& error) {
            end({Result::try_again, error.what()});
        } catch (const std::exception& error) {
            const bool may_pass = node::detail::is_brief_shortage(error);
            end({may_pass ? Result::try_again : Result::refused, node::detail::cause_of(error)});
        }
        return saver_.advance() || step_ != before;
    }

    /// Gives up the one that is being written.
    void stop() { saver_.stop(); }

 private:
    enum class Step { none, reading, unconfirmed, up_to_date, writing };

    static constexpr const char* loading = "this replica is loading its leader's snapshot";

    std::string refusal_of(const std::optional<std::string>& file) const {
        using namespace node::detail;
        if (file) return refusal_of_backup<PosixDisk>({*file}, server_.options.directory);
        if (std::error_code absent; std::filesystem::is_symlink(own_path_ + ".new", absent))
            return refusal_to_replace(own_path_ + ".new");
        return refusal_to_replace(own_path_);
    }

    std::string explain_unconfirmed() const {
        if (server_.view.was_removed())
            return "this replica was removed, so its data is stale; back up a member instead";
        return "no leader has confirmed that this replica is up to date. To save its data without "
               "a backup, stop it and copy its directory";
    }

    void begin_writing() {
        if (server_.machine.is_loading()) return end({Result::try_again, loading});
        const node::detail::SnapshotHead<Membership> head{
            {server_.status.term, server_.status.last_applied}, server_.view.membership()};
        auto draft = std::make_shared<Saver::Draft>(file_.value_or(own_path_), head);
        if (file_) {
            draft->set_replica_directory(server_.options.directory);
            draft->create_exclusively();
        }
        server_.machine.begin_backup(saver_, std::move(draft));
        step_ = Step::writing;
        on_copy_();
    }

    void succeed(const Saver::Saved& saved) {
        spdlog::info("backup: wrote {:.1f} MB, up to entry {}, in {:.2f} s, to {}",
                     static_cast<double>(saved.bytes) / 1e6, saved.index.value, saved.seconds,
                     file_.value_or(own_path_));
        end({});
    }

    void end(const Result& result) {
        if (result.kind != Result::done) spdlog::error("a backup failed: {}", result.why);
        step_ = Step::none;
        on_copy_ = nullptr;
        std::exchange(ended_, nullptr)(result);
    }

    ServerContext& server_;
    const std::string own_path_;
    Step step_ = Step::none;
    std::optional<std::string> file_;
    node::detail::OnOutcome ended_;
    std::function<void()> on_copy_;
    Saver saver_{"writing a backup"};
};

}  // namespace kv

#endif  // KV_BACKUP_HPP
