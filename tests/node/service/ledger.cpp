// The service that the scripts in this folder test.
#include <little_raft_node_service.hpp>

struct Open {
    std::string account;
    std::optional<std::string> note;
};
struct Pay {
    std::string account;
    int amount = 0;
};
struct Opened {
    static constexpr int http_status = 201;
    std::string note;
};
struct Overdrawn {
    static constexpr int http_status = 409;
    long balance = 0;
};
struct Chosen {
    int status = 0;
    int http_status() const { return status; }
};
struct Query {
    std::string account;
    std::optional<long> above;
};

struct Ledger {
    using Command = std::variant<Open, Pay, Chosen>;
    using Answer = std::variant<long, Opened, Overdrawn, Chosen>;

    Answer apply(const Command& command) {
        return std::visit([&](const auto& held) { return run(held); }, command);
    }
    Answer run(const Open& open) {
        balances[open.account];
        return Opened{note = open.note.value_or("")};
    }
    Answer run(const Pay& pay) {
        long& balance = balances.at(pay.account);
        if (balance + pay.amount < 0) return Overdrawn{balance};
        return balance += pay.amount;
    }
    static Answer run(const Chosen& chosen) { return chosen; }

    std::optional<long> find(const Query& query) const {
        if (query.account == "wrong") throw std::invalid_argument("a wrong name");
        if (query.account == "broken") throw std::runtime_error("a broken read");
        return balances.contains(query.account) ? std::optional(balances.at(query.account))
                                                : std::nullopt;
    }
    bool is_above(const Query& query) const { return balances.at(query.account) > query.above; }

    std::map<std::string, long> balances;
    std::string note;
};

LITTLE_RAFT_JSON(Open, account, note)
LITTLE_RAFT_JSON(Pay, account, amount)
LITTLE_RAFT_JSON(Opened, note)
LITTLE_RAFT_JSON(Overdrawn, balance)
LITTLE_RAFT_JSON(Chosen, status)
LITTLE_RAFT_JSON(Query, account, above)

int main(int argc, char** argv) {
    std::string route = "/further";
    little_raft::NodeService<Ledger> service(argc, argv, {}, {{{"--route PATH", &route}}},
                                             Ledger{{{"ann", 0}}, ""});
    service.command<Open>("PUT /accounts/{account}");
    service.command<Pay>("/accounts/{account}");
    service.command<Open>("DELETE /accounts/{account}/note", {.frees_room = true});
    service.command<Chosen>("/choose");
    service.command<Pay>("/later", {.needs_version = 2});
    service.read<Query>("/accounts/{account}", &Ledger::find);
    service.read("/accounts/all", &Ledger::balances);
    service.read("/note", &Ledger::note);
    service.read<Query>(route, &Ledger::find);
    service.watch<Query>("/changes/{account}", &Ledger::is_above, &Ledger::find,
                         std::chrono::minutes(10));
    service.node.export_metrics([] { return "own_metric 1\n"; });
    return service.run();
}
