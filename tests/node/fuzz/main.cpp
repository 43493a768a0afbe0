// libFuzzer on the node's parsers. All targets are one program, so the node is compiled once.
//
//     fuzz_node --target=NAME [libFuzzer's options]   begins with seeds from the node's writers
//     fuzz_node --target=NAME FILE...                 runs inputs that an earlier run has kept
//
// Without -runs=N it goes on until it finds a fault. LITTLE_RAFT_SEED selects other random choices.
// LITTLE_RAFT_FUZZ_SECONDS replaces the number of runs by a time.
#define DOCTEST_CONFIG_IMPLEMENT  // For the assertions of the scripted network.
#include <map>
#include <random>

#include "connection_targets.hpp"
#include "file_targets.hpp"
#include "state_targets.hpp"
#include "type_targets.hpp"
#include "wire_targets.hpp"

namespace {

using namespace fuzz;

void (*run_target)(std::string_view) = nullptr;

Target find_target(const std::string& name) {
    const std::map<std::string, Target> targets{
        {"msgpack", {msgpack_seeds, run_msgpack}},
        {"handshake", {handshake_seeds, run_handshake}},
        {"listener", {hello_seeds, run_listener}},
        {"dialer", {challenge_seeds, run_dialer}},
        {"frames", {frame_seeds, run_frames}},
        {"messages", {message_seeds, run_message}},
        {"notes", {note_seeds, run_note}},
        {"admin", {admin_seeds, run_admin}},
        {"shapes", {shape_seeds, run_shape}},
        {"types", {types_seeds, run_types}},
        {"programs", {program_seeds, run_programs}},
        {"snapshot_types", {snapshot_type_seeds, run_snapshot_types}},
        {"segments", {segment_seeds, run_segments}},
        {"snapshot", {snapshot_seeds, run_snapshot}}};
    if (targets.contains(name)) return targets.at(name);
    std::string names;
    for (const auto& target : targets) names += " " + target.first;
    std::fprintf(stderr, "the first argument is --target=NAME, with one of:%s\n", names.c_str());
    std::exit(2);
}

/// Returns the directory of the corpus, which holds nothing of an earlier run.
std::string write_corpus(const Seeds& seeds) {
    static const TemporaryDirectory corpus;
    for (std::size_t i = 0; i < seeds.size(); ++i)
        write_file(corpus.path + "/" + std::to_string(i), seeds[i]);
    return corpus.path;
}

std::vector<std::string> default_options(const std::string& name) {
    const char* chosen = std::getenv("LITTLE_RAFT_SEED");
    const unsigned long seed = chosen ? std::strtoul(chosen, nullptr, 10) : 1;
    // With use_cmp or reload, addresses and the clock would influence the mutations.
    return {"-seed=" + std::to_string(seed % INT32_MAX + 1),
            "-use_cmp=0",
            "-reload=0",
            "-max_len=4096",
            "-timeout=60",
            "-malloc_limit_mb=256",
            "-verbosity=0",
            "-print_funcs=0",
            "-print_final_stats=1",
            "-artifact_prefix=found_" + name + "-"};
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
    static doctest::Context assertions;  // A failed assertion aborts.
    assertions.setAsDefaultForAssertsOutOfTestCases();
    constexpr std::string_view flag = "--target=";
    static std::vector<std::string> words(*arguments, *arguments + *count);
    const bool has_flag = words.size() > 1 && words[1].starts_with(flag);
    const std::string name = has_flag ? words[1].substr(flag.size()) : "";
    const Target target = find_target(name);
    run_target = target.run;
    if (words.back().starts_with('-')) {
        if (const char* seconds = std::getenv("LITTLE_RAFT_FUZZ_SECONDS"))
            words.insert(words.end(), {"-runs=-1", "-max_total_time=" + std::string(seconds)});
        words.push_back(write_corpus(target.seeds()));
    }
    const std::vector<std::string> options = default_options(name);
    words.insert(words.begin() + 2, options.begin(), options.end());
    replace_arguments(count, arguments, words);
    return 0;
}

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

/// Most of libFuzzer's mutations break the lengths of nested values, and the parser stops there. So
/// every second mutation only replaces a small number by another.
extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
    constexpr std::uint8_t small_max = 31, numbers[] = {0, 1, 2, 3, 7, 13, small_max, 127};
    std::minstd_rand random(seed);
    if (size == 0 || random() % 2 == 0) return LLVMFuzzerMutate(data, size, size_max);
    std::size_t at = random() % size;
    for (int tries = 0; tries < 20 && data[at] > small_max; ++tries) at = random() % size;
    data[at] = numbers[random() % std::size(numbers)];
    return size;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    run_target({reinterpret_cast<const char*>(data), size});
    return 0;
}
