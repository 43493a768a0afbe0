// check_handler takes a subject whose transitions come from rapidcheck.
//
// Labels: slow nightly_only long_with_sanitizers
#include <doctest/doctest.h>
#include <rapidcheck.h>

#include "../support/compiled/compiled.hpp"
#include "../testing/little_raft_testing/rapidcheck.hpp"
#include "handler_services.hpp"

namespace {

struct GeneratingTest : services::CounterTest {
    static rc::Gen<Machine::Transition> generator(std::uint64_t id) {
        return rc::gen::construct<Machine::Transition>(rc::gen::just(id), rc::gen::inRange(0, 3));
    }
    static bool may_retry(int amount) { return retries_writes || amount == 0; }
    static inline bool retries_writes = false;
};

}  // namespace

TEST_CASE("one subject serves rapidcheck and check_handler") {
    using namespace little_raft::testing;
    CHECK(check_machine<GeneratingTest>().passed);
    CHECK(check_handler<GeneratingTest>({.schedules = 20}).passed);
    GeneratingTest::retries_writes = true;
    const Check check = check_handler<GeneratingTest>({});
    CHECK_MESSAGE(check.text.find("applied twice") != std::string::npos, check.text);
}
