// Many responses at once, without a node or a socket. No test waits for real time.
#include "little_raft/node/service/dispatcher.hpp"

#include <doctest/doctest.h>

#include "little_raft/node/service/settings.hpp"
#include "little_raft_node_service.hpp"

namespace {

namespace web = little_raft::node::detail::web;
using little_raft::Clock;
using little_raft::Duration;

constexpr std::chrono::seconds timeout(1);

struct Search {
    std::string user, shelf;
    std::vector<std::string> all;
    std::optional<std::vector<std::string>> none;
};
LITTLE_RAFT_JSON(Search, user, shelf, all, none)
LITTLE_RAFT_JSON_CALLER(Search, user)

struct Bench {
    explicit Bench(const web::Route& route)
        : dispatcher(io, calls(), {route}, {.timeout = timeout}, memory) {}

    web::NodeCalls calls() {
        web::NodeCalls node;
        node.read = [this](auto look, Duration, auto done) {
            reads.emplace_back([this, look, done] {
                look(&machine);
                done(nullptr);
            });
        };
        return node;
    }

    /// Each response counts as 1 MiB, and its write ends in the next turn of the loop.
    void send(int count, const char* method, const char* preferences = "") {
        for (int i = 0; i < count; ++i) {
            const auto respond = [this, place = exchanges.size()](const web::Response& response) {
                web::MemoryShare* share = &exchanges[place]->memory;
                ++statuses[response.status];
                lacked_memory |= !share->change_to_response(1 << 20);
                asio::post(io, [share] { share->release(); });
            };
            const auto exchange =
                exchanges.emplace_back(std::make_shared<web::Exchange>(memory, respond));
            exchange->request.method = method;
            exchange->request.target = "/a";
            exchange->request.preferences = preferences;
            dispatcher.find_endpoint(*exchange);
            dispatcher.handle(exchange);
        }
    }

    int machine = 0;
    web::MessageMemory memory;
    asio::io_context io{1};
    std::vector<std::function<void()>> reads;
    std::vector<std::shared_ptr<web::Exchange>> exchanges;
    std::map<int, int> statuses;
    bool lacked_memory = false;
    web::Dispatcher dispatcher;
};

}  // namespace

TEST_CASE("polls_keep_their_turn_while_other_polls_are_served") {
    const auto is_zero = [](int machine) { return machine == 0; };
    Bench bench(web::make_read_route<int, web::NoArguments>("/a", is_zero, is_zero, timeout));
    bench.send(30, "GET");
    bench.send(5, "GET", "wait=1");
    const little_raft::Time sent = Clock::now();
    bench.reads.front()();
    bench.io.run();
    CHECK(bench.statuses[200] == 1);

    bench.dispatcher.expire_reads(sent + timeout);
    CHECK(bench.statuses[503] == 5);
    bench.dispatcher.expire_reads(Clock::now() + timeout);
    CHECK(bench.statuses[503] == 35 - std::ssize(bench.reads));
}

TEST_CASE("clients_that_leave_give_back_the_memory_of_their_results") {
    const auto holds = [](int) { return true; };
    const auto look = [](int) { return std::string(1 << 20, 'x'); };
    Bench bench(web::make_read_route<int, web::NoArguments>("/a", holds, look, {}));
    for (int count = 1; count <= 10; ++count) {
        bench.send(1, "GET");
        bench.reads.back()();
        bench.exchanges.back()->is_abandoned = true;
        bench.io.restart();
        bench.io.run();
        REQUIRE(bench.statuses[200] == count);
    }
}

