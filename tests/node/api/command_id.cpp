// The names of commands, timers and upgrades, as an operator gives them to --skip.
#include "little_raft/node/api/command_id.hpp"

#include <doctest/doctest.h>

using little_raft::node::detail::CommandId;

TEST_CASE("command_id_reads_what_it_writes") {
    const std::pair<std::string, CommandId> rows[] = {{"3.17.1", {3, 17, 1}},
                                                      {"timer.42", CommandId::of_timer(42)},
                                                      {"upgrade.42", CommandId::of_upgrade(42)}};
    for (const auto& row : rows) {
        CHECK((CommandId::parse(row.first) == row.second));
        CHECK(row.second.text() == row.first);
        CHECK(row.second.is_timer() == row.first.starts_with("timer"));
        CHECK(row.second.is_upgrade() == row.first.starts_with("upgrade"));
    }
    for (const char* text : {"", "1", "1.1", "0.1.1", "1.0.1", "1.1.0", "1..1", "1.1.1.1", "timer.",
                             "timer.0", "timer.1.1", "upgrade.0", "upgrade.x"})
        CHECK_MESSAGE(!CommandId::parse(text), text);
}
