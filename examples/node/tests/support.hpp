// Directories and addresses that belong to one test.
#pragma once

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

/// In memory, where syncs take no time.
inline std::string scratch_parent() { return access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp"; }

struct Scratch {
    std::string path = scratch_parent() + "/node_XXXXXX";

    Scratch() { REQUIRE(mkdtemp(path.data()) != nullptr); }
    Scratch(const Scratch&) = delete;
    ~Scratch() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }
};

/// An address of loopback that no other process of the tests has.
inline std::string own_host() {
    int pid = getpid();
    return "127." + std::to_string(128 + (pid >> 16)) + "." + std::to_string(pid >> 8 & 255) + "." +
           std::to_string(pid & 255);
}
inline std::string own_address(std::uint64_t id) {
    return own_host() + ":" + std::to_string(7430 + id);
}
