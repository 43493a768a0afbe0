// How much work Lua will have with a pattern.
#ifndef KV_LUA_PATTERNS_HPP
#define KV_LUA_PATTERNS_HPP

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <string_view>

namespace kv {

/// Lua matches patterns in C, where no hook can stop it, and its backtracking can take years. This
/// class tries the same alternatives beforehand and counts them. Results and errors are still
/// Lua's.
class PatternCost {
 public:
    /// It gives up after `limit` steps. A pattern of Lua 5.1 ends at its first NUL.
    PatternCost(std::string_view text, const char* pattern, std::uint64_t limit)
        : text_(text), pattern_(pattern), limit_(limit) {}

    std::uint64_t steps() const { return steps_; }

    /// Looks for up to `wanted` matches from a place on. Returns how many there are.
    std::size_t search(std::size_t at, bool anchored, std::size_t wanted) {
        std::size_t found = 0;
        while (at <= text_.size() && found < wanted && steps_ <= limit_) {
            std::size_t end = match(at, anchored ? 1 : 0, 0, 0);
            if (end != none) ++found;
            if (anchored) break;
            at = end != none && end > at ? end : at + 1;
        }
        return found;
    }

 private:
    static constexpr std::size_t none = std::string_view::npos;
    static constexpr int depth_max = 200;  // Lua recurses as deeply, and does not check its stack.
    struct Capture {
        std::size_t begin, end;
        bool is_position;
    };

    int pattern(std::size_t p) const {
        return p < pattern_.size() ? static_cast<unsigned char>(pattern_[p]) : 0;
    }
    int text(std::size_t t) const {
        return t < text_.size() ? static_cast<unsigned char>(text_[t]) : 0;
    }

    /// Where the pattern from p on ends in the text, if it matches at t.
    std::size_t match(std::size_t t, std::size_t p, std::size_t captures, int depth) {
        if (depth > depth_max) steps_ += limit_;
        while (++steps_ <= limit_ && t != none) {
            int c = pattern(p), next = pattern(p + 1);
            if (c == 0) return t;
            if (c == '$' && next == 0) return t == text_.size() ? t : none;
            if (c == '(' || c == ')') return capture(t, p, captures, depth + 1);
            if (c == '%' && next == 'b') {
                t = skip_balanced(t, pattern(p + 2), pattern(p + 3));
                p += 4;
            } else if (c == '%' && next == 'f') {
                std::size_t set = p + 2;
                p = end_of_item(set);
                if (admits(set, p, t > 0 ? text(t - 1) : 0) || !admits(set, p, text(t)))
                    return none;
            } else if (c == '%' && std::isdigit(next)) {
                auto number = static_cast<std::size_t>(next - '1');
                t = number < captures ? skip_captured(t, captures_[number]) : none;
                p += 2;
            } else {
                std::size_t end = end_of_item(p);
                if (std::string_view("?*+-").find(static_cast<char>(pattern(end))) != none)
                    return repeat(t, p, end, captures, depth + 1);
                t = fits(t, p, end) ? t + 1 : none;
                p = end;
            }
        }
        return none;
    }

    std::size_t repeat(std::size_t t, std::size_t p, std::size_t end, std::size_t captures,
                       int depth) {
        int how = pattern(end);
        if (how == '-') {
            std::size_t found = match(t, end + 1, captures, depth);
            while (found == none && fits(t, p, end)) found = match(++t, end + 1, captures, depth);
            return found;
        }
        std::size_t least = how == '+' ? 1 : 0, most = how == '?' ? 1 : none, count = 0;
        while (count < most && fits(t + count, p, end)) ++count;
        for (++count; count-- > least;)
            if (auto found = match(t + count, end + 1, captures, depth); found != none)
                return found;
        return none;
    }

    std::size_t capture(std::size_t t, std::size_t p, std::size_t captures, int depth) {
        if (pattern(p) == '(') {
            if (captures == captures_.size()) return none;
            captures_[captures] = {t, none, pattern(p + 1) == ')'};
            return match(t, p + 1, captures + 1, depth);
        }
        for (std::size_t i = captures; i-- > 0;) {
            if (captures_[i].end != none) continue;
            captures_[i].end = t;
            std::size_t found = match(t, p + 1, captures, depth);
            captures_[i].end = none;
            return found;
        }
        return none;
    }

    std::size_t skip_captured(std::size_t t, const Capture& captured) {
        if (captured.end == none || captured.is_position) return none;
        std::string_view same = text_.substr(captured.begin, captured.end - captured.begin);
        steps_ += same.size() / 32;
        return text_.substr(t).starts_with(same) ? t + same.size() : none;
    }

    std::size_t skip_balanced(std::size_t t, int opens, int closes) {
        if (text(t) != opens) return none;
        for (std::size_t open = 1; ++t < text_.size(); ++steps_) {
            if (text(t) == closes && --open == 0) return t + 1;
            if (text(t) != closes && text(t) == opens) ++open;
        }
        return none;
    }

    /// An item stands for one character: a, ., %a or [set].
    std::size_t end_of_item(std::size_t p) {
        if (pattern(p) != '[') return p + (pattern(p) == '%' ? 2 : 1);
        std::size_t end = p + (pattern(p + 1) == '^' ? 2 : 1);
        do {
            end += pattern(end) == '%' ? 2U : 1U;
        } while (pattern(end) != ']' && pattern(end) != 0);
        steps_ += (end - p) / 4;
        return end + 1;
    }

    bool fits(std::size_t t, std::size_t p, std::size_t end) {
        steps_ += 1 + (end - p) / 4;
        return steps_ <= limit_ && t < text_.size() && admits(p, end, text(t));
    }

    bool admits(std::size_t p, std::size_t end, int c) const {
        if (pattern(p) == '%') return is_of_class(pattern(p + 1), c);
        if (pattern(p) != '[') return pattern(p) == '.' || pattern(p) == c;
        bool inverted = pattern(p + 1) == '^', found = false;
        for (p += inverted ? 2 : 1; p + 1 < end && !found; ++p) {
            if (pattern(p) == '%') {
                found = is_of_class(pattern(++p), c);
                continue;
            }
            int low = pattern(p);
            if (pattern(p + 1) == '-' && p + 3 < end) p += 2;
            found = low <= c && c <= pattern(p);
        }
        return found != inverted;
    }

    static bool is_of_class(int name, int c) {
        static constexpr int (*tests[])(int) = {
            ::isalpha, ::iscntrl, ::isdigit, ::islower,  ::ispunct,
            ::isspace, ::isupper, ::isalnum, ::isxdigit, [](int of) { return of == 0 ? 1 : 0; }};
        auto which = std::string_view("acdlpsuwxz").find(static_cast<char>(std::tolower(name)));
        return which == none ? name == c : (tests[which](c) != 0) == (std::islower(name) != 0);
    }

    std::string_view text_, pattern_;
    std::uint64_t limit_, steps_ = 0;
    std::array<Capture, 32> captures_ = {};
};

}  // namespace kv

#endif  // KV_LUA_PATTERNS_HPP
