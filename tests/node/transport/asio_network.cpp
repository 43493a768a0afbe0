// Real sockets below the transport: their options, how their operations end, and what TLS hides.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/transport/asio_network.hpp"

#include <fcntl.h>

#include "tests/node/fixtures/authority.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/shortage.hpp"
#include "tests/support/partial_calls.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using namespace std::chrono_literals;
using detail::AsioStream;
using Ended = std::optional<std::error_code>;

const std::string secret = "a secret of the tests";

auto into(Ended& ended) {
    return [&ended](std::error_code error) {
        CHECK(!ended);
        ended = error;
    };
}

void run_until(asio::io_context& io, const std::function<bool()>& holds) {
    for (const auto end = std::chrono::steady_clock::now() + 60s; !holds(); io.run_one_for(10ms)) {
        REQUIRE((std::chrono::steady_clock::now() < end));
        io.restart();
    }
}

bool closes_on_exec(int descriptor) { return (fcntl(descriptor, F_GETFD) & FD_CLOEXEC) != 0; }

/// Two streams that are connected, and have not started.
struct Streams {
    explicit Streams(bool tls, asio::ssl::context dialers = SharedKey::make_context(secret),
                     asio::ssl::context acceptors = SharedKey::make_context(secret))
        : of_dialer(std::move(dialers)),
          of_acceptor(std::move(acceptors)),
          dialer(tcp::socket(io), of_dialer, tls),
          acceptor(tcp::socket(io), of_acceptor, tls) {
        listen_on(port, own_host(), 0);
        Ended connected;
        dialer.connect(port.local_endpoint(), into(connected));
        run_until(io, [&] {
            if (!acceptor.socket().is_open())
                REQUIRE(!detail::accept_socket(port, acceptor.socket()));
            return connected && acceptor.socket().is_open();
        });
        REQUIRE(!*connected);
    }

    /// Returns the dialer's error. The acceptor's start has ended, too, unless there is one.
    std::error_code start() {
        dialer.start(true, into(dialer_started));
        acceptor.start(false, into(acceptor_started));
        run_until(io, [&] { return dialer_started && (*dialer_started || acceptor_started); });
        return *dialer_started;
    }
    /// One read of the acceptor.
    std::error_code read(std::string& onto, std::size_t room = 4096) {
        std::string bytes(room, '\0');
        Ended ended;
        acceptor.read_some(bytes.data(), room, [&](std::error_code error, std::size_t count) {
            onto.append(bytes, 0, count);
            ended = error;
        });
        CHECK(!ended);
        run_until(io, [&] { return ended.has_value(); });
        return *ended;
    }

    asio::io_context io;
    asio::ssl::context of_dialer, of_acceptor;
    tcp::acceptor port{io};
    AsioStream dialer, acceptor;
    Ended dialer_started, acceptor_started;
};

asio::ssl::context context_of(const TestAuthority& issuer, const TestAuthority& trusted) {
    asio::ssl::context context = detail::make_context_for_certificates();
    detail::CertificateFiles{trusted.ca(), issuer.certificate(), issuer.key()}.load_into(context);
    return context;
}

}  // namespace

