// Which differences between the states of two programs count: InitialValues and NewFields.
#include "little_raft/node/engine/state/new_fields.hpp"

#include "tests/node/fixtures/scripted_state.hpp"

namespace {

using namespace state_tests;

template <class T>
struct Holder {
    T value = {};
};
template <class First, class Second>
struct Both {
    First first = {};
    Second second = {};
};

struct Opaque {
    std::string encode() const { return text; }
    static std::optional<Opaque> decode(std::string_view bytes) {
        return Opaque{std::string(bytes)};
    }
    std::string text = {};
};

template <class T>
DescribedType type_with(const T& initial) {
    return ShapeBuilder::type_of(&initial);
}

template <class Earlier, class Own>
bool changes(const Earlier& earlier, const Own& own) {
    return InitialValues::find_change(type_with(Holder<Earlier>{earlier}),
                                      type_with(Holder<Own>{own}))
        .has_value();
}

/// Returns the new field that differs between `initial` and `state`, or an empty text.
template <class Earlier, class Own>
std::string changed_field(const Own& initial, const Own& state) {
    const DescribedType own = type_with(initial);
    const NewFields fields({.command = {}, .state = own.shape, .state_details = own.details},
                           {.state = ShapeBuilder::type_of<Earlier>()});
    const std::string bytes = to_bytes(state);
    StreamReader in(bytes);
    return fields.find_changed(in).value_or("");
}

}  // namespace

TEST_CASE("initial_values_are_compared_across_safe_changes_of_the_type") {
    using Short = Holder<int>;
    using Long = Both<long, int>;
    CHECK(!changes(10, 10L));
    CHECK(changes(10, 11L));
    CHECK(!changes(Short{1}, Long{1, 7}));
    CHECK(changes(Short{1}, Long{2, 7}));
    CHECK(!changes(Long{1, 7}, Short{1}));
    CHECK(changes(std::vector{Short{1}}, std::vector{Short{2}}));
    CHECK(!changes(std::vector{Short{1}}, std::vector{Long{1, 7}}));
    CHECK(changes(std::vector<Short>{}, std::vector{Long{1, 7}}));
    CHECK(!changes(std::set<int>{}, std::vector<int>{}));
    CHECK(!changes(std::variant<Short>{}, std::variant<Long, int>{}));
    CHECK(!changes(std::string("text"), Opaque{"text"}));
    // One struct with two defaults has no digest, but the member that holds both has.
    CHECK(changes(Both<Short, Short>{{1}, {2}}, Both<Short, Short>{{1}, {3}}));
    CHECK(!changes(Both<Short, Short>{{1}, {2}}, Both<Long, Long>{{1, 7}, {2, 7}}));
}

TEST_CASE("initial_value_of_another_type_passes_only_if_it_is_blank") {
    CHECK(!changes(0, 0U));
    CHECK(!changes(0, std::string()));
    CHECK(changes(10, 50U));
}

TEST_CASE("initial_values_of_stored_members_do_not_count") {
    using State = Holder<Both<int, int>>;
    const auto changes_beyond_first = [](const State& own) {
        return InitialValues::find_change(type_with(State{{1, 2}}), type_with(own),
                                          type_with(Holder<Holder<int>>{}))
            .has_value();
    };
    CHECK(!changes_beyond_first({{9, 2}}));
    CHECK(changes_beyond_first({{1, 9}}));
}

TEST_CASE("new_field_is_found_in_any_item") {
    using Items = Holder<std::map<int, Both<long, int>>>;
    using Earlier = Holder<std::map<int, Holder<short>>>;
    constexpr long wider = 1 << 20;
    CHECK(changed_field<Earlier>(Items{}, Items{{{1, {wider, 0}}, {2, {3, 0}}}}).empty());
    CHECK(contains(changed_field<Earlier>(Items{}, Items{{{1, {wider, 0}}, {2, {3, 1}}}}),
                   "the field second"));
}

TEST_CASE("new_field_without_a_known_default_is_ignored") {
    using Custom = Both<int, Both<int, Opaque>>;
    CHECK(changed_field<Holder<int>>(Custom{}, Custom{1, {}}).empty());

    using Optional = Both<int, std::optional<Opaque>>;
    CHECK(changed_field<Holder<int>>(Optional{}, Optional{1, {}}).empty());
    CHECK(!changed_field<Holder<int>>(Optional{}, Optional{1, Opaque{}}).empty());

    using Twice = Both<Both<int, int>, Both<int, int>>;
    const Twice ambiguous{{0, 1}, {0, 2}};
    CHECK(changed_field<Both<Holder<int>, Holder<int>>>(ambiguous, ambiguous).empty());
}

TEST_CASE("old_log_ends_at_the_first_entry_that_the_predecessor_would_not_apply") {
    const DescribedType wide = ShapeBuilder::type_of<unsigned>();
    const auto is_old = [&](const Proposal& entry, LogPosition at, bool had_timers = true) {
        const Predecessor earlier{.command = ShapeBuilder::type_of<std::uint8_t>(),
                                  .has_timers = had_timers,
                                  .log_end = {{3}, {10}}};
        return NewFields({wide.shape, {}, wide.details}, earlier).is_old(entry, at);
    };
    const auto keyed = [](unsigned last) {
        const Conditions conditions{.key = "key"};
        return Proposal{.command = StampedBatch{
                            scripted_batch({{to_bytes(1U)}, {to_bytes(last), conditions}})}};
    };
    const LogPosition end{{3}, {10}};
    CHECK(is_old(keyed(255), end));
    CHECK(!is_old(keyed(256), end));
    CHECK(!is_old(keyed(1), {{3}, {11}}));
    CHECK(!is_old(keyed(1), {{4}, {9}}));
    CHECK(!is_old({.command = RaiseNodeVersion{2}}, end));
    CHECK(is_old({.command = TimerTick{}}, end));
    CHECK(!is_old({.command = TimerTick{}}, end, /*had_timers=*/false));
}
