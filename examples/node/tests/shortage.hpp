// While one of these objects lives, the whole process lacks a resource.
#pragma once

#include <doctest/doctest.h>
#include <pthread.h>
#include <sys/resource.h>

#include <cstdint>

/// No thread can start, because no stack of the default size fits into the address space.
class NoThreads {
 public:
    NoThreads() {
        REQUIRE(pthread_getattr_default_np(&usual_) == 0);
        pthread_attr_t too_large;
        pthread_attr_init(&too_large);
        pthread_attr_setstacksize(&too_large, std::size_t{1} << 60);
        REQUIRE(pthread_setattr_default_np(&too_large) == 0);
        pthread_attr_destroy(&too_large);
    }
    NoThreads(const NoThreads&) = delete;
    ~NoThreads() {
        pthread_setattr_default_np(&usual_);
        pthread_attr_destroy(&usual_);
    }

 private:
    pthread_attr_t usual_;
};

/// UndefinedBehaviorSanitizer needs descriptors, so its legs skip each test whose name ends with
/// _without_descriptors.
class NoDescriptors {
 public:
    NoDescriptors() {
        getrlimit(RLIMIT_NOFILE, &usual_);
        const rlimit none{0, usual_.rlim_max};
        REQUIRE(setrlimit(RLIMIT_NOFILE, &none) == 0);
    }
    NoDescriptors(const NoDescriptors&) = delete;
    ~NoDescriptors() { setrlimit(RLIMIT_NOFILE, &usual_); }

 private:
    rlimit usual_{};
};
