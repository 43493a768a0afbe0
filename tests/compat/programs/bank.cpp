// An HTTP service with each kind of command route, result and JSON value.
#include <chrono>
#include <little_raft_node_service.hpp>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>
#include <vector>

using namespace std::literals;

namespace shapes {
struct Point {
    int x = 0, y = 0;
};
struct Nothing {};
struct Cents {
    int count = 0;
};
enum class Colour { red, green };
enum class Size { small, large };
LITTLE_RAFT_JSON(Point, x, y)
NLOHMANN_JSON_SERIALIZE_ENUM(Colour, {{Colour::red, "red"}, {Colour::green, "green"}})
void to_json(nlohmann::json& to, const Cents& cents) { to = std::to_string(cents.count) + "c"; }
void from_json(const nlohmann::json& from, Cents& cents) {
    cents = {std::stoi(from.get<std::string>())};
}
}  // namespace shapes

struct Sample {
    std::optional<int> absent;
    std::vector<std::variant<std::monostate, int, std::string, shapes::Point, shapes::Nothing>>
        mixed;
    std::chrono::system_clock::time_point at;
    std::chrono::milliseconds lasts = {};
    std::map<int, std::set<std::string>> numbered;
    std::tuple<bool, double, std::uint64_t> tuple;
    shapes::Colour colour = {};
    shapes::Size size = {};
    shapes::Cents price;
    int unlisted = 7;
};
struct Pay {
    std::string account;
    int amount = 0;
    std::optional<std::string> note;
};  // 0 throws.
struct Close {
    std::string account;
};
struct Ballast {
    std::uint32_t bytes = 0;
};  // It makes snapshots so large that the log is kept.
LITTLE_RAFT_JSON(Sample, absent, mixed, at, lasts, numbered, tuple, colour, size, price)
LITTLE_RAFT_JSON(Pay, account, amount, note)
LITTLE_RAFT_JSON(Close, account)
LITTLE_RAFT_JSON(Ballast, bytes)

struct Receipt {
    std::uint64_t number = 0;
    long balance = 0;
    std::uint64_t note_bytes = 0;
};
struct Stored {
    static constexpr int http_status = 201;
    long seconds = 0;
};
struct Overdrawn {
    static constexpr int http_status = 409;
    long balance = 0;
};
struct NoAccount {
    int http_status = 0;
    std::string error;
};
LITTLE_RAFT_JSON(Receipt, number, balance, note_bytes)
LITTLE_RAFT_JSON(Stored, seconds)
LITTLE_RAFT_JSON(Overdrawn, balance)
LITTLE_RAFT_JSON(NoAccount, error)

struct Bank {
    using Command = std::variant<Pay, Close, Sample, Ballast>;
    using Answer = std::variant<std::monostate, Receipt, Stored, Overdrawn, NoAccount>;

    Answer apply(const Command& command) {
        return std::visit([this](const auto& held) { return run(held); }, command);
    }
    Answer run(const Pay& pay) {
        if (pay.amount == 0) throw std::invalid_argument("nothing to pay");
        long& balance = balances[pay.account];
        if (balance + pay.amount < 0) return Overdrawn{balance};
        receipts.push_back(
            {receipts.size() + 1, balance += pay.amount, pay.note.value_or("").size()});
        return receipts.back();
    }
    Answer run(const Close& close) {
        return balances.erase(close.account) ? Answer() : NoAccount{410, "no " + close.account};
    }
    Answer run(const Sample& given) {
        sample = given;
        return Stored{(given.at + given.lasts).time_since_epoch() / 1s};
    }
    Answer run(const Ballast& wanted) {
        ballast.assign(wanted.bytes, 'b');
        return {};
    }

    std::map<std::string, long> balances;
    std::vector<Receipt> receipts = {};
    std::optional<Sample> sample = {};
    std::string ballast = {};
};

int main(int argc, char** argv) {
    little_raft::NodeService<Bank> service(
        argc, argv, {.cluster = "bank", .timeout = 30s, .election_timeout = 2s}, {},
        Bank{{{"founder", 100}}});
    service.command<Pay>("/accounts/{account}");
    service.command<Pay>("PATCH /accounts/{account}");
    service.command<Close>("DELETE /accounts/{account}", {.frees_room = true});
    service.command<Sample>("PUT /sample");
    service.command<Ballast>("/ballast");
    service.read("/accounts", &Bank::balances);
    service.read("/receipts", &Bank::receipts);
    service.read("/sample", &Bank::sample);
    service.read("/about", [](const Bank& bank) {
        return nlohmann::json{{"motto", ""}, {"ballast", bank.ballast.size()}};
    });
    return service.run();
}
