// Reads one request from bytes, with the parser of Boost.Beast. It adds the rules of RFC 9112 that
// this parser leaves to its user.
#ifndef LITTLE_RAFT_NODE_SERVICE_REQUEST_READER_HPP
#define LITTLE_RAFT_NODE_SERVICE_REQUEST_READER_HPP

#include <utility>  // Boost 1.74 needs it first.
// The other includes must follow.
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "../util/http_hosts.hpp"
#include "request_headers.hpp"
#include "responses.hpp"

namespace little_raft::node::detail::web {

struct Request {
    std::string method, target, body;
    std::optional<std::string> authorization, idempotency_key, client_id, sequence_number,
        fetch_site, host, origin;
    std::string preferences, forwarded_hosts;  ///< The lists in Prefer and X-Forwarded-Host.
    bool keeps_alive = false, expects_continue = false;
    NodeRequestHeaders headers;  ///< A service with callers keeps them until the check.
};

inline bool equals_in_any_case(std::string_view a, std::string_view b) {
    return a.size() == b.size() &&
           boost::beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
}

/// A string_body that reserves no memory for bytes that are only announced.
struct GrowingBody : boost::beast::http::string_body {
    using Reserving = boost::beast::http::string_body::reader;

    struct reader : Reserving {
        using Reserving::Reserving;
        static void init(const boost::optional<std::uint64_t>&, boost::system::error_code& error) {
            error = {};
        }
    };
};

/// A request arrives in arbitrary pieces. Invariant: a request is refused if a proxy could see its
/// end elsewhere. The reading functions remove what they have read from the input, return whether
/// their part is complete, and throw Refusal. They run in the server's thread.
class RequestReader {
 public:
    static constexpr std::size_t header_bytes_max = 16 << 10;

    explicit RequestReader(std::uint64_t body_bytes_max, bool keeps_headers = false)
        : body_bytes_max_(body_bytes_max), keeps_headers_(keeps_headers) {
        parser_.header_limit(header_bytes_max);
        parser_.body_limit(body_bytes_max);
    }

    bool has_header() const { return parser_.is_header_done(); }
    bool is_done() const { return parser_.is_done(); }
    /// Returns the size of the parts that have been parsed.
    std::size_t bytes() const { return header_bytes_ + parser_.get().body().size(); }
    /// If the header was refused, its Origin may not have reached the Request.
    std::string origin_of(const Request& request) const {
        return request.origin ? *request.origin : std::string(parser_.get()[Field::origin]);
    }

    /// The parser gets only a whole header, because its fields take far more memory than their
    /// text.
    bool read_header(std::string& input, Request& request) {
        if (searched_ == 0) input.erase(0, input.find_first_not_of("\r\n"));
        if (!input.empty() && !std::isalpha(static_cast<unsigned char>(input.front())))
            throw Refusal(400, "the request is not plain HTTP");
        if (!find_end_of_header(input)) return false;
        try {
            header_bytes_ = put(input);
        } catch (const std::length_error&) {
            throw Refusal(431, "a folded header line is too long");
        }
        input.erase(0, header_bytes_);
        if (!has_header()) throw Refusal(400, "the request is malformed");
        take_header(request);
        return true;
    }

    bool read_body(std::string& input, Request& request) {
        // Before Boost 1.86, a part of the shortest body trips a wrong assertion of the parser.
        constexpr std::string_view shortest = "0\r\n\r\n";
        const bool has_begun = lines_after_data_ > 0 || !parser_.get().body().empty();
        if (parser_.chunked() && !has_begun && input.size() < shortest.size()) return false;
        std::string_view rest = input;
        for (std::size_t used = 1; !is_done() && used > 0 && !rest.empty();
             rest.remove_prefix(used))
            used = put_body(rest.substr(0, header_bytes_max));
        input.erase(0, input.size() - rest.size());
        if (has_trailer()) {
            request.keeps_alive = false;
            throw Refusal(400, "trailer fields are not supported");
        }
        if (!is_done() && input.size() >= header_bytes_max)
            throw Refusal(400, "a chunk size line is too long");
        if (is_done()) request.body = std::move(parser_.get().body());
        return is_done();
    }

 private:
    using Field = boost::beast::http::field;
    using Error = boost::beast::http::error;

    bool find_end_of_header(std::string_view input) {
        input = input.substr(0, header_bytes_max);
        for (auto end = input.find('\n', searched_); end != input.npos;
             end = input.find('\n', end + 1)) {
            if (input[end - 1] != '\r') throw Refusal(400, "lines must end with CRLF");
            if (input[end - 2] == '\n') return true;
        }
        searched_ = input.size();
        if (searched_ < header_bytes_max) return false;
        throw Refusal(
            input.find('\n') == input.npos ? 414 : 431,
            fmt::format("the URL and the headers must not exceed {} bytes", header_bytes_max));
    }

