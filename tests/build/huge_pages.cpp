// Preloaded into g++ by tests/build/cached, so that it compiles large units about 5% faster.
//
// g++ takes the memory of its garbage collector from mmap, so the tunables of malloc do not apply.
// Many kernels give huge pages only on request. This library makes that request.
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

namespace {

constexpr std::size_t huge_page = std::size_t{2} << 20;

void* map(void* address, std::size_t size, int protection, int flags, int file, off_t offset) {
    return reinterpret_cast<void*>(
        syscall(SYS_mmap, address, size, protection, flags, file, offset));
}

}  // namespace

extern "C" void* mmap(void* address, std::size_t size, int protection, int flags, int file,
                      off_t offset) noexcept {
    if (address != nullptr || (flags & MAP_ANONYMOUS) == 0 || size < huge_page)
        return map(address, size, protection, flags, file, offset);
    // Only an aligned range gets huge pages. The padding is never touched, so it takes no memory.
    void* padded = map(nullptr, size + huge_page, protection, flags, file, offset);
    if (padded == MAP_FAILED) return padded;
    const std::size_t padding = -reinterpret_cast<std::uintptr_t>(padded) % huge_page;
    void* aligned = static_cast<char*>(padded) + padding;
    madvise(aligned, size, MADV_HUGEPAGE);
    return aligned;
}