TEST_CASE("tcp_stream_notices_a_dead_peer_and_is_not_inherited") {
    Streams two(false);
    REQUIRE(!two.start());
    CHECK(closes_on_exec(two.port.native_handle()));
    // Each option must be set, and may have at most this value.
    const std::array<int, 3> options[] = {
        {IPPROTO_TCP, TCP_NODELAY, 1},   {IPPROTO_TCP, TCP_USER_TIMEOUT, 10'000},
        {SOL_SOCKET, SO_KEEPALIVE, 1},   {IPPROTO_TCP, TCP_KEEPIDLE, 10},
        {IPPROTO_TCP, TCP_KEEPINTVL, 5}, {IPPROTO_TCP, TCP_KEEPCNT, 5}};
    for (AsioStream* stream : {&two.dialer, &two.acceptor}) {
        const int descriptor = stream->socket().native_handle();
        CHECK(closes_on_exec(descriptor));
        CHECK(stream->socket().non_blocking());
        for (const auto& [level, name, most] : options) {
            int value = 0;
            socklen_t size = sizeof(value);
            REQUIRE(getsockopt(descriptor, level, name, &value, &size) == 0);
            CHECK(value > 0);
            CHECK(value <= most);
        }
    }
    CHECK(two.dialer.remote_host() == own_host());
}

TEST_CASE("tcp_port_can_be_used_again_at_once_but_not_twice") {
    Streams two(false);
    const std::uint16_t number = two.port.local_endpoint().port();
    tcp::socket nobody(two.io);
    CHECK(!detail::accept_socket(two.port, nobody));
    CHECK(!nobody.is_open());

    tcp::acceptor again(two.io);
    const std::string complaint = "cannot listen on " + own_host() + ":" + std::to_string(number);
    CHECK_THROWS_WITH(listen_on(again, own_host(), number), doctest::Contains(complaint.c_str()));
    CHECK_THROWS_WITH(listen_on(again, "alpha", number), doctest::Contains("'alpha'"));
    CHECK(!again.is_open());
    two.port.close();
    CHECK(detail::accept_socket(two.port, nobody));
    CHECK_NOTHROW(listen_on(again, own_host(), number));
}

TEST_CASE("tcp_stream_reports_a_connection_that_is_refused_or_given_up") {
    Streams two(false);
    tcp::socket not_listening(two.io, tcp::endpoint(asio::ip::make_address(own_host()), 0));
    for (const bool gives_up : {false, true}) {
        AsioStream stream(tcp::socket(two.io), two.of_dialer, false);
        Ended ended;
        stream.connect(gives_up ? two.port.local_endpoint() : not_listening.local_endpoint(),
                       into(ended));
        if (gives_up) stream.close();
        run_until(two.io, [&] { return ended.has_value(); });
        CHECK((*ended ==
               (gives_up ? asio::error::operation_aborted : asio::error::connection_refused)));
        CHECK(stream.complaint_of(*ended) == "");
    }
}

TEST_CASE("tcp_stream_reports_a_connection_without_descriptors") {  // Labels: no_ubsan
    Streams two(false);
    AsioStream stream(tcp::socket(two.io), two.of_dialer, false);
    Ended ended;
    {
        const NoDescriptors shortage;
        stream.connect(two.port.local_endpoint(), into(ended));
    }
    CHECK(!ended);
    run_until(two.io, [&] { return ended.has_value(); });
    CHECK((*ended == asio::error::no_descriptors));
}

TEST_CASE("tcp_stream_waits_until_its_socket_has_room_for_the_tls_handshake") {
    Streams two(false);
    REQUIRE(!two.start());
    const std::string filler(4096, 'x');
    std::size_t unread = 0;
    std::error_code is_full;
    two.dialer.socket().set_option(tcp::socket::send_buffer_size(4096));
    while (!is_full) unread += two.dialer.socket().write_some(asio::buffer(filler), is_full);
    REQUIRE((is_full == asio::error::would_block));

    Ended first, second;
    two.dialer.start_tls(true, "a key", into(first));
    for (std::string read; read.size() < unread;)
        REQUIRE(!two.read(read, std::min(unread - read.size(), filler.size())));
    two.acceptor.start_tls(false, "a key", into(second));
    run_until(two.io, [&] { return first && second; });
    CHECK(!*first);
    CHECK(!*second);
}

TEST_CASE("tcp_stream_shows_its_bytes_only_without_tls") {
    for (const std::string_view tls : {"never", "from the start", "later"}) {
        Streams two(tls == "from the start");
        REQUIRE(!two.start());
        Ended first, second;
        if (tls == "later") {
            two.dialer.start_tls(true, "a key", into(first));
            two.acceptor.start_tls(false, "a key", into(second));
            run_until(two.io, [&] { return first && second; });
            REQUIRE(!*first);
            REQUIRE(!*second);
        }
        CHECK(two.dialer.write("private words", [](std::error_code) {}));
        two.dialer.close();
        std::string seen;
        two.acceptor.socket().non_blocking(false);
        for (std::error_code end; !end;) {
            char bytes[100];
            seen.append(bytes, two.acceptor.socket().read_some(asio::buffer(bytes), end));
        }
        CHECK(seen.size() >= 13);
        CHECK((seen.find("private words") != seen.npos) == (tls == "never"));
    }
}

TEST_CASE("tcp_stream_delivers_what_came_before_its_end") {
    for (const bool tls : {false, true}) {
        Streams two(tls);
        REQUIRE(!two.start());
        std::string text, arrived;
        while (text.size() < 20'000) text += std::to_string(text.size());
        Ended written;
        if (!two.dialer.write(text, into(written)))
            run_until(two.io, [&] { return written.has_value(); });
        two.dialer.close();
        std::error_code end;
        while (!end) end = two.read(arrived, 1500);
        CHECK((arrived == text));
        CHECK((end == asio::error::eof));
        CHECK(two.acceptor.complaint_of(end) == "");
    }
}

TEST_CASE("tcp_stream_ends_each_operation_when_it_is_closed") {
    for (const bool tls : {false, true}) {
        Streams two(tls);
        REQUIRE(!two.start());
        two.dialer.socket().set_option(asio::socket_base::send_buffer_size(4096));
        const std::string large(16 << 20, 'x');  // More than the sockets take.
        char room[10];
        Ended has_read, has_written;
        two.dialer.read_some(room, sizeof(room),
                             [&](std::error_code error, std::size_t) { into(has_read)(error); });
        CHECK(!two.dialer.write(large, into(has_written)));
        CHECK(!has_written);
        two.dialer.close();
        run_until(two.io, [&] { return has_read && has_written; });
        CHECK(*has_read);
        CHECK(*has_written);
    }
    Streams two(true);
    two.dialer.start(true, into(two.dialer_started));
    two.dialer.close();
    run_until(two.io, [&] { return two.dialer_started.has_value(); });
    CHECK(*two.dialer_started);
}

TEST_CASE("tcp_stream_says_what_tls_has_against_the_other_side") {
    const TestAuthority ours("ours"), theirs("theirs");
    {
        Streams two(true, context_of(ours, ours), context_of(theirs, ours));
        CHECK(two.dialer.complaint_of(two.start())
                  .starts_with("TLS: the peer's certificate was rejected"));
    }
    {
        Streams two(true, SharedKey::make_context("another secret"));
        const std::string complaint = two.dialer.complaint_of(two.start());
        CHECK(complaint.starts_with("TLS: "));
        CHECK(complaint.find("the peer's certificate") == complaint.npos);
    }
    // A record that makes no sense is reported after the bytes before it, and for good.
    Streams two(true);
    REQUIRE(!two.start());
    CHECK(two.dialer.write("sound", [](std::error_code) {}));
    two.dialer.socket().send(asio::buffer(std::string("\x17\3\3\0\x20", 5) + std::string(32, 'x')));
    std::string arrived;
    std::error_code end;
    while (!end) end = two.read(arrived);
    CHECK(arrived == "sound");
    CHECK(two.acceptor.complaint_of(end).starts_with("TLS: "));
    CHECK(two.read(arrived) == end);
}

TEST_CASE("tcp_stream_is_not_broken_by_an_openssl_error_of_somebody_else") {
    Streams two(true);
    for (const bool dialled : {false, true}) {
        ERR_raise(ERR_LIB_USER, 1);
        (dialled ? two.dialer : two.acceptor)
            .start(dialled, into(dialled ? two.dialer_started : two.acceptor_started));
    }
    run_until(two.io, [&] { return two.dialer_started && two.acceptor_started; });
    CHECK(!*two.dialer_started);
    CHECK(!*two.acceptor_started);
}

TEST_CASE("resolver_answers_each_question_until_it_stops") {
    asio::io_context io;
    std::vector<std::uint16_t> answers;
    auto resolver = std::make_unique<detail::Resolver>(io);
    const auto ask = [&](std::uint16_t port) {
        resolver->start(own_host(), port, [&, port](std::error_code error, const auto& found) {
            REQUIRE(!error);
            REQUIRE(found.size() == 1);
            CHECK(found.front().port() == port);
            answers.push_back(port);
        });
    };
    ask(1);
    ask(2);
    io.run();
    ask(3);
    SUBCASE("it is stopped") { resolver->stop(); }
    SUBCASE("it is destroyed") { resolver.reset(); }
    io.restart();
    io.run();
    CHECK(answers == std::vector<std::uint16_t>{1, 2});
}

TEST_CASE("resolver_fails_for_a_name_when_no_thread_can_start") {
    asio::io_context io;
    detail::Resolver resolver(io);
    Ended of_name, of_address;
    const NoThreads shortage;
    resolver.start("localhost", 1, [&](std::error_code error, const auto&) { of_name = error; });
    resolver.start(own_host(), 1, [&](std::error_code error, const auto&) { of_address = error; });
    CHECK(!of_name);
    run_until(io, [&] { return of_name && of_address; });
    CHECK((*of_name == std::errc::resource_unavailable_try_again));
    CHECK(!*of_address);
}

TEST_CASE("tcp_stream_delivers_each_byte_once_through_short_and_refused_calls") {
    for (const bool tls : {false, true})
        for (const std::size_t bytes_max : {3u, 2048u, 100'000u}) {
            INFO("TLS: ", tls, ", bytes in a call: ", bytes_max);
            Streams two(tls);
            const int error = bytes_max < 100'000 ? EAGAIN : 0;
            const PartialCalls calls({.bytes_max = bytes_max, .write_error = error});
            REQUIRE(!two.start());
            std::string text, arrived;
            while (text.size() < std::min<std::size_t>(200 * bytes_max, 600'000))
                text += std::to_string(text.size());
            Ended written;
            const auto hang_up = [&](std::error_code failure) {
                into(written)(failure);
                two.dialer.socket().shutdown(tcp::socket::shutdown_send);
            };
            if (two.dialer.write(text, hang_up)) hang_up({});
            std::error_code end;
            while (!end && arrived.size() <= text.size()) end = two.read(arrived, 5000);
            CHECK((arrived == text));
            CHECK((end == asio::error::eof));
            CHECK((written == std::error_code()));
        }
}
