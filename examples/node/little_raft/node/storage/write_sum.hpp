// A sum of a file's bytes, to compare what is read back with what was written. Unlike a hash, it
// takes the bytes in any order and can forget some. It is never stored.
#ifndef LITTLE_RAFT_NODE_WRITE_SUM_HPP
#define LITTLE_RAFT_NODE_WRITE_SUM_HPP

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace little_raft::node::detail {

/// As in Fletcher's checksum, one sum is of the words, and one weighs them by their positions.
class WriteSum {
 public:
    void add(std::uint64_t offset, std::string_view bytes) {
        const WriteSum part = of(offset, bytes);
        words_ += part.words_;
        weighted_ += part.weighted_;
    }
    void remove(std::uint64_t offset, std::string_view bytes) {
        const WriteSum part = of(offset, bytes);
        words_ -= part.words_;
        weighted_ -= part.weighted_;
    }
    bool operator==(const WriteSum&) const = default;

 private:
    static constexpr std::size_t word_bytes = sizeof(std::uint32_t);

    static WriteSum of(std::uint64_t offset, std::string_view bytes) {
        WriteSum sum;
        const std::size_t size = bytes.size();
        const std::size_t begin = std::min(size, (word_bytes - offset % word_bytes) % word_bytes);
        const std::size_t end = size - (size - begin) % word_bytes;
        sum.add_part_of_word(offset, bytes.substr(0, begin));
        for (std::size_t at = begin; at < end; at += word_bytes)
            sum.add_word(offset + at, bytes.data() + at);
        sum.add_part_of_word(offset + end, bytes.substr(end));
        return sum;
    }

    void add_part_of_word(std::uint64_t offset, std::string_view bytes) {
        std::array<char, word_bytes> word{};
        bytes.copy(&word[offset % word_bytes], bytes.size());
        add_word(offset - offset % word_bytes, word.data());
    }
    void add_word(std::uint64_t offset, const char* bytes) {
        std::uint32_t word = 0;
        std::memcpy(&word, bytes, word_bytes);
        words_ += word;
        weighted_ += word * offset;
    }

    std::uint64_t words_ = 0, weighted_ = 0;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_WRITE_SUM_HPP
