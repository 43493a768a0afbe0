// A number that stands for a value, so that replicas can compare theirs. It follows codec::put case
// by case, but leaves out what may differ between equal values: the order of sets and maps, the
// bits of a NaN, and all that a user encodes. It finds accidents, not attacks.
#ifndef LITTLE_RAFT_NODE_DIGEST_HPP
#define LITTLE_RAFT_NODE_DIGEST_HPP

#include <cmath>
#include <cstring>
#include <functional>

#include "codec.hpp"

namespace little_raft::node::detail {

/// The result is the same on all processors. Replicas compare it, so a change needs another
/// digest_format. An answer is digested where `apply` runs, and a state usually in a snapshot job.
class Digest {
 public:
    static constexpr std::uint64_t digest_format = 1;

    /// Shows that the digest of a large value makes progress.
    struct Steps {
        static constexpr std::uint64_t items_per_step = 256;
        static constexpr std::size_t large_string = 64 << 10;  ///< It is a step by itself.
        std::function<void()> on_step;
        std::uint64_t items = 0;
    };

    Digest() = default;
    /// The steps outlive this.
    explicit Digest(Steps* steps) : steps_(steps) {}

    /// Whether a part was left out, because the user encodes it or it is nested too deeply.
    bool is_partial = false;

    std::uint64_t value() const {
        const std::uint64_t mixed = (state_ ^ state_ >> 32) * odd_factor;
        return mixed ^ mixed >> 32;
    }

    Digest& add_number(std::uint64_t number) {
        state_ = (std::rotl(state_, 29) ^ number) * odd_factor;
        return *this;
    }

    Digest& add_bytes(std::string_view bytes) {
        add_number(bytes.size());
        for (; bytes.size() >= word_size; bytes.remove_prefix(word_size))
            add_number(little_endian(bytes.data(), word_size));
        return add_number(little_endian(bytes.data(), bytes.size()));
    }

    /// In add_bytes, a change in the last byte of a word can cancel a change in the next word. This
    /// slower form has no such pairs, for digests whose collision would give a wrong result.
    Digest& add_mixed_bytes(std::string_view bytes) {
        add_number(bytes.size());
        while (!bytes.empty()) {
            const std::size_t count = std::min(bytes.size(), word_size);
            add_number(Digest().add_number(little_endian(bytes.data(), count)).value());
            bytes.remove_prefix(count);
        }
        return *this;
    }

    template <class T>
    Digest& add(const T& value, [[maybe_unused]] int depth = 0) {
        using codec::Kind;
        constexpr Kind kind = codec::kind_of<T>;
        [[maybe_unused]] const auto add_all = [&](const auto&... part) {
            (add(part, depth + 1), ...);
        };
        if constexpr (WrittenAsIs<T>) {
            add_bytes(value);
            if (steps_ && std::string_view(value).size() >= Steps::large_string) steps_->on_step();
        } else if constexpr (kind == Kind::custom) {
            is_partial = true;
        } else if constexpr (std::is_floating_point_v<T>) {
            add_number(std::isnan(value) ? 1 : codec::to_number(value));
        } else if constexpr (kind == Kind::number) {
            add_number(codec::to_number(value));
        } else if constexpr (kind == Kind::time) {
            add(codec::ticks_of(value));
        } else if constexpr (kind == Kind::optional) {
            add_number(value.has_value());
            if (value) add(*value, depth);
        } else if constexpr (kind == Kind::variant) {
            add_number(codec::index_of(value));
            codec::with_held(value, add_all);
        } else if constexpr (kind == Kind::container || kind == Kind::array) {
            add_items(value, depth);
        } else if constexpr (kind == Kind::unsupported) {
            codec::refuse_unsupported<T>();
        } else if (kind == Kind::tuple || depth < depth_max) {
            codec::with_members(value, add_all);
        } else {
            is_partial = true;
        }
        return *this;
    }

 private:
    static constexpr std::uint64_t odd_factor = 0x9e3779b97f4a7c15;
    static constexpr std::size_t word_size = 8;
    static constexpr int depth_max = 4 * codec::depth_max;

    static std::uint64_t little_endian(const char* bytes, std::size_t count) {
        std::uint64_t word = 0;
        if (std::endian::native == std::endian::little && count == word_size) {
            std::memcpy(&word, bytes, word_size);
            return word;
        }
        while (count-- > 0) word = word << 8 | static_cast<unsigned char>(bytes[count]);
        return word;
    }

    /// The digests of a set's or map's items are summed, so that their order does not matter.
    template <class T>
    void add_items(const T& all, int depth) {
        add_number(all.size());
        if constexpr (requires { typename T::key_type; }) {
            std::uint64_t sum = 0;
            for (const typename T::value_type& item : all) {
                count_item();
                Digest of_item(steps_);
                sum += of_item.add(item, depth).value();
                is_partial |= of_item.is_partial;
            }
            add_number(sum);
        } else {
            for (const typename T::value_type& item : all) {
                count_item();
                add(item, depth);
            }
        }
    }

    void count_item() {
        if (steps_ && ++steps_->items % Steps::items_per_step == 0) steps_->on_step();
    }

    std::uint64_t state_ = 1;
    Steps* steps_ = nullptr;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_DIGEST_HPP
