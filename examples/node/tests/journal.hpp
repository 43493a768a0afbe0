// The smallest on-disk machine.
#pragma once

#include <fstream>

#include "nodes.hpp"

namespace node_tests {

namespace fs = std::filesystem;

/// Its database is a file with a line for each command: the position, and the word.
struct Journal {
    using NodeState = NodeStateOnDisk;
    using Command = std::string;

    void open(const fs::path& directory) {
        path = directory / "journal";
        last = words = {};
        std::ifstream in(path);
        for (std::string at, word; in >> at >> word; last = at) words += word;
        std::ofstream(path, std::ios::app).flush();
    }
    std::string position() const { return last; }
    std::string apply(const Command& word, const NodeApplyContext& context) {
        if (word == fails_at) throw std::runtime_error("database is locked");
        ++*applied;
        last = context.position();
        std::ofstream(path, std::ios::app) << last << ' ' << word << '\n';
        return words += word;
    }
    void checkpoint(const fs::path& directory) const {
        fs::create_directory(directory);
        fs::copy(path, directory);
    }
    void close() {}

    std::shared_ptr<std::atomic<int>> applied = std::make_shared<std::atomic<int>>();
    std::string fails_at = {};
    fs::path path = {};
    std::string last = {}, words = {};
};

}  // namespace node_tests
