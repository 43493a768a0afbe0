// The first page of a file in the page cache, which the loop can change without writing to the
// file.
#ifndef LITTLE_RAFT_NODE_MAPPED_PAGE_HPP
#define LITTLE_RAFT_NODE_MAPPED_PAGE_HPP

#include <sys/mman.h>

#include <algorithm>
#include <string_view>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// A change outlasts the process, like a write that is not synced. No member throws.
class MappedPage {
 public:
    /// The page is usable only if the file is open for reading and writing.
    explicit MappedPage(const auto& file)
        : page_(::mmap(nullptr, 1, PROT_READ | PROT_WRITE, MAP_SHARED, file.descriptor(), 0)),
          is_usable_(page_ != MAP_FAILED && prepare()) {}
    MappedPage(const MappedPage&) = delete;
    ~MappedPage() {
        if (page_ != MAP_FAILED) ::munmap(page_, 1);
    }

    /// False once the system has refused to map the page, or to change it.
    bool is_usable() const { return is_usable_; }

    /// The file must be at least as long as the bytes.
    void overwrite(std::string_view bytes) {
        LITTLE_RAFT_ASSERT(bytes.size() <= 4096, "the bytes fit into the smallest page");
        is_usable_ = is_usable_ && prepare();
        if (is_usable_) std::ranges::copy(bytes, static_cast<char*>(page_));
    }

 private:
    /// This fails where a store would end the process with SIGBUS: if somebody has emptied the
    /// file, or if the file system is full or broken. It also fails before Linux 5.14.
    bool prepare() const {
        constexpr int populate_write = 23;  // MADV_POPULATE_WRITE, which older headers lack.
        return ::madvise(page_, 1, populate_write) == 0;
    }

    void* page_;
    bool is_usable_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_MAPPED_PAGE_HPP
