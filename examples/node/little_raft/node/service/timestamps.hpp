// Times as RFC 3339 writes them, such as 2027-01-31T12:00:00.5Z.
#ifndef LITTLE_RAFT_NODE_SERVICE_TIMESTAMPS_HPP
#define LITTLE_RAFT_NODE_SERVICE_TIMESTAMPS_HPP

#include <fmt/chrono.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>

namespace little_raft::node::detail::web {

/// It counts from 1970, and has a wider range than a time point in nanoseconds.
struct Timestamp {
    std::chrono::seconds seconds = {};
    std::chrono::nanoseconds fraction = {};  ///< From 0 to below a second.

    bool operator==(const Timestamp&) const = default;

    /// A time outside the years 0 to 9999, such as time_point::max(), gets the nearest second that
    /// has a text. Parts of a nanosecond are dropped.
    template <class Unit>
    static Timestamp of(Unit time) {
        using namespace std::chrono;
        static_assert(!treat_as_floating_point_v<typename Unit::rep>,
                      "little_raft: a time point in a response must have an integer count");
        Timestamp stamp{time < Unit::zero() ? first : last};
        if constexpr (counts_fractions<Unit>)
            stamp.fraction = duration_cast<nanoseconds>(time % 1s);
        if (abs(duration<double>(time)) < 2 * last)  // Otherwise the cast could overflow.
            stamp.seconds = duration_cast<std::chrono::seconds>(time);
        if (stamp.fraction < 0s) stamp = {stamp.seconds - 1s, stamp.fraction + 1s};
        stamp.seconds = std::clamp(stamp.seconds, first, last);
        return stamp;
    }

    /// The result is rounded down. It is empty beyond the range of the unit.
    template <class Unit>
    std::optional<Unit> as() const {
        using namespace std::chrono;
        // floor() would answer a rounding error by subtracting a whole unit.
        if constexpr (treat_as_floating_point_v<typename Unit::rep>)
            return Unit(seconds) + Unit(fraction);
        // Both parts get the same sign, so that no part is beyond the range if their sum is within.
        const auto carry = counts_fractions<Unit> && seconds < 0s && fraction > 0s ? 1s : 0s;
        const duration<double> rough = seconds + carry;
        if (rough < duration<double>(Unit::min()) || rough > duration<double>(Unit::max()))
            return std::nullopt;
        const auto whole = floor<Unit>(seconds + carry);
        const auto rest = floor<Unit>(fraction - carry);
        if (rest < Unit::zero() ? whole < Unit::min() - rest : whole > Unit::max() - rest)
            return std::nullopt;
        return whole + rest;
    }

    std::string text() const {
        const auto whole = static_cast<std::time_t>(seconds.count());
        std::string digits = fmt::format(".{:09}", fraction.count());
        while (digits.ends_with("000")) digits.resize(digits.size() - 3);
        return fmt::format("{:%FT%T}{}Z", fmt::gmtime(whole), digits == "." ? "" : digits);
    }

    /// A leap second counts as the following second, and parts of a nanosecond are dropped.
    static std::optional<Timestamp> parse(std::string_view text) {
        using namespace std::chrono;
        Scanner in{text};
        const year_month_day date{year(static_cast<int>(in.number("", 4, 9999))),
                                  month(in.number("-", 2, 12)), day(in.number("-", 2, 31))};
        if (!date.ok()) return std::nullopt;
        Timestamp time{sys_days(date).time_since_epoch() + in.hours_and_minutes("Tt ")};
        time.seconds += std::chrono::seconds(in.number(":", 2, 60));
        if (in.take(".")) time.fraction = in.fraction();
        if (in.take("-"))
            time.seconds += in.hours_and_minutes("");
        else if (!in.take("Zz"))
            time.seconds -= in.hours_and_minutes("+ ");  // A query turns a plus into a blank.
        if (in.has_failed || !in.rest.empty() || time.seconds < first || time.seconds > last)
            return std::nullopt;
        return time;
    }

 private:
    static constexpr std::chrono::seconds first{-62'167'219'200}, last{253'402'300'799};
    template <class Unit>
    static constexpr bool counts_fractions = Unit::period::den > 1;

    struct Scanner {
        std::optional<char> take(std::string_view one_of) {
            if (rest.find_first_of(one_of) != 0) return std::nullopt;
            const char taken = rest.front();
            rest.remove_prefix(1);
            return taken;
        }
        unsigned number(std::string_view separators, int length, unsigned max) {
            has_failed |= !separators.empty() && !take(separators);
            unsigned value = 0;
            for (; length > 0; --length) {
                const std::optional<char> digit = take(digits);
                value = 10 * value + static_cast<unsigned>(digit.value_or('0') - '0');
                has_failed |= !digit || value > max;
            }
            return value;
        }
        std::chrono::minutes hours_and_minutes(std::string_view separators) {
            const std::chrono::hours hours(number(separators, 2, 23));
            return hours + std::chrono::minutes(number(":", 2, 59));
        }
        std::chrono::nanoseconds fraction() {
            std::chrono::nanoseconds unit(100'000'000), sum = unit * number("", 1, 9);
            while (const std::optional<char> digit = take(digits))
                sum += (unit /= 10) * (*digit - '0');
            return sum;
        }

        static constexpr std::string_view digits = "0123456789";
        std::string_view rest;
        bool has_failed = false;
    };
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_TIMESTAMPS_HPP
