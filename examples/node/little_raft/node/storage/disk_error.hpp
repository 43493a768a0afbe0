// Failures of the disk, and which of them may pass.
#ifndef LITTLE_RAFT_NODE_DISK_ERROR_HPP
#define LITTLE_RAFT_NODE_DISK_ERROR_HPP

#include <cerrno>
#include <cstring>
#include <stdexcept>
#include <string>
#include <system_error>

namespace little_raft::node {

/// The disk has refused an operation, or holds damaged data. The message is for the operator.
struct DiskError : std::runtime_error {
    using runtime_error::runtime_error;
    static DiskError of_errno(const std::string& what) { return of_code(what, errno); }
    static DiskError of_code(const std::string& what, int number) {
        DiskError made(what + ": " + std::strerror(number));
        made.code = number;
        return made;
    }
    /// A file is not as it was written.
    static DiskError of_damage(const std::string& what) {
        DiskError made(what + "; if the other replicas are healthy, replace this one");
        made.advice_at_ = what.size();
        return made;
    }
    static DiskError of_removal(const std::string& path) {
        return DiskError(path +
                         " was deleted, moved or replaced while the data directory was in use");
    }

    /// Replaces the usual advice, for a file whose damage needs another remedy than a new replica.
    DiskError with_advice(const std::string& advice) const {
        if (advice_at_ == std::string::npos) return *this;
        return DiskError(std::string(what()).substr(0, advice_at_) + "; " + advice);
    }

    bool lacks_descriptors() const { return code == EMFILE || code == ENFILE; }
    bool lacks_room() const { return code == ENOSPC || code == EDQUOT; }
    bool is_shortage() const { return lacks_descriptors() || lacks_room() || code == EFBIG; }

    int code = 0;  ///< As in errno; 0 if nobody should act on it.

 private:
    std::size_t advice_at_ = std::string::npos;  // Where the advice of of_damage() begins.
};

namespace detail {

/// Whether a snapshot that failed in this way may be tried again. Exceptions other than DiskError
/// come from the machine, or from a lack of memory or threads.
inline bool may_pass(const std::exception& failure) {
    const auto* of_disk = dynamic_cast<const DiskError*>(&failure);
    return !of_disk || of_disk->is_shortage();
}

inline bool is_lack_of_room(const std::exception& failure) {
    const auto* of_disk = dynamic_cast<const DiskError*>(&failure);
    return of_disk && of_disk->lacks_room();
}

/// Whether memory, a thread or a descriptor was missing, which may pass without an operator.
inline bool is_brief_shortage(const std::exception& failure) {
    if (const auto* of_disk = dynamic_cast<const DiskError*>(&failure))
        return of_disk->lacks_descriptors();
    if (const auto* of_system = dynamic_cast<const std::system_error*>(&failure))
        return of_system->code() == std::errc::resource_unavailable_try_again;
    return dynamic_cast<const std::bad_alloc*>(&failure) != nullptr;
}

/// Runs `work`, and returns false if no descriptor was free. The work must change nothing then.
bool unless_short_of_descriptors(const auto& work) {
    try {
        work();
        return true;
    } catch (const DiskError& error) {
        if (!error.lacks_descriptors()) throw;
        return false;
    }
}

}  // namespace detail

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_DISK_ERROR_HPP
