// A fixed number of evicted keys, in about 28 bytes each; see EvictedKeys.
#ifndef LITTLE_RAFT_NODE_KEY_SEGMENT_HPP
#define LITTLE_RAFT_NODE_KEY_SEGMENT_HPP

#include <bit>
#include <cstring>

#include "../../codec/codec.hpp"
#include "../../util/crypto.hpp"
#include "little_raft.hpp"

namespace little_raft::node::detail {

/// Maps the digests of keys to the digests of their commands. A record never changes or moves, so
/// another thread may read records() while this one adds more.
///
/// The records are a stored format: the first 12 bytes of the key's SHA-256, and then the
/// CommandDigest in little-endian order.
class KeySegment {
 public:
    /// Clients choose keys, so none must be able to find a key with the digest of another's key.
    using KeyDigest = std::array<char, 12>;

    static KeyDigest digest_of(std::string_view key) {
        KeyDigest digest;
        sha256({key}).copy(digest.data(), digest.size());
        return digest;
    }

    explicit KeySegment(std::size_t capacity)
        : capacity_(capacity),
          records_(std::make_unique_for_overwrite<char[]>(capacity * record_size)),
          slots_(std::bit_ceil(2 * capacity)) {
        LITTLE_RAFT_ASSERT(capacity <= number_bits, "each record's number fits into a slot");
    }

    bool is_full() const { return size_ == capacity_; }
    std::string_view records() const { return {records_.get(), size_ * record_size}; }

    /// Lets the cache misses of several segments overlap.
    void prefetch(const KeyDigest& key) const {
        __builtin_prefetch(&slots_[first_slot(key.data())]);
    }

    std::optional<std::uint64_t> find(const KeyDigest& key) const {
        const std::uint32_t tag = tag_of(key.data());
        for (std::size_t at = first_slot(key.data()); slots_[at] != 0; at = wrap(at + 1)) {
            if ((slots_[at] & ~number_bits) != tag) continue;
            const char* record = &records_[((slots_[at] & number_bits) - 1) * record_size];
            if (std::equal(key.begin(), key.end(), record))
                return le64toh(read<std::uint64_t>(record + key.size()));
        }
        return std::nullopt;
    }

    void add(const KeyDigest& key, std::uint64_t command_digest) {
        LITTLE_RAFT_ASSERT(!is_full(), "a full segment takes no key");
        char* record = &records_[size_ * record_size];
        const std::uint64_t stored = htole64(command_digest);
        std::memcpy(std::copy(key.begin(), key.end(), record), &stored, sizeof stored);
        index_next_record();
    }

    /// Fills an empty segment with another's records(). Returns false for any other bytes.
    bool load(std::string_view records) {
        if (records.size() % record_size != 0 || records.size() > capacity_ * record_size)
            return false;
        records.copy(records_.get(), records.size());
        while (size_ < records.size() / record_size) index_next_record();
        return true;
    }

 private:
    static constexpr std::size_t record_size = sizeof(KeyDigest) + sizeof(std::uint64_t);
    /// These bits of a slot hold a record's number, counted from 1. The others hold a tag from the
    /// key's digest, so that a search for a new key rarely reads a record.
    static constexpr std::uint32_t number_bits = (1 << 18) - 1;

    template <class Number>
    static Number read(const char* bytes) {
        Number number;
        std::memcpy(&number, bytes, sizeof number);
        return number;
    }
    static std::uint32_t tag_of(const char* key) {
        return read<std::uint32_t>(key + sizeof(std::uint32_t)) & ~number_bits;
    }
    std::size_t first_slot(const char* key) const { return wrap(read<std::uint32_t>(key)); }
    std::size_t wrap(std::size_t slot) const { return slot & (slots_.size() - 1); }

    void index_next_record() {
        const char* key = &records_[size_ * record_size];
        std::size_t at = first_slot(key);
        while (slots_[at] != 0) at = wrap(at + 1);
        slots_[at] = tag_of(key) | static_cast<std::uint32_t>(++size_);
    }

    std::size_t capacity_, size_ = 0;
    std::unique_ptr<char[]> records_;
    std::vector<std::uint32_t> slots_;  // A hash table with linear probing, at most half full.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_KEY_SEGMENT_HPP
