// What a write adds to the store beyond its own words, if the store stays as it is until then.
#ifndef KV_GROWTH_HPP
#define KV_GROWTH_HPP

#include <map>

#include "waiters.hpp"
#include "write_request.hpp"

namespace kv {

class Growth {
 public:
    std::uint64_t total = 0;
    std::uint64_t before_last = 0;          ///< When its last command that needs memory begins.
    std::uint64_t copies = 0, renames = 0;  ///< How many of its commands are such.
    std::uint64_t renamed = 0;              ///< The size of the values that it renames.
    std::size_t scripts = 0;                ///< A hash of those that may write. 0: there are none.
    std::uint64_t given_to_scripts = 0;     ///< The size of the values at their KEYS.

    Growth(const Store& store, const WriteRequest& request) : store_(store) {
        request.for_each_command([&](const CommandSpec& spec, const Words& words) {
            if (spec.grows) before_last = total;
            if (spec.name == "copy") ++copies;
            if (is_rename(spec)) {
                ++renames;
                renamed += stored_size(words[1]);
            }
            if (spec.name == "eval" || spec.name == "evalsha") add_script(words);
            total +=
                request.is_transaction() ? simulate(spec, words) : growth_of(spec, store, words);
        });
    }

 private:
    /// Of a value within a transaction.
    struct Size {
        std::uint64_t most;     // What a copy of it may take.
        std::uint64_t counted;  // Up to this, it adds nothing.
    };

    static bool is_rename(const CommandSpec& spec) { return spec.name.starts_with("rename"); }

    std::uint64_t stored_size(std::string_view key) const {
        const Store::Value* value = store_.find(key);
        return value ? value->text.size() : 0;
    }

    void add_script(const Words& words) {
        scripts = (31 * scripts + BatchWork::hash_of_script(words)) | 1;
        const std::int64_t keys = to_integer(words[2]).value_or(0);
        for (std::size_t i = 3; i < words.size() && std::cmp_less(i - 3, keys); ++i)
            given_to_scripts += stored_size(words[i]);
    }

    Size& size_of(std::string_view key) {
        const std::uint64_t stored = stored_size(key);
        return sizes_.try_emplace(key, Size{stored, stored}).first->second;
    }

    /// Returns what that adds.
    std::uint64_t enlarge(std::string_view key, std::uint64_t bytes) {
        Size& size = size_of(key);
        size.most = std::max(size.most, bytes);
        return bytes > size.counted ? bytes - std::exchange(size.counted, bytes) : 0;
    }

    /// As growth_of(), with the values that the transaction's earlier commands have made.
    std::uint64_t simulate(const CommandSpec& spec, const Words& words) {
        if (spec.name == "copy") return enlarge(words[2], size_of(words[1]).most);
        if (spec.name == "setrange") {
            const auto offset = static_cast<std::uint64_t>(to_integer(words[2]).value_or(0));
            const bool fits = offset < commands::value_bytes_max;
            return fits ? enlarge(words[1], offset + words[3].size()) : 0;
        }
        if (is_rename(spec)) {
            enlarge(words[2], size_of(words[1]).most);
            size_of(words[1]).counted = 0;
        } else if (spec.name == "append") {
            size_of(words[1]).most += words[2].size();
        } else if (spec.key_step == 2) {
            for (std::size_t i = 2; i < words.size(); i += 2)
                enlarge(words[i - 1], words[i].size());
        } else if (spec.grows) {
            enlarge(words[1], bytes_of(words));
        }
        return 0;
    }

    const Store& store_;
    std::map<std::string_view, Size> sizes_;
};

}  // namespace kv

#endif  // KV_GROWTH_HPP