TEST_CASE("an_exchange_gives_back_its_memory_after_any_step") {
    web::MessageMemory memory;
    for (int steps = 1; steps <= 4; ++steps) {
        {
            web::MemoryShare share(memory);
            CHECK(share.grow_request_to(10'000));
            if (steps > 1) CHECK(share.grow_request_to(20'000));
            if (steps > 2) CHECK(share.change_to_response(30'000));
            if (steps > 3) CHECK(share.release());
        }
        CHECK(memory.total == 0);
        CHECK(memory.requests == 0);
    }
}

TEST_CASE("a_batch_of_large_answers_waits_for_the_first_writes") {
    const auto submit = [](const auto&, auto, const auto&, web::OnReply done) {
        done([] { return web::Reply{}; });
    };
    Bench bench({"/a", {}, submit});
    bench.send(250, "POST");
    bench.io.run();
    CHECK(bench.statuses[200] == 250);
    CHECK_FALSE(bench.lacked_memory);
}

TEST_CASE("a_lack_of_memory_is_named_to_the_client_and_in_the_log") {
    for (const bool was_submitted : {false, true}) {
        try {
            throw std::bad_alloc();
        } catch (...) {
            const web::Response response = web::response_to_exception(was_submitted);
            CHECK(response.status == 500);
            CHECK(response.body.contains("out of memory"));
            CHECK(response.body.contains("was applied") == was_submitted);
            CHECK(response.cause.contains("out of memory"));
        }
    }
}

TEST_CASE("callers_replace_the_token_beyond_loopback") {
    web::Settings settings;
    settings.host = "0.0.0.0";
    CHECK_THROWS(settings.check(/*has_callers=*/true));
    settings.allows_plain_http = true;
    CHECK_NOTHROW(settings.check(/*has_callers=*/true));
    CHECK_THROWS(settings.check(/*has_callers=*/false));
}

TEST_CASE("the_description_requires_what_the_route_requires") {
    web::Router router;
    web::Route route = web::make_route<Search, void>("/{shelf}");
    router.add(route);
    route.submit = [](auto&&...) {};
    router.add(route);
    web::json path = web::OpenApi::describe(router, {})["paths"]["/{shelf}"];
    CHECK(path["get"]["parameters"] == web::json::parse(R"([
        {"name": "shelf", "in": "path", "required": true, "schema": {"type": "string"}},
        {"name": "all", "in": "query", "required": true,
         "schema": {"type": "array", "items": {"type": "string"}, "minItems": 1}},
        {"name": "none", "in": "query", "required": false,
         "schema": {"type": "array", "items": {"type": "string"}}}])"));
    web::json& body = path["post"]["requestBody"];
    CHECK(body["required"] == true);
    CHECK(body["content"]["application/json"]["schema"]["required"].dump() == R"(["all"])");
}

TEST_CASE("the_stored_keys_never_change") {
    std::string key;
    Bench bench({"/a", {}, [&](const auto&, auto, const auto& how, auto) { key = how.key; }});
    const auto key_of = [&](const char* caller, bool is_numbered) {
        const auto exchange = std::make_shared<web::Exchange>(bench.memory, nullptr);
        web::Request& request = exchange->request;
        exchange->caller = caller;
        request.method = "POST";
        request.target = "/a";
        (is_numbered ? request.client_id : request.idempotency_key) = "k";
        if (is_numbered) request.sequence_number = "1";
        bench.dispatcher.find_endpoint(*exchange);
        bench.dispatcher.handle(exchange);
        std::string digits;
        for (const char c : key) digits += fmt::format("{:02x}", static_cast<unsigned char>(c));
        return digits;
    };
    // Release 0.5.0 has stored the first two keys.
    CHECK(key_of("", true) == "6b");
    CHECK(key_of("", false) == "dda39169900e0834cd10649dfd4b792b7082d357152f7361eb62bfe8399eaa07");
    CHECK(key_of("ann", true) ==
          "00fc990c2959a01c79feeec89598fedc9bb5455121714210ac30b8a7cf9fdcbf60");
    CHECK(key_of("ann", false) ==
          "004f71f46e074f2c40a941d0dfc0513fe4b03c46065d66a37e0bfaff0c6d1e0194");
}

TEST_CASE("the_fingerprint_of_a_request_depends_only_on_its_meaning") {
    const auto of = [](const char* body, const char* path = "/a", const char* method = "POST") {
        return web::fingerprint_of(method, web::Target(path), web::JsonParser::parse(body));
    };
    CHECK(of(R"({"a":1,"b":"x"})") == of(R"({ "b": "\u0078", "a": 1 })", "/%61"));
    const std::vector all{of("1"),          of("1", "/b"),   of("1", "/a", "PUT"),
                          of("2"),          of("-1"),        of("18446744073709551615"),
                          of("1.5"),        of(R"("1")"),    of("true"),
                          of("false"),      of("null"),      of("[]"),
                          of("{}"),         of("[1,2]"),     of("[2,1]"),
                          of("[[1],2]"),    of("[[1,2]]"),   of(R"({"a":1})"),
                          of(R"({"b":1})"), of(R"({"a":2})")};
    CHECK(std::set(all.begin(), all.end()).size() == all.size());
}

TEST_CASE("the_stored_fingerprints_never_change") {
    std::optional<std::string> fingerprint;
    Bench bench({"/a/{id}", std::vector<std::string>{"id"},
                 [&](const auto&, auto, const auto& how, auto) { fingerprint = how.fingerprint; }});
    const auto exchange = std::make_shared<web::Exchange>(bench.memory, nullptr);
    exchange->request.method = "POST";
    exchange->request.target = "/a/7";
    exchange->request.body = R"({"all": [1, -1, 0.5, "x", true, null]})";
    exchange->request.idempotency_key = "k";
    bench.dispatcher.find_endpoint(*exchange);
    bench.dispatcher.handle(exchange);
    CHECK(little_raft::node::from_bytes<std::uint64_t>(fingerprint.value()).value() ==
          16613176805522903287u);
}
