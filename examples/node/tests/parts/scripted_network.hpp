// A network in which the test is the other end of each connection. Time passes, bytes arrive and
// operations end only when the test says so.
#pragma once

#include <deque>

#include "little_raft/node/transport/endpoint.hpp"
#include "parts.hpp"

namespace transport_tests {

using namespace part_tests;
using Completion = std::function<void(std::error_code)>;
using Texts = std::vector<std::string>;

inline std::error_code refused_error() { return make_error_code(std::errc::connection_refused); }
inline std::error_code aborted_error() { return make_error_code(std::errc::operation_canceled); }

struct FarEnd;
struct ScriptedTimer;

/// The loop, and what the network does next. It outlives all that uses the network.
struct NetworkScript {
    NetworkScript() { current = this; }
    NetworkScript(const NetworkScript&) = delete;
    ~NetworkScript() {
        run();
        current = nullptr;
    }

    /// Queues the handler, if there is one.
    void complete(Completion& handler, std::error_code error = {}) {
        if (handler) due.push_back([taken = std::exchange(handler, {}), error] { taken(error); });
    }
    void run() {
        for (; !due.empty(); due.pop_front()) std::exchange(due.front(), {})();
    }
    void pass(Duration time) {
        const Time end = now + time;
        for (run(); expire_next_timer(end);) run();
        now = end;
    }
    /// Its handler is queued, and so can no longer be cancelled. False: none expires until `end`.
    bool expire_next_timer(Time end = never);
    /// Somebody connects to the listener.
    FarEnd& connect();

    static inline NetworkScript* current = nullptr;
    Time now = Time{} + 1000s;
    std::uint64_t random_number = 50;  ///< With this one, a dialer waits for its whole backoff.
    std::uint64_t nonces = 0;
    std::deque<std::function<void()>> due;
    std::vector<ScriptedTimer*> timers;

    Texts lookups;                         ///< As host:port.
    std::optional<Texts> found_by_lookup;  ///< Nothing: what was asked for.
    std::deque<FarEnd> ends;               ///< Of all connections so far.
    std::string listens_at;                ///< Empty: nobody listens.
    std::deque<FarEnd*> backlog;
    std::error_code accept_error;
    Completion on_backlog;
};

inline NetworkScript& the_script() { return *NetworkScript::current; }

/// The test's end of a connection.
struct FarEnd {
    /// Ends the product's attempt to connect.
    void answer(std::error_code error = {}) { finish(on_connected, error); }
    void finish(Completion& handler, std::error_code error = {}) {
        REQUIRE(static_cast<bool>(handler));
        the_script().complete(handler, error);
        the_script().run();
    }
    /// The product gets them before any handler that is queued.
    void send_bytes(std::string_view bytes) {
        while (!bytes.empty() && on_read) {
            arrived = bytes.copy(room.data(), room.size());
            bytes.remove_prefix(arrived);
            std::exchange(on_read, {})({});
        }
        the_script().run();
    }
    std::string framed(const std::string& frame) {
        writer.add([&](std::string& out) { out += frame; });
        return std::string(writer.take());
    }
    void send(const std::string& frame) { send_bytes(framed(frame)); }
    void hang_up() { finish(on_read, refused_error()); }

    /// The frames that the product has written since the last call.
    Texts take() {
        Texts found;
        reader.set_frame_max(std::size_t{64} << 20);
        while (!written.empty()) {
            const std::span<char> into = reader.room();
            const std::size_t count = written.copy(into.data(), into.size());
            written.erase(0, count);
            REQUIRE(reader.on_arrived(
                count, [&](std::string_view frame) { return found.emplace_back(frame), true; }));
        }
        return found;
    }
    std::string take_one() {
        const Texts found = take();
        REQUIRE(found.size() == 1);
        return found.front();
    }
    void use_tags(const std::string& key) {
        reader.set_key(key);
        writer.set_key(key);
    }

