// An example store whose commands write several times, with a read before each write.
#pragma once

#include <thread>

#include "examples/sqlite_store/terminal.hpp"

/// It appends letter by letter, so a command that is half applied leaves a part of a word.
template <class Store>
struct SplitStore : Store {
    using Command = Store::Command;

    std::size_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        if (command.kind != Command::append) return Store::apply(command, context);
        std::size_t length = 0;
        for (const char letter : command.value) {
            length = Store::apply({Command::append, command.key, {letter}}, context);
            // So that many kills fall between two writes.
            std::this_thread::sleep_for(std::chrono::microseconds(300));
        }
        return length;
    }
};
