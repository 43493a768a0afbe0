// Tells a retry from a different command that reuses the key. The caller's thread computes the
// digest, the log carries it among the command's conditions, and the key table stores it.
#ifndef LITTLE_RAFT_NODE_COMMAND_DIGEST_HPP
#define LITTLE_RAFT_NODE_COMMAND_DIGEST_HPP

#include "member_defaults.hpp"

namespace little_raft::node::detail {

/// A retry may come from another version of the application. So this leaves out what Digest leaves
/// out, and also the fields at the end of each struct that have their default values.
/// The result is a stored format.
class CommandDigest {
 public:
    /// Version 0.7.0 has stored no digests. No command has this value.
    static constexpr std::uint64_t unknown = 0;

    template <class Command>
    static std::uint64_t of(const Command& command,
                            const std::optional<std::string>& fingerprint = {}) {
        CommandDigest walk;
        std::uint64_t digest = walk.of_item(command, 0) & command_bits;
        if (fingerprint) digest |= as_fingerprint(Digest().add_mixed_bytes(*fingerprint));
        return digest | (walk.is_partial_ ? is_partial : 0) | is_known;
    }

    /// Works like of(). But if a part is left out and the caller has no fingerprint, the digest and
    /// the custom encodings serve as one. So match() needs no new rule, which 0.8.0 would not have.
    template <class Command>
    static std::uint64_t of_call(const Command& command,
                                 const std::optional<std::string>& fingerprint) {
        if (fingerprint) return of(command, fingerprint);
        CommandDigest walk;
        walk.encodings_.emplace();
        const std::uint64_t whole = walk.of_item(command, 0);
        const std::uint64_t digest = (whole & command_bits) | is_known;
        if (!walk.is_partial_) return digest;
        return digest | as_fingerprint(walk.encodings_->add_number(whole)) | is_partial;
    }

    /// Whether two commands may be attempts of one request. Equal fingerprints are enough for that.
    /// So are equal commands, unless the fingerprints differ and a part of a command was left out.
    static bool match(std::uint64_t a, std::uint64_t b) {
        if (a == unknown || b == unknown) return true;
        if (a & b & has_fingerprint) {
            if ((a & fingerprint_bits) == (b & fingerprint_bits)) return true;
            if ((a | b) & is_partial) return false;
        }
        return (a & command_bits) == (b & command_bits);
    }

 private:
    static constexpr std::uint64_t command_bits = 0xffff'ffff'0000'0000,
                                   fingerprint_bits = 0xffff'fff8;
    static constexpr std::uint64_t is_partial = 4, has_fingerprint = 2, is_known = 1;

    static std::uint64_t as_fingerprint(const Digest& digest) {
        return (digest.value() & fingerprint_bits) | has_fingerprint;
    }

    /// Digests a value that the codec reads into a blank T.
    template <class T>
    std::uint64_t of_item(const T& value, int depth) {
        if constexpr (codec::ReadInPlace<T>)
            return of_value(value, *detail::default_of<T>(), depth);
        else
            return of_value(value, value, depth);
    }

    /// `initial` is the value into which the codec reads, so it has the defaults of the fields.
    template <class T>
    std::uint64_t of_value(const T& value, [[maybe_unused]] const T& initial,
                           [[maybe_unused]] int depth) {
        using codec::Kind;
        constexpr Kind kind = codec::kind_of<T>;
        Digest digest;
        if constexpr (WrittenAsIs<T>) {
            digest.add_mixed_bytes(value);
        } else if constexpr (kind == Kind::optional || kind == Kind::variant) {
            if constexpr (kind == Kind::variant) digest.add_number(codec::index_of(value));
            codec::for_each_part(
                value, [&](const auto& held) { digest.add_number(this->of_item(held, depth)); });
        } else if constexpr (kind == Kind::container) {
            add_items(digest, value, depth);
        } else if constexpr (kind == Kind::array || kind == Kind::tuple) {
            codec::for_each_part(value, initial, [&](const auto& part, const auto& its_default) {
                digest.add_number(this->of_value(part, its_default, depth));
            });
        } else if constexpr (kind == Kind::plain_struct) {
            if (std::addressof(value) != std::addressof(initial) && depth < codec::depth_max)
                add_fields(digest, value, initial, depth + 1);
        } else {
            is_partial_ |= digest.add(value).is_partial;
            if constexpr (codec::EncodesItself<T>)
                if (encodings_) encodings_->add_mixed_bytes(detail::encode_by_user(value));
        }
        return digest.value();
    }

    /// The digests of a set's or map's items are summed, so that their order does not matter.
    template <class T>
    void add_items(Digest& digest, const T& all, int depth) {
        std::uint64_t sum = 0;
        if constexpr (requires { typename T::key_type; }) {
            std::uint64_t sum_of_encodings = 0;
            for (const typename T::value_type& item : all) {
                CommandDigest walk;
                if (encodings_) walk.encodings_.emplace();
                const std::uint64_t of_this = walk.of_item(item, depth);
                sum += of_this;
                is_partial_ |= walk.is_partial_;
                if (encodings_ && walk.is_partial_)
                    sum_of_encodings += walk.encodings_->add_number(of_this).value();
            }
            if (sum_of_encodings != 0) encodings_->add_number(sum_of_encodings);
        } else {
            for (const typename T::value_type& item : all) digest.add_number(of_item(item, depth));
        }
        digest.add_number(sum);
    }

    /// Adds the fields up to the last one that differs from its default.
    template <class T>
    void add_fields(Digest& digest, const T& value, const T& initial, int depth) {
        Digest so_far;
        codec::for_each_part(value, initial, [&](const auto& field, const auto& its_default) {
            const std::uint64_t of_field = of_value(field, its_default, depth);
            so_far.add_number(of_field);
            if (of_field != CommandDigest().of_value(its_default, its_default, depth))
                digest = so_far;
        });
    }

    bool is_partial_ = false;          // The command has a value with a custom encoding.
    std::optional<Digest> encodings_;  // Only of_call() digests those values.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_COMMAND_DIGEST_HPP
