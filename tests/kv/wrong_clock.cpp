// A clock that is ahead: a library for LD_PRELOAD. The file that KV_AHEAD names says by how many
// seconds. That name with a dot and a process id behind it is for one process.
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
    long result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) {
        long seconds = 0;
        const std::string path = std::getenv("KV_AHEAD");
        for (const std::string& file : {path, path + "." + std::to_string(getpid())})
            std::ifstream(file) >> seconds;
        time->tv_sec += seconds;
    }
    return static_cast<int>(result);
}
