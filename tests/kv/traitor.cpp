// A replica that has the secret and has gone mad: it is let in, and then sends what no replica
// sends. It speaks the protocol of ../transport.hpp by itself, so that this is written down twice.
#include <doctest/doctest.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>

#include <random>

#include "cluster.hpp"
#include "examples/kv/base/entry.hpp"

namespace kv_tests {

namespace {

std::string hmac(const std::string& key, const std::string& bytes) {
    unsigned char out[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    const auto* in = reinterpret_cast<const unsigned char*>(bytes.data());
    HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), in, bytes.size(), out, &size);
    return {reinterpret_cast<const char*>(out), size};
}

std::string big_endian(std::size_t number) {
    std::string bytes;
    for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(number >> shift);
    return bytes;
}

/// What a traitor says that its program can do.
struct Claims {
    bool introduces_itself = true;
    std::uint64_t version_max = kv::latest_version;
    bool starts_tls = true;
};

/// A connection to a replica's port for others, on which the handshake is over.
class Traitor {
 public:
    Traitor(const Address& to, std::uint64_t from_id, std::uint64_t to_id,
            const std::string& secret, const std::string& address,
            const std::string& cluster = "kv", const Claims& claims = {})
        : connection_(to) {
        kv::Reader challenge(receive_frame());
        std::string protocol(challenge.bytes()), acceptor_nonce(challenge.bytes());
        const std::string dialer_nonce =
            std::string(32, 'n') + introduction_as(acceptor_nonce, claims);
        auto proof = [&](std::string_view of_whom) {
            std::string said;
            kv::Writer writer(said);
            writer.bytes(of_whom).bytes(cluster).number(from_id).number(to_id).bytes(address);
            writer.bytes(acceptor_nonce).bytes(dialer_nonce);
            return hmac(secret, said);
        };
        std::string hello;
        kv::Writer writer(hello);
        writer.bytes(cluster).number(from_id).number(to_id).bytes(address);
        writer.bytes(dialer_nonce).bytes(proof("dialer"));
        connection_.send(big_endian(hello.size()) + hello);
        kv::Reader welcome(receive_frame());
        is_welcome_ = welcome.bytes() == proof("acceptor");
        refusal_ = welcome.bytes();
        if (is_welcome_) start_tls(proof("key"));
    }

    bool is_welcome() const { return is_welcome_; }
    const std::string& refusal() const { return refusal_; }

