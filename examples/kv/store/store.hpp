// What is replicated: keys, values, and when they expire; and what changes them.
#ifndef KV_STORE_HPP
#define KV_STORE_HPP

#include <tsl/robin_map.h>

#include <algorithm>
#include <array>
#include <boost/container/string.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../base/entry.hpp"
#include "../base/resp.hpp"
#include "little_raft/node/util/limits.hpp"
#include "recent.hpp"

namespace kv {

// ===== Slots =====================================================================================

/// Of Redis Cluster.
inline constexpr std::size_t slot_count = 16384;

/// CRC-16/XMODEM, by which Redis Cluster spreads keys.
inline std::uint16_t crc16(std::string_view bytes) {
    static constexpr auto table = [] {
        std::array<std::uint16_t, 256> result{};
        for (unsigned i = 0; i < 256; ++i) {
            unsigned crc = i << 8;
            for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) ? 0x1021 : 0);
            result[i] = static_cast<std::uint16_t>(crc);
        }
        return result;
    }();
    unsigned crc = 0;
    for (char c : bytes)
        crc = (crc << 8) ^ table[((crc >> 8) ^ static_cast<unsigned char>(c)) & 0xff];
    return static_cast<std::uint16_t>(crc);
}

/// The slot that Redis Cluster's clients believe a key to be in: where a part of it is in braces,
/// that part decides.
inline std::size_t cluster_slot(std::string_view key) {
    std::size_t open = key.find('{');
    std::size_t close = open == key.npos ? key.npos : key.find('}', open + 1);
    if (close != key.npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
    return crc16(key) % slot_count;
}

// ===== Store =====================================================================================

/// The keys. It has a clock of its own, which moves only by what commands say, so that all replicas
/// see a key expire at the same place in the log, and reads on any of them agree.
///
/// Keys are kept by slots, each a small hash table. So no table is ever so large that to grow it
/// would hold up the replica, and SCAN has a cursor that means the same on all replicas. There are
/// as many as fit the processor's cache.
class Store {
    struct Slot;
    using Slots = std::vector<Slot>;

 public:
    /// Up to 23 bytes lie in it: a std::string of g++ holds 15, and is larger by a third.
    using Text = boost::container::string;
    static std::string_view view(const Text& text) { return {text.data(), text.size()}; }

    struct Value {
        Text text;
        std::uint64_t expires = 0;  ///< In milliseconds since 1970; 0: never.
    };

    /// By this store's clock, in milliseconds since 1970.
    std::uint64_t time() const { return time_; }
    std::size_t size() const { return size_; }
    /// How many keys will expire.
    std::size_t expiring() const { return expiries_.size(); }
    /// An estimate of the memory that keys and values take.
    std::uint64_t used_bytes() const { return used_bytes_; }

    /// The places for keys, empty or not, that a whole scan passes.
    std::size_t bucket_count() const {
        std::size_t count = 0;
        for (const Slot& slot : slots_) count += slot.bucket_count();
        return count;
    }

    /// When the next key expires, if any does.
    std::optional<std::uint64_t> next_expiry() const {
        if (expiries_.empty()) return std::nullopt;
        return expiries_.begin()->first;
    }

    /// Moves the clock, back as well. What has expired stays away.
    void set_clock(std::uint64_t time) { time_ = time; }

    /// Safety: a read within an entry of the log must not see the replica's own clock.
    void hide_wall_clock(bool hides) { hides_wall_clock_ = hides; }
    bool hides_wall_clock() const { return hides_wall_clock_; }

    /// Moves the clock, never back, and drops what has expired by then.
    void advance(std::uint64_t time) {
        if (time > time_) time_ = time;
        while (!expiries_.empty() && expiries_.begin()->first <= time_)
            erase(std::string(expiries_.begin()->second));
    }

    /// Nothing if there is no such key. Valid until the next change.
    const Value* find(std::string_view key) const {
        const Slot& slot = slots_[crc16(key) % slots];
        auto found = slot.find(key);
        return found == slot.end() ? nullptr : &found.value();
    }

    void set(std::string_view key, std::string_view text, std::uint64_t expires) {
        Value& value = value_of(key);
        used_bytes_ += text.size() - value.text.size();
        spend_on_bytes(text.size());
        value.text = Text(text.data(), text.size());
        expire(key, value, expires);
    }

    /// Returns how long the value is then. A key that there was not has no expiry.
    std::size_t append(std::string_view key, std::string_view text) {
        Value& value = value_of(key);
        used_bytes_ += text.size();
        value.text.append(text.data(), text.size());
        return value.text.size();
    }

    /// The same from an offset on. A value that is shorter is filled up with zeros.
    std::size_t overwrite(std::string_view key, std::size_t offset, std::string_view text) {
        Value& value = value_of(key);
        if (std::size_t end = offset + text.size(); end > value.text.size()) {
            used_bytes_ += end - value.text.size();
            spend_on_bytes(end - value.text.size());
            value.text.resize(end, '\0');
        }
        text.copy(value.text.data() + offset, text.size());
        return value.text.size();
    }

    /// False if there is no such key. 0: it no longer expires.
    bool set_expiry(std::string_view key, std::uint64_t expires) {
        Slot& slot = slots_[crc16(key) % slots];
        auto found = slot.find(key);
        if (found == slot.end()) return false;
        before_change(key);
        expire(key, found.value(), expires);
        return true;
    }

    bool erase(std::string_view key) {
        Slot& slot = slots_[crc16(key) % slots];
        auto found = slot.find(key);
        if (found == slot.end()) return false;
        before_change(key);
        expire(key, found.value(), 0);
        used_bytes_ -= overhead + key.size() + found->second.text.size();
        --size_;
        slot.erase(found);
        slot.shrink_if_sparse();
        return true;
    }

    /// Of all that ever were members of the cluster. They are here since all replicas have to agree
    /// on them, too; to clear the keys leaves them.
    void use_id(std::uint64_t replica) { used_ids_.insert(replica); }
    bool is_used(std::uint64_t replica) const { return used_ids_.contains(replica); }
    /// From here on none is used; 0 if none is known at all.
    std::uint64_t next_id() const { return used_ids_.empty() ? 0 : *used_ids_.rbegin() + 1; }

    /// The cluster's, once the log has said it; see identity_to_propose. To clear the keys leaves
    /// it.
    const std::string& identity() const { return identity_; }
    void set_identity(std::string_view identity) { identity_ = identity; }

    /// The highest version of an entry so far. To clear the keys leaves it, as does begin_anew().
    std::uint64_t cluster_version() const { return cluster_version_; }
    void raise_cluster_version(std::uint64_t version) {
        cluster_version_ = std::max(cluster_version_, version);
    }

    /// The same keys are those of another cluster, which has had no replicas so far.
    void begin_anew(std::string_view identity) {
        used_ids_.clear();
        identity_ = identity;
    }

    void clear() {
        spend(4 * slots);
        if (is_metered()) spend(2 * (size_ + expiries_.size()));
        watched_.erase_if([this](const auto& key) {
            spend(16 + (is_metered() ? key.size() / 8 : 0));
            return find(key);
        });
        Cleared old{size_, used_bytes_, std::exchange(expiries_, {}), take_slots()};
        if (undo_ && !undo_->cleared) undo_->cleared = std::move(old);
    }

    /// Shows the keys of whole slots, from slot `cursor` on, until at least `count` were seen.
    /// Returns where to go on, 0 at the end. A slot is seen at once, so whatever is there all the
    /// while is shown, whatever else comes and goes.
    std::size_t scan(std::size_t cursor, std::size_t count, auto show) const {
        std::size_t seen = 0;
        while (cursor < slots && seen < count)
            for (const auto& [key, value] : slots_[cursor++]) {
                show(view(key));
                ++seen;
            }
        return cursor < slots ? cursor : 0;
    }

    // ----- Transactions and scripts --------------------------------------------------------------

    /// By their SHA-1. To clear the keys leaves them.
    Recent& scripts() { return scripts_; }

    /// Returns a stamp, which counts up. A key is watched until it changes, or until too many
    /// others are watched; so a client that goes away leaves nothing to clean up.
    std::uint64_t watch(std::string_view key) { return watched_.use(key); }
    bool is_unchanged(std::string_view key, std::uint64_t since_stamp) const {
        const Recent::Item* watched = watched_.find(key);
        return watched && watched->first_use <= since_stamp;
    }

    /// From here on, changes of keys can be undone, and have the prices of this version.
    void begin_batch(std::uint64_t version) {
        undo_ = Undo{{}, std::nullopt};
        batch_version_ = version;
        steps_ = 0;
    }
    bool is_metered() const { return is_in_batch() && batch_version_ >= version_of_metering; }
    bool is_in_batch() const { return undo_.has_value(); }
    void end_batch() { undo_.reset(); }
    void undo_batch() {
        Undo undo = *std::exchange(undo_, std::nullopt);
        if (undo.cleared) put_back(std::move(*undo.cleared));
        for (const auto& [key, value] : undo.values) {
            erase(key);
            if (value) set(key, view(value->text), value->expires);
        }
    }

    /// The work since the batch began, counted alike on all replicas.
    std::uint64_t steps() const { return steps_; }
    bool is_out_of_steps() const { return steps_ > steps_max_of(batch_version_); }
    void spend(std::uint64_t steps) { steps_ += steps; }
    void spend_on_bytes(std::size_t bytes) { steps_ += bytes / 32; }

    // ----- Snapshots -----------------------------------------------------------------------------

    /// The state of one moment as bytes, which are written bit by bit while the store goes on. A
    /// key that is about to change before its turn is written at once.
    class Copy {
     public:
        static constexpr std::size_t block_bytes = std::size_t{1} << 20;

        explicit Copy(const Store& store) : store_(store) {
            Writer tail(tail_);
            // The format omits the identity, the tables and the version from the end while unused.
            bool has_version = store.cluster_version_ > first_version;
            bool has_tables = has_version || store.scripts_.was_used() || store.watched_.was_used();
            if (has_tables || !store.identity_.empty()) tail.bytes(store.identity_);
            if (has_tables) {
                store.scripts_.save(tail);
                store.watched_.save(tail);
            }
            if (has_version) tail.number(store.cluster_version_);
            Writer head(bytes_);
            head.number(store.time_).number(store.used_ids_.size());
            for (std::uint64_t replica : store.used_ids_) head.number(replica);
            head.number(store.size_);
        }

        bool is_whole() const { return next_ == slots; }

        /// Writes the next slot. Precondition: it is not whole.
        void advance() {
            auto written = early_.extract(next_);
            for (const auto& [key, value] : (cleared_ ? *cleared_ : store_.slots_)[next_])
                if (!written || !written.mapped().contains(view(key))) write(view(key), value);
            if (written)
                for (const std::string& key : written.mapped())
                    early_bytes_ -= overhead + key.size();
            if (++next_ == slots) bytes_ += tail_;
        }

        bool has_block() const { return bytes_.size() >= block_bytes; }
        /// What was written since the last call.
        std::string take_bytes() {
            std::string taken = std::exchange(bytes_, {});
            if (!is_whole()) bytes_.reserve(2 * block_bytes);
            return taken;
        }

        /// An estimate of the memory that it keeps besides the store's.
        std::uint64_t held_bytes() const { return bytes_.size() + early_bytes_ + cleared_bytes_; }

        /// The keys that the store has dropped meanwhile, if any, so that another thread can free
        /// them. Precondition: it is whole.
        std::shared_ptr<const void> take_cleared() { return std::move(cleared_); }

        /// Writes what is left, and gives the bytes away.
        std::string finish() {
            while (!is_whole()) advance();
            return std::move(bytes_);
        }

     private:
        friend Store;

        void before_change(std::string_view key) {
            std::size_t slot = crc16(key) % slots;
            if (slot < next_ || !early_[slot].emplace(key).second) return;
            early_bytes_ += overhead + key.size();
            if (const Value* value = store_.find(key)) write(key, *value);
        }
        void write(std::string_view key, const Value& value) {
            Writer(bytes_).bytes(key).bytes(view(value.text)).number(value.expires);
        }

        const Store& store_;
        std::shared_ptr<const Slots> cleared_;  // The store's, if it was cleared meanwhile.
        std::size_t next_ = 0;                  // The slot whose turn it is.
        std::map<std::size_t, std::set<std::string, std::less<>>> early_;  // Changed keys, by slot.
        std::uint64_t early_bytes_ = 0, cleared_bytes_ = 0;
        std::string bytes_, tail_;
    };

    /// The store must outlive it.
    std::shared_ptr<Copy> begin_copy() {
        std::erase_if(copies_, [](const auto& copy) { return copy.expired(); });
        auto copy = std::make_shared<Copy>(*this);
        copies_.push_back(copy);
        return copy;
    }

    /// The whole state as bytes, at once.
    std::string save() const { return Copy(*this).finish(); }

    /// The same in blocks, each of which is given to `write`.
    void save(const auto& write) const {
        Copy copy(*this);
        for (; !copy.is_whole(); copy.advance())
            if (copy.has_block()) write(copy.take_bytes());
        write(copy.take_bytes());
    }

    /// Replaces the state by one that was saved. False, and an empty store, if these bytes are
    /// none. The caller must refuse a cluster_version() that is later than this program's.
    bool load(StreamReader& in) { return load(in, Keys::load); }
    bool load(std::string_view saved) {
        StreamReader in(saved);
        return load(in);
    }

    /// The outline of a saved state: itself a saved state, with only the clock, the used ids,
    /// the identity and the version. Nothing if these bytes are no state.
    static std::optional<std::string> read_outline(StreamReader& in) {
        Store outline;
        if (!outline.load(in, Keys::skip)) return std::nullopt;
        outline.scripts_ = outline.watched_ = {};
        return outline.save();
    }

    /// Replaces an outline by the whole state. Ids that were used meanwhile stay so.
    void fill_outline(Store&& whole) {
        whole.used_ids_.merge(used_ids_);
        *this = std::move(whole);
    }

    /// Makes it a new store in little time. Any thread may free what it held, by dropping the
    /// result. Copies that are under way keep the old keys.
    std::shared_ptr<const void> reset() {
        auto keys = take_slots();
        return std::make_shared<std::pair<Store, std::shared_ptr<const Slots>>>(
            std::exchange(*this, {}), std::move(keys));
    }

 private:
    struct Hash {
        using is_transparent = void;
        std::size_t operator()(std::string_view key) const {
            return std::hash<std::string_view>()(key);
        }
        std::size_t operator()(const Text& key) const { return (*this)(view(key)); }
    };
    struct Equal {
        using is_transparent = void;
        bool operator()(const Text& key, const Text& other) const { return key == other; }
        bool operator()(const Text& key, std::string_view other) const {
            return view(key) == other;
        }
    };
    // Keys and values lie in the table itself, so to find one takes a miss of the processor's cache
    // or two, where a table of nodes takes four. A change may move all that is in its slot.
    struct Slot : tsl::robin_map<Text, Value, Hash, Equal, std::allocator<std::pair<Text, Value>>,
                                 /*StoreHash=*/true> {
        Slot() { max_load_factor(0.8F); }  // A fuller table saves memory.

        /// A scan passes empty buckets, too. It is priced by its keys, since replicas agree on
        /// nothing else.
        void shrink_if_sparse() {
            if (bucket_count() > 8 * size() + 4) rehash(0);
        }
    };
    using Expiries = std::set<std::pair<std::uint64_t, std::string>>;
    static constexpr std::size_t slots = 4096;
    static constexpr std::uint64_t overhead = 140;  // Of a key, about, here and in expiries_.

    /// What clear() took away.
    struct Cleared {
        std::size_t size;
        std::uint64_t used_bytes;
        Expiries expiries;
        std::shared_ptr<Slots> slots;
    };
    struct Undo {
        std::map<std::string, std::optional<Value>, std::less<>>
            values;                      // Before the first change.
        std::optional<Cleared> cleared;  // Before the first clear(); `values` ends there.
    };

    enum class Keys { load, skip };

    bool load(StreamReader& in, Keys keys) {
        reset();
        time_ = in.number();
        std::uint64_t ids = in.number();
        for (; ids > 0 && !in.failed(); --ids) use_id(in.number());
        const std::uint64_t count = in.number();
        keys == Keys::load ? load_keys(in, count) : skip_keys(in, count);
        if (in.remaining() > 0) identity_ = in.bytes(node::detail::identity_size);
        if (in.remaining() > 0) {
            scripts_.load(in);
            watched_.load(in);
        }
        if (in.remaining() > 0) raise_cluster_version(in.number());
        if (in.complete() || cluster_version_ > latest_version) return true;
        *this = {};
        return false;
    }

    void load_keys(StreamReader& in, std::uint64_t count) {
        // Growing bit by bit would be slow. A key has five bytes at least.
        for (Slot& slot : slots_) slot.reserve(std::min(count, in.remaining() / 5) / slots);
        for (std::string key; count > 0 && !in.failed(); --count) {
            key = in.bytes();
            set(key, in.bytes(), 0);
            if (const std::uint64_t expires = in.number()) set_expiry(key, expires);
        }
        for (Slot& slot : slots_) slot.shrink_if_sparse();
    }

    static void skip_keys(StreamReader& in, std::uint64_t count) {
        for (; count > 0 && !in.failed(); --count) {
            in.bytes();
            in.bytes();
            in.number();
        }
    }

    /// Copies that are under way go on with the result.
    std::shared_ptr<Slots> take_slots() {
        auto old = std::make_shared<Slots>(std::exchange(slots_, Slots(slots)));
        for (const auto& copy : std::exchange(copies_, {}))
            if (auto unfinished = copy.lock()) {
                unfinished->cleared_ = old;
                unfinished->cleared_bytes_ = used_bytes_;
            }
        size_ = 0;
        used_bytes_ = 0;
        return old;
    }

    /// Undoes clear(), in little time unless a copy still reads the old keys. None of them is
    /// watched, since clear() has changed them all.
    void put_back(Cleared old) {
        slots_ = old.slots.use_count() == 1 ? std::move(*old.slots) : Slots(*old.slots);
        expiries_ = std::move(old.expiries);
        size_ = old.size;
        used_bytes_ = old.used_bytes;
    }

    void before_change(std::string_view key) {
        watched_.erase(key);
        for (const auto& copy : copies_)
            if (auto unfinished = copy.lock()) unfinished->before_change(key);
        if (!undo_ || undo_->cleared || undo_->values.contains(key)) return;
        const Value* old = find(key);
        undo_->values.emplace(key, old ? std::optional(*old) : std::nullopt);
        if (old) spend_on_bytes(old->text.size());
    }

    /// Made, and empty, if there is none.
    Value& value_of(std::string_view key) {
        before_change(key);
        Slot& slot = slots_[crc16(key) % slots];
        auto found = slot.find(key);
        if (found == slot.end()) {
            found = slot.emplace(Text(key.data(), key.size()), Value{}).first;
            ++size_;
            used_bytes_ += overhead + key.size();
        }
        return found.value();
    }

    void expire(std::string_view key, Value& value, std::uint64_t expires) {
        if (value.expires != 0) {
            expiries_.erase({value.expires, std::string(key)});
            used_bytes_ -= overhead + key.size();
        }
        value.expires = expires;
        if (expires == 0) return;
        expiries_.emplace(expires, key);
        used_bytes_ += overhead + key.size();
    }

    Slots slots_ = Slots(slots);
    Expiries expiries_;
    std::set<std::uint64_t> used_ids_;
    std::string identity_;
    std::uint64_t cluster_version_ = first_version;
    std::uint64_t time_ = 0;
    bool hides_wall_clock_ = false;
    std::size_t size_ = 0;
    std::uint64_t used_bytes_ = 0;
    Recent scripts_, watched_;
    std::optional<Undo> undo_;  // Of the batch that runs.
    std::uint64_t batch_version_ = first_version, steps_ = 0;
    std::vector<std::weak_ptr<Copy>> copies_;
};

}  // namespace kv

#endif  // KV_STORE_HPP
