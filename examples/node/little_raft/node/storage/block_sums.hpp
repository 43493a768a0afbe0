// A sum for each block of a snapshot's data, so that a block can be checked whenever it comes from
// the disk. Unlike a hash, a sum takes its bytes in any order and can forget some. The sums are
// only in memory, where they take 16 bytes for each block.
#ifndef LITTLE_RAFT_NODE_BLOCK_SUMS_HPP
#define LITTLE_RAFT_NODE_BLOCK_SUMS_HPP

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "little_raft.hpp"

namespace little_raft::node::detail {

/// As in Fletcher's checksum, one sum is of the words, and one weighs them by their positions.
class WordSum {
 public:
    WordSum() = default;
    WordSum(std::uint64_t offset, std::string_view bytes) {
        const std::size_t size = bytes.size();
        const std::size_t begin =
            std::min<std::size_t>(size, (word_bytes - offset % word_bytes) % word_bytes);
        const std::size_t end = size - (size - begin) % word_bytes;
        add_part_of_word(offset, bytes.substr(0, begin));
        add_words(offset + begin, bytes.substr(begin, end - begin));
        add_part_of_word(offset + end, bytes.substr(end));
    }

    void operator+=(const WordSum& other) {
        words_ += other.words_;
        weighted_ += other.weighted_;
    }
    void operator-=(const WordSum& other) {
        words_ -= other.words_;
        weighted_ -= other.weighted_;
    }
    bool operator==(const WordSum&) const = default;

 private:
    static constexpr std::size_t word_bytes = sizeof(std::uint32_t);

    void add_part_of_word(std::uint64_t offset, std::string_view bytes) {
        std::array<char, word_bytes> word{};
        bytes.copy(&word[offset % word_bytes], bytes.size());
        add_words(offset - offset % word_bytes, {word.data(), word.size()});
    }
    /// The sums are local, so that they stay in registers.
    void add_words(std::uint64_t offset, std::string_view bytes) {
        std::uint64_t words = 0, weighted = 0;
        const char* const data = bytes.data();
        for (std::size_t at = 0, size = bytes.size(); at < size; at += word_bytes) {
            std::uint32_t word = 0;
            std::memcpy(&word, data + at, word_bytes);
            words += word;
            weighted += word * (offset + at);
        }
        words_ += words;
        weighted_ += weighted;
    }

    std::uint64_t words_ = 0, weighted_ = 0;
};

/// Bytes that were never added count as zeros.
class BlockSums {
 public:
    explicit BlockSums(std::size_t block_bytes) : block_bytes_(block_bytes) {}

    void add(std::uint64_t offset, std::string_view bytes) {
        for_each_part(offset, bytes, [](WordSum& sum, const WordSum& part) { sum += part; });
    }
    void remove(std::uint64_t offset, std::string_view bytes) {
        for_each_part(offset, bytes, [](WordSum& sum, const WordSum& part) { sum -= part; });
    }
    bool matches(std::uint64_t offset, std::string_view block) const {
        LITTLE_RAFT_ASSERT(offset % block_bytes_ == 0 && block.size() <= block_bytes_,
                           "the bytes are those of one block");
        const std::size_t index = offset / block_bytes_;
        return WordSum(offset, block) == (index < sums_.size() ? sums_[index] : WordSum());
    }

 private:
    void for_each_part(std::uint64_t offset, std::string_view bytes, const auto& use) {
        while (!bytes.empty()) {
            const std::size_t index = offset / block_bytes_;
            const std::string_view part = bytes.substr(0, block_bytes_ - offset % block_bytes_);
            if (index >= sums_.size()) sums_.resize(index + 1);
            use(sums_[index], WordSum(offset, part));
            offset += part.size();
            bytes.remove_prefix(part.size());
        }
    }

    std::size_t block_bytes_;
    std::vector<WordSum> sums_;
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_BLOCK_SUMS_HPP
