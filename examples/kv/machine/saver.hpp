// Saves the store while it goes on: for snapshots and for backups.
#ifndef KV_SAVER_HPP
#define KV_SAVER_HPP

#include <future>

#include "../base/parts.hpp"
#include "../store/store.hpp"

namespace kv {

/// The loop turns the keys into bytes, for a few milliseconds at a time, so the store needs no
/// lock. Then a thread writes the bytes.
class Saver {
 public:
    using Write =
        std::function<void(const Snapshot&)>;  ///< Called in the thread; throws DiskError.
    struct Saved {
        little_raft::Index index;
        std::uint64_t bytes;
        double seconds;
    };

    explicit Saver(Write write) : write_(std::move(write)) {}

    /// Takes the place of the one that is under way, of which no result comes then.
    void begin(std::shared_ptr<Store::Copy> copy, little_raft::LogPosition at,
               const Membership& membership) {
        copy_ = std::move(copy);
        snapshot_ = {at, {}, membership};
        began_ = Clock::now();
    }

    /// A file that is being written is still completed.
    void give_up() { copy_.reset(); }

    /// Waits for the thread.
    void stop() {
        if (written_.valid()) written_.wait();
    }

    /// Called in each turn of the loop. True: the next turn should come at once.
    bool advance() {
        if (!copy_) return false;
        auto end = Clock::now() + std::chrono::milliseconds(5);
        while (!copy_->is_whole()) {
            if (Clock::now() >= end) return true;
            copy_->advance();
        }
        if (is_writing()) return false;  // One that was given up.
        snapshot_.data = SharedBytes(std::exchange(copy_, nullptr)->finish());
        try {
            written_ = std::async(std::launch::async, &Saver::write, this,
                                  std::exchange(snapshot_, {}), began_);
        } catch (const std::system_error&) {
            std::promise<Saved> no_thread;
            no_thread.set_exception(std::current_exception());
            written_ = no_thread.get_future();
        }
        return false;
    }

    /// Once, when the last one that was begun has ended. Throws why it has failed.
    std::optional<Saved> take_result() {
        if (copy_ || !written_.valid() || is_writing()) return std::nullopt;
        return written_.get();
    }

 private:
    using Clock = std::chrono::steady_clock;

    bool is_writing() const {
        return written_.valid() &&
               written_.wait_for(Clock::duration()) != std::future_status::ready;
    }

    Saved write(Snapshot snapshot, Clock::time_point began) const {
        Saved saved{snapshot.last_included.index, snapshot.data.size(), 0};
        write_(snapshot);
        snapshot.data = {};  // To free it takes time, too, so the loop is spared that.
        saved.seconds = std::chrono::duration<double>(Clock::now() - began).count();
        return saved;
    }

    Write write_;
    std::shared_ptr<Store::Copy> copy_;
    Snapshot snapshot_;  // Without its data so far.
    Clock::time_point began_;
    std::future<Saved> written_;  // Its destructor waits for the thread.
};

}  // namespace kv

#endif  // KV_SAVER_HPP