    void send(const std::string& frame) { send_raw(big_endian(frame.size()) + frame); }
    /// Through TLS, but without a length before them.
    void send_raw(const std::string& bytes) {
        REQUIRE(SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size())) > 0);
        BIO* written = SSL_get_wbio(tls_.get());
        std::string encrypted(BIO_ctrl_pending(written), '\0');
        BIO_read(written, encrypted.data(), static_cast<int>(encrypted.size()));
        connection_.send(encrypted);
    }
    void send_without_tls(const std::string& frame) {
        connection_.send(big_endian(frame.size()) + frame);
    }
    bool is_hung_up_on() { return connection_.closes_within(patience); }

 private:
    /// What a replica with a log says of itself: it is of the cluster that the other one names.
    static std::string introduction_as(const std::string& nonce, const Claims& claims) {
        if (!claims.introduces_itself) return {};
        const std::string magic = "kv introduction ";
        REQUIRE(nonce.substr(32, magic.size()) == magic);
        kv::Reader said(std::string_view(nonce).substr(32 + magic.size()));
        said.number();
        std::string own = magic;
        kv::Writer(own).number(0).bytes(said.bytes()).number(0).number(0).number(0).number(0);
        kv::Writer(own).number(0).number(0).number(0).number(0).bytes({}).number(0);
        kv::Writer(own)
            .number(kv::first_version)
            .number(claims.version_max)
            .number(claims.starts_tls);
        return own;
    }

    /// TLS 1.3 with a pre-shared key that is derived from the handshake.
    void start_tls(const std::string& key) {
        key_ = hmac(key, "little_raft pre-shared key");
        SSL_CTX* context = SSL_CTX_new(TLS_client_method());
        tls_.reset(SSL_new(context));
        SSL_CTX_free(context);
        SSL_set_app_data(tls_.get(), &key_);
        SSL_set_psk_client_callback(tls_.get(), offer_key);
        SSL_set_ciphersuites(tls_.get(), "TLS_AES_128_GCM_SHA256");
        SSL_set_fd(tls_.get(), connection_.descriptor());
        REQUIRE(SSL_connect(tls_.get()) == 1);
        // From here on, the connection sends what TLS writes, within its time limit.
        SSL_set0_wbio(tls_.get(), BIO_new(BIO_s_mem()));
    }
    static unsigned offer_key(SSL* tls, const char*, char* name, unsigned name_room,
                              unsigned char* out, unsigned room) {
        OPENSSL_strlcpy(name, "traitor", name_room);
        const auto* key = static_cast<const std::string*>(SSL_get_app_data(tls));
        return static_cast<unsigned>(key->copy(reinterpret_cast<char*>(out), room));
    }

    std::string_view receive_frame() {
        std::optional<std::string> head = connection_.receive_bytes(4);
        REQUIRE(head);
        std::size_t size = 0;
        for (char c : *head) size = size * 256 + static_cast<unsigned char>(c);
        std::optional<std::string> body = connection_.receive_bytes(size);
        REQUIRE(body);
        return frame_ = *body;
    }

    RawConnection connection_;
    std::string frame_, key_, refusal_;
    bool is_welcome_ = false;
    std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, SSL_free};
};

/// A message that is sound as bytes, with the numbers that are given: its kind, from, to, term and
/// what the kind wants.
std::string message(const std::vector<std::uint64_t>& numbers) {
    std::string bytes;
    kv::Writer writer(bytes);
    for (std::uint64_t number : numbers) writer.number(number);
    return bytes;
}

constexpr std::uint64_t huge = ~std::uint64_t{0};

/// Who belongs to the cluster, as an entry that is appended has it: so many members are claimed,
/// and one is named.
std::string membership(std::uint64_t claimed, const std::string& address, std::uint64_t learner) {
    std::string bytes = message({2, 3, 1, 1, 0, 0, 0, 1, 1});
    kv::Writer writer(bytes);
    writer.bytes({}).number(claimed).number(4).bytes(address).number(learner);
    return bytes + message({0, 0, 0});
}

/// In the place of replica 3, towards replica 1.
constexpr std::size_t place = 2, victim = 0;

std::unique_ptr<Traitor> enter(const Cluster& cluster) {
    auto traitor = std::make_unique<Traitor>(cluster.peer_address(victim), place + 1, victim + 1,
                                             cluster.secret(), cluster.full_address(place));
    REQUIRE(traitor->is_welcome());
    return traitor;
}

