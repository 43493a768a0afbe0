// How reports print users' values. No type may cause a compile error.
//
// Labels: long_with_sanitizers
#include "../testing/little_raft_testing/values/printed.hpp"

#include <doctest/doctest.h>

#include <any>
#include <array>
#include <memory>
#include <mutex>

using little_raft::testing::detail::held_alternative;
using little_raft::testing::detail::printed;

namespace {

struct Point {
    int x, y;
};
struct Empty {};
namespace other {
struct Point {};
}  // namespace other

struct Money {
    explicit Money(int amount) : cents(amount) {}
    friend std::ostream& operator<<(std::ostream& out, Money money) {
        return out << money.cents << 'c';
    }
    int cents;
};
template <class T>
struct Tagged {
    friend std::ostream& operator<<(std::ostream& out, const Tagged& tagged) {
        return out << tagged.value;
    }
    T value;
};

struct Name {
    template <class Text>
    Name(Text&& text) : held(text.c_str()) {}  // NOLINT(bugprone-forwarding-reference-overload)
    std::string held;
};

/// As a JSON number, it is a range that contains itself.
struct Scalar {
    const Scalar* begin() const { return this; }
    const Scalar* end() const { return this + 1; }
};

struct Period {
    int begin() const { return 1; }
    int end() const { return 2; }
};

namespace serialized {
struct Key {
    int value;
};
template <class Writer>
Writer& operator<<(Writer& writer, const Key& key) {
    return writer.write_int(key.value);
}
}  // namespace serialized

namespace any_type {
struct Price {
    int cents;
};
template <class T>
struct Wrapped {
    T value;
};
template <class T>
auto& operator<<(std::ostream& out, const T& value) {
    return value.print(out);
}
}  // namespace any_type

struct Tree {
    std::string name;
    std::vector<Tree> children;
};

}  // namespace

TEST_CASE("plain structs print their members") {
    struct Mixed {
        Point point;
        std::optional<Point> maybe;
        std::array<bool, 2> flags;
        Empty empty;
    };
    CHECK(printed(Mixed{{1, 2}, Point{3, 4}, {true, false}, {}}) == "{{1, 2}, {3, 4}, {1, 0}, {}}");
    // Only some standard libraries print the unit.
    CHECK(printed(little_raft::Time(little_raft::Duration(75))).starts_with("75"));
    CHECK(printed(Tree{"a", {{"b", {}}}}) == R"({"a", {{"b", {}}}})");
    struct Bits {
        unsigned low : 3, high : 5;
    };
    CHECK(printed(Bits{1, 2}) == "{1, 2}");
}

TEST_CASE("members need neither a default constructor nor an operator<< that compiles") {
    struct Payment {
        int id;
        std::variant<Point, Empty> command;
        Money fee;
        Tagged<Point> place;
    };
    const Payment payment{1, Empty{}, Money(2), {{3, 4}}};
    CHECK(printed(payment) == "{1, Empty {}, 2c, {{3, 4}}}");
    CHECK(held_alternative(payment).index == 1);
    struct WithArray {
        int id = 0;
        Money fees[2] = {Money(1), Money(2)};
    };
    CHECK(printed(WithArray{}) == "?");
    CHECK(printed(std::vector{"chosen"}) == R"({"chosen"})");
}

TEST_CASE("members that only look printable are taken apart") {
    enum Kind : unsigned char { put };
    struct Odd {
        Period period;
        serialized::Key key;
        any_type::Price price;
        any_type::Wrapped<Point> place;
        std::tuple<> nothing;
        Kind kind;
    };
    CHECK(printed(Odd{{}, {1}, {2}, {{3, 4}}, {}, put}) == "{{}, {1}, {2}, {{3, 4}}, ?, 0}");
}

TEST_CASE("variants name their alternative, or count from 1") {
    using Named = std::variant<Point, Empty, std::string, int>;
    CHECK(printed(std::vector<Named>{Point{1, 2}, Empty{}, "a", 5}) ==
          R"({Point {1, 2}, Empty {}, alternative 3 "a", int 5})");
    CHECK(printed(std::variant<Point, other::Point>(other::Point{})) == "alternative 2 {}");

    struct Derived : Named {};
    CHECK(printed(Derived{Empty{}}) == "Empty {}");
    CHECK(held_alternative(Derived{Empty{}}).index == 1);
    CHECK(held_alternative(Point{}).names() == std::vector<std::string>{"Point"});
}

TEST_CASE("awkward structs and members are question marks") {
    struct WithBase : Point {
        int z;
    };
    struct WithEmptyBase : Empty {
        int z;
    };
    struct WithArray {
        int id, items[3];
    };
    struct WithUnion {
        int id;
        union {
            int number;
            float fraction;
        };
    };
    struct WithReference {
        int id;
        int& target;
    };
    int target = 0;
    CHECK(printed(std::tuple(WithBase{}, WithEmptyBase{}, WithArray{}, WithUnion{},
                             WithReference{1, target})) == "(?, ?, ?, ?, ?)");

    struct WithPointers {
        const char* text;
        std::shared_ptr<int> shared;
        std::unique_ptr<int> unique;
        char letter[1];
    };
    CHECK(printed(WithPointers{}) == "{?, ?, ?, ?}");

    struct Place : Tagged<Point> {};
    struct WithOddMembers {
        Scalar scalar;
        Place place;
    };
    CHECK(printed(WithOddMembers{}) == "{?, ?}");

    // Compilers differ in whether they can take these structs apart.
    struct WithAny {
        int id;
        std::any anything;
    };
    struct WithMutex {
        int id;
        std::mutex mutex;
    };
    for (const std::string& text : {printed(WithAny{}), printed(WithMutex{})})
        CHECK((text == "?" || text == "{0, ?}"));
    struct WithName {
        int id;
        std::optional<Name> name;
    };
    CHECK(printed(WithName{}) == "?");
}
