// Who gets through on the replicas' port: each set of credentials against each demand, as the
// dialer and as the acceptor. A refusal is an event that the test waits for, and never a time
// without news.
//
// Group: node
// Labels: slow nightly_only
#include "little_raft/node/engine/admin/admin_requests.hpp"
#include "little_raft/node/engine/setup.hpp"
#include "little_raft/node/transport/transport.hpp"
#include "tests/node/fixtures/authority.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;
using namespace std::chrono_literals;

const std::string secret_a = "the first secret of the tests", secret_b = "the second secret here";

struct Credentials {
    std::string secret = {}, also_secret = {};
    const TestAuthority* issuer = nullptr;   ///< Of its certificate, if it has a certificate.
    const TestAuthority* trusted = nullptr;  ///< Whose certificates it demands then.
    bool begins_unencrypted = false;         ///< As kv_server does without certificates.

    bool accepts_secret(const std::string& other) const {
        return other == secret || (!other.empty() && other == also_secret);
    }
    /// Also true if neither has a certificate.
    bool shares_trust_with(const Credentials& other) const {
        return issuer == other.trusted && trusted == other.issuer;
    }
};

struct Authorities {
    TestAuthority ours{"ours"}, theirs{"theirs"};

    std::vector<Credentials> all_credentials() const {
        std::vector<Credentials> all;
        for (const Credentials& secrets : all_secrets())
            for (const auto& [issuer, trusted] :
                 {std::pair(&ours, &ours), {&theirs, &ours}, {&ours, &theirs}, {nullptr, nullptr}})
                all.push_back({secrets.secret, secrets.also_secret, issuer, trusted});
        return all;
    }

    static std::vector<Credentials> all_secrets() {
        return {{}, {secret_a}, {secret_b}, {secret_a, secret_b}, {secret_b, secret_a}};
    }

    std::string name_of(const TestAuthority* authority) const {
        if (!authority) return "none";
        return authority == &ours ? "ours" : "theirs";
    }
    std::string describe(const Credentials& has) const {
        return fmt::format("secrets '{}' and '{}', issuer {}, trusts {}, plaintext handshake {}",
                           has.secret, has.also_secret, name_of(has.issuer), name_of(has.trusted),
                           has.begins_unencrypted);
    }
};

void run_until(asio::io_context& io, const std::function<bool()>& holds) {
    for (const Time end = Clock::now() + 60s; !holds(); io.run_one_for(10ms))
        if (Clock::now() > end) FAIL("the handshake does not end");
}

/// The transport of a node with these credentials.
struct Side {
    bool has_complained = false;
    node::Transport<node::detail::Proposal, node::detail::StreamedSnapshot> transport;

    Side(asio::io_context& io, std::uint64_t id, const Credentials& has)
        : transport(io, options_of(id, has)) {}

    node::TransportOptions<> options_of(std::uint64_t id, const Credentials& has) {
        NodeOptions of_node{.id = {id}, .secret = has.secret, .also_secret = has.also_secret};
        if (has.issuer) {
            of_node.tls_ca = has.trusted->ca();
            of_node.tls_certificate = has.issuer->certificate();
            of_node.tls_key = has.issuer->key();
        }
        of_node.on_event = [this](const node::Event& event) {
            has_complained |=
                event.level == node::Event::warning && event.text.starts_with("replica 2 at");
        };
        node::TransportOptions<> options =
            node::detail::transport_options(of_node, {own_address(id)});
        options.plaintext_handshake = has.begins_unencrypted;
        options.handshake_timeout = 1h;  // So a slow machine causes no refusal.
        return options;
    }

    /// For replica 1. It dials replica 2, and returns whether both have accepted each other.
    bool dial(asio::io_context& io) {
        transport.set_members({{{1}, own_address(1)}, {{2}, own_address(2)}});
        run_until(io, [this] { return has_complained || transport.is_connected({2}); });
        return !has_complained;
    }
};

