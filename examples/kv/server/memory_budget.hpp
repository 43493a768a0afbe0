// How the leader keeps to --maxmemory.
//
// Safety: it decides before a write is logged, because all replicas must apply an entry alike,
// whatever their options. The store does not show the writes that are still under way. So each of
// them claims what it may add, and further ones wait while the claims could pass the limit.
#ifndef KV_MEMORY_BUDGET_HPP
#define KV_MEMORY_BUDGET_HPP

#include <unordered_map>

#include "waiters.hpp"
#include "write_request.hpp"

namespace kv {

/// What a write adds to the store beyond its own words, if the store stays as it is until then.
class Growth {
 public:
    std::uint64_t total = 0;
    std::uint64_t before_last = 0;  ///< When its last command that needs memory begins.
    std::uint64_t copies = 0;       ///< Its commands that put a value under another key.
    std::uint64_t renamed = 0;      ///< The size of the values that it renames.
    std::size_t scripts = 0;        ///< A hash of those that may write. 0: there are none.

    Growth(const Store& store, const WriteRequest& request) {
        request.for_each_command([&](const CommandSpec& spec, const Words& words) {
            if (spec.grows) before_last = total;
            if (is_copy(spec)) ++copies;
            if (is_copy(spec) && !spec.grows) renamed += stored_size(store, words[1]);
            if (spec.kind == Kind::script && (spec.name == "eval" || spec.name == "evalsha"))
                scripts = (31 * scripts + std::hash<std::string_view>()(words[1])) | 1;
            total += request.is_transaction() ? simulate(store, spec, words)
                                              : growth_of(spec, store, words);
        });
    }

 private:
    static bool is_copy(const CommandSpec& spec) {
        return spec.kind == Kind::write && spec.last_key == 2;
    }

    static std::uint64_t stored_size(const Store& store, std::string_view key) {
        const Store::Value* value = store.find(key);
        return value ? value->text.size() : 0;
    }

    /// As growth_of(), with the values that the transaction's earlier commands have made.
    std::uint64_t simulate(const Store& store, const CommandSpec& spec, const Words& words) {
        auto size_of = [&](std::string_view key) -> std::uint64_t& {
            return sizes_.try_emplace(key, stored_size(store, key)).first->second;
        };
        auto enlarge = [&](std::string_view key, std::uint64_t size) {
            std::uint64_t& known = size_of(key);
            return size > known ? size - std::exchange(known, size) : 0;
        };
        if (is_copy(spec)) {
            const std::uint64_t added = enlarge(words[2], size_of(words[1]));
            return spec.grows ? added : 0;
        }
        if (spec.name == "setrange") {
            const auto offset = static_cast<std::uint64_t>(to_integer(words[2]).value_or(0));
            const bool fits = offset < commands::value_bytes_max;
            return fits ? enlarge(words[1], offset + words[3].size()) : 0;
        }
        if (spec.name == "append") {
            size_of(words[1]) += words[2].size();
        } else if (spec.key_step == 2) {
            for (std::size_t i = 2; i < words.size(); i += 2)
                enlarge(words[i - 1], words[i].size());
        } else if (spec.grows) {
            enlarge(words[1], bytes_of(words));
        }
        return 0;
    }

    std::map<std::string_view, std::uint64_t> sizes_;
};

class MemoryBudget {
 public:
    /// A limit of 0 is none. The store outlives this.
    MemoryBudget(const Store& store, std::uint64_t limit) : store_(store), limit_(limit) {}

    bool is_full() const { return exceeds(0); }

    /// A transaction is refused if its commands, one by one, would be.
    bool refuses(const Growth& growth) const { return exceeds(growth.before_last); }

    /// Whether that depends on the writes that are under way.
    bool has_to_wait(const WriteNeeds& needs, const Growth& growth) const {
        return claimed_ > slack && may_grow(needs, growth) && !is_full() &&
               exceeds(claimed_ - slack + growth.before_last);
    }

    MemoryClaim claim(const WriteRequest& request, const WriteNeeds& needs, const Growth& growth) {
        if (limit_ == 0 || !may_grow(needs, growth) || is_full()) return {};
        if (claimed_ == 0) used_before_ = store_.used_bytes();
        std::uint64_t bytes = bytes_of(request.words) + growth.total;
        // The value that is copied may still be on its way. A RENAME hands it on to a later COPY.
        bytes += growth.copies * std::min<std::uint64_t>(claimed_, commands::value_bytes_max);
        bytes += growth.renamed;
        if (growth.scripts != 0) bytes += expected_of(growth.scripts);
        bytes = std::min(bytes, claim_max);
        claimed_ += bytes;
        return {bytes, growth.scripts};
    }

    /// Call it for each write that ends. `has_run`: it was applied just now, without an error.
    void release(const MemoryClaim& claim, bool has_run) {
        claimed_ -= claim.bytes;
        const std::uint64_t used = store_.used_bytes();
        const std::uint64_t added = used - std::min(used, std::exchange(used_before_, used));
        if (claim.scripts == 0 || !has_run) return;
        if (added_by_scripts_.size() == scripts_max) added_by_scripts_.clear();
        std::uint64_t& most = added_by_scripts_[claim.scripts];
        most = std::max(added, most - most / 1024);
    }

 private:
    /// So that writes which replace values still share a sync when the store is nearly full.
    static constexpr std::uint64_t slack = std::uint64_t{1} << 20;
    static constexpr std::uint64_t claim_max = std::uint64_t{1} << 40;
    static constexpr std::size_t scripts_max = 4096;
    static constexpr std::uint64_t script_claim_min = 64 * 1024;
    static constexpr std::uint64_t script_claim_max = 32 * steps_max;  // A step moves 32 bytes.

    bool exceeds(std::uint64_t more) const {
        return limit_ > 0 && store_.used_bytes() + more > limit_;
    }

    static bool may_grow(const WriteNeeds& needs, const Growth& growth) {
        return needs.grows || growth.copies > 0 || growth.scripts != 0;
    }

    /// Only running a script shows what it adds. So a new one claims all that it can.
    std::uint64_t expected_of(std::size_t scripts) const {
        const auto known = added_by_scripts_.find(scripts);
        if (known == added_by_scripts_.end()) return script_claim_max;
        return std::clamp(2 * known->second, script_claim_min, script_claim_max);
    }

    const Store& store_;
    std::uint64_t limit_;
    std::uint64_t claimed_ = 0;
    std::uint64_t used_before_ = 0;  // Before the write that is applied next.
    std::unordered_map<std::size_t, std::uint64_t> added_by_scripts_;  // The most, lately.
};

}  // namespace kv

#endif  // KV_MEMORY_BUDGET_HPP
