// Entries of the log that do several things at once: transactions and scripts.
#ifndef KV_BATCHES_HPP
#define KV_BATCHES_HPP

#include "../lua/scripts.hpp"
#include "../store/transactions.hpp"

namespace kv {

/// Carries a batch out as a whole. If it exceeds a limit, it changes no key.
class Batches {
 public:
    explicit Batches(Store& store) : store_(store) {}

    /// Takes the memory for scripts, unless that leaves the process short of it. A leader logs no
    /// script without. The margin lets followers under the same limit apply what it logs.
    bool prepare_scripts() {
        if (!scripts_ && LuaHeap::fits_easily()) scripts_.emplace(store_);
        return scripts_.has_value();
    }

    void run(const Batch& batch, std::string& reply) {
        if (!is_unchanged(batch.watched)) {
            reply = "*-1\r\n";
            return;
        }
        store_.begin_batch();
        if (batch.is_transaction) reply_array(reply, batch.commands.size());
        End end = End::done;
        for (std::size_t i = 0; i < batch.commands.size() && end == End::done; ++i)
            end = run_command(batch.commands[i], batch.is_full, reply);
        if (end == End::done) return store_.end_batch();
        store_.undo_batch();
        std::string error = batch.is_transaction ? "EXECABORT the transaction" : "ERR the script";
        error +=
            end == End::out_of_steps
                ? " takes more than " + std::to_string(steps_max) + " steps"
                : " takes more than " + std::to_string(LuaHeap::capacity >> 20) + " MiB of memory";
        std::string().swap(reply);
        reply_error(reply, error + "; no key was changed");
    }

 private:
    using End = Scripts::End;

    bool is_unchanged(std::string_view watched) const {
        for (Reader reader(watched); reader.remaining() > 0;) {
            std::string_view key = reader.bytes();
            if (!store_.is_unchanged(key, reader.number())) return false;
        }
        return true;
    }

    End run_command(std::string_view packed, bool is_full, std::string& reply) {
        bool has_words = unpack_command(packed, words_) && !words_.empty();
        const CommandSpec* spec = has_words ? find_command(words_[0]) : nullptr;
        if (!spec || !fits(*spec, words_.size()) || (!spec->run && spec->kind != Kind::script)) {
            reply_error(reply, "ERR the log holds what is no command");
        } else if (spec->kind == Kind::script) {
            if (!scripts_) scripts_.emplace(store_);
            return scripts_->run(*spec, words_, is_full, reply);
        } else {
            run_in_batch(*spec, store_, words_, reply);
        }
        return store_.steps() > steps_max ? End::out_of_steps : End::done;
    }

    Store& store_;
    std::optional<Scripts>
        scripts_;  // Made for the first one, so a server without any keeps the room.
    Words words_;
};

}  // namespace kv

#endif  // KV_BATCHES_HPP
