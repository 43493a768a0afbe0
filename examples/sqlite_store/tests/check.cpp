// The store and its connection, without processes.
#include <doctest/doctest.h>

#include "../../../tests/stores/check_store.hpp"
#include "../store.hpp"

using namespace std::literals;

TEST_CASE("check_node") { store_tests::check_with_random_commands<Store>(); }

TEST_CASE("NULL and a missing row are no value, and an empty string is a value") {
    const Database database(":memory:");
    CHECK(!database.run("SELECT NULL").has_value());
    CHECK(!database.run("SELECT 1 WHERE 0").has_value());
    CHECK(database.run("SELECT ?", {""}).value() == "");
    CHECK(database.run("SELECT ?", {"a\0b"s}).value() == "a\0b"s);
    CHECK(database.run("SELECT CAST(? AS INTEGER) + 1", {"41"}).value() == "42");
}

TEST_CASE("an error has SQLite's message") {
    CHECK_THROWS_WITH(Database(":memory:").run("SELECT x FROM t"), "SQLite: no such table: t");
    CHECK_THROWS_WITH(Database("/dev/null/store.db"), "SQLite: unable to open database file");
}
