// A table of bounded size that all replicas agree on: for scripts, and for keys that are watched.
#ifndef KV_RECENT_HPP
#define KV_RECENT_HPP

#include <map>
#include <utility>

#include "../base/entry.hpp"
#include "little_raft/node/codec/streams.hpp"

namespace kv {

using node::detail::StreamReader;

/// Names, each with a text. When they take too much room, the least recently used one is dropped.
/// Uses are numbered from 1 on.
class Recent {
 public:
    struct Item {
        std::string text;
        std::uint64_t first_use = 0, last_use = 0;
    };

    bool was_used() const { return uses_ > 0; }

    const Item* find(std::string_view name) const {
        auto found = items_.find(name);
        return found == items_.end() ? nullptr : &found->second;
    }

    /// Adds the name with that text, unless it is there. Returns the number of this use.
    std::uint64_t use(std::string_view name, std::string_view text = {}) {
        ++uses_;
        if (auto found = items_.find(name); found != items_.end()) {
            names_.erase(std::exchange(found->second.last_use, uses_));
            names_.emplace(uses_, name);
        } else {
            add(name, {std::string(text), uses_, uses_});
        }
        while (bytes_ > bytes_max && names_.size() > 1) erase(names_.begin()->second);
        return uses_;
    }

    void erase(std::string_view name) {
        auto found = items_.find(name);
        if (found == items_.end()) return;
        bytes_ -= bytes_of(name, found->second);
        names_.erase(found->second.last_use);
        items_.erase(found);
    }

    void erase_if(auto condition) {
        for (auto item = items_.begin(); item != items_.end();)
            if (const std::string& name = (item++)->first; condition(name)) erase(name);
    }

    void save(Writer& out) const {
        out.number(uses_).number(items_.size());
        for (const auto& [name, item] : items_)
            out.bytes(name).bytes(item.text).number(item.first_use).number(item.last_use);
    }

    void load(StreamReader& in) {
        uses_ = in.number();
        for (std::uint64_t count = in.number(); count > 0 && !in.failed(); --count) {
            const std::string name(in.bytes());
            add(name, {std::string(in.bytes()), in.number(), in.number()});
        }
    }

 private:
    /// Safety: it decides what the log's entries do, so it is no option.
    static constexpr std::size_t bytes_max = std::size_t{16} << 20;

    static std::size_t bytes_of(std::string_view name, const Item& item) {
        return 200 + 2 * name.size() + item.text.size();
    }

    void add(std::string_view name, Item item) {
        if (items_.contains(name)) return;
        bytes_ += bytes_of(name, item);
        names_.emplace(item.last_use, name);
        items_.emplace(name, std::move(item));
    }

    std::map<std::string, Item, std::less<>> items_;
    std::map<std::uint64_t, std::string> names_;  // By their last use.
    std::uint64_t uses_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace kv

#endif  // KV_RECENT_HPP
