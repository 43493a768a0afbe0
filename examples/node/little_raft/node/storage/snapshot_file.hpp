// A snapshot or a backup as a file: index, term, membership, the data's size, and the data.
#ifndef LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP
#define LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP

#include "../codec/messages.hpp"
#include "files.hpp"

namespace little_raft::node {

template <class Config = Membership, class Disk = detail::PosixDisk>
class SnapshotFile {
 public:
    using Snapshot = little_raft::Snapshot<SharedBytes, Config>;

    explicit SnapshotFile(std::string path)
        : file_{std::move(path), "little_raft kv snapshot 3\n"} {}

    const std::string& path() const { return file_.path; }

    /// Nothing if there is none. Throws DiskError if it is damaged.
    std::optional<Snapshot> read() const {
        auto bytes = file_.read();
        if (!bytes) return std::nullopt;
        Reader reader(*bytes);
        Index index{reader.number()};
        Term term{reader.number()};
        Snapshot snapshot{{term, index}, {}, take_config<Config>(reader)};
        std::uint64_t size = reader.number();
        if (reader.failed() || reader.remaining() != size)
            throw DiskError::of_damage(path() + " is damaged");
        bytes->erase(0, bytes->size() - size);
        snapshot.data = SharedBytes(std::move(*bytes));
        return snapshot;
    }

    /// After a crash this one is there as a whole, or the old one still is.
    void write(const Snapshot& snapshot) const {
        std::string head;
        Writer writer(head);
        writer.number(snapshot.last_included.index.value);
        writer.number(snapshot.last_included.term.value);
        put_membership(writer, snapshot.membership);
        writer.number(snapshot.data.size());
        file_.write(head, snapshot.data);
    }

 private:
    detail::BasicCheckedFile<Disk> file_;
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_SNAPSHOT_FILE_HPP
