// Written against little_raft 0.2.0 and its test kit. A subject's own helpers may have names that
// the kit uses later:
// - beside a helper `state`, the machine's operator== compares the states, and no report prints it;
// - beside a member `generator`, rc::Arbitrary makes the transitions.
#include <cstdint>
#include <filesystem>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "holds.hpp"
#include "little_raft_testing.hpp"
#include "rapidcheck.hpp"

namespace lr = little_raft;
namespace kit = little_raft::testing;

bool forgets_count = false;

struct Add {
    std::uint64_t id = 0;
    int amount = 0;
    std::uint64_t get_id() const { return id; }
};

template <>
struct rc::Arbitrary<Add> {
    static Gen<Add> arbitrary() {
        return gen::construct<Add>(gen::arbitrary<std::uint64_t>(), gen::inRange(0, 9));
    }
};

struct Tally {
    using Transition = Add;
    using SnapshotData = std::pair<int, int>;

    void apply_transition(const Add& add) {
        sum += add.amount;
        ++count;
    }
    std::vector<Add> get_pending_transitions() { return {}; }
    void register_transition_state(std::uint64_t, lr::TransitionState) {}
    SnapshotData create_snapshot(lr::Index index, lr::Term term) {
        saved = {{term, index}, {sum, count}};
        return saved->data;
    }
    std::optional<lr::Snapshot<SnapshotData>> get_snapshot() { return saved; }
    void set_snapshot(const lr::Snapshot<SnapshotData>& snapshot) {
        saved = snapshot;
        sum = snapshot.data.first;
        if (!forgets_count) count = snapshot.data.second;
    }
    bool operator==(const Tally& other) const { return sum == other.sum && count == other.count; }

    int sum = 0;
    int count = 0;
    std::optional<lr::Snapshot<SnapshotData>> saved;
};

struct TallyTest : kit::Subject<Tally> {
    static inline std::mt19937 generator{1};
    static std::string state(const Tally& tally) {
        return "the sum is " + std::to_string(tally.sum);
    }
};

int main() {
    kit::Settings settings;
    settings.schedules = 20;
    settings.shrinks = false;
    settings.timeline_directory = std::filesystem::temp_directory_path().string();
    HOLDS(kit::check<TallyTest>(settings).passed);

    forgets_count = true;
    const kit::Result result = kit::check<TallyTest>(settings);
    HOLDS(!result.passed);
    HOLDS(result.text.find("the sum is") == std::string::npos);
    std::filesystem::remove(result.timeline);
}
