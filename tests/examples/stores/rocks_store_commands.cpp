// Commands that fail on NodeRocksDb: each fails alike on all replicas, and stops none of them.
#include <rocksdb/convenience.h>
#include <rocksdb/merge_operator.h>

#include "check_adapter.hpp"
#include "little_raft_node_rocksdb.hpp"
#include "rocks_seed.hpp"

using namespace little_raft;
using namespace store_tests;

namespace {

using testing::Random;

/// Only "merged" has a merge operator, "reversed" sorts backwards, and "unknown" does not exist.
const std::vector<std::string> family_names{"default", "merged", "reversed", "unknown"};

struct Operation {
    enum Kind { put, erase, erase_range, merge, parse_number } kind = put;
    std::string family, key, value;
};

struct Script {
    std::vector<Operation> operations;
    enum Style { plain, catches, throws_after_write } style = plain;
};

using Contents = std::map<std::pair<std::string, std::string>, std::string>;

struct Interpreter : NodeRocksDb {
    using Command = Script;
    Interpreter() : NodeRocksDb({.families = {"merged", "reversed"}, .configure_family = set_up}) {}
    static void set_up(const std::string& name, rocksdb::ColumnFamilyOptions& options) {
        if (name == "reversed") options.comparator = rocksdb::ReverseBytewiseComparator();
        if (name != "merged") return;
        node::detail::require_ok(rocksdb::MergeOperator::CreateFromString(
            rocksdb::ConfigOptions(), "stringappend", &options.merge_operator));
    }

    std::string apply(const Script& script, const NodeApplyContext& context) {
        try {
            write(context, [&](rocksdb::WriteBatch& batch) {
                for (const Operation& operation : script.operations) add(operation, batch);
            });
        } catch (const std::exception&) {
            if (script.style != Script::catches) throw;
            return "caught";
        }
        if (script.style == Script::throws_after_write) throw std::runtime_error("too late");
        return "done";
    }
    void add(const Operation& operation, rocksdb::WriteBatch& batch) const {
        const auto& [kind, name, key, value] = operation;
        rocksdb::ColumnFamilyHandle* target = family(name);
        if (kind == Operation::put) batch.Put(target, key, value);
        if (kind == Operation::erase) batch.Delete(target, key);
        if (kind == Operation::erase_range) batch.DeleteRange(target, key, value);
        if (kind == Operation::merge) batch.Merge(target, key, value);
        if (kind == Operation::parse_number) {
            get(key, target);
            scan(
                key, [](std::string_view, std::string_view) { return false; }, target);
            batch.Put(target, key, std::to_string(std::stoi(value)));
        }
    }

    Contents contents() const {
        Contents all;
        for (const char* name : {"default", "merged", "reversed"}) {
            const auto note = [&](std::string_view key, std::string_view value) {
                return all.emplace(std::pair(name, std::string(key)), value).second;
            };
            scan("", note, family(name));
        }
        return all;
    }
};

std::string draw_text(Random& random) {
    static const std::vector<std::string> texts{
        "",         std::string(1, '\0'),    "a",    "b",
        "7",        "99999999999999999999",  "\xff", "\xff\xff",
        "position", std::string(70'000, 'k')};
    return random.pick(texts);
}

Script draw_script(Random& random) {
    Script script{.operations = {}, .style = static_cast<Script::Style>(random.below(3))};
    for (std::uint64_t count = random.below(4); count > 0; --count)
        script.operations.push_back({static_cast<Operation::Kind>(random.below(5)),
                                     family_names[random.index(random.one_in(5) ? 4 : 3)],
                                     draw_text(random), draw_text(random)});
    return script;
}

/// Does to the model what the operation does to the database. Returns false if it fails.
bool predict(const Operation& operation, Contents& model) {
    const auto precedes = [&](const std::string& first, const std::string& second) {
        return operation.family == "reversed" ? second < first : first < second;
    };
    const std::pair place(operation.family, operation.key);
    if (operation.family == "unknown") return false;
    switch (operation.kind) {
        case Operation::put:
            model[place] = operation.value;
            return true;
        case Operation::erase:
            model.erase(place);
            return true;
        case Operation::erase_range:
            std::erase_if(model, [&](const auto& row) {
                const auto& [family, key] = row.first;
                return family == operation.family && !precedes(key, operation.key) &&
                       precedes(key, operation.value);
            });
            return !precedes(operation.value, operation.key);
        case Operation::merge:
            if (const auto [row, is_new] = model.emplace(place, operation.value); !is_new)
                row->second += "," + operation.value;
            return operation.family == "merged";
        case Operation::parse_number:
            model[place] = operation.value;
            return operation.value == "7";
    }
    return false;
}

std::string predict(const Script& script, Contents& model) {
    Contents changed = model;
    for (const Operation& operation : script.operations)
        if (!predict(operation, changed))
            return script.style == Script::catches ? "caught" : "threw";
    model = std::move(changed);
    return script.style == Script::throws_after_write ? "threw" : "done";
}

std::string outcome_of(Node<Interpreter>& replica, const Script& script) {
    try {
        return replica.submit(script).get();
    } catch (const NodeError& error) {
        return error.kind_name();
    }
}

}  // namespace

TEST_CASE("no command stops a replica on RocksDB, or makes it diverge") {
    const std::uint64_t seed = first_seed();
    CAPTURE(seed);
    Random random(seed);
    NodeTestCluster<Interpreter> cluster({.configure = be_patient});
    Contents model;
    for (int round = 0; round < 8; ++round) {
        const std::size_t absent = random.index(3);
        random.one_in(2) ? cluster.kill(absent) : cluster.stop(absent);
        for (int count = 0; count < 60; ++count) {
            if (count == 20) cluster.restart(absent);
            const Script script = draw_script(random);
            REQUIRE(outcome_of(cluster[cluster.leader()], script) == predict(script, model));
        }
        if (random.one_in(2)) cluster[random.index(3)].snapshot().get();
        for (std::size_t index = 0; index < 3; ++index)
            REQUIRE((cluster[index].read(&Interpreter::contents).get() == model));
    }
    CHECK(cluster[0].verify().get().all_agree());
}

TEST_CASE("a batch that RocksDB would refuse writes nothing, and is the command's fault") {
    Opened<Interpreter> machine;
    const auto write_with = [&](std::uint64_t number, const Operation& last) {
        machine.write(command_number(number), [&](rocksdb::WriteBatch& batch) {
            batch.PutLogData("a note");
            batch.SingleDelete(machine.family("merged"), "other");
            batch.PutEntity(machine.family("reversed"), "entity", {{"column", "1"}});
            machine.add(last, batch);
        });
    };
    using node::detail::CommandError;
    CHECK_THROWS_AS(write_with(1, {Operation::erase_range, "default", "b", "a"}), CommandError);
    CHECK_THROWS_AS(write_with(1, {Operation::erase_range, "reversed", "a", "b"}), CommandError);
    CHECK_THROWS_AS(write_with(1, {Operation::merge, "default", "a", "1"}), CommandError);
    CHECK(machine.contents().empty());
    write_with(1, {Operation::erase_range, "default", "a", "a"});
    machine.close();
    machine.open(machine.path);
    CHECK(machine.position() == "ab:1");
    CHECK(machine.contents().size() == 1);
}
