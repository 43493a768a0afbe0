// Where a type under test keeps its files, and what a crash leaves of them: real directories, or a
// MemoryDisk.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "../util/random.hpp"
#include "little_raft.hpp"
#include "memory_disk.hpp"

namespace little_raft::testing::detail {

using Files = std::map<std::string, std::string>;

/// What crashes in the middle of a call could leave behind.
template <class Image>
struct Interruptions {
    std::vector<std::pair<std::string, Image>> crashes = {};  ///< Each comes with a description.
    std::string untested_file = {};  ///< It was overwritten, and the medium cannot tell how.
};

/// Directories on a real disk. A crash of the process is a copy of the directory, so what an object
/// still holds in memory is lost; and where a call made a file longer, a power loss in that call
/// leaves a part of it.
template <class Open>
class DirectoryMedium {
 public:
    using Place = std::filesystem::path;
    using Image = Files;
    static constexpr bool loses_power = false;

    DirectoryMedium(Open opener, const std::filesystem::path& parent) : open_(opener) {
        for (std::uint64_t n = 0; root_.empty(); ++n) {
            auto candidate = parent / ("little_raft_contracts_" + std::to_string(n));
            if (std::filesystem::create_directory(candidate)) root_ = candidate;
        }
    }
    DirectoryMedium(const DirectoryMedium&) = delete;
    DirectoryMedium& operator=(const DirectoryMedium&) = delete;
    ~DirectoryMedium() {
        std::error_code ignored;
        std::filesystem::remove_all(root_, ignored);
    }

    /// What the user's functions are given for a place.
    static const Place& argument(Place& place) { return place; }
    auto open(Place& place) { return open_(argument(place)); }

    Place make(const Image& image) {
        Place place = root_ / std::to_string(++places_);
        std::filesystem::create_directory(place);
        for (const auto& [name, bytes] : image) {
            std::filesystem::create_directories((place / name).parent_path());
            std::ofstream(place / name, std::ios::binary) << bytes;
        }
        return place;
    }
    void drop(const Place& place) { std::filesystem::remove_all(place); }

    Image image(const Place& place) const {
        Image files;
        for (const auto& entry : std::filesystem::recursive_directory_iterator(place)) {
            if (!entry.is_regular_file()) continue;
            std::ifstream in(entry.path(), std::ios::binary);
            std::string bytes{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
            files[std::filesystem::relative(entry.path(), place).string()] = std::move(bytes);
        }
        return files;
    }
    Image after_power_loss(const Place& place, Random&) const { return image(place); }
    void fail_next_sync(Place&) {}

    /// Links tell later whether a file was written to, or replaced by another of its name.
    void before_call(const Place& place) {
        before_ = image(place);
        links_ = root_ / "links";
        std::filesystem::remove_all(links_);
        std::filesystem::create_directory(links_);
        std::uint64_t n = 0;
        for (const auto& file : before_) {
            std::error_code failed;
            std::filesystem::create_hard_link(place / file.first, links_ / std::to_string(n++),
                                              failed);
        }
        backdate(place);
    }

    std::vector<std::pair<std::string, Image>> crashes(const Place& place, Random& random) const {
        Image after = image(place);
        std::vector<std::pair<std::string, Image>> all{
            {"the process died after the last call", after}};
        std::string changed;
        std::uint64_t changes = 0;
        std::uint64_t link = 0;
        for (const auto& [name, bytes] : before_) {
            std::error_code failed;
            bool same_file =
                std::filesystem::equivalent(links_ / std::to_string(link++), place / name, failed);
            auto found = after.find(name);
            if (found != after.end() && found->second == bytes) continue;
            ++changes;
            if (found != after.end() && same_file && !failed) changed = name;
        }
        for (const auto& file : after) changes += before_.count(file.first) == 0 ? 1 : 0;
        // With several files nobody can tell from outside in which order they were written.
        if (changes != 1 || changed.empty()) return all;
        for (auto& torn : tear(before_.at(changed), after.at(changed), random)) {
            after[changed] = std::move(torn.second);
            all.push_back(
                {"the power failed during the last call (in " + changed + ", " + torn.first + ")",
                 after});
        }
        return all;
    }

    /// For calls such as sync(), which may order their writes with fsync or protect them with a
    /// temporary journal. We see neither from outside, so tearing their writes as crashes() does
    /// would blame correct storages. Only an append to a single file can be cut short for certain.
    Interruptions<Image> interruptions(const Place& place, Random& random) const {
        Image after = image(place);
        const std::string name = only_touched_file(place, after);
        if (!before_.contains(name) || !after.contains(name)) return {};
        const std::string_view old = before_.at(name);
        std::string& bytes = after.at(name);
        if (old.starts_with(bytes)) return {};
        if (!bytes.starts_with(old)) {
            const bool fills_reserved_space =
                bytes.starts_with(old.substr(0, old.find_last_not_of('\0') + 1));
            return {.untested_file = fills_reserved_space ? "" : name};
        }
        constexpr std::size_t sector = 512;
        if (bytes.size() % sector == 0) return {};  // It may have grown in one atomic step.
        bytes.resize(old.size() + random.index(bytes.size() - old.size()));
        return {.crashes = {{"a crash cut short an append to the file " + name, after}}};
    }

    static Files files(const Image& image) { return image; }
    static void flip(Image& image, const std::string& name, std::size_t at, unsigned bit) {
        image[name][at] = static_cast<char>(image[name][at] ^ (1 << bit));
    }

 private:
    using Torn = std::vector<std::pair<std::string, std::string>>;

    /// Moves all modification times back, so that any later change shows, even on a file system
    /// with a coarse clock. A directory's time also reveals a file that was created and removed.
    void backdate(const Place& place) {
        times_ = {{place, {}}};
        for (const auto& entry : std::filesystem::recursive_directory_iterator(place))
            times_.push_back({entry.path(), {}});
        for (auto& [path, time] : times_) {
            std::error_code failed;
            time = std::filesystem::last_write_time(path, failed);
            if (failed) continue;
            time -= std::chrono::seconds(2);
            std::filesystem::last_write_time(path, time, failed);
        }
    }

    /// Returns an empty name unless exactly one file or directory has changed since backdate().
    /// It compares the contents too, because a write through mmap need not change the file's time.
    std::string only_touched_file(const Place& place, const Image& after) const {
        std::vector<std::string> touched;
        for (const auto& [path, time] : times_) {
            const std::string name = path.lexically_relative(place).string();
            const bool differs = before_.contains(name) && after.contains(name) &&
                                 before_.at(name) != after.at(name);
            std::error_code failed;
            if (differs || std::filesystem::last_write_time(path, failed) != time)
                touched.push_back(name);
        }
        return touched.size() == 1 ? touched.front() : "";
    }

    static Torn tear(const std::string& before, const std::string& after, Random& random) {
        Torn all;
        if (after.empty()) return all;
        auto common = static_cast<std::size_t>(
            std::mismatch(before.begin(), before.end(), after.begin(), after.end()).first -
            before.begin());
        std::size_t end = after.size();
        if (common == end) return all;  // It was cut, which happens or does not.
        auto at = common + static_cast<std::size_t>(random.below(end - common));
        if (end < before.size()) {
            // It was cut to where it was written to, at least.
            all.push_back({"only the first bytes were written", after.substr(0, at)});
            return all;
        }
        std::string front = after;
        std::string back = after;
        for (std::size_t i = common; i < end; ++i) {
            char old = i < before.size() ? before[i] : '\0';
            (i < at ? back : front)[i] = old;
        }
        if (common == before.size()) {
            all.push_back({"only the first bytes were written", after.substr(0, at)});
            all.push_back({"the last bytes were left as zeros", front});
            all.push_back({"the first bytes were left as zeros", back});
            std::string garbage = after;
            garbage[at] = static_cast<char>(garbage[at] ^ 16);
            all.push_back({"one byte was corrupted", garbage});
        } else {
            all.push_back({"the last bytes kept their old values", front});
        }
        return all;
    }

    Open open_;
    std::filesystem::path root_;
    std::filesystem::path links_;
    Files before_;
    std::vector<std::pair<Place, std::filesystem::file_time_type>> times_;
    std::uint64_t places_ = 0;
};

/// MemoryDisk, which can do more: every moment inside a call, lost syncs, failing ones.
template <class Open>
class MemoryMedium {
 public:
    using Place = std::unique_ptr<MemoryDisk>;
    using Image = MemoryDisk;
    static constexpr bool loses_power = true;