void check_dial(const Credentials& of_dialer, const Credentials& of_acceptor) {
    asio::io_context io;
    Side dialer(io, 1, of_dialer), acceptor(io, 2, of_acceptor);
    bool has_note = false;
    acceptor.transport.on_note = [&](ReplicaId, std::string_view) { has_note = true; };
    acceptor.transport.listen();
    const bool belongs =
        of_acceptor.accepts_secret(of_dialer.secret) && of_acceptor.shares_trust_with(of_dialer);
    REQUIRE(dialer.dial(io) == belongs);
    dialer.transport.send_note({2}, "a note");
    dialer.transport.flush();
    const node::detail::TransportCounters& counted = acceptor.transport.counters();
    auto refusals = [&] {
        return counted.refused_tls + counted.refused_secret + counted.refused_garbage;
    };
    run_until(io, [&] { return has_note || refusals() > 0; });
    CHECK(has_note == belongs);
    CHECK(acceptor.transport.peers().size() == (belongs ? 1 : 0));
}

// ----- A side that demands nothing ---------------------------------------------------------------
// Between two nodes, the side that refuses first hides whether the other side would have refused.

enum class Proof { absent, truncated, without_secret, wrong_secret, wrong_role, right };

/// Speaks the handshake, and believes whatever the node says.
class Credulous {
 public:
    bool is_welcomed = false, has_ended = false;

    Credulous(const Credentials& has, const TestAuthority& of_node, Proof proof)
        : has_(has), proof_(proof), context_(make_context(has)) {
        context_.load_verify_file(of_node.ca());
    }
    Credulous(const Credulous&) = delete;
    ~Credulous() {
        if (channel_) channel_->close();
    }

    void dial(asio::ip::tcp::socket socket) {
        said_.dialer_nonce =
            node::detail::Introduction{.starts_tls = has_.begins_unencrypted}.nonce();
        start(std::move(socket), true, [this](node::detail::Reader& in) {
            if (!said_.acceptor_nonce.empty()) return void(is_welcomed |= !in.bytes().empty());
            in.bytes();
            said_.acceptor_nonce = in.bytes();
            channel_->send([&](std::string& out) {
                node::detail::Writer(out).bytes(said_.cluster).number(said_.from).number(said_.to);
                node::detail::Writer(out).bytes(said_.address).bytes(said_.dialer_nonce);
                node::detail::Writer(out).bytes(prove("dialer", "acceptor"));
            });
        });
    }

    void accept(asio::ip::tcp::socket socket) {
        said_.acceptor_nonce =
            node::detail::Introduction{.starts_tls = has_.begins_unencrypted}.nonce();
        start(std::move(socket), false, [this](node::detail::Reader& in) {
            if (!said_.dialer_nonce.empty()) return;
            said_ = {std::string(in.bytes()), in.number(),          in.number(),
                     std::string(in.bytes()), said_.acceptor_nonce, std::string(in.bytes())};
            channel_->send([&](std::string& out) {
                node::detail::Writer(out).bytes(prove("acceptor", "dialer")).bytes({});
            });
        });
        channel_->send([&](std::string& out) {
            node::detail::Writer(out)
                .bytes(node::TransportOptions<>{}.protocol)
                .bytes(said_.acceptor_nonce);
        });
        channel_->flush();
    }

 private:
    static asio::ssl::context make_context(const Credentials& has) {
        if (!has.issuer) return node::detail::SharedKey::make_context(has.secret);
        asio::ssl::context context(asio::ssl::context::tls);
        node::detail::CertificateFiles{{}, has.issuer->certificate(), has.issuer->key()}.load_into(
            context);
        return context;
    }

    void start(asio::ip::tcp::socket socket, bool dials,
               std::function<void(node::detail::Reader&)> on_frame) {
        channel_ = std::make_shared<node::detail::Channel>(std::move(socket), context_,
                                                           !has_.begins_unencrypted);
        auto take = [this, on_frame](std::string_view frame) {
            node::detail::Reader in(frame);
            on_frame(in);
            channel_->flush();
            return true;
        };
        channel_->start(dials, node::detail::handshake_frame_max, take,
                        [this](std::string_view) { has_ended = true; });
    }

