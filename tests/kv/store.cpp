// The store by itself: it can give back an earlier state, whatever has happened since.
#include "examples/kv/store/store.hpp"

#include <doctest/doctest.h>

#include <random>

#include "processes.hpp"

namespace kv_tests {
namespace {

std::set<std::string> contents(const kv::Store& store) {
    std::set<std::string> all{std::to_string(store.used_bytes())};
    store.scan(0, SIZE_MAX, [&](std::string_view key) {
        const auto& [text, expires] = *store.find(key);
        all.insert(std::string(key) + "=" + std::string(kv::Store::view(text)) + "@" +
                   std::to_string(expires));
    });
    return all;
}

void change(kv::Store& store, std::mt19937_64& random, int times) {
    for (int i = 0; i < times; ++i) {
        auto key = [&] { return std::to_string(random() % 500); };
        store.set(key(), "set", 0);
        store.append(key(), "+");
        store.overwrite(key(), 4, std::to_string(i));
        store.set_expiry(key(), store.time() + 50);
        store.erase(key());
        store.advance(store.time() + 1);
        if (random() % 300 == 0) store.clear();
    }
}

}  // namespace

TEST_CASE("store_copies") {
    std::mt19937_64 random(settings.seed);
    kv::Store store, loaded;
    for (int round = 0; round < 40; ++round) {
        auto at_first = contents(store);
        auto first = store.begin_copy();
        change(store, random, 50);
        auto at_second = contents(store);
        auto second = store.begin_copy();
        for (int slot = 0; !first->is_whole(); ++slot) {
            first->advance();
            if (slot % 30 == 0) change(store, random, 1);
            if (slot == 2'000 && round % 5 == 0) REQUIRE(store.load(loaded.save()));
        }
        REQUIRE(loaded.load(first->finish()));
        CHECK(contents(loaded) == at_first);
        REQUIRE(loaded.load(second->finish()));
        CHECK(contents(loaded) == at_second);
    }
}

TEST_CASE("store_undo") {
    std::mt19937_64 random(settings.seed);
    kv::Store store;
    for (int round = 0; round < 40; ++round) {
        change(store, random, 100);
        auto before = contents(store);
        // A copy that is under way shares the keys that the batch clears.
        const auto copy = round % 2 == 0 ? store.begin_copy() : nullptr;
        store.begin_batch(kv::latest_version);
        change(store, random, 200);
        store.undo_batch();
        CHECK(contents(store) == before);
        if (!copy) continue;
        change(store, random, 10);
        kv::Store loaded;
        REQUIRE(loaded.load(copy->finish()));
        CHECK(contents(loaded) == before);
    }
}

TEST_CASE("store_shrinks") {
    // Keys of few slots, so that each of those grows large.
    std::vector<std::string> keys;
    for (int i = 0; keys.size() < 1'000; ++i)
        if (kv::crc16(std::to_string(i)) % 4096 < 32) keys.push_back(std::to_string(i));
    kv::Store store, loaded;
    for (const std::string& key : keys) store.set(key, "value", 0);
    const auto before = contents(store);
    const auto copy = store.begin_copy();

    // Most keys go while a scan and a copy are under way.
    std::set<std::string> stay, seen;
    std::size_t cursor = 0;
    auto scan_on = [&](std::size_t count) {
        cursor = store.scan(cursor, count, [&](std::string_view key) { seen.emplace(key); });
    };
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (i % 100 != 0) {
            store.erase(keys[i]);
            continue;
        }
        stay.insert(keys[i]);
        scan_on(1);
        copy->advance();
    }
    scan_on(SIZE_MAX);
    CHECK(std::ranges::includes(seen, stay));
    CHECK(store.size() == stay.size());
    CHECK(store.bucket_count() <= 8 * stay.size() + 4 * 32);
    REQUIRE(loaded.load(copy->finish()));
    CHECK(contents(loaded) == before);
}

TEST_CASE("store_watches") {
    kv::Store store, loaded;
    std::uint64_t used = store.watch("used"), idle = store.watch("idle");
    auto watch_many = [](kv::Store& in, char name) {
        for (std::size_t i = 0; i < 50; ++i) in.watch(std::string(100'000 + i, name));
    };
    watch_many(store, 'a');
    store.watch("used");
    REQUIRE(loaded.load(store.save()));
    for (kv::Store* replica : {&store, &loaded}) {
        CHECK(replica->is_unchanged("idle", idle));
        watch_many(*replica, 'b');
        replica->watch("idle");
        CHECK(!replica->is_unchanged("idle", idle));
        CHECK(replica->is_unchanged("used", used));
    }
    CHECK((store.save() == loaded.save()));
}

}  // namespace kv_tests