    std::size_t put(std::string_view bytes) {
        boost::system::error_code error;
        const std::size_t used =
            parser_.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
        if (error == Error::body_limit)
            throw Refusal(413, fmt::format("the request body is too large: the limit is {} bytes",
                                           body_bytes_max_));
        if (error && error != Error::need_more)
            throw Refusal(400, "the request is malformed: " + error.message());
        return used;
    }

    /// The parser takes either data or the lines between chunks in a call.
    std::size_t put_body(std::string_view bytes) {
        const std::size_t size = parser_.get().body().size(), used = put(bytes);
        if (parser_.get().body().size() > size)
            lines_after_data_ = 0;
        else
            lines_after_data_ += std::count(bytes.data(), bytes.data() + used, '\n');
        return used;
    }

    /// Newer versions of the parser drop trailer fields in silence. Without such fields, only the
    /// end of the data's line, the last chunk and an empty line follow the data.
    bool has_trailer() const { return lines_after_data_ > (parser_.get().body().empty() ? 2 : 3); }

    void take_header(Request& request) {
        auto& header = parser_.get();
        request.method = std::string(header.method_string());
        std::optional<std::string> encoding;
        for (const auto& field : header) {
            const std::string_view name(field.name_string().data(), field.name_string().size());
            const std::string_view value(field.value().data(), field.value().size());
            const auto take = [&](std::string_view wanted, std::optional<std::string>& to) {
                if (name.size() == wanted.size()) take_once(name, value, wanted, to);
            };
            if (keeps_headers_) request.headers.fields.emplace_back(name, value);
            take("Host", request.host);
            take("Origin", request.origin);
            take("Transfer-Encoding", encoding);
            take("Authorization", request.authorization);
            take("Idempotency-Key", request.idempotency_key);
            take("Sec-Fetch-Site", request.fetch_site);
            take("Client-Id", request.client_id);
            take("Sequence-Number", request.sequence_number);
            if (field.name() == Field::prefer) request.preferences.append(",").append(value);
            if (equals_in_any_case(name, "X-Forwarded-Host"))
                request.forwarded_hosts.append(",").append(value);
            request.expects_continue |= field.name() == Field::expect && header.version() > 10;
            require_supported(field.name(), value);
        }
        if (!request.host && header.version() > 10)
            throw Refusal(400, "the Host header is missing");
        take_target({header.target().data(), header.target().size()}, request);
        // A proxy could see the end of such a body elsewhere [RFC 9112 6.1].
        if (encoding && (!parser_.chunked() || header.version() == 10))
            throw Refusal(400, "the length of the request body is ambiguous");
        if (encoding && !equals_in_any_case(*encoding, "chunked"))
            throw Refusal(501, "the only supported Transfer-Encoding is chunked");
        request.keeps_alive = parser_.keep_alive();
        header.clear();
    }

    static void take_target(std::string_view text, Request& request) {
        RequestTarget target(text);
        request.target = std::move(target.origin_form);
        if (target.host) request.host = std::move(target.host);
    }

    /// The caller compares the sizes first, so that most names cost no call.
    static void take_once(std::string_view name, std::string_view value, std::string_view wanted,
                          std::optional<std::string>& to) {
        if (name != wanted && !equals_in_any_case(name, wanted)) return;
        if (to) throw Refusal(400, fmt::format("the header {} is given more than once", wanted));
        to = value;
    }

    static void require_supported(Field name, std::string_view value) {
        if (name == Field::expect && !equals_in_any_case(value, "100-continue"))
            throw Refusal(417, "the only supported value of Expect is 100-continue");
        if (name == Field::content_encoding && !equals_in_any_case(value, "identity"))
            throw Refusal(415, "Content-Encoding is not supported; send the body uncompressed",
                          "Accept-Encoding: identity\r\n");
        if (name == Field::if_match || (name == Field::if_none_match && value == "*"))
            throw Refusal(412,
                          "this service does not support entity tags; put the condition in the "
                          "command instead");
    }

    boost::beast::http::request_parser<GrowingBody> parser_;
    std::uint64_t body_bytes_max_;
    bool keeps_headers_;
    std::size_t searched_ = 0, header_bytes_ = 0;
    std::ptrdiff_t lines_after_data_ = 0;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_REQUEST_READER_HPP