    explicit MemoryMedium(Open opener) : open_(opener) {}

    static MemoryDisk& argument(Place& place) { return *place; }
    auto open(Place& place) { return open_(argument(place)); }
    Place make(const Image& image) { return std::make_unique<MemoryDisk>(image); }
    void drop(const Place&) {}
    Image image(const Place& place) const { return *place; }
    Image after_power_loss(const Place& place, Random& random) const {
        MemoryDisk disk = *place;
        disk.lose_power(random);
        return disk;
    }
    void fail_next_sync(Place& place) { place->fail_next_sync(); }
    void before_call(Place& place) { place->record(); }

    std::vector<std::pair<std::string, Image>> crashes(const Place& place, Random& random) const {
        std::vector<MemoryDisk> moments = place->stop_recording();
        std::vector<std::pair<std::string, Image>> all{
            {"the process died after the last call", *place}};
        moments.push_back(*place);
        for (int i = 0; i < 4; ++i) {
            all.push_back(crash(random.pick(moments), random));
            all.back().first += " during the last call";
        }
        return all;
    }

    /// Crashes after some of the call's changes. A call that changed nothing yields no crash.
    Interruptions<Image> interruptions(const Place& place, Random& random) const {
        const std::vector<MemoryDisk> moments = place->stop_recording();
        Interruptions<Image> found;
        while (found.crashes.size() < std::min<std::size_t>(moments.size(), 4))
            found.crashes.push_back(crash(random.pick(moments), random));
        return found;
    }

    static Files files(const Image& image) {
        Files all;
        for (const std::string& name : image.names()) all[name] = image.read(name);
        return all;
    }
    static void flip(Image& image, const std::string& name, std::size_t at, unsigned bit) {
        image.flip(name, at, bit);
    }

 private:
    static std::pair<std::string, Image> crash(MemoryDisk disk, Random& random) {
        if (random.one_in(4)) return {"the process died", std::move(disk)};
        disk.lose_power(random);
        return {"the power failed", std::move(disk)};
    }

    Open open_;
};

}  // namespace little_raft::testing::detail