    /// The right secret is secret_a.
    std::string prove(std::string_view role, std::string_view other_role) const {
        if (proof_ == Proof::absent) return {};
        if (proof_ == Proof::without_secret) return said_.proof({}, role);
        if (proof_ == Proof::wrong_secret) return said_.proof("a secret that no node has", role);
        std::string proof = said_.proof(secret_a, proof_ == Proof::wrong_role ? other_role : role);
        if (proof_ == Proof::truncated) proof.pop_back();
        return proof;
    }

    Credentials has_;
    Proof proof_;
    asio::ssl::context context_;
    node::detail::Handshake said_{"node", 1, 2, own_address(1), {}, {}};
    std::shared_ptr<node::detail::Channel> channel_;
};

asio::ip::tcp::endpoint endpoint_of_second() {
    return {asio::ip::make_address(own_host()), node::Address::parse(own_address(2))->peer_port};
}

void check_node_against(const Credentials& of_node, const Credentials& of_other,
                        const TestAuthority& authority, Proof proof) {
    const bool passes_tls = of_node.issuer ? of_other.issuer == of_node.trusted
                                           : !of_other.issuer && of_other.secret == of_node.secret;
    const bool belongs = (passes_tls || of_node.begins_unencrypted) &&
                         proof == (of_node.secret.empty() ? Proof::without_secret : Proof::right);
    {
        INFO("the node accepts");
        asio::io_context io;
        Side acceptor(io, 2, of_node);
        acceptor.transport.listen();
        Credulous dialer(of_other, authority, proof);
        asio::ip::tcp::socket socket(io);
        socket.connect(endpoint_of_second());
        dialer.dial(std::move(socket));
        run_until(io, [&] { return dialer.is_welcomed || dialer.has_ended; });
        CHECK(dialer.is_welcomed == belongs);
        CHECK(acceptor.transport.peers().size() == (belongs ? 1 : 0));
    }
    INFO("the node dials");
    asio::io_context io;
    asio::ip::tcp::acceptor port(io, endpoint_of_second());
    Credulous acceptor(of_other, authority, proof);
    port.async_accept([&](std::error_code error, asio::ip::tcp::socket socket) {
        if (!error) acceptor.accept(std::move(socket));
    });
    const bool is_connected = Side(io, 1, of_node).dial(io);
    CHECK(is_connected == belongs);
}

}  // namespace

TEST_CASE("authentication_between_nodes") {  // Labels: long_with_sanitizers
    const Authorities authorities;
    for (const Credentials& dialer : authorities.all_credentials())
        for (const Credentials& acceptor : authorities.all_credentials()) {
            INFO("dialer: ", authorities.describe(dialer));
            INFO("acceptor: ", authorities.describe(acceptor));
            check_dial(dialer, acceptor);
        }
}

TEST_CASE("authentication_before_tls") {
    for (Credentials dialer : Authorities::all_secrets())
        for (Credentials acceptor : Authorities::all_secrets()) {
            INFO("dialer: ", dialer.secret, ", ", dialer.also_secret);
            INFO("acceptor: ", acceptor.secret, ", ", acceptor.also_secret);
            dialer.begins_unencrypted = acceptor.begins_unencrypted = true;
            check_dial(dialer, acceptor);
        }
}

TEST_CASE("authentication_of_a_side_that_demands_nothing") {  // Labels: long_with_sanitizers
    using enum Proof;
    const Authorities authorities;
    const TestAuthority *ours = &authorities.ours, *theirs = &authorities.theirs;
    const std::vector<Credentials> nodes{{},
                                         {secret_a},
                                         {secret_a, secret_b},
                                         {{}, {}, ours, ours},
                                         {secret_a, {}, ours, ours},
                                         {secret_a, secret_b, ours, ours},
                                         {secret_a, {}, nullptr, nullptr, true}};
    for (const Credentials& of_node : nodes)
        for (Credentials other : {Credentials{}, {secret_a}, {{}, {}, ours}, {{}, {}, theirs}})
            for (Proof proof :
                 {absent, truncated, without_secret, wrong_secret, wrong_role, right}) {
                other.begins_unencrypted = of_node.begins_unencrypted;
                INFO("node: ", authorities.describe(of_node));
                INFO("other side: ", authorities.describe(other), ", proof ", proof);
                check_node_against(of_node, other, *ours, proof);
            }
}
