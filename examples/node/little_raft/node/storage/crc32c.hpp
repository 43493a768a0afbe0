// CRC32C, the checksum of the log's second format. It uses the processor's instructions on x86-64
// and 64-bit ARM if they are present, and tables elsewhere.
//
// The instructions are written in assembly, so that no compiler flag is needed.
#ifndef LITTLE_RAFT_NODE_CRC32C_HPP
#define LITTLE_RAFT_NODE_CRC32C_HPP

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace little_raft::node::detail {

namespace crc {

using Table = std::array<std::uint32_t, 256>;

/// Table N holds the remainder of each byte that is followed by N zero bytes.
inline std::array<Table, 8> make_byte_tables() {
    constexpr std::uint32_t polynomial = 0x82f63b78;
    std::array<Table, 8> tables{};
    for (std::uint32_t byte = 0; byte < 256; ++byte) {
        std::uint32_t state = byte;
        for (Table& table : tables) {
            for (int bit = 0; bit < 8; ++bit) state = state >> 1 ^ ((state & 1) ? polynomial : 0);
            table[byte] = state;
        }
    }
    return tables;
}

inline std::uint32_t update_by_tables(std::uint32_t state, std::string_view bytes) {
    static const std::array<Table, 8> tables = make_byte_tables();
    for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
        std::uint32_t next = 0;
        for (std::size_t i = 0; i < 8; ++i, state >>= 8)
            next ^= tables[7 - i][(state ^ static_cast<unsigned char>(bytes[i])) & 255];
        state = next;
    }
    for (const char byte : bytes)
        state = state >> 8 ^ tables[0][(state ^ static_cast<unsigned char>(byte)) & 255];
    return state;
}

#if defined(__x86_64__)

inline bool has_instructions() {
    __builtin_cpu_init();  // The caller may be a static constructor.
    return __builtin_cpu_supports("sse4.2");
}
inline std::uint64_t update_by_word(std::uint64_t state, const char* bytes) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes, sizeof word);
    __asm__("crc32 {%1, %0|%0, %1}" : "+r"(state) : "r"(word));
    return state;
}

#elif defined(__AARCH64EL__)

/// Its header would bring all macros of <elf.h> into users' programs.
unsigned long read_auxiliary_value(unsigned long type) __asm__("getauxval");

inline bool has_instructions() {
    constexpr unsigned long capabilities = 16, crc32 = 1 << 7;  // AT_HWCAP, HWCAP_CRC32
    return (read_auxiliary_value(capabilities) & crc32) != 0;
}
inline std::uint64_t update_by_word(std::uint64_t state, const char* bytes) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes, sizeof word);
    __asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(state) : "r"(word));
    return state;
}

#else

inline bool has_instructions() { return false; }
inline std::uint64_t update_by_word(std::uint64_t state, const char* bytes) {
    return update_by_tables(static_cast<std::uint32_t>(state), {bytes, 8});
}

#endif

/// An instruction takes three cycles, and a new instruction can start in each cycle. So three
/// neighbouring lanes of this size are summed side by side.
inline constexpr std::size_t lane_bytes = 512;

/// Table N tells what a lane of zeros makes of byte N of a state.
inline std::array<Table, 4> make_lane_tables() {
    static constexpr std::array<char, lane_bytes> zeros{};
    std::array<Table, 4> tables{};
    for (std::uint32_t bit = 0; bit < 32; ++bit) {
        const std::uint32_t image = update_by_tables(1U << bit, {zeros.data(), zeros.size()});
        for (std::uint32_t byte = 0; byte < 256; ++byte)
            if (byte >> bit % 8 & 1) tables[bit / 8][byte] ^= image;
    }
    return tables;
}

inline std::uint64_t skip_lane(std::uint64_t state) {
    static const std::array<Table, 4> tables = make_lane_tables();
    return tables[0][state & 255] ^ tables[1][state >> 8 & 255] ^ tables[2][state >> 16 & 255] ^
           tables[3][state >> 24 & 255];
}

/// Only for a processor on which has_instructions() holds.
inline std::uint32_t update_by_instructions(std::uint32_t start, std::string_view bytes) {
    std::uint64_t state = start;
    for (; bytes.size() >= 3 * lane_bytes; bytes.remove_prefix(3 * lane_bytes)) {
        std::uint64_t second = 0, third = 0;
        for (const char *at = bytes.data(), *end = at + lane_bytes; at != end; at += 8) {
            state = update_by_word(state, at);
            second = update_by_word(second, at + lane_bytes);
            third = update_by_word(third, at + 2 * lane_bytes);
        }
        state = skip_lane(skip_lane(state) ^ second) ^ third;
    }
    for (; bytes.size() >= 8; bytes.remove_prefix(8)) state = update_by_word(state, bytes.data());
    return update_by_tables(static_cast<std::uint32_t>(state), bytes);
}

}  // namespace crc

/// `before` is the checksum of the bytes that precede these.
inline std::uint32_t crc32c(std::string_view bytes, std::uint32_t before = 0) {
    static const bool has_instructions = crc::has_instructions();
    return ~(has_instructions ? crc::update_by_instructions(~before, bytes)
                              : crc::update_by_tables(~before, bytes));
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CRC32C_HPP
