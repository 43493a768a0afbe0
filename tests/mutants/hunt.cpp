// Built with a header that has a planted bug, and with -DSUBJECT=...: says in one line which law
// the swarm sees broken, and after how many schedules.
//   hunt FIRST END    runs the schedules from number FIRST to the one before END
// With -DSHRINK it also says in how many steps the shortest schedule found shows the bug.
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

#include "kit/kit_machines.hpp"
#include "testing/little_raft_testing/search/swarm.hpp"

using namespace little_raft::testing;
using namespace little_raft::testing::detail;

int main(int count, char** arguments) {
    if (count != 3) return 2;
    const std::uint64_t seed = Settings::from_environment().seed;
    const std::uint64_t first = std::strtoull(arguments[1], nullptr, 10);
    const std::uint64_t end = std::strtoull(arguments[2], nullptr, 10);
    for (std::uint64_t index = first; index < end; ++index) {
        Case drawn = draw_case(seed, index, SubjectTraits<SUBJECT>::members_change);
        Simulator<SUBJECT> simulator(drawn.configuration);
        if (simulator.run(drawn.schedule)) continue;
        const Failure& failure = *simulator.failure();
        std::printf("%s: %s|%" PRIu64 "|", text_of(failure.law).name, failure.detail.c_str(),
                    index + 1);
#ifdef SHRINK
        std::printf("%zu", Shrinker<SUBJECT>(drawn, failure.law).shrink().schedule.size());
#endif
        std::puts("");
        return 1;
    }
    return 0;
}
