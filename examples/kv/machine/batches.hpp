// Entries of the log that do several things at once: transactions and scripts.
#ifndef KV_BATCHES_HPP
#define KV_BATCHES_HPP

#include "../lua/scripts.hpp"
#include "../store/transactions.hpp"
#include "batch_work.hpp"

namespace kv {

/// Carries a batch out as a whole. If it exceeds a limit, it changes no key.
class Batches {
 public:
    explicit Batches(Store& store) : store_(store) {}

    /// Takes the memory for scripts, unless that leaves the process short of it. A leader logs no
    /// script without. The margin lets followers under the same limit apply what it logs.
    bool prepare_scripts(std::uint64_t version) {
        if (!scripts_ && LuaHeap::fits_easily()) scripts_.emplace(store_, version);
        return scripts_.has_value();
    }

    const BatchWork& work() const { return work_; }
    /// Called after run_logged().
    bool has_run_script() const { return first_script_ != 0; }

    /// For an entry of the log. Unless its reply is needed, a read-only script is only cached.
    /// Safety: within a transaction it does run, since its steps decide about the other commands.
    /// Returns the steps that a restart would repeat.
    std::uint64_t run_logged(const Batch& batch, std::uint64_t version, bool needs_reply,
                             std::string& reply) {
        first_script_ = 0;
        const std::uint64_t steps = run(batch, version, reply, needs_reply || batch.is_transaction);
        work_.add(steps, first_script_);
        return only_reads(batch) ? 0 : steps;
    }

    /// Returns how many steps it took.
    std::uint64_t run(const Batch& batch, std::uint64_t version, std::string& reply,
                      bool runs_read_only = true) {
        if (!is_unchanged(batch.watched)) {
            reply = "*-1\r\n";
            return 0;
        }
        store_.begin_batch(version);
        if (batch.is_transaction) reply_array(reply, batch.commands.size());
        End end = End::done;
        for (std::size_t i = 0; i < batch.commands.size() && end == End::done; ++i)
            end = run_command(batch.commands[i], version, {batch.is_full, runs_read_only}, reply);
        end == End::done ? store_.end_batch() : give_up(batch, version, end, reply);
        return end == End::done ? store_.steps() : steps_max_of(version);
    }

 private:
    using End = Scripts::End;

    bool only_reads(const Batch& batch) {
        if (batch.is_transaction || batch.commands.size() != 1) return false;
        if (!unpack_command(batch.commands[0], words_) || words_.empty()) return false;
        const CommandSpec* spec = find_command(words_[0]);
        return spec && Scripts::is_read_only(*spec);
    }

    void give_up(const Batch& batch, std::uint64_t version, End end, std::string& reply) {
        store_.undo_batch();
        std::string error = batch.is_transaction ? "EXECABORT the transaction" : "ERR the script";
        error +=
            end == End::out_of_steps
                ? " takes more than " + std::to_string(steps_max_of(version)) + " steps"
                : " takes more than " + std::to_string(LuaHeap::capacity >> 20) + " MiB of memory";
        std::string().swap(reply);
        reply_error(reply, error + "; no key was changed");
    }

    bool is_unchanged(std::string_view watched) const {
        for (Reader reader(watched); reader.remaining() > 0;) {
            std::string_view key = reader.bytes();
            if (!store_.is_unchanged(key, reader.number())) return false;
        }
        return true;
    }

    End run_command(std::string_view packed, std::uint64_t version, Scripts::Conditions conditions,
                    std::string& reply) {
        bool has_words = unpack_command(packed, words_) && !words_.empty();
        const CommandSpec* spec = has_words ? find_command(words_[0], version) : nullptr;
        if (!spec || !fits(*spec, words_.size()) || (!spec->run && spec->kind != Kind::script)) {
            reply_error(reply, "ERR the log holds what is no command");
        } else if (spec->kind == Kind::script) {
            if (!scripts_ || scripts_->version() != version) scripts_.emplace(store_, version);
            if (first_script_ == 0) first_script_ = BatchWork::hash_of_script(words_);
            return scripts_->run(*spec, words_, conditions, reply);
        } else {
            run_in_batch(*spec, store_, words_, reply);
        }
        return store_.is_out_of_steps() ? End::out_of_steps : End::done;
    }

    Store& store_;
    std::optional<Scripts>
        scripts_;  // Made for the first one, so a server without any keeps the room.
    Words words_;
    BatchWork work_;
    std::size_t first_script_ = 0;  // Of the batch that runs.
};

}  // namespace kv

#endif  // KV_BATCHES_HPP
