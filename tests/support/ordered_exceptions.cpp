// For programs under ThreadSanitizer, which are linked with --wrap for the two functions below.
//
// A mutex shows the sanitizer the order in which threads drop their references to an exception.
// Without the mutex, the sanitizer prepares the false report that tsan_suppressions.txt describes.
// It suppresses the report only after looking up the symbols, which blocks a replica's loop for
// longer than an election timeout.
#include <mutex>

namespace {

std::recursive_mutex mutex;  // An exception may hold another exception.

}  // namespace

void end_catch() asm("__real___cxa_end_catch");
void end_catch_in_order() asm("__wrap___cxa_end_catch");

void end_catch_in_order() {
    const std::lock_guard lock(mutex);
    end_catch();
}

// std::exception_ptr::_M_release of libstdc++.
void release(void* pointer) asm("__real__ZNSt15__exception_ptr13exception_ptr10_M_releaseEv");
void release_in_order(void* pointer) asm(
    "__wrap__ZNSt15__exception_ptr13exception_ptr10_M_releaseEv");

void release_in_order(void* pointer) {
    const std::lock_guard lock(mutex);
    release(pointer);
}
