// The service that the scripts in this folder test.
#include <little_raft_node_service.hpp>

#include "order.hpp"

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
struct Filter {
    std::optional<std::vector<int>> ids;
    std::optional<std::vector<std::string>> tags;
    std::optional<bool> done;
};

/// It asks for a result that cannot be sent.
struct Odd {
    enum class Kind { bytes, key, throwing } kind = {};
};
void from_json(const nlohmann::json& from, Odd& odd) { from.at("kind").get_to(odd.kind); }
void to_json(nlohmann::json& to, const Odd& odd) { to["kind"] = odd.kind; }
struct OddQuery {
    Odd::Kind kind = {};
};
struct OddResult {
    Odd::Kind kind = {};
};
void to_json(nlohmann::json& to, const OddResult& odd) {
    if (odd.kind == Odd::Kind::throwing) throw std::out_of_range("a broken conversion");
    if (odd.kind == Odd::Kind::bytes) to["text"] = "\x9f";
    if (odd.kind == Odd::Kind::key) to["\x9f"] = 1;
}

struct Signature {
    std::string user;
    std::optional<std::string> text;
};
struct Batch {
    std::vector<std::variant<int, Signature>> items;
};
/// Its conversion wrongly takes the caller from the request.
struct Letter {
    std::vector<Signature> signatures;
};
void from_json(const nlohmann::json& from, Letter& letter) {
    letter.signatures = {{from.get<std::string>(), {}}};
}
void to_json(nlohmann::json& to, const Letter& letter) { to = letter.signatures.at(0).user; }
struct Document {
    int id = 0;
    std::optional<int> revision;
    nlohmann::json content;
};

struct Ledger {
    using Command = std::variant<Open, Pay, Chosen, Odd, Signature, Document, Letter>;
    using Answer = std::variant<long, Opened, Overdrawn, Chosen, OddResult, Signature, Document>;

    Answer apply(const Command& command) {
        return std::visit([&](const auto& held) { return run(held); }, command);
    }
    Answer run(const Open& open) {
        balances[open.account];
        return Opened{note = open.note.value_or(note)};
    }
    Answer run(const Pay& pay) {
        long& balance = balances.at(pay.account);
        if (balance + pay.amount < 0) return Overdrawn{balance};
        return balance += pay.amount;
    }
    static Answer run(const Chosen& chosen) {
        if (chosen.status < 0) throw std::runtime_error("a negative status");
        return chosen;
    }
    static Answer run(const Odd& odd) { return OddResult{odd.kind}; }
    static Answer run(const Signature& given) { return given; }
    static Answer run(const Letter& given) { return given.signatures.at(0); }
    static Answer run(const Document& given) { return given; }

