// How much work Lua will have with a string.
#ifndef KV_LUA_STRINGS_HPP
#define KV_LUA_STRINGS_HPP

#include <strings.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <span>
#include <string>
#include <utility>

#include "lua_layout.hpp"

namespace kv {

/// To make a string, Lua looks for an equal one in its string table. It hashes at most 32 of the
/// characters, so similar strings share a bucket, and each is compared with all the others there.
///
/// A search that succeeds leaves no trace. So each has the price of the fullest bucket so far,
/// unless the text is known and its bucket is an ordinary one.
class StringCost {
 public:
    using String = lua_layout::String;

    /// Searches that a function in C is going to make, while the buckets may fill.
    struct Expected {
        std::uint64_t count = 0, size = 0, paid = 0;
    };

    explicit StringCost(const lua_layout::StringTable& table)
        : table_(&table), table_size_(table.size) {}

    /// Of making a string of that size, besides its bytes.
    std::uint64_t search(std::uint64_t size) const {
        const std::uint64_t crowd = chain_ - std::min(chain_, ordinary_chain);
        return crowd / 4 + std::min(blocks_, chain_ * size / block_bytes);
    }
    std::uint64_t search_text(std::string_view text) const {
        if (!is_crowded()) return search(text.size());
        const String* other = table_->bucket_of(lua_layout::StringTable::hash_of(text));
        std::uint64_t chain = 0;
        for (; other && chain < crowded_chain; other = other->next) ++chain;
        if (other) return search(text.size());
        return 2 + chain / 4 + std::min(blocks_, chain * text.size() / block_bytes);
    }
    /// Of the text that a number becomes.
    std::uint64_t search_number(double number) const {
        return is_crowded() ? from_number(number) + search_text(text_of(number)) : search(0);
    }
    /// The library builds a long string from pieces, which are strings, too.
    std::uint64_t search_pieces(std::uint64_t size) const { return size / 4096 * search(8192); }

    /// Only then is it worth finding out which text is searched.
    bool is_crowded() const { return chain_ > crowded_chain; }

    static std::string text_of(double number) {
        char digits[32];
        std::snprintf(digits, sizeof(digits), LUA_NUMBER_FMT, number);
        return digits;
    }

    std::uint64_t longest() const { return longest_; }

    /// These two return the steps that are due now.
    std::uint64_t expect(std::uint64_t count, std::uint64_t size) {
        expected = {count, size, 0};
        return settle();
    }
    std::uint64_t examine_new_block() {
        const auto* string = static_cast<const String*>(std::exchange(new_block_, nullptr));
        if (!string) return 0;
        std::uint64_t steps = 0;
        if (string->type == LUA_TSTRING && new_size_ == sizeof(String) + string->size + 1 &&
            is_in_table(string))
            steps += examine(*string);
        // The collector has merged buckets.
        if (table_->size < std::exchange(table_size_, table_->size))
            for (const String* first : std::span(table_->buckets, table_->buckets + table_->size))
                if (first) steps += examine(*first);
        return steps + settle();
    }

    /// Lua fills a block after it has got it, so examine it before the next call of any kind.
    /// Safety: what an earlier script left in it must not count.
    void on_new_block(void* block, std::size_t size) {
        if (size <= sizeof(String)) return;
        std::memset(block, 0, sizeof(String));
        new_block_ = block;
        new_size_ = size;
    }
    bool has_new_block() const { return new_block_ != nullptr; }

    /// Lua compares up to each NUL with a call of its own.
    static std::uint64_t compare(const String& one, const String& other) {
        const std::string_view shorter = (one.size < other.size ? one : other).text();
        return 2 + shorter.size() / (shorter.find('\0') == shorter.npos ? 128 : 2);
    }

    /// Very large and very small numbers take arithmetic on many digits.
    static bool is_extreme(double number) {
        return std::isfinite(number) && number != 0 && std::abs(std::ilogb(number)) > 64;
    }
    static std::uint64_t from_number(double number) { return is_extreme(number) ? 64 : 10; }

    /// As far as strtod may read, and Lua after it.
    static std::uint64_t to_number(const String& string) {
        const char* const begin = string.text().data();
        const char* at = begin + std::strspn(begin, " \t\n\v\f\r+-");
        if (::strncasecmp(at, "nan", 3) == 0 || ::strncasecmp(at, "inf", 3) == 0)
            return string.size / 8;
        const bool is_hex = ::strncasecmp(at, "0x", 2) == 0;
        const std::size_t digits =
            std::strspn(at, is_hex ? "0123456789.abcdefABCDEFxX" : "0123456789.");
        at += digits;
        const bool has_exponent = digits > 0 && (*at | 0x20) == (is_hex ? 'p' : 'e');
        if (has_exponent) ++at;
        at += std::strspn(at, "0123456789 \t\n\v\f\r+-");
        return static_cast<std::uint64_t>(at - begin + 3) / 4 + (has_exponent ? 24 : 0);
    }

    Expected expected;

 private:
    static constexpr std::uint64_t ordinary_chain = 8, crowded_chain = 64;
    static constexpr std::size_t block_bytes = 256;  // So many are compared in a step.

    bool is_in_table(const String* string) const {
        const String* other = table_->bucket_of(string->hash);
        while (other && other != string) other = other->next;
        return other != nullptr;
    }

    /// The price of comparing it with all others in its bucket.
    std::uint64_t examine(const String& string) {
        std::uint64_t chain = 0, blocks = 0;
        for (const String* other = table_->bucket_of(string.hash); other; other = other->next) {
            ++chain;
            if (other != &string && other->size == string.size)
                blocks += equal_blocks(string.text(), other->text());
        }
        chain_ = std::max(chain_, chain);
        blocks_ = std::max(blocks_, blocks);
        longest_ = std::max<std::uint64_t>(longest_, string.size);
        return chain / 4 + blocks + (table_->size > lua_layout::cached_entries_max ? 16 : 0);
    }

    static std::uint64_t equal_blocks(std::string_view one, std::string_view other) {
        std::size_t at = 0;
        while (at + block_bytes <= one.size() &&
               one.substr(at, block_bytes) == other.substr(at, block_bytes))
            at += block_bytes;
        return at / block_bytes;
    }

    std::uint64_t settle() {
        const std::uint64_t price = expected.count * search(expected.size);
        return price - std::exchange(expected.paid, price);
    }

    const lua_layout::StringTable* table_;
    int table_size_;
    const void* new_block_ = nullptr;
    std::size_t new_size_ = 0;
    std::uint64_t chain_ = 0, blocks_ = 0, longest_ = 0;  // The most so far, of each.
};

}  // namespace kv

#endif  // KV_LUA_STRINGS_HPP
