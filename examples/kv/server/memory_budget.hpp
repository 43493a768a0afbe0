// How the leader keeps to --maxmemory.
//
// Safety: it decides before a write is logged, because all replicas must apply an entry alike,
// whatever their options. The store does not show the writes that are still under way. So each of
// them claims what it may add, and further ones wait while the claims could pass the limit.
#ifndef KV_MEMORY_BUDGET_HPP
#define KV_MEMORY_BUDGET_HPP

#include <unordered_map>

#include "growth.hpp"

namespace kv {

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
        if (limit_ == 0) return {};
        if (claimed_ == 0) used_before_ = store_.used_bytes();
        // The value that is copied may still be on its way. A RENAME adds nothing, but hands such
        // a value on to a later COPY.
        const std::uint64_t on_its_way = as_one_value(claimed_ + renamed_);
        MemoryClaim claim;
        if (growth.renames > 0) claim.renamed = as_one_value(growth.renamed + on_its_way);
        if (may_grow(needs, growth) && !is_full()) {
            const std::uint64_t bytes = bytes_of(request.words) + growth.total +
                                        growth.copies * on_its_way + expected_of_scripts(growth);
            claim.bytes = std::min(bytes, claim_max);
            claim.scripts = growth.scripts;
        }
        claimed_ += claim.bytes;
        renamed_ += claim.renamed;
        return claim;
    }

    /// Call it for each write that ends. `has_run`: it was applied just now, without an error.
    void release(const MemoryClaim& claim, bool has_run) {
        claimed_ -= claim.bytes;
        renamed_ -= claim.renamed;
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
        return needs.grows || growth.scripts != 0;
    }

    static std::uint64_t as_one_value(std::uint64_t bytes) {
        return std::min<std::uint64_t>(bytes, commands::value_bytes_max);
    }

    /// Only running a script shows what it adds. So a new one claims all that it can, and any may
    /// copy the values that it is given.
    std::uint64_t expected_of_scripts(const Growth& growth) const {
        if (growth.scripts == 0) return 0;
        const auto known = added_by_scripts_.find(growth.scripts);
        if (known == added_by_scripts_.end()) return script_claim_max;
        return std::clamp(std::max(2 * known->second, growth.given_to_scripts), script_claim_min,
                          script_claim_max);
    }

    const Store& store_;
    std::uint64_t limit_;
    std::uint64_t claimed_ = 0, renamed_ = 0;  // The sums of the claims.
    std::uint64_t used_before_ = 0;            // Before the write that is applied next.
    std::unordered_map<std::size_t, std::uint64_t> added_by_scripts_;  // The most, lately.
};

}  // namespace kv

#endif  // KV_MEMORY_BUDGET_HPP
