// libFuzzer on the way of a request from its bytes to a command.
#include "tests/kv/fuzz.hpp"

#include "little_raft/node/service/exchange.hpp"
#include "little_raft/node/service/header_values.hpp"
#include "order.hpp"

namespace {

namespace web = little_raft::node::detail::web;

/// The command as JSON. Empty if the request is refused or incomplete.
std::string command_in(const std::string& bytes, std::size_t step) {
    static const web::Endpoint endpoint(
        {"/orders/{speed}", web::field_names<orders::Order>(), [](auto&&...) {}});
    try {
        web::RequestReader reader(500);
        web::Request request;
        std::string input;
        for (std::size_t at = 0; at < bytes.size() && !reader.is_done(); at += step) {
            input += bytes.substr(at, step);
            if (reader.has_header() || reader.read_header(input, request))
                reader.read_body(input, request);
        }
        EXPECT(web::patience_of(request) >= little_raft::Duration{});
        if (web::is_from_other_site(request, "")) return {};
        const web::Target target(request.target);
        if (!reader.is_done() || !endpoint.matches(target)) return {};
        return web::write_json(
                   web::arguments_as<orders::Order>(endpoint.arguments(target, request.body)))
            .dump();
    } catch (const std::invalid_argument&) {
        return {};
    }
}

std::string valid_request(bool is_chunked) {
    web::json fields = web::JsonParser::parse(orders::sample);
    for (const char* in_url : {"speed", "due", "tips"}) fields.erase(in_url);
    const std::string body = fields.dump();
    return "POST /orders/f%61st?due=2030-01-31T12:00:00.5+01:00&tips=1&tips=2.5 HTTP/1.1\r\n"
           "Prefer: a=\"b\", wait=1\r\nOrigin: http://a\r\nHost: a\r\n" +
           (is_chunked ? fmt::format("Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{}\r\n0\r\n\r\n",
                                     body.size(), body)
                       : fmt::format("Content-Length: {}\r\n\r\n{}", body.size(), body));
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming): these are libFuzzer's names.
extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

/// The nightly run chooses the seed and the time, as for the fuzzers in tests/node/fuzz.
extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
    static std::vector<std::string> words(*arguments, *arguments + *count);
    if (const char* seed = std::getenv("LITTLE_RAFT_SEED"))
        words.push_back("-seed=" + std::to_string(std::stoul(seed) % INT32_MAX + 1));
    if (const char* seconds = std::getenv("LITTLE_RAFT_FUZZ_SECONDS"))
        words.insert(words.end(), {"-runs=-1", "-max_total_time=" + std::string(seconds)});
    replace_arguments(count, arguments, words);
    return 0;
}

/// Some inputs begin as a valid request, so the fuzzer needs no corpus.
extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
    if (seed % 8 < 2) {
        const std::string valid = valid_request(seed % 2 == 0);
        EXPECT(!command_in(valid, valid.size()).empty());
        size = valid.copy(reinterpret_cast<char*>(data), size_max);
    }
    return LLVMFuzzerMutate(data, size, size_max);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string bytes(data, data + size), command = command_in(bytes, size);
    EXPECT(command == command_in(bytes, 1 + size % 7));
    if (!command.empty())
        EXPECT(web::write_json(web::arguments_as<orders::Order>(web::JsonParser::parse(command)))
                   .dump() == command);
    return 0;
}
// NOLINTEND(readability-identifier-naming)
