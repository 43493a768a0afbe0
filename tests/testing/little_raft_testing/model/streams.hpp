// Blocking wrappers for the calls of a state machine that satisfies StreamsRaftSnapshots. Each
// waits until the state machine is ready, so that a run does not depend on the speed of its
// threads.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "../util/threads.hpp"
#include "../util/watch.hpp"
#include "little_raft.hpp"
#include "subject.hpp"

namespace little_raft::testing::detail {

template <class S>
struct Streams {
    using Traits = SubjectTraits<S>;
    using M = typename Traits::M;
    using D = typename Traits::D;
    using Given = typename Traits::Given;
    using Chunk = InstallSnapshot<D, decltype(Given::membership)>;

    /// A copy of a snapshot that, unlike a handle, can outlive its state machine.
    struct Copy {
        Given snapshot = {};         ///< The metadata only.
        std::vector<D> chunks = {};  ///< Empty if they could not be read.
    };

    /// Reads one chunk. Returns nothing if the state machine returned no bytes, or more than exist
    /// or were requested.
    static std::optional<D> read(M& machine, const D& data, std::uint64_t offset,
                                 std::uint64_t bytes_max) {
        D chunk = Watch::call("the machine's read_raft_chunk()", [&] {
            for (;; threading::yield())
                if (auto found = machine.read_raft_chunk(data, offset, bytes_max)) return *found;
        });
        const std::uint64_t size = chunk.get_raft_size();
        if (size == 0 || size > bytes_max || offset + size > data.get_raft_size()) return {};
        return chunk;
    }

    /// Appends a chunk, and retries as a leader would. Returns false if `received` ends up with the
    /// wrong size.
    static bool append(M& machine, D& received, Chunk chunk) {
        const std::uint64_t end = chunk.offset + chunk.data.get_raft_size();
        Watch::call("the machine's append_raft_chunk()", [&] {
            for (; !machine.append_raft_chunk(received, std::as_const(chunk)); threading::yield()) {
                if (received.get_raft_size() == chunk.offset) continue;
                if (received.get_raft_size() != end || !chunk.done) return;
                chunk.offset = end;
                chunk.data = {};
            }
        });
        return received.get_raft_size() == end;
    }

    static Copy copy(M& machine, const Given& snapshot, std::uint64_t bytes_max = 64 * 1024) {
        Copy made{{snapshot.last_included, {}, snapshot.membership}};
        const std::uint64_t size = snapshot.data.get_raft_size();
        if (size == 0) made.chunks.emplace_back();
        for (std::uint64_t offset = 0; offset < size;) {
            std::optional<D> chunk = read(machine, snapshot.data, offset, bytes_max);
            if (!chunk) return {};
            offset += chunk->get_raft_size();
            made.chunks.push_back(std::move(*chunk));
        }
        return made;
    }

    /// Appends all chunks, and returns the snapshot to pass to set_snapshot. Returns nothing if the
    /// state machine lost chunks.
    static std::optional<Given> receive(M& machine, const Copy& sent) {
        Given arrived = sent.snapshot;
        for (const D& data : sent.chunks) {
            const bool done = &data == &sent.chunks.back();
            if (!append(machine, arrived.data, chunk_for(arrived, data, done))) return {};
            if (done) return arrived;
        }
        return {};
    }

    /// Builds the chunk that follows the data received so far.
    static Chunk chunk_for(const Given& arrived, const D& data, bool done) {
        const std::uint64_t offset = arrived.data.get_raft_size();
        return {arrived.last_included, offset, data, done, {}, arrived.membership};
    }
};

}  // namespace little_raft::testing::detail
