// A server on either release's header, as header.cpp sees it. Servers exchange only bytes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

struct Add {
    std::uint64_t id = 0, amount = 0;
    std::uint64_t get_id() const { return id; }
};

struct Disk {
    std::string log, snapshot;
};

inline std::map<std::uint64_t, std::vector<std::string>> network;
inline int chunks = 0;  // How many pieces of snapshots were sent.

struct Server {
    virtual ~Server() = default;
    virtual void poll(std::int64_t ms) = 0;
    virtual bool leads() const = 0;
    virtual std::uint64_t malformed() const = 0;
    virtual void transfer_to(std::uint64_t id) = 0;
    virtual void change_to(std::vector<std::uint64_t> members) = 0;

    std::vector<Add> adds;
    std::vector<std::uint64_t> sums = {0}, questions;
    std::map<std::uint64_t, std::uint64_t> answers;
    std::size_t member_count = 0;
};

using StartServer = std::unique_ptr<Server>(std::uint64_t id, Disk& disk,
                                            const std::vector<std::uint64_t>& founders);
StartServer start_released, start_present;
