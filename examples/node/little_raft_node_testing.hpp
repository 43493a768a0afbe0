// Tests a Node's machine: alone, in simulated clusters with faults, and against the record of an
// earlier release.
//
//     auto check = little_raft::testing::check_node<Stock>([](little_raft::testing::Random& random)
//     {
//         return Stock::Command{random.one_in(2) ? "apples" : "pears", int(random.below(9)) - 4};
//     });
//     CHECK_MESSAGE(check.passed, check.text);
//
// The guide is examples/guide/node_testing.md. It needs what the node needs.
//
// SPDX-License-Identifier: MIT
#ifndef LITTLE_RAFT_NODE_TESTING_HPP
#define LITTLE_RAFT_NODE_TESTING_HPP

#include "little_raft/node/util/requirements.hpp"
// The other includes must follow that check.
#include "little_raft/node/testing/checks.hpp"
#include "little_raft/node/testing/subject/typed_subject.hpp"

namespace little_raft::testing {

/// M is as for Node<M>. The generator takes a Random& and returns a command, or is an
/// rc::Gen<M::Command>. It may take the version in force as a second argument, a std::uint64_t.
/// To choose ids that exist, it may take a `const M&` as its last argument. A function that takes
/// only a `const M&` may return an rc::Gen. LITTLE_RAFT_SEED and LITTLE_RAFT_SCHEDULES override the
/// settings.
///
/// Spell out the type of the generator's state parameter instead of using `auto`. The check goes
/// through all versions of M. It compares answers, the fields of a plain struct, and an adapter's
/// data, which for SQLite includes the names in the schema. It warns of a command or timer that
/// never changes the state, which a counter of requests would hide, and fails if none does.
template <class M, class Generator>
NodeCheck check_node(Generator generator, const NodeCheckSettings& settings = {}) {
    using namespace node::detail::simulation;
    return search(make_subject<M>(std::move(generator), [] { return std::make_shared<M>(); }),
                  settings);
}

/// Each replica begins with a copy of `initial`.
template <class M, class Generator>
NodeCheck check_node(Generator generator, const NodeCheckSettings& settings, const M& initial) {
    using namespace node::detail::simulation;
    return search(
        make_subject<M>(std::move(generator), [&initial] { return std::make_shared<M>(initial); }),
        settings);
}

/// Writes commands, their answers and snapshots to a file, for check_node_upgrade in later
/// releases. The generator is as for check_node. It fails rather than change an existing file. If
/// it prints a warning, improve the generator and record a new file.
template <class M, class Generator>
[[nodiscard]] NodeCheck record_node(Generator generator, const std::filesystem::path& file,
                                    const NodeRecordSettings& settings = {}) {
    using namespace node::detail::simulation;
    return write_record(
        make_subject<M, EncodedExactly>(std::move(generator), [] { return std::make_shared<M>(); }),
        file, settings);
}

/// Each machine begins as a copy of `initial`.
template <class M, class Generator>
[[nodiscard]] NodeCheck record_node(Generator generator, const std::filesystem::path& file,
                                    const NodeRecordSettings& settings, const M& initial) {
    using namespace node::detail::simulation;
    return write_record(
        make_subject<M, EncodedExactly>(std::move(generator),
                                        [&initial] { return std::make_shared<M>(initial); }),
        file, settings);
}

/// Whether M treats the commands and snapshots in an earlier release's record as that release did,
/// and migrates them to its own version alike from the log and from a snapshot.
///
/// Give each type with save, encode or a NodeCodec an operator==, or the check has to guess whether
/// the order of saved items matters. Without `compare_answers`, an on-disk machine needs an adapter
/// or an operator==. The check never runs the earlier release, so it cannot tell whether that reads
/// M's snapshots. Only check_node finds a migration that reads a clock in whole seconds.
template <class M>
[[nodiscard]] NodeCheck check_node_upgrade(const std::filesystem::path& file,
                                           const NodeUpgradeCheckSettings& settings = {}) {
    using namespace node::detail::simulation;
    return check_record(subject_of<M, EncodedExactly>([] { return std::make_shared<M>(); }), file,
                        settings);
}

/// Each machine begins as a copy of `initial`.
template <class M>
[[nodiscard]] NodeCheck check_node_upgrade(const std::filesystem::path& file,
                                           const NodeUpgradeCheckSettings& settings,
                                           const M& initial) {
    using namespace node::detail::simulation;
    return check_record(
        subject_of<M, EncodedExactly>([&initial] { return std::make_shared<M>(initial); }), file,
        settings);
}

}  // namespace little_raft::testing

#endif  // LITTLE_RAFT_NODE_TESTING_HPP
