// A correct program for which ThreadSanitizer reports a race; see tsan_suppressions.txt.
#include <atomic>
#include <future>
#include <thread>

int main() {
    std::promise<void> promise;
    std::future<void> future = promise.get_future();
    std::atomic<bool> caught = false;  // Relaxed: it only decides which thread frees the exception.
    std::thread other([&caught, held = std::move(promise)]() mutable {
        held.set_exception(std::make_exception_ptr(0));
        while (!caught.load(std::memory_order_relaxed)) std::this_thread::yield();
    });
    int status = 1;
    try {
        future.get();
    } catch (const int& thrown) {
        status = thrown;
    }
    caught.store(true, std::memory_order_relaxed);
    other.join();
    return status;
}