    std::optional<long> find(const Query& query) const {
        if (query.account == "wrong") throw std::invalid_argument("a wrong name");
        if (query.account.starts_with("broken"))
            throw std::runtime_error("cannot read /var/" + query.account);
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
LITTLE_RAFT_JSON(Filter, ids, tags, done)
LITTLE_RAFT_JSON(OddQuery, kind)
LITTLE_RAFT_JSON(Signature, user, text)
LITTLE_RAFT_JSON_CALLER(Signature, user)
LITTLE_RAFT_JSON(Batch, items)
LITTLE_RAFT_JSON(Document, id, revision, content)
LITTLE_RAFT_JSON_BODY(Document, content)

/// A token is "secret-of-" and a name. Without a token of that form, X-User counts.
std::optional<std::string> find_caller(const little_raft::NodeRequestHeaders& headers) {
    const std::string token = headers.bearer_token(), prefix = "secret-of-";
    if (token == "secret-unknown") return std::nullopt;
    if (token == "secret-unlisted") throw std::out_of_range(token);
    if (token == "secret-malformed") throw std::runtime_error("cannot parse " + token);
    if (token.starts_with("status-"))
        throw little_raft::NodeCallerRefusal(std::stoi(token.substr(token.find('-') + 1)),
                                             "as asked");
    return token.starts_with(prefix) ? token.substr(prefix.size()) : headers.get("X-User");
}

constexpr auto echo_arguments = [](const Ledger&, const auto& arguments) { return arguments; };

void add_routes_with_callers(little_raft::NodeService<Ledger>& service) {
    service.read<Batch>("/batch", echo_arguments);
    service.command<Signature>("/sign");
    service.read<Signature>("/sign", echo_arguments);
    service.watch<Signature>(
        "/signs", [](const Ledger&) { return true; }, echo_arguments);
}

/// The routes of table.py.
void add_each_option(little_raft::NodeService<Ledger>& service) {
    const std::pair<const char*, little_raft::NodeSubmitOptions> options[] = {
        {"plain", {}},
        {"frees_room", {.frees_room = true}},
        {"patient", {.timeout = std::chrono::minutes(10)}},
        {"hasty", {.timeout = std::chrono::seconds(1)}},
        {"needs_version", {.needs_version = 2}},
        {"only_while_leading", {.only_while_leading = true}},
        {"in_term", {.in_term = little_raft::NodeLeadership{}}}};
    for (const char* method : {"POST", "PUT", "PATCH", "DELETE"})
        for (const auto& [name, how] : options)
            service.command<Pay>(fmt::format("{} /{}/{{account}}", method, name), how);
    service.watch<Query>("/brief/{account}", &Ledger::is_above, &Ledger::find,
                         std::chrono::seconds(3));
}

int main(int argc, char** argv) {
    std::string route = "/further", description, own_origin;
    bool signs = false;
    std::string hidden_caller;
    little_raft::NodeProgramOptions own{{{"--route PATH", &route},
                                         {"--describe PATH", &description},
                                         {"--signs", &signs},
                                         {"--hidden-caller KIND", &hidden_caller}},
                                        "LEDGER_"};
    if (std::getenv("LEDGER_OWN_FLAG")) own.flags.push_back({"--allow-origin TEXT", &own_origin});
    little_raft::NodeService<Ledger> service(std::getenv("LEDGER_CALLERS") ? find_caller : nullptr,
                                             argc, argv, {}, own, Ledger{{{"ann", 0}}, ""});
    if (!description.empty()) service.serve_openapi(description, "ledger", "7");
    if (signs) add_routes_with_callers(service);
    if (hidden_caller == "command") service.command<Letter>("/letter");
    if (hidden_caller == "read") service.read<Letter>("/letter", echo_arguments);
    if (hidden_caller == "watch")
        service.watch<Letter>(
            "/letter", [](const Ledger&) { return true; }, echo_arguments);
    service.command<Document>("PUT /documents/{id}");
    service.read<Query>("/documents/{account}", &Ledger::find);
    service.read<orders::Order>("/order", echo_arguments);
    service.command<Open>("PUT /accounts/{account}");
    service.command<Pay>("/accounts/{account}");
    service.command<Chosen>("/choose");
    service.command<Odd>("/odd");
    service.read<OddQuery>("/odd", [](const Ledger&, OddQuery odd) { return OddResult{odd.kind}; });
    service.read<Filter>("/filter", [](const Ledger&, const Filter& filter) { return filter; });
    service.read<Query>("/accounts/{account}", &Ledger::find);
    service.read("/accounts/all", &Ledger::balances);
    service.read("/note", &Ledger::note);
    service.read("/speed", [](const Ledger&) { return orders::Speed::unlisted; });
    service.read<Query>(route, &Ledger::find);
    service.watch<Query>("/changes/{account}", &Ledger::is_above, &Ledger::find,
                         std::chrono::minutes(10));
    service.watch<Query>("/notes/{account}", &Ledger::is_above, &Ledger::note,
                         std::chrono::minutes(10));
    add_each_option(service);
    service.node.export_metrics([] { return "own_metric 1\n"; });
    return service.run();
}
