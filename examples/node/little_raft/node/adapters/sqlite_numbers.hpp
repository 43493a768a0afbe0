// Conversions between SQLite's numbers and those of C++, where the ranges differ.
#ifndef LITTLE_RAFT_NODE_SQLITE_NUMBERS_HPP
#define LITTLE_RAFT_NODE_SQLITE_NUMBERS_HPP

#include <cmath>
#include <cstdint>
#include <limits>
#include <type_traits>

#include "sqlite_errors.hpp"

namespace little_raft {

/// An unsigned 64-bit parameter that is a quantity. SQLite's integers are signed, so a value above
/// INT64_MAX is a NodeSqliteConstraint.
struct NodeSqliteChecked {
    std::uint64_t value;  ///< The quantity.
};

/// An unsigned 64-bit parameter that is a hash or an id. SQL sees a value above INT64_MAX as a
/// negative number, and reading it as a std::uint64_t restores it.
struct NodeSqliteBits {
    std::uint64_t value;  ///< The bits.
};

namespace node::detail {

template <class T>
using IntegerOf = typename std::conditional_t<std::is_enum_v<T>, std::underlying_type<T>,
                                              std::type_identity<T>>::type;

template <class T>
sqlite3_int64 to_sqlite_integer(T value) {
    static_assert(std::numeric_limits<IntegerOf<T>>::digits < 64,
                  "little_raft: SQLite would take a large unsigned 64-bit parameter for a negative "
                  "number; pass NodeSqliteChecked{value} for a quantity, or NodeSqliteBits{value} "
                  "for a hash or an id");
    return static_cast<sqlite3_int64>(value);
}
inline sqlite3_int64 to_sqlite_integer(NodeSqliteBits bits) {
    return static_cast<sqlite3_int64>(bits.value);
}
inline sqlite3_int64 to_sqlite_integer(NodeSqliteChecked checked) {
    if (checked.value > INT64_MAX)
        throw NodeSqliteConstraint("the parameter " + std::to_string(checked.value) +
                                   " is too large for SQLite's integers");
    return static_cast<sqlite3_int64>(checked.value);
}

template <class T>
concept IsSqliteInteger = std::is_integral_v<T> || std::is_enum_v<T> ||
    std::is_same_v<T, NodeSqliteChecked> || std::is_same_v<T, NodeSqliteBits>;

/// Whether a column is within the range of T. A std::uint64_t takes the bits of any integer.
template <class T>
bool column_fits(sqlite3_stmt* statement, int column) {
    if constexpr (std::is_floating_point_v<T>) {
        const double number = sqlite3_column_double(statement, column);
        return std::isinf(number) ||
               std::abs(number) <= double{std::numeric_limits<float>::max()} ||
               sizeof(T) >= sizeof(double);
    } else if constexpr (std::is_same_v<T, bool>) {
        return true;
    } else {
        // SQLite clamps a real number or a text, such as a sum that has overflowed.
        constexpr double limit = 0x1p63;
        const int type = sqlite3_column_type(statement, column);
        const double number = sqlite3_column_double(statement, column);
        if (std::abs(number) > limit || (type == SQLITE_FLOAT && std::abs(number) >= limit))
            return false;
        const sqlite3_int64 integer = sqlite3_column_int64(statement, column);
        return static_cast<sqlite3_int64>(static_cast<IntegerOf<T>>(integer)) == integer;
    }
}

}  // namespace node::detail
}  // namespace little_raft

#endif  // LITTLE_RAFT_NODE_SQLITE_NUMBERS_HPP
