// What the fuzz targets share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

/// For LLVMFuzzerInitialize. The words must outlive the run.
inline void replace_arguments(int* count, char*** arguments, std::vector<std::string>& words) {
    static std::vector<char*> pointers;
    for (std::string& word : words) pointers.push_back(word.data());
    pointers.push_back(nullptr);
    *count = static_cast<int>(words.size());
    *arguments = pointers.data();
}

/// What must hold whatever the bytes were; the fuzzer keeps those for which it does not.
#define EXPECT(condition)                                                                \
    do {                                                                                 \
        if (!(condition)) {                                                              \
            std::fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #condition); \
            std::abort();                                                                \
        }                                                                                \
    } while (false)
