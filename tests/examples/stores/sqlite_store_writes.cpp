// Several writes in one command on NodeSqlite, which share a transaction.
#include "check_writes.hpp"
#include "sqlite_scripts.hpp"

using namespace little_raft;
using namespace store_tests;
using doctest::Contains;

namespace {

struct Shop : Driven<Scripts> {
    Shop() : Driven(NodeSqliteSettings{.schema = schema, .configure = use_foreign_keys}) {}
    static constexpr const char* schema =
        "CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1);"
        "CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE"
        "    DEFERRABLE INITIALLY DEFERRED);"
        "INSERT INTO orders VALUES (1); CREATE TABLE audit (count);"
        "CREATE TRIGGER audited AFTER UPDATE ON users BEGIN"
        "    INSERT INTO audit VALUES (changes()); END";
    static void use_foreign_keys(Sql& sql) { sql.run("PRAGMA foreign_keys = ON"); }

    void change(Context context, const std::string& script) {
        write(context, [&](Sql& sql) { sql.run_script(script); });
    }
    int run_raw(const char* script) const {
        return sqlite3_exec(db().handle(), script, nullptr, nullptr, nullptr);
    }
    std::string users() const { return value("SELECT group_concat(id) FROM users"); }
    std::string orders() const { return value("SELECT group_concat(user) FROM orders"); }
};

}  // namespace

TEST_CASE("a deferred foreign key fails in the write that has broken it") {
    Shop shop;
    CHECK(shop.submit([&](Context context) {
        CHECK_THROWS_AS(shop.change(context, "INSERT INTO orders VALUES (2)"),
                        NodeSqliteConstraint);
        shop.change(context, "INSERT INTO orders VALUES (2); INSERT INTO users VALUES (2)");
    }) == "done");
    const std::string answer = shop.submit([&](Context context) {
        shop.change(context, "INSERT INTO users VALUES (3)");
        CHECK_THROWS_AS(shop.change(context, "INSERT INTO orders VALUES (4)"),
                        NodeSqliteConstraint);
    });
    CHECK(mentions(answer, "FOREIGN KEY"));
    CHECK(shop.users() + " " + shop.orders() == "1,2 1,2");
}

TEST_CASE("foreign keys can be turned off and on between writes") {
    Shop shop;
    CHECK(shop.migrate([&](Context context) {
        shop.change(context, "INSERT INTO users VALUES (2); INSERT INTO orders VALUES (2)");
        shop.value("PRAGMA foreign_keys = OFF");
        shop.change(context,
                    "CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next VALUES (1), (2);"
                    "DROP TABLE users; ALTER TABLE next RENAME TO users");
        CHECK(shop.run_raw("PRAGMA foreign_keys = ON") == SQLITE_OK);
        shop.change(context, "DELETE FROM users WHERE id = 2");
    }) == "done");
    CHECK(shop.orders() == "1");
    const std::string answer = shop.submit([&](Context context) {
        shop.change(context, "");
        shop.change(context, "PRAGMA foreign_keys = OFF");
    });
    CHECK(mentions(answer, "inside a transaction"));
}

TEST_CASE("the open transaction lets no statement change the database after a write") {
    Shop shop;
    CHECK(shop.submit([&](Context context) {
        shop.change(context, "SAVEPOINT s; INSERT INTO users VALUES (2)");
        for (const char* statement : {"DELETE FROM users", "DROP TABLE audit", "ROLLBACK TO s"})
            CHECK_THROWS_WITH(shop.value(statement), Contains("write()"));
        CHECK_THROWS_WITH(shop.value("VACUUM"), Contains("before the first write"));
    }) == "done");
    shop.restart();
    CHECK(shop.users() + shop.position() == "1,2ab:1");
}

TEST_CASE("a command that spoils its transaction after a write fails as a whole") {
    Shop shop;
    const auto after_write = [&](const std::function<void()>& spoil) {
        return shop.submit([&](Context context) {
            shop.change(context, "INSERT INTO users VALUES (2)");
            spoil();
        });
    };
    CHECK(mentions(after_write([&] { shop.value("ROLLBACK"); }), "rolled back"));
    CHECK(mentions(after_write([&] { CHECK_THROWS(shop.value("COMMIT")); }), "rolled back"));
    CHECK(mentions(after_write([&] { shop.run_raw("INSERT INTO orders VALUES (9)"); }), "FOREIGN"));
    CHECK_THROWS_WITH(after_write([&] { shop.run_raw("DELETE FROM raft"); }), Contains("raft"));
    shop.restart();
    CHECK(shop.users() + shop.position() == "1ab:3");
}

TEST_CASE("changes() in a trigger depends on no earlier command or write") {
    Shop shop;
    shop.submit(
        [&](Context context) { shop.change(context, "INSERT INTO users VALUES (2), (3)"); });
    SUBCASE("in the same process") {}
    SUBCASE("after a restart") { shop.restart(); }
    shop.submit([&](Context context) {
        for (int writes = 0; writes < 2; ++writes) shop.change(context, "UPDATE users SET id = id");
    });
    CHECK(shop.value("SELECT group_concat(count, '') FROM audit") == "000000");
}
