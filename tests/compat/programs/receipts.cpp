// A node with one of two state machines that have a thread: journal, in memory, or shelf, on disk.
// The request `report` prints whether the replica participates. Each line has the form
//     N/NUMBER/TERM/MICROSECONDS
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

#include "terminal.hpp"

struct Put {  // In a Journal, a negative number throws.
    int n = 0;
};
struct Drop {  // It removes that line.
    std::string line = {};
};

struct Stored {
    std::string line = {};
    bool operator==(const Stored&) const = default;
};
struct Dropped {
    std::uint64_t count = 0;
    bool operator==(const Dropped&) const = default;
};
enum class Parity { even, odd };

struct Receipt {  // The fields after the first follow from it. They cover the kinds of types.
    std::variant<Stored, Dropped> what = {};
    Parity parity = {};
    std::optional<std::chrono::milliseconds> time = {};
    std::map<std::string, std::vector<double>> halves = {};
    std::set<std::pair<int, bool>> signs = {};
    bool operator==(const Receipt&) const = default;
};

Receipt receipt_of(const std::string& line) {
    const int n = std::stoi(line);
    return {Stored{line},
            n % 2 == 0 ? Parity::even : Parity::odd,
            std::chrono::milliseconds(n),
            {{"half", {n / 2.0}}},
            {{-n, true}}};
}

std::string text_of(const Receipt& receipt) {
    const auto* stored = std::get_if<Stored>(&receipt.what);
    if (!stored) return std::to_string(std::get<Dropped>(receipt.what).count);
    return receipt == receipt_of(stored->line) ? stored->line : "misread";
}

std::string line_of(const Put& put, const lr::NodeApplyContext& context) {
    return std::to_string(put.n) + "/" + std::to_string(context.number) + "/" +
           std::to_string(context.term.value) + "/" +
           std::to_string(context.time.time_since_epoch() / std::chrono::microseconds(1));
}

struct Journal {
    static constexpr bool node_has_thread = true;
    using Command = std::variant<Put, Drop>;

    Receipt apply(const Command& command, const lr::NodeApplyContext& context) {
        if (const auto* drop = std::get_if<Drop>(&command))
            return {Dropped{std::erase(lines, drop->line)}};
        const Put& put = std::get<Put>(command);
        if (put.n < 0) throw std::invalid_argument("negative");
        return receipt_of(lines.emplace_back(line_of(put, context)));
    }
    std::vector<std::string> all() const { return lines; }

    std::vector<std::string> lines;
};

// Its database has a file for each line, two levels deep, and an empty subdirectory.
class Shelf {
    using Path = std::filesystem::path;

 public:
    static constexpr bool node_has_thread = true;
    using NodeState = lr::NodeStateOnDisk;
    using Command = Put;

    void open(const Path& directory) {
        home_ = directory;
        if (!exists(home_ / "lines/odd"))
            for (const char* name : {"empty/inner", "lines/even", "lines/odd"})
                create_directories(home_ / name);
        if (!is_directory(home_ / "empty/inner")) throw std::runtime_error("a directory is lost");
        for (std::string line;;) {
            std::ifstream file(next_file());
            if (!std::getline(file, line)) return;
            lines_.push_back(line);
            position_.assign(std::istreambuf_iterator<char>(file), {});
        }
    }
    void close() { *this = {}; }

    Receipt apply(const Put& put, const lr::NodeApplyContext& context) {
        store(line_of(put, context), context.position());
        return receipt_of(lines_.back());
    }
    std::string position() const { return position_; }
    void checkpoint(const Path& directory) {
        copy(home_, directory, std::filesystem::copy_options::recursive);
    }

    std::uint64_t node_digest() const {
        std::uint64_t digest = 0;
        for (const std::string& line : lines_)
            for (const unsigned char c : line) digest = digest * 1'000'003 + c;
        return digest;
    }
    std::vector<std::string> all() const { return lines_; }

 private:
    Path next_file() const {
        return home_ / "lines" / (lines_.size() % 2 == 0 ? "even" : "odd") /
               std::to_string(lines_.size());
    }
    void store(const std::string& line, const std::string& position) {
        if (!(std::ofstream(home_ / "new") << line << '\n' << position << std::flush))
            throw std::runtime_error("a line cannot be written");
        rename(home_ / "new", next_file());
        lines_.push_back(line);
        position_ = position;
    }

    Path home_;
    std::vector<std::string> lines_;
    std::string position_;
};

template <class M>
Reply reply(lr::Node<M>& node, const Request& request) {
    if (request.verb == "put") return text_of(node.submit(Put{request.n}, request.options).get());
    if (request.verb != "report") return std::nullopt;
    const lr::NodeStatus status = node.status();
    std::string text = status.takes_part ? "takes_part" : "stands_aside";
    if (status.is_contradicted) text += " is_contradicted";
    return status.fault.empty() ? text : text + " fault=" + status.fault;
}

template <class M>
int run(const lr::NodeOptions& options) {
    lr::Node<M> node(options);
    return serve(node, reply<M>);
}

int main(int argc, char** argv) {
    std::string machine;
    const lr::NodeOptions options = options_of(argc, argv, machine);
    return machine == "shelf" ? run<Shelf>(options) : run<Journal>(options);
}
