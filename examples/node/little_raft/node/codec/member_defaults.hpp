// The default of a struct's member is the value that a reader keeps if the bytes lack that member.
// The codec reads a struct in place. So an enclosing struct, or the `initial` machine, can give the
// member another default than its own struct does.
#ifndef LITTLE_RAFT_NODE_MEMBER_DEFAULTS_HPP
#define LITTLE_RAFT_NODE_MEMBER_DEFAULTS_HPP

#include <map>
#include <vector>

#include "digest.hpp"

namespace little_raft::node::detail {

/// Its address stands for T.
template <class T>
inline char type_tag = 0;

/// Returns null if T has no default. The value is never destroyed, because another thread may read
/// it while the process exits.
template <class T>
const T* default_of() {
    if constexpr (std::is_default_constructible_v<T>) {
        static const T* const value = new T();
        return value;
    } else {
        return nullptr;
    }
}

/// Collects the Digest of each default for ShapeBuilder. It calls no encode() of the user's.
class MemberDefaults {
 public:
    /// Records the defaults of all structs within a value into which the codec reads.
    template <class T>
    void add([[maybe_unused]] const T& value) {
        if constexpr (codec::kind_of<T> == codec::Kind::plain_struct)
            codec::with_members(value, [this](const auto&... member) {
                merge(&type_tag<T>, {Digest().add(member).value()...});
            });
        if constexpr (codec::ReadInPlace<T>)
            codec::for_each_part(value, [this](const auto& part) { this->add(part); });
    }

    /// Records the defaults for a T that the codec constructs before it reads.
    template <class T>
    void add_blank() {
        if constexpr (codec::ReadInPlace<T> && std::is_default_constructible_v<T>)
            add(*std::make_unique<T>());
    }

    /// Returns a digest for each member, or nothing unless the type with this tag is a struct.
    std::vector<std::uint64_t> of(const char* tag) const {
        const auto found = digests_.find(tag);
        return found == digests_.end() ? std::vector<std::uint64_t>() : found->second;
    }

 private:
    /// Marks a member with different defaults in different places. No value counts as its default.
    static constexpr std::uint64_t ambiguous = 0;

    void merge(const char* tag, std::initializer_list<std::uint64_t> digests) {
        auto known = digests_.try_emplace(tag, digests).first->second.begin();
        for (const std::uint64_t digest : digests) {
            if (*known != digest) *known = ambiguous;
            ++known;
        }
    }

    std::map<const char*, std::vector<std::uint64_t>> digests_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MEMBER_DEFAULTS_HPP
