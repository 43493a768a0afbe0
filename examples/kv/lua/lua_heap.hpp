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

    /// Takes addresses only. The system gives memory when it is used. Throws std::system_error.
    LuaHeap() {
        // To cut an aligned range out of a larger one would need 4 GiB under `ulimit -v`. So this
        // asks for aligned addresses, downwards from where the system maps things.
        constexpr std::uintptr_t alignment = std::uint64_t{1} << 32;
        constexpr int attempts_max = 1024;
        std::uintptr_t wanted = 0;
        for (int attempt = 0; attempt < attempts_max; ++attempt) {
            base_ = map(wanted, capacity);
            if (!base_) fail(errno);
            const auto address = reinterpret_cast<std::uintptr_t>(base_);
            if (address % alignment == 0) return;
            ::munmap(base_, capacity);
            wanted = wanted == 0 ? address - address % alignment : wanted - alignment;
        }
        fail(ENOMEM);
    }
    LuaHeap(const LuaHeap&) = delete;
    ~LuaHeap() { ::munmap(base_, capacity); }

    /// Whether a heap would leave the process as much address space again.
    static bool fits_easily() {
        char* range = map(0, 2 * capacity);
        return range && ::munmap(range, 2 * capacity) == 0;
    }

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
    static char* map(std::uintptr_t wanted, std::size_t size) {
        void* range = ::mmap(reinterpret_cast<void*>(wanted), size, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        return range == MAP_FAILED ? nullptr : static_cast<char*>(range);
    }

    [[noreturn]] static void fail(int error) {
        throw std::system_error(
            error, std::generic_category(),
            "cannot map 128 MiB for scripts; raise the limit of address space (ulimit -v)");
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
