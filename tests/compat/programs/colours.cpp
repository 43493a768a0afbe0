// A node with one of three state machines: journal, table (on SQLite), or changed, whose types do
// not match the journal's. The request `rest` prints the state apart from its lines, which have the
// form
//     N/COLOUR/NUMBER/TERM/CLUSTER/MICROSECONDS
#include <chrono>
#include <map>
#include <variant>

#include "line_table.hpp"
#include "terminal.hpp"

class Colour {  // It stands for a type of another library.
 public:
    Colour() = default;
    explicit Colour(std::string name) : name_(std::move(name)) {}
    const std::string& name() const { return name_; }

 private:
    std::string name_;
};

template <>
struct little_raft::NodeCodec<Colour> {
    static std::string encode(const Colour& colour) { return "\xff" + colour.name(); }
    static std::optional<Colour> decode(std::string_view bytes) {
        if (!bytes.starts_with('\xff')) return std::nullopt;
        return Colour(std::string(bytes.substr(1)));
    }
};

struct Put {
    int n = 0;  // -1 throws, and -2 throws a ReplicaFault.
    Colour colour = {};
};
struct Arm {  // A timer, which later adds a line of the colour "timer".
    int n = 0;
    std::chrono::milliseconds after = {};
};
using Moment = std::chrono::sys_time<std::chrono::microseconds>;

std::string line_of(const Put& put, const lr::NodeApplyContext& context) {
    if (put.n == -1) throw std::runtime_error("as asked");
    if (put.n == -2) throw little_raft::ReplicaFault("as asked");
    const Moment time = std::chrono::floor<Moment::duration>(context.time);
    return std::to_string(put.n) + "/" + put.colour.name() + "/" + std::to_string(context.number) +
           "/" + std::to_string(context.term.value) + "/" + std::string(context.cluster) + "/" +
           std::to_string(time.time_since_epoch().count());
}

struct Journal {
    using NodeState = little_raft::NodeStateOffLoop;
    using Command = std::variant<Put, Arm>;

    std::string apply(const Command& command, const lr::NodeApplyContext& context) {
        if (const Arm* arm = std::get_if<Arm>(&command)) {
            timers.emplace(std::chrono::floor<Moment::duration>(context.time) + arm->after, arm->n);
            return lines.emplace_back(line_of({arm->n, Colour("armed")}, context));
        }
        lines.push_back(line_of(std::get<Put>(command), context));
        colours.push_back(std::get<Put>(command).colour);
        return lines.back();
    }
    std::optional<std::chrono::system_clock::time_point> next_timer() const {
        if (timers.empty()) return std::nullopt;
        return timers.begin()->first;
    }
    void on_timer(const lr::NodeApplyContext& context) {
        for (; !timers.empty() && timers.begin()->first <= context.time;
             timers.erase(timers.begin()))
            lines.push_back(line_of({timers.begin()->second, Colour("timer")}, context));
    }

    std::vector<std::string> all() const { return lines; }
    std::string rest() const {
        std::string text = "colours";
        for (const Colour& colour : colours) text += " " + colour.name();
        text += " timers";
        for (const auto& [time, n] : timers)
            text += " " + std::to_string(n) + "@" + std::to_string(time.time_since_epoch().count());
        return text;
    }

    std::vector<std::string> lines;
    std::vector<Colour> colours;
    std::multimap<Moment, int> timers;
};

struct ChangedJournal {  // The number of a timer is unsigned here.
    using Command = Journal::Command;
    void apply(const Command&) {}
    std::vector<std::string> lines;
    std::vector<Colour> colours;
    std::multimap<Moment, unsigned> timers;
};

struct Table : LineTable {
    using Command = Journal::Command;

    std::string apply(const Command& command, const lr::NodeApplyContext& context) {
        std::string line = line_of(std::get<Put>(command), context);
        run("BEGIN");
        commit({line}, context);
        return line;
    }
    std::string rest() const { return "none"; }
};

template <class M>
Reply reply(lr::Node<M>& node, const Request& request) {
    if (request.verb == "rest") return node.read(&M::rest).get();
    if (request.verb != "put") return std::nullopt;
    return node.submit(Put{request.n, Colour("c" + std::to_string(request.n))}, request.options)
        .get();
}

template <class M>
int run(const lr::NodeOptions& options) {
    lr::Node<M> node(options, std::in_place);
    return serve(node, reply<M>);
}

int main(int argc, char** argv) {
    std::string machine;
    const lr::NodeOptions options = options_of(argc, argv, machine);
    if (machine == "journal") return run<Journal>(options);
    if (machine == "table") return run<Table>(options);
    const lr::Node<ChangedJournal> node(options);
}