    std::string dialled;    ///< Where the product connects to. Empty: it has accepted.
    std::string complaint;  ///< What TLS has against this end, when an operation fails.
    std::string tls_key;    ///< Of start_tls().
    bool has_tls = false, is_tls_client = false, is_closed = false;
    bool delays_start = false, delays_writes = false;  ///< Until the test calls finish().
    Completion on_connected, on_started, on_written, on_read;
    std::string written;
    std::span<char> room;
    std::size_t arrived = 0;
    frames::FrameReader reader;
    frames::FrameWriter writer;
};

struct ScriptedExecutor {
    ScriptedExecutor get_executor() const { return {}; }
};

struct ScriptedTimer {
    explicit ScriptedTimer(ScriptedExecutor) { the_script().timers.push_back(this); }
    ScriptedTimer(const ScriptedTimer&) = delete;
    ~ScriptedTimer() {
        cancel();
        std::erase(the_script().timers, this);
    }

    void expires_at(Time time) {
        cancel();
        expiry = time;
    }
    void expires_after(Duration delay) { expires_at(the_script().now + delay); }
    void async_wait(Completion handler) { on_expiry = std::move(handler); }
    void cancel() { the_script().complete(on_expiry, aborted_error()); }

    Time expiry = {};
    Completion on_expiry;
};

inline bool NetworkScript::expire_next_timer(Time end) {
    ScriptedTimer* next = nullptr;
    for (ScriptedTimer* timer : timers)
        if (timer->on_expiry && (!next || timer->expiry < next->expiry)) next = timer;
    if (!next || next->expiry > end) return false;
    now = std::max(now, next->expiry);
    complete(next->on_expiry);
    return true;
}

inline FarEnd& NetworkScript::connect() {
    FarEnd& end = ends.emplace_back();
    backlog.push_back(&end);
    complete(on_backlog);
    run();
    return end;
}

/// Satisfies Network.
struct ScriptedNetwork : SystemHost {
    using Context = ScriptedExecutor;
    using Executor = ScriptedExecutor;
    using Timer = ScriptedTimer;

    struct Tls {};
    struct TlsWatcher {
        void start(Executor, Tls&) { expiry = 1234; }
        void stop() { expiry.reset(); }
        std::optional<std::time_t> valid_until() const { return expiry; }

        std::optional<std::time_t> expiry;  ///< While it watches.
    };

    struct Resolver {
        using Endpoints = Texts;

        explicit Resolver(Executor) {}
        void start(const std::string& host, std::uint16_t port,
                   const std::function<void(std::error_code, const Texts&)>& on_found) {
            NetworkScript& script = the_script();
            script.lookups.push_back(host + ":" + std::to_string(port));
            const Texts found = script.found_by_lookup.value_or(Texts{script.lookups.back()});
            Completion handler = [on_found, found](std::error_code why) { on_found(why, found); };
            script.complete(handler, found.empty() ? make_error_code(std::errc::host_unreachable)
                                                   : std::error_code());
        }
        void stop() {}
    };

    struct Socket {
        explicit Socket(Executor) {}
        bool is_open() const { return end != nullptr; }

        FarEnd* end = nullptr;
    };

    struct Acceptor {
        explicit Acceptor(Executor) {}
        void listen(const std::string& bind, std::uint16_t port) {
            the_script().listens_at = bind + ":" + std::to_string(port);
        }
        void wait(Completion handler) {
            the_script().on_backlog = std::move(handler);
            if (!the_script().backlog.empty()) the_script().complete(the_script().on_backlog);
        }
        std::error_code accept(Socket& socket) {
            NetworkScript& script = the_script();
            if (script.accept_error || script.backlog.empty()) return script.accept_error;
            socket.end = script.backlog.front();
            script.backlog.pop_front();
            return {};
        }
        void close() {
            the_script().listens_at.clear();
            the_script().complete(the_script().on_backlog, aborted_error());
        }
    };

    class Stream {
     public:
        Stream(Socket socket, Tls&, bool tls)
            : end_(socket.end ? *socket.end : the_script().ends.emplace_back()) {
            end_.has_tls = tls;
        }