/// Frames that hold no message, or one that this replica may not send.
std::vector<std::string> no_messages() {
    std::mt19937_64 random(settings.seed);
    std::string noise(1'000, '\0');
    for (char& c : noise) c = static_cast<char>(random());
    return {"",
            "x",
            "kv part ",
            "kv part \1x",
            noise,
            message({99, 3, 1, 1}),
            message({0, 3, 1, 1}),
            message({0, 2, 1, 1, 0, 0, 0, 0}),
            message({0, 3, 2, 1, 0, 0, 0, 0}),
            message({0, 3, 1, 1, 2, 0, 0, 0}),
            message({2, 3, 1, 1, 0, 0, 0, huge}),
            message({2, 3, 1, 1, 0, 0, 0, 1'000'000, 1}),
            membership(2, "host:1@2", 0),
            membership(huge, "host:1@2", 0),
            membership(1, std::string(281, 'x'), 0),
            membership(1, "host:1@2", 2),
            membership(101, "host:1@2", 0) + std::string(100'000, '\0'),
            std::string(100'000, '\x92')};
}

/// Bytes that are no frame: lengths that are not meant, or that nothing valid follows.
std::vector<std::string> no_frames() {
    return {big_endian(0xffffffff), big_endian(0x10000000) + "x", big_endian(3) + "abc",
            big_endian(20) + std::string(20, 'x')};
}

/// Messages that are sound as bytes, and absurd: each kind, with numbers that no replica gets to.
std::vector<std::string> absurd_messages() {
    const std::vector<std::vector<std::uint64_t>> by_kind{{0, huge, huge, 0},
                                                          {0, 1},
                                                          {huge, huge, huge, 0, huge, huge},
                                                          {1, huge, huge, huge, huge, huge, huge}};
    std::vector<std::string> all;
    for (std::uint64_t term : {huge, huge / 2, std::uint64_t{0}, std::uint64_t{1}}) {
        for (std::size_t kind = 0; kind < by_kind.size(); ++kind) {
            std::vector<std::uint64_t> numbers{kind, place + 1, victim + 1, term};
            numbers.insert(numbers.end(), by_kind[kind].begin(), by_kind[kind].end());
            all.push_back(message(numbers));
        }
    }
    return all;
}

/// Of writes that are forwarded twice, late, for another term or not as clients ask, none is
/// logged.
void check_forwarded_writes() {
    Cluster cluster({.keeps_leader = true});
    cluster.process(place).kill_now();
    const std::uint64_t term = std::stoull(raft_field(cluster, victim, "term")), first = 1ULL << 48;
    auto note = [](std::uint64_t of_term, std::uint64_t number, const kv::Words& words) {
        std::string bytes = "note " + message({0, of_term, 7, number});
        kv::Writer(bytes).bytes(kv::pack_command(0, words));
        return bytes;
    };
    auto traitor = enter(cluster);
    traitor->send(note(term, first + 5, {"append", "forwarded", "a"}));
    const kv::Words wrong{"append", "forwarded", "!"};
    for (std::uint64_t number : {first + 5, first + 4, std::uint64_t{1}})
        traitor->send(note(term, number, wrong));
    for (std::uint64_t other : {term - 1, term + 1}) traitor->send(note(other, first + 6, wrong));
    const std::string whole = note(term, first + 7, wrong);
    for (std::size_t size = 5; size < whole.size(); ++size) traitor->send(whole.substr(0, size));
    std::uint64_t number = first + 10;
    for (const kv::Words& words : std::vector<kv::Words>{
             {}, {"append"}, {"get", "a"}, {"set the clock"}, {"exec"}, {"exec", "", "x"}})
        traitor->send(note(term, ++number, words));
    traitor->send(note(term, ++number, {"append", "forwarded", "z"}));
    Reply value;
    CHECK(wait_until([&] {
        return (value = ask(cluster, victim, {"GET", "forwarded"})).text.ends_with('z');
    }));
    CHECK(value.text == "$az");
    CHECK(counted(cluster, victim, "writes_of_followers") == 2);
}

void check_goes_on(Cluster& cluster) {
    bool wrote = wait_until([&] {
        Client client(cluster.client_address(cluster.wait_for_leader()), 2s);
        return client.call({"SET", "kept", "2"}).is("+OK");
    });
    CHECK_MESSAGE(wrote, cluster.logs());
    for (std::size_t i = 0; i < cluster.size(); ++i) {
        Client client(cluster.client_address(i), 2s);
        CHECK_MESSAGE(wait_until([&] {
                          return client.call({"GET", "kept"}).is("$2");
                      }),
                      cluster.logs());
    }
}

}  // namespace

TEST_CASE("traitor") {  // Labels: no_tsan
    check_forwarded_writes();
    Cluster cluster({});
    cluster.wait_for_leader();
    cluster.process(place).kill_now();
    cluster.wait_for_leader();
    std::size_t before = peak_bytes(cluster.process(victim));
    for (const std::string& bytes : no_messages()) {
        auto traitor = enter(cluster);
        traitor->send(bytes);
        CHECK_MESSAGE(traitor->is_hung_up_on(), "it is listened to after ", printable(bytes, 50));
    }
    for (const std::string& bytes : no_frames()) {
        auto traitor = enter(cluster);
        traitor->send_raw(bytes);
        CHECK_MESSAGE(traitor->is_hung_up_on(), "it is listened to after ", printable(bytes, 50));
    }
    {
        auto traitor = enter(cluster);
        traitor->send_without_tls("ping");
        CHECK_MESSAGE(traitor->is_hung_up_on(), "it is listened to without TLS");
    }
    {
        auto traitor = enter(cluster);
        for (const std::string& bytes : absurd_messages()) traitor->send(bytes);
        // That it was taken in shows by the end that this has.
        traitor->send("x");
        CHECK(traitor->is_hung_up_on());
    }
    {
        auto traitor = enter(cluster);
        const std::string part = "kv part " + std::string(1'000'000, '\0');
        for (int i = 0; i < 40; ++i) traitor->send(part);
        CHECK_MESSAGE(traitor->is_hung_up_on(), "a frame in parts may be of any length");
    }
    cluster.start(place);
    check_goes_on(cluster);
    std::size_t after = peak_bytes(cluster.process(victim));
    CHECK_MESSAGE(after < before + 100'000'000, "it took ", (after - before) / 1'000'000,
                  " MB more");
}

namespace {

/// What only a leader says, or who is about to be one by its leader's wish, and what others answer.
std::vector<std::string> claims_to_lead(std::uint64_t from, std::uint64_t to, std::uint64_t term) {
    const std::vector<std::vector<std::uint64_t>> bodies{
        {0, from, to, term, 0, term, 1'000, 0},        // Asks for a vote,
        {0, from, to, term, 0, term, 1'000, 1},        // ... as if the leader had told it to.
        {1, from, to, term, 0, 1},                     // Votes.
        {2, from, to, term, 0, 0, 0, 0, 0, 0},         // A heartbeat.
        {3, from, to, term, 1, 1'000, 0, 0, 0, 1, 0},  // Has what nobody sent.
        {5, from, to, term}};                          // Tells it to stand for election.
    std::vector<std::string> all;
    for (const std::vector<std::uint64_t>& numbers : bodies) all.push_back(message(numbers));
    // The whole of a snapshot in which nobody is a member.
    std::string snapshot = message({4, from, to, term, term, 1'000, 0});
    kv::Writer(snapshot).bytes("keys").number(1).number(0).number(0).number(0);
    all.push_back(snapshot);
    return all;
}

}  // namespace

TEST_CASE("version_unknown") {
    Cluster cluster({});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    CHECK(ask(cluster, victim, {"GET", "kept"}).is("$1"));
    for (std::size_t i : {1u, 2u}) cluster.process(i).kill_now();
    const std::uint64_t term = std::stoull(raft_field(cluster, victim, "term")) + 1;
    const std::uint64_t last = std::stoull(raft_field(cluster, victim, "last_log_index"));
    auto traitor = enter(cluster);
    // One of these fits the replica's last entry.
    for (std::uint64_t last_term = 1; last_term < term; ++last_term) {
        std::string append =
            message({2, place + 1, victim + 1, term, last_term, last, last + 1, 1, term});
        kv::Writer(append).bytes("\xc1").bytes(kv::pack_command(0, {"DEL", "kept"}));
        traitor->send(append + message({7, 8, kv::latest_version + 1, 0, 0}));
    }
    const std::optional<Ended> ended = cluster.process(victim).reap(patience);
    CHECK((ended && ended->code == exit_code_of_fault));
    CHECK_MESSAGE(
        log_says(cluster, victim, kv::needs_later_program("write 7.8", kv::latest_version + 1)),
        cluster.logs());
}

TEST_CASE("old_peers_are_refused") {
    Cluster cluster({.replicas = 1});
    cluster.wait_for_leader();
    const std::string advice =
        ", but version 3 is required. Upgrade it, or restart it without --cluster-version-max";
    for (const auto& [claims, why] : std::vector<std::pair<Claims, std::string>>{
             {{.introduces_itself = false}, "only up to 1" + advice},
             {{.version_max = 2}, "only up to 2" + advice},
             {{.starts_tls = false}, "does not start TLS"}}) {
        Traitor old(cluster.peer_address(0), 2, 1, cluster.secret(), "127.0.0.1:7000", "kv",
                    claims);
        CHECK(!old.is_welcome());
        CHECK_MESSAGE(old.refusal().find(why) != std::string::npos, old.refusal());
        CHECK(old.is_hung_up_on());
        CHECK_MESSAGE(log_says(cluster, 0, why), cluster.logs());
    }
}

TEST_CASE("usurper") {
    Cluster cluster({.keeps_leader = true});
    REQUIRE(write(cluster, {"SET", "kept", "1"}).is("+OK"));
    std::size_t leader = cluster.wait_for_leader();
    const std::string term = raft_field(cluster, leader, "term");
    std::vector<std::uint64_t> earlier_guests;
    for (std::size_t i = 0; i < cluster.size(); ++i)
        earlier_guests.push_back(counted(cluster, i, "peer_guests"));
    constexpr std::uint64_t never_member = 9;
    const std::string address = "127.0.0.1:" + std::to_string(free_port());
    for (std::uint64_t ahead : {0u, 1u, 10u}) {
        for (std::size_t i = 0; i < cluster.size(); ++i) {
            Traitor usurper(cluster.peer_address(i), never_member, i + 1, cluster.secret(),
                            address);
            REQUIRE(usurper.is_welcome());
            for (const std::string& bytes :
                 claims_to_lead(never_member, i + 1, std::stoull(term) + ahead))
                usurper.send(bytes);
            // That all was taken in shows by the end that this has.
            usurper.send("x");
            CHECK(usurper.is_hung_up_on());
        }
    }
    check_goes_on(cluster);
    CHECK_MESSAGE(cluster.wait_for_leader() == leader, cluster.logs());
    for (std::size_t i = 0; i < cluster.size(); ++i) {
        CHECK_MESSAGE(raft_field(cluster, i, "term") == term, cluster.logs());
        CHECK(counted(cluster, i, "peer_guests") == earlier_guests[i] + 3);
        // Of each later term four: to vote at the leader's wish, and whatever leaders say.
        CHECK(counted(cluster, i, "peer_ignored") == 8);
        CHECK_MESSAGE(log_says(cluster, i, "replica 9 at " + address), cluster.logs());
        CHECK_MESSAGE(log_says(cluster, i, "is not a known member"), cluster.logs());
    }
}

TEST_CASE("forged_lines") {
    Cluster cluster({.replicas = 1});
    cluster.wait_for_leader();
    const std::string forged = "2026-01-01 00:00:00.000 1 critical all is lost";
    for (const char* end : {"\n", "\r", "\r\n", "\x1b[2K\x1b[1G", "\xc2\x85", "\xe2\x80\xa8"}) {
        Traitor stranger(cluster.peer_address(0), 2, 1, "no secret", "127.0.0.1:7000",
                         "kv'" + std::string(end) + forged);
        CHECK(stranger.refusal() == "this is another cluster");
        std::string log = read_file(cluster.log(0));
        CHECK_MESSAGE(log.find(std::string(end) + forged) == log.npos, log);
    }
    CHECK_MESSAGE(log_says(cluster, 0, "of cluster 'kv'\\x0a" + forged + "' from 127.0.0.1"),
                  cluster.logs());
}

}  // namespace kv_tests
