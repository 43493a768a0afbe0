// NodeSqlite refuses the time zone through a callback that belongs to the whole process. It must
// disturb no other connection or library.
#include <dlfcn.h>

#include "check_writes.hpp"
#include "sqlite_scripts.hpp"
#include "tests/support/paths.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

constexpr const char* local_date = "SELECT date('now', 'localtime')";

struct Store : Driven<Scripts> {
    Store() : Driven(NodeSqliteSettings{}) {}
    bool refuses_time_zone() {
        return mentions(submit([&](Context) { value(local_date); }), "time zone");
    }
};

bool others_have_time_zone() { return Sql(":memory:").value(local_date).has_value(); }

/// Loads the library, and opens its database.
class Plugin {
 public:
    Plugin() {
        REQUIRE(library_);
        find<void(const char*)>("plugin_open")(directory_.path.c_str());
    }
    bool refuses_time_zone() const { return find<bool()>("plugin_refuses_time_zone")(); }

    static bool is_loaded() { return load(RTLD_NOLOAD) != nullptr; }

 private:
    using Library = std::unique_ptr<void, int (*)(void*)>;

    static Library load(int flags) {
        return {dlopen(test_paths::in_build("sqlite_plugin.so").c_str(), RTLD_NOW | flags),
                dlclose};
    }
    template <class Function>
    Function* find(const char* name) const {
        return reinterpret_cast<Function*>(dlsym(library_.get(), name));
    }

    Scratch directory_;
    Library library_ = load(0);
};

}  // namespace

TEST_CASE("a command's refusal of the time zone reaches only the adapter's connection") {
    Store store;
    CHECK(store.submit([&](Context context) {
        CHECK(others_have_time_zone());
        store.write(context, [](Sql& sql) {
            CHECK(others_have_time_zone());
            CHECK(sqlite3_exec(sql.handle(), local_date, nullptr, nullptr, nullptr) != SQLITE_OK);
        });
        std::thread([] { CHECK(others_have_time_zone()); }).join();
    }) == "done");
}

TEST_CASE("two libraries refuse the time zone, whichever is loaded or unloaded first") {
    std::optional<Plugin> plugin;
    std::optional<Store> store;
    SUBCASE("the plug-in comes first") {
        plugin.emplace();
        store.emplace();
    }
    SUBCASE("the plug-in comes last") {
        store.emplace();
        plugin.emplace();
    }
    CHECK((store->refuses_time_zone() && plugin->refuses_time_zone()));
    plugin.reset();
    REQUIRE(!Plugin::is_loaded());
    CHECK((store->refuses_time_zone() && others_have_time_zone()));
    plugin.emplace();
    store.reset();
    CHECK((plugin->refuses_time_zone() && others_have_time_zone()));
    plugin.reset();
    CHECK(others_have_time_zone());
}

TEST_CASE("a replica stops rather than store a local time if other code has taken the callback") {
    Store store;
    sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, 0);
    CHECK_THROWS_AS(store.submit([&](Context context) {
        store.run(context.number, std::string("CREATE TABLE dates AS ") + local_date);
    }),
                    ReplicaFault);
    store.restart();
    CHECK(store.position() == "");
    CHECK(store.refuses_time_zone());
}
