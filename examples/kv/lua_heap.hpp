// The memory of Lua: bounded, and laid out alike on every replica.
#ifndef KV_LUA_HEAP_HPP
#define KV_LUA_HEAP_HPP

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>
#include <system_error>

namespace kv {

/// Safety: Lua 5.1 hashes a table or function that is used as a key by the low 32 bits of its
/// address. With malloc, the order of `pairs` would differ between replicas. This heap begins at a
/// multiple of 4 GiB, so the same allocations get the same low bits everywhere.
///
/// The heap holds all of Lua's state. So reset() undoes whatever a script did, wherever it stopped.
class LuaHeap {
 public:
    static constexpr std::size_t capacity = std::size_t{128} << 20;

    /// Takes addresses only. The system gives memory when it is used.
    LuaHeap() {
        constexpr std::size_t alignment = std::uint64_t{1} << 32;
        void* range = ::mmap(nullptr, alignment + capacity, PROT_NONE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (range == MAP_FAILED) fail();
        std::size_t skipped = -reinterpret_cast<std::uintptr_t>(range) % alignment;
        base_ = static_cast<char*>(range) + skipped;
        if (skipped > 0) ::munmap(range, skipped);
        ::munmap(base_ + capacity, alignment - skipped);
        if (::mprotect(base_, capacity, PROT_READ | PROT_WRITE) != 0) fail();
    }
    LuaHeap(const LuaHeap&) = delete;
    ~LuaHeap() { ::munmap(base_, capacity); }

    /// As realloc: null if the block was freed, or if there is no room.
    void* resize(void* block, std::size_t old_size, std::size_t size) {
        if (size > capacity) return nullptr;
        if (block && size > 0 && order_of(size) == order_of(old_size)) return block;
        void* other = size > 0 ? take(order_of(size)) : nullptr;
        if (!block || (size > 0 && !other)) return other;
        if (other) std::memcpy(other, block, std::min(size, old_size));
        void*& first = free_[order_of(old_size)];
        std::memcpy(block, &first, sizeof(first));
        first = block;
        return other;
    }

    int offset_of(const void* block) const {
        return static_cast<int>(static_cast<const char*>(block) - base_);
    }

    /// Keeps the present contents for reset().
    void mark() { marked_.assign(base_, used_); }

    void reset() {
        constexpr std::size_t kept = std::size_t{2} << 20;
        if (used_ > kept) ::madvise(base_ + kept, used_ - kept, MADV_DONTNEED);
        used_ = marked_.copy(base_, marked_.size());
        free_ = {};
    }

 private:
    [[noreturn]] static void fail() {
        throw std::system_error(errno, std::generic_category(), "cannot map memory for scripts");
    }

    /// A block has 2^order bytes, and at least 16.
    static std::size_t order_of(std::size_t size) {
        return static_cast<std::size_t>(std::bit_width((size - 1) | 15));
    }

    void* take(std::size_t order) {
        if (void* block = free_[order]) {
            std::memcpy(&free_[order], block, sizeof(block));
            return block;
        }
        std::size_t size = std::size_t{1} << order;
        if (size > capacity - used_) return nullptr;
        used_ += size;
        return base_ + used_ - size;
    }

    char* base_ = nullptr;
    std::size_t used_ = 0;
    std::array<void*, 32> free_ = {};  // By order. Each free block points to the next one.
    std::string marked_;
};

}  // namespace kv

#endif  // KV_LUA_HEAP_HPP
