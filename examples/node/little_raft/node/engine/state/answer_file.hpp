// The answers of idempotency keys, for an on-disk machine. After a restart its database is not
// given the commands that it has, so their answers must come from elsewhere.
//
//     answers       the latest answers
//     answers.old   the answers before those
//
// The table of clients has two such files, `client_answers` and `client_answers.old`.
//
// Each file is a list of records with checksums. The first record names format and cluster.
//
// An answer is written on the loop, like the database's own write before it, and is not synced. So
// it survives a kill once it was delivered. AnswerExchange makes up for what a power loss takes.
#ifndef LITTLE_RAFT_NODE_ANSWER_FILE_HPP
#define LITTLE_RAFT_NODE_ANSWER_FILE_HPP

#include "../../codec/digest.hpp"
#include "../../storage/files.hpp"
#include "../../util/logger.hpp"
#include "key_table.hpp"

namespace little_raft::node::detail {

enum class AnswersOf { keys, clients };

/// Invariant: only valid records of this cluster reach the table. Runs on the loop.
template <class Disk>
class AnswerFile {
    using File = typename Disk::File;

 public:
    /// Reads the files, and throws DiskError if that fails. The table outlives this.
    AnswerFile(const std::string& directory, KeyTable& table, Logger log,
               AnswersOf whose = AnswersOf::keys)
        : path_(directory + (whose == AnswersOf::keys ? "/answers" : "/client_answers")),
          carries_over_(whose == AnswersOf::clients),
          table_(table),
          log_(std::move(log)),
          found_{Found{read(path_ + ".old"), read(path_)}} {}
    AnswerFile(const AnswerFile&) = delete;

    /// The first call gives the table the stored answers, unless they belong to another cluster.
    void begin(const std::string& cluster, bool writes) {
        const std::optional<Found> found = std::exchange(found_, std::nullopt);
        if (!found) return;
        header_ = "little_raft answers 1\n" + cluster;
        supply(found->older, path_ + ".old");
        written_ = supply(found->newer, path_);
        writes_ = writes;
    }

    /// Stores an answer that the table has got, if begin() has allowed writes. A failure loses this
    /// answer on this replica alone, so the replica goes on.
    void append(const KeptAnswer& kept) {
        if (!writes_) return;
        try {
            if (is_full()) rotate();
            write(kept, carried_up_to_, /*carried=*/1);
            has_failed_ = false;
        } catch (const DiskError& error) {
            file_.reset();
            if (!std::exchange(has_failed_, true))
                log_.warn(
                    "the results stored for idempotency keys will not survive a restart of this "
                    "replica: {}",
                    error.what());
        }
    }

    /// Removes the files, which is durable with the directory's next sync. Throws if that fails.
    void discard() {
        if (found_) found_ = Found{};
        file_.reset();
        written_ = {};
        carried_up_to_ = 0;
        for (const std::string& path : {path_ + ".old", path_})
            if (Disk::exists(path)) Disk::remove(path);
    }

 private:
    struct Found {
        std::string older, newer;
    };
    struct Extent {
        std::size_t bytes = 0, answers = 0, answer_bytes = 0;

        void add(const Answer& answer, std::size_t new_end) {
            bytes = new_end;
            ++answers;
            answer_bytes += answer.bytes.size();
        }
    };

    static std::string read(const std::string& path) {
        return Disk::exists(path) ? File(path, O_RDONLY).read_all() : "";
    }

    static std::uint64_t checksum(std::string_view content) {
        return Digest().add_bytes(content).value();
    }
    static std::string to_record(std::string_view content) {
        std::string record;
        Writer(record).bytes(content).number(checksum(content));
        return record;
    }
    /// Returns nothing at the end of the file, and at a torn or damaged record.
    static std::optional<std::string_view> take_record(Reader& in) {
        const std::string_view content = in.bytes();
        const bool is_whole = in.number() == checksum(content) && !in.failed();
        return is_whole ? std::optional(content) : std::nullopt;
    }

    /// Gives the table a file's answers. Returns the valid part, behind which appends continue.
    Extent supply(std::string_view bytes, const std::string& path) {
        Reader in(bytes);
        Extent valid;
        const auto header = take_record(in);
        if (header && header != header_) return valid;
        while (const auto content = header ? take_record(in) : std::nullopt) {
            std::optional<KeptAnswer> kept = from_bytes<KeptAnswer>(*content);
            if (!kept) break;
            valid.add(kept->answer, bytes.size() - in.remaining());
            table_.supply(std::move(*kept));
        }
        if (valid.bytes < bytes.size())
            log_.warn(
                "{} is torn or damaged at byte {}: later results for idempotency keys will be "
                "requested from the other members",
                path, valid.bytes);
        return valid;
    }

    /// Appends `kept`, and copies the answers of `carried` clients from `place` on. Without these
    /// copies, busy clients would fill the files, and an idle client's answer would be lost.
    void write(const std::optional<KeptAnswer>& kept, KeyTable::Place place, std::size_t carried) {
        if (!file_) open();
        Extent extent = written_;
        std::string records = written_.bytes == 0 ? to_record(header_) : "";
        auto add = [&](const KeptAnswer& one) {
            records += to_record(to_bytes(one));
            extent.add(one.answer, written_.bytes + records.size());
        };
        if (kept) add(*kept);
        for (; carries_over_ && carried > 0 && place < table_.size(); --carried, ++place)
            if (!table_[place].answer.is_gone) add({table_.use_at(place), table_[place].answer});
        file_->seek(written_.bytes);
        file_->write(records);
        written_ = extent;
        carried_up_to_ = place;
    }

    /// The table holds no more than a full file does, so two files have all its answers. The
    /// factor leaves room for the answers that peers supply, or that are carried over.
    bool is_full() const {
        constexpr std::size_t factor = 2;
        return written_.answers >= factor * Disk::tuning().keys_max ||
               written_.answer_bytes >= factor * KeyTable::answer_bytes_max;
    }

    /// Makes the full file the older file, after it has got the remaining clients' answers.
    void rotate() {
        // The remaining answers may be large, so their write is tried only once. After a failure,
        // the next file carries them, and a restart before that gets them from the other members.
        const KeyTable::Place first = std::exchange(carried_up_to_, KeyTable::none);
        if (carries_over_ && first != KeyTable::none) write(std::nullopt, first, table_.size());
        if (carries_over_ && !file_) open();  // It cuts off what a failed write has left.
        file_.reset();
        if (Disk::exists(path_)) Disk::rename(path_, path_ + ".old");
        written_ = {};
        carried_up_to_ = 0;
    }

    void open() {
        file_.emplace(path_, O_WRONLY | O_CREAT);
        if (file_->size() < written_.bytes) written_ = {};  // Somebody has removed it.
        if (file_->size() > written_.bytes) file_->truncate(written_.bytes);
    }

    std::string path_;
    bool carries_over_, writes_ = false;
    KeyTable::Place carried_up_to_ = 0;
    KeyTable& table_;
    Logger log_;
    std::optional<Found> found_;  // The files' bytes wait here until the cluster is known.
    std::string header_;
    std::optional<File> file_;
    Extent written_;
    bool has_failed_ = false;  // Only the first failure in a row is logged.
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_ANSWER_FILE_HPP
