// HOLDS(condition): if the condition is false, prints it with its line and ends the program with 1.
#pragma once

#include <cstdio>
#include <cstdlib>

#define HOLDS(...)                                                                          \
    ((__VA_ARGS__) ? void()                                                                 \
                   : (std::fprintf(stderr, "%s:%d: does not hold any more: %s\n", __FILE__, \
                                   __LINE__, #__VA_ARGS__),                                 \
                      std::exit(1)))