        std::string remote_host() const { return "far"; }
        void connect(const std::string& to, Completion handler) {
            end_.dialled = to;
            end_.on_connected = std::move(handler);
        }
        void start(bool dialled, Completion handler) {
            end_.is_tls_client = dialled;
            end_.on_started = std::move(handler);
            if (!end_.delays_start) std::exchange(end_.on_started, {})({});
        }
        void start_tls(bool dialled, const std::string& key, Completion handler) {
            end_.tls_key = key;
            start(dialled, std::move(handler));
        }
        void read_some(char* into, std::size_t room,
                       const std::function<void(std::error_code, std::size_t)>& handler) {
            CHECK(!end_.on_read);
            end_.room = {into, room};
            end_.on_read = [end = &end_, handler](std::error_code error) {
                handler(error, error ? 0 : end->arrived);
            };
            if (end_.is_closed) close();
        }
        bool write(std::string_view bytes, Completion handler) {
            CHECK((!end_.on_written && !end_.on_started && !end_.is_closed));
            end_.written += bytes;
            if (end_.delays_writes) end_.on_written = std::move(handler);
            return !end_.delays_writes;
        }
        void close() {
            end_.is_closed = true;
            for (Completion* handler :
                 {&end_.on_connected, &end_.on_started, &end_.on_written, &end_.on_read})
                the_script().complete(*handler, aborted_error());
        }
        std::string complaint_of(std::error_code) const { return end_.complaint; }

     private:
        FarEnd& end_;
    };

    static Time now() { return the_script().now; }
    static std::uint64_t random_number() { return the_script().random_number; }
    static std::string random_bytes(std::size_t count) {
        std::string bytes = std::to_string(++the_script().nonces);
        bytes.resize(count, '.');
        return bytes;
    }
    static void post(Executor, std::function<void()> handler) {
        the_script().due.push_back(std::move(handler));
    }
    static Tls make_tls(const auto&) { return {}; }
    static TlsWatcher watch_tls(const auto&) { return {}; }
};

// ----- The handshake, as the other replica speaks it ---------------------------------------------

inline const std::string shared_secret = "the secret of the tests";

/// Of replica 1, which the product is.
inline TransportOptions<> options_of_first(RecordedLog& log,
                                           const std::function<void(TransportOptions<>&)>& change) {
    TransportOptions<> options{.id = {1}, .address = address_of(1), .secret = shared_secret};
    options.on_event = log.logger().hook;
    if (change) change(options);
    return options;
}

/// Without an introduction, it is that of the earliest version.
inline std::string nonce_with(const std::optional<Introduction>& said) {
    return said ? said->nonce<ScriptedNetwork>() : ScriptedNetwork::random_bytes(32);
}

inline std::string two_fields(std::string_view first, std::string_view second) {
    std::string frame;
    Writer(frame).bytes(first).bytes(second);
    return frame;
}

/// The test has accepted a connection of the product.
struct AcceptedDial {
    FarEnd& end;
    Handshake said = {};
    std::string proof = {};  ///< Of the product.

    /// Sends the challenge, and reads the hello.
    void challenge(const std::optional<Introduction>& own = Introduction{}) {
        end.answer();
        said.acceptor_nonce = nonce_with(own);
        end.send(two_fields(TransportOptions<>{}.protocol, said.acceptor_nonce));
        const std::string hello = end.take_one();
        Reader in(hello);
        said.cluster = in.bytes();
        said.from = in.number();
        said.to = in.number();
        said.address = in.bytes();
        said.dialer_nonce = in.bytes();
        proof = in.bytes();
        REQUIRE(in.complete());
    }
    void welcome() { end.send(two_fields(said.proof(shared_secret, "acceptor"), {})); }
    void refuse(std::string_view why) { end.send(two_fields({}, why)); }
};

/// The test dials the product, and reads the challenge.
struct IncomingDial {
    explicit IncomingDial(std::uint64_t from,
                          const std::optional<Introduction>& own = Introduction{})
        : end(the_script().connect()), said{"node", from,           1, address_of(from).text(),
                                            {},     nonce_with(own)} {
        const std::string challenge = end.take_one();
        Reader in(challenge);
        CHECK(in.bytes() == TransportOptions<>{}.protocol);
        said.acceptor_nonce = in.bytes();
    }

    std::string hello(const std::string& secret = shared_secret) const {
        std::string frame;
        Writer(frame).bytes(said.cluster).number(said.from).number(said.to).bytes(said.address);
        return frame + two_fields(said.dialer_nonce, said.proof(secret, "dialer"));
    }
    /// Sends the hello. Returns "welcome", or the refusal.
    std::string greet(const std::string& secret = shared_secret) {
        end.send(hello(secret));
        const std::string reply = end.take_one();
        if (reply == two_fields(said.proof(secret, "acceptor"), {})) return "welcome";
        CHECK(end.is_closed);
        Reader in(reply);
        CHECK(in.bytes().empty());
        return std::string(in.bytes());
    }

    FarEnd& end;
    Handshake said;
};

}  // namespace transport_tests
