// What the fuzz targets share.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "little_raft/node/codec/codec.hpp"
#include "tests/kv/fuzz.hpp"

namespace fuzz {

using namespace little_raft;
using namespace little_raft::node;
using namespace little_raft::node::detail;
namespace internal = little_raft::node::detail;

using Seeds = std::vector<std::string>;

struct Target {
    Seeds (*seeds)();
    void (*run)(std::string_view input);
};

/// Whatever `parse` accepts, `write` writes in a form that is read as the same value.
void expect_round_trip(std::string_view input, const auto& parse, const auto& write) {
    const auto value = parse(input);
    if (!value) return;
    const std::string written = write(*value);
    const auto again = parse(written);
    EXPECT(again && write(*again) == written);
}

template <class T>
void expect_round_trip_of(std::string_view input) {
    expect_round_trip(input, from_bytes<T>, to_bytes<T>);
}

/// Stands between the parts of an input. Unlike a length, it survives most mutations of a part.
inline const std::string separator = "<>";

/// There is always a first part.
inline std::vector<std::string_view> split(std::string_view input) {
    std::vector<std::string_view> parts;
    for (std::size_t end = 0; (end = input.find(separator)) != input.npos;) {
        parts.push_back(input.substr(0, end));
        input.remove_prefix(end + separator.size());
    }
    parts.push_back(input);
    return parts;
}

/// In memory if possible, where syncs take no time.
struct TemporaryDirectory {
    std::string path =
        std::string(access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp") + "/fuzz_node_XXXXXX";

    TemporaryDirectory() { EXPECT(mkdtemp(path.data())); }
    TemporaryDirectory(const TemporaryDirectory&) = delete;
    ~TemporaryDirectory() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }
};

/// The same directory each time, but empty.
inline const std::string& empty_directory() {
    static const TemporaryDirectory directory;
    for (const auto& entry : std::filesystem::directory_iterator(directory.path))
        std::filesystem::remove_all(entry.path());
    return directory.path;
}

inline void write_file(const std::string& path, std::string_view bytes) {
    EXPECT(std::ofstream(path, std::ios::binary) << bytes << std::flush);
}

}  // namespace fuzz
