// The way to the other replicas: TCP, by Asio, on the event loop of whoever owns this. It satisfies
// little_raft's Cluster.
//
// Each replica dials each other one, and sends its messages on the connection that it dialled: two
// connections for a pair, and nothing to decide when both dial at once. On each, before anything
// else, both sides prove that they belong to the cluster:
//
//     acceptor  challenge   a nonce                                                 --> dialer
//     dialer    hello       cluster, from, to, address, a nonce, proof              --> acceptor
//     acceptor  welcome     its proof, or why it refuses                            --> dialer
//     dialer    frames      one message each, or what it says of itself when that changes
//
// Both nonces end with what the replica says of itself: see Introduction. So replicas of another
// cluster are refused even where name and secret are the same.
//
// All of this goes through TLS: by certificates of one authority, or else by the shared secret. A
// proof is an HMAC with that secret of both nonces and of what the hello says.
#ifndef LITTLE_RAFT_NODE_TRANSPORT_HPP
#define LITTLE_RAFT_NODE_TRANSPORT_HPP

#include <asio/connect.hpp>
#include <asio/steady_timer.hpp>
#include <map>
#include <random>
#include <set>

#include "address.hpp"
#include "channel.hpp"
#include "lookup.hpp"
#include "printable.hpp"
#include "tls.hpp"
#include "transfers.hpp"
#include "wire.hpp"

namespace little_raft::node {

template <class Address = node::Address>
struct TransportOptions {
    ReplicaId id = {};
    Address address = {};                       ///< Where others reach this replica.
    std::string bind = "127.0.0.1";             ///< The interface to listen on.
    std::string cluster = "node", secret = {};  ///< Both the same on all replicas.
    std::string tls_ca = {}, tls_certificate = {}, tls_key = {};  ///< Files; all or none.
    std::size_t frame_max = std::size_t{64} << 20;                ///< Bytes of one message.
    std::size_t queue_max = std::size_t{64} << 20;  ///< Bytes that wait to be sent to one replica.
    EventHook on_event = print_event;
    std::string protocol = "little_raft node 1";  ///< Programs of different ones do not talk.
    /// Without certificates there is no TLS, as in kv_server 0.1.0. Each frame carries a tag then:
    /// nobody can change, repeat or insert one, but everybody on the way can read them.
    bool unencrypted = false;

    bool tls() const { return !tls_ca.empty() || !unencrypted; }
};

/// Throws, and names the address, if that cannot be.
inline void listen_on(tcp::acceptor& acceptor, const std::string& bind, std::uint16_t port) {
    tcp::endpoint at(asio::ip::make_address(bind), port);
    try {
        acceptor.open(at.protocol());
        acceptor.set_option(tcp::acceptor::reuse_address(true));
        acceptor.bind(at);
        acceptor.listen();
    } catch (const std::system_error& error) {
        throw std::runtime_error("cannot listen on " + bind + ":" + std::to_string(port) + ": " +
                                 error.code().message());
    }
}

/// What was refused or lost.
struct TransportCounters {
    std::uint64_t connects = 0;         ///< Connections dialled that were welcomed.
    std::uint64_t refused_cluster = 0;  ///< Dialers of another cluster,
    std::uint64_t refused_tls = 0;      ///< ... without TLS or without a certificate for it,
    std::uint64_t refused_secret = 0;   ///< ... without the secret or with a wrong one,
    std::uint64_t refused_unknown = 0;  ///< ... that were removed, or meant somebody else,
    std::uint64_t refused_garbage = 0;  ///< ... that did not speak this protocol, or not in time.
    std::uint64_t guests = 0;           ///< Dialers let in that were no members, as far as known.
    std::uint64_t ignored = 0;          ///< Messages of theirs that would have deposed a leader.
    std::uint64_t malformed = 0;        ///< Frames that held no message of their sender.
    std::uint64_t dropped = 0;          ///< Messages that found no connection, or a full queue.
};

/// Satisfies Cluster and LeadershipTransfer, and Reconfigurable if Config is Membership. T is the
/// transition, D the data of a snapshot. Only the thread that runs `io` may use it.
template <class T, class D, class Config = Membership, class Address = node::Address>
class Transport {
    using Append = AppendEntries<T, Config>;
    using Install = InstallSnapshot<D, Config>;
    static constexpr bool members_change = std::is_same_v<Config, Membership>;

 public:
    using Message = little_raft::Message<T, D, Config>;

    Transport(asio::io_context& io, TransportOptions<Address> options)
        : io_(io),
          options_(std::move(options)),
          acceptor_(io),
          context_(make_tls_context(options_)) {
        introduction_.process = process_;
    }
    Transport(const Transport&) = delete;
    ~Transport() { stop(); }  // NOLINT(bugprone-exception-escape): to cancel a timer cannot fail.

    /// How long it takes, at most, until whoever could not be reached is dialled again.
    static constexpr std::chrono::milliseconds backoff_max{1000};

    const Address& address() const { return options_.address; }
    const Logger& logger() const { return log_; }

    /// Throws what prevents it.
    void listen() {
        listen_on(acceptor_, options_.bind, options_.address.peer_port);
        accept();
    }

    void stop() {
        std::error_code ignored;
        acceptor_.close(ignored);
        *stopped_ = true;
        accept_timer_.cancel();
        lookup_.stop();
        removal_timer_.cancel();
        for (auto& [id, link] : links_) link->stop();
        for (const auto& session : std::exchange(sessions_, {})) session->channel->close();
    }

    /// Those in force, incoming and outgoing, and where they are.
    const std::map<ReplicaId, Address>& members() const { return members_; }
    const Membership& membership() const { return membership_; }
    /// Of those incoming.
    const Member* find_member(ReplicaId id) const {
        for (const Member& member : membership_.members)
            if (member.id == id) return &member;
        return nullptr;
    }
    /// Called when a change of the members can begin: who shall be members, if there is a wish.
    std::function<std::optional<Membership>()> on_change_possible = [] { return std::nullopt; };
    /// Called in a poll, with what became of a membership.
    std::function<void(const Membership&, MembershipState)> on_membership = [](const auto&, auto) {
    };

    bool has_received() const { return !received_.empty(); }
    bool is_connected(ReplicaId id) const {
        auto link = links_.find(id);
        return link != links_.end() && link->second->welcomed;
    }
    /// Whether this replica has the only vote.
    bool votes_alone() const {
        bool alone = membership_.outgoing.empty();
        for (const auto& member : membership_.members)
            alone = alone && (member.learner || member.id == options_.id);
        return alone && find_member(options_.id) && !find_member(options_.id)->learner;
    }
    /// Whether a majority is connected, this replica included: without one, nothing is decided.
    bool has_majority() const {
        auto has = [this](const std::vector<Member>& half) {
            std::ptrdiff_t surplus = 0;
            for (const auto& member : half)
                if (!member.learner)
                    surplus += member.id == options_.id || is_connected(member.id) ? 1 : -1;
            return half.empty() || surplus > 0;
        };
        return has(membership_.members) && has(membership_.outgoing);
    }
    const TransportCounters& counters() const { return counters_; }

    /// What this replica says of itself; the transport adds what is for one of the others alone.
    const Introduction& introduction() const { return introduction_; }
    void introduce(Introduction introduction) {
        introduction_ = std::move(introduction);
        introduction_.process = process_;
        tell_all();
        // Some may have been let in when this replica did not know yet where it belongs.
        for (const auto& session : std::vector(sessions_))
            if (session->from && !refusal_of(session->said).empty()) session->channel->close();
        for (const auto& [id, link] : links_)
            if (link->welcomed && !link->introduces && !introduction_.identity.empty())
                link->channel->close();
    }
    /// Another replica that has dialled this one and is still connected.
    struct Peer {
        ReplicaId id;
        Address address;
        std::optional<Introduction> said;  ///< Nothing: it is of kv_server 0.1.0.
    };
    std::vector<Peer> peers() const {
        std::vector<Peer> found;
        for (const auto& session : sessions_)
            if (session->from) found.push_back({*session->from, session->address, session->said});
        return found;
    }
    bool has_lost_disk(ReplicaId id) const {
        const Session* session = find_session(id);
        return session && session->said && session->said->disk == Introduction::lost;
    }
    /// Whether each member is connected and of a version that knows of a cluster's identity.
    bool all_know_identities() const {
        return std::all_of(members_.begin(), members_.end(), [this](const auto& member) {
            auto link = links_.find(member.first);
            return member.first == options_.id ||
                   (link != links_.end() && link->second->welcomed && link->second->introduces);
        });
    }
    std::optional<ReplicaId> leader() const { return leader_; }
    /// The same while one is known, and otherwise who led before.
    std::optional<ReplicaId> last_leader() const { return last_leader_; }
    /// Asks the replica to hand over, if it leads.
    void transfer_to(ReplicaId id) { transfer_ = id; }
    /// Called at the end of a poll in which another leader, or none, became known.
    std::function<void()> on_leader = [] {};

    /// Called when something has arrived, or a replica has connected: the time for a poll.
    std::function<void()> on_news = [] {};
    /// Says where the members are, if they never change. Otherwise the replica does that.
    void set_members(const std::vector<Member>& members) { enter({members}); }

    /// A note is any bytes that you want to tell another replica. It arrives once or not at all.
    void send_note(ReplicaId to, std::string note) {
        Link* link = link_with_room(to);
        if (!link) return;
        std::size_t bytes = note.size();
        auto write = [note = std::move(note)](std::string& out) {
            out.append(note_magic).append(note);
        };
        if (bytes <= Channel::part_max) return link->channel->send(std::move(write));
        link->channel->send_in_parts(std::move(write), bytes);
    }
    std::function<void(ReplicaId from, std::string_view note)> on_note = [](auto, auto) {};

    /// Sends what was queued. Call it after each poll.
    void flush() {
        for (auto& [id, link] : links_)
            if (link->welcomed) link->channel->flush();
    }

    // ----- What the library calls ----------------------------------------------------------------

    void send_message(ReplicaId to, const Message& message) {
        term_ = message.term;
        if (const auto* chunk = std::get_if<Install>(&message.body))
            snapshots_sent_.note(to, *chunk);
        Link* link = link_with_room(to);
        if (!link) return;
        Channel& channel = *link->channel;
        std::size_t bytes = bytes_of_entries(message);
        bool in_parts = bytes > Channel::part_max || channel.sends_parts();
        if (!in_parts || !link->takes_parts)
            return channel.send([&](std::string& out) { encode_message(message, out); });
        channel.send_in_parts([message](std::string& out) { encode_message(message, out); }, bytes);
        const auto* append = std::get_if<Append>(&message.body);
        if (!append) return;
        // Liveness: meanwhile the other side hears that this one leads, and answers that. Safety:
        // it is told nothing else, since the rest holds only once the entries have arrived.
        Message beat = message;
        beat.body = Append{{}, {}, {}, append->sent};
        channel.send([&](std::string& out) { encode_message(beat, out); });
    }
    std::vector<Message> receive_messages() { return std::exchange(received_, {}); }
    bool halt() const { return *stopped_; }
    void register_leader(std::optional<ReplicaId> leader) {
        leader_ = leader;
        if (leader) last_leader_ = leader;
        on_leader();
    }
    std::optional<ReplicaId> get_pending_transfer() {
        return std::exchange(transfer_, std::nullopt);
    }
    std::optional<Membership> get_pending_membership() requires members_change {
        return on_change_possible();
    }
    void register_membership(const Membership& membership,
                             MembershipState state) requires members_change {
        if (state == MembershipState::queued) enter(membership);
        if (state == MembershipState::applied) settle(membership);
        on_membership(membership, state);
    }
    void register_lost_disk(ReplicaId id) {
        log_.critical(
            "replica {} no longer has what it had acknowledged: its disk was lost or restored. "
            "Stop it, remove it, and add a new one under a new id",
            id.value);
    }

 private:
    struct Link;     // The connection that this replica has dialled to another one,
    struct Session;  // ... and one that another has dialled.

    static constexpr std::size_t handshake_frame_max = 1024;
    static constexpr std::size_t sessions_max = 256;
    static constexpr std::chrono::seconds handshake_timeout{2};
    static constexpr std::chrono::seconds farewell{2};  // Until whoever was removed is hung up on.
    static constexpr std::string_view note_magic = "note ";

    /// About the size of a message, if that is large and transitions have a get_size().
    static std::size_t bytes_of_entries(const Message& message) {
        std::size_t bytes = 0;
        if (const auto* append = std::get_if<Append>(&message.body))
            for (const auto& entry : append->entries) bytes += bytes_of(entry) - sizeof(entry);
        return bytes;
    }

    /// The link to a replica, if that can take more. Otherwise what was to be sent is dropped.
    Link* link_with_room(ReplicaId to) {
        auto found = links_.find(to);
        Link* link = found == links_.end() ? nullptr : found->second.get();
        if (link && link->welcomed && !link->lost && link->channel->queued() < options_.queue_max)
            return link;
        ++counters_.dropped;
        return nullptr;
    }

    // ----- Members -------------------------------------------------------------------------------

    void enter(const Membership& membership) {
        membership_ = membership;
        members_.clear();
        for (const auto* half : {&membership.outgoing, &membership.members})
            for (const Member& member : *half) {
                auto address = Address::parse(member.address);
                if (address) members_.insert_or_assign(member.id, *address);
            }
        for (const auto& [id, address] : members_) {
            removed_.erase(id);
            if (id != options_.id) dial(id, address);
        }
        tell_all();  // Who votes now, before it is sent anything that counts on that.
        if (membership.outgoing.empty()) part_later();
    }

    /// This can no longer be lost, so whom it removes is let in no more.
    void settle(const Membership& membership) {
        for (const auto& member : membership.outgoing) leaving_.insert(member.id);
        if (!membership.outgoing.empty()) return;
        // Liveness: what is in force may have gone on from here, and come to nothing.
        for (const auto& member : membership.members) leaving_.erase(member.id);
        for (ReplicaId id : std::exchange(leaving_, {}))
            if (!members_.contains(id)) removed_.insert(id);
        part_later();
    }

    /// Hangs up on those who were removed when they have heard of it, as a rule; if that is this
    /// one, on all others.
    void part_later() {
        removal_timer_.expires_after(farewell);
        removal_timer_.async_wait([this, stopped = stopped_](std::error_code cancelled) {
            if (cancelled || *stopped) return;
            bool removed = removed_.contains(options_.id);
            for (ReplicaId id : removed_) hang_up_on(id);
            for (const auto& [id, link] : std::map(links_))
                if (removed || (!members_.contains(id) && !is_guest(id))) forget(id);
        });
    }

    void forget(ReplicaId id) {
        auto link = links_.find(id);
        if (link == links_.end()) return;
        link->second->stop();
        links_.erase(link);
    }

    const Session* find_session(ReplicaId id) const {
        for (const auto& session : sessions_)
            if (session->from == id) return session.get();
        return nullptr;
    }
    bool is_guest(ReplicaId id) const { return find_session(id) != nullptr; }

    // ----- Introductions -------------------------------------------------------------------------

    Introduction introduction_to(ReplicaId id) const {
        Introduction said = introduction_;
        for (const auto* half : {&membership_.members, &membership_.outgoing})
            for (const auto& member : *half)
                said.you_vote = said.you_vote || (member.id == id && !member.learner);
        const Session* session = find_session(id);
        if (session && session->said) said.answer = session->said->question;
        return said;
    }

    void tell_all() {
        for (const auto& [id, link] : links_) tell(*link);
    }
    void tell(Link& link) {
        if (!link.welcomed || !link.introduces) return;
        std::string text = introduction_to(link.id).text();
        if (text == link.told) return;
        link.told = std::move(text);
        link.channel->send([&](std::string& out) { out += link.told; });
    }

    /// Empty: it belongs to this cluster, or does not know yet.
    std::string refusal_of(const std::optional<Introduction>& said) const {
        const std::string& own = introduction_.identity;
        if (own.empty()) return {};
        if (!said) return "your version is too old for this cluster: upgrade that replica";
        if (said->identity.empty() || said->identity == own) return {};
        return "this is another cluster of the same name: its identity is " + to_hex(own) +
               ", yours is " + to_hex(said->identity);
    }

    /// What a replica says when it connects, or later.
    void hear(Session& session, std::optional<Introduction> said) {
        session.said = std::move(said);
        auto link = links_.find(*session.from);
        if (link == links_.end()) return;
        bool knew = std::exchange(link->second->lost, has_lost_disk(*session.from));
        if (!knew && link->second->lost)
            log_.error(
                "replica {} takes no part, since its disk is empty. Its log says how to replace it",
                session.from->value);
        tell(*link->second);  // The answer, if it asked.
    }

    // ----- Dialling ------------------------------------------------------------------------------

    /// The way to one other replica. It is dialled again, after a while, whenever it breaks.
    struct Link {
        Link(Transport& t, ReplicaId to, Address at)
            : transport(&t), id(to), address(std::move(at)), timer(t.io_) {}

        void stop() {
            transport = nullptr;
            timer.cancel();
            if (channel) give_up(*this);
        }

        Transport* transport;  // None: it has stopped.
        ReplicaId id;
        Address address;
        asio::steady_timer timer;
        std::shared_ptr<Channel> channel;
        Handshake handshake;
        bool welcomed = false;
        bool takes_parts = false;
        bool introduces = false;  // It knows of introductions,
        std::string told;         // ... and was told this.
        bool lost = false;        // It has lost its disk, and is sent no messages.
        bool waits = false;       // Until it is dialled again.
        std::chrono::milliseconds backoff = backoff_min;
        std::string complaint;  // The last one that was logged,
        std::string twin;       // ... and the last word about another process of this id.
    };
    static constexpr std::chrono::milliseconds backoff_min{50};

    void dial(ReplicaId id, const Address& address) {
        auto& link = links_[id];
        if (link && link->address == address) return;
        if (link) link->stop();
        link = std::make_shared<Link>(*this, id, address);
        connect(link);
    }

    void connect(const std::shared_ptr<Link>& link) {
        link->handshake = {};
        lookup_.start(link->address.host, link->address.peer_port,
                      [this, link](std::error_code error, const Lookup::Endpoints& found) {
                          if (!link->transport) return;
                          if (error) return retry(link, error.message());
                          link->channel =
                              std::make_shared<Channel>(tcp::socket(io_), context_, options_.tls());
                          give_time(link);
                          asio::async_connect(
                              link->channel->socket(), found,
                              [this, link](std::error_code failed, const tcp::endpoint&) {
                                  if (!link->transport) return;
                                  if (failed) return retry(link, failed.message());
                                  greet(link);
                              });
                      });
    }

    /// A connection that is not welcomed in time is given up.
    void give_time(const std::shared_ptr<Link>& link) {
        link->timer.expires_after(handshake_timeout);
        link->timer.async_wait([link](std::error_code cancelled) {
            if (!cancelled && link->transport && !link->welcomed) give_up(*link);
        });
    }
    /// It is dialled again by those who hear of that.
    static void give_up(Link& link) {
        std::error_code ignored;
        link.channel->is_open() ? link.channel->close()
                                : void(link.channel->socket().close(ignored));
    }

    void greet(const std::shared_ptr<Link>& link) {
        link->handshake = {
            options_.cluster, options_.id.value, link->id.value, options_.address.text(), {}, {}};
        link->channel->start(
            true, handshake_frame_max,
            [this, link](std::string_view frame) { return link->transport && answer(link, frame); },
            [this, link](std::string_view complaint) {
                if (!link->transport) return;
                if (!complaint.empty()) complain(*link, explain(complaint));
                retry(link, "the connection was closed");
            });
    }

    bool answer(const std::shared_ptr<Link>& link, std::string_view frame) {
        if (link->welcomed) return hear_of_twin(*link, frame), false;  // No more is expected.
        Reader reader(frame);
        Handshake& said = link->handshake;
        if (said.acceptor_nonce.empty()) {
            bool speaks = reader.bytes() == options_.protocol;
            if (!speaks) complain(*link, "another program listens there");
            said.acceptor_nonce = reader.bytes();
            if (!speaks || !reader.complete() || said.acceptor_nonce.empty()) return false;
            auto other = Introduction::parse_nonce(said.acceptor_nonce);
            link->introduces = other.has_value();
            link->takes_parts = other && other->takes_parts;
            if (!other && !introduction_.identity.empty()) {
                complain(*link, "its version is too old for this cluster: upgrade it");
                return false;
            }
            Introduction own = introduction_to(link->id);
            link->told = own.text();
            said.dialer_nonce = own.nonce();
            link->channel->send([&](std::string& out) {
                Writer(out)
                    .bytes(said.cluster)
                    .number(said.from)
                    .number(said.to)
                    .bytes(said.address)
                    .bytes(said.dialer_nonce)
                    .bytes(said.proof(options_.secret, "dialer"));
            });
            link->channel->flush();
            return true;
        }
        std::string_view proof = reader.bytes();
        std::string_view refusal = reader.bytes();
        if (!reader.complete()) return false;
        if (!equals_secret(proof, said.proof(options_.secret, "acceptor"))) {
            complain(*link, refusal.empty() ? "it does not know the secret"
                                            : "it says: " + printable(refusal));
            return false;
        }
        link->channel->authenticated(said.proof(options_.secret, "key"), options_.frame_max);
        link->welcomed = true;
        link->timer.cancel();
        link->backoff = backoff_min;
        link->complaint.clear();
        ++counters_.connects;
        log_.info("connected to replica {} at {}", link->id.value, link->address.text());
        tell(*link);  // It may have changed since the hello.
        on_news();
        return true;
    }

    /// OpenSSL's words for a wrong pre-shared key help nobody.
    std::string explain(std::string_view complaint) const {
        return std::string(complaint) +
               (options_.tls_ca.empty() ? "; do both have the same secret?" : "");
    }

    /// Logs it once, not each time it is tried again.
    void complain(Link& link, const std::string& text) {
        if (std::exchange(link.complaint, text) != text)
            log_.warn("replica {} at {}: {}", link.id.value, link.address.text(), text);
    }

    void retry(const std::shared_ptr<Link>& link, const std::string& why) {
        bool had = std::exchange(link->welcomed, false);
        if (had || link->complaint.empty()) complain(*link, why);
        // Half of it by chance, so that replicas that lost each other do not dial in step.
        std::uniform_int_distribution<std::int64_t> spread(link->backoff.count() / 2,
                                                           link->backoff.count());
        link->timer.expires_after(std::chrono::milliseconds(spread(random_)));
        link->backoff = std::clamp(2 * link->backoff, backoff_min, backoff_max);
        link->waits = true;
        link->timer.async_wait([this, link](std::error_code) {
            if (link->transport) dial_again(link);
        });
    }

    void dial_again(const std::shared_ptr<Link>& link) {
        if (!link->transport || !std::exchange(link->waits, false)) return;
        link->timer.cancel();
        connect(link);
    }

    /// The other side is there again. What was dialled before, and has not said a word, may be
    /// nobody. Liveness: where two dial each other, this is true for one of them at most.
    void dial_at_once(const std::shared_ptr<Link>& link) {
        if (link->waits) return dial_again(link);
        bool speaks = link->welcomed || !link->handshake.acceptor_nonce.empty();
        if (speaks || !link->channel) return;
        link->backoff = {};
        give_up(*link);
    }

    // ----- Being dialled -------------------------------------------------------------------------

    struct Session {
        explicit Session(asio::io_context& io) : timer(io) {}
        std::shared_ptr<Channel> channel;
        asio::steady_timer timer;
        std::string remote;  // The machine that it comes from.
        Handshake handshake;
        // Once it has proved that:
        std::optional<ReplicaId> from;
        Address address;
        std::optional<Introduction> said;
    };

    void accept() {
        acceptor_.async_accept(
            [this, stopped = stopped_](std::error_code error, tcp::socket socket) {
                if (*stopped) return;
                if (!error && sessions_.size() < sessions_max) welcome(std::move(socket));
                if (error) log_.warn("cannot accept a replica's connection: {}", error.message());
                // Out of file descriptors, most likely: to try at once would only burn the
                // processor.
                if (!error) return accept();
                accept_timer_.expires_after(std::chrono::milliseconds(100));
                accept_timer_.async_wait([this, stopped](std::error_code) {
                    if (!*stopped) accept();
                });
            });
    }

    void welcome(tcp::socket socket) {
        auto session = std::make_shared<Session>(io_);
        std::error_code unknown;
        session->remote = socket.remote_endpoint(unknown).address().to_string();
        session->channel = std::make_shared<Channel>(std::move(socket), context_, options_.tls());
        session->handshake.acceptor_nonce = introduction_.nonce();
        sessions_.push_back(session);
        // The channel holds these handlers, and through them the session, until it closes.
        session->channel->start(
            false, handshake_frame_max,
            [this, session](std::string_view frame) {
                bool taken = session->from ? take_message(*session, frame) : admit(*session, frame);
                if (taken) on_news();
                return taken;
            },
            [this, session](std::string_view complaint) { end(session, complaint); });
        session->timer.expires_after(handshake_timeout);
        session->timer.async_wait([session](std::error_code cancelled) {
            if (!cancelled && !session->from) session->channel->close();
        });
        session->channel->send([&](std::string& out) {
            Writer(out).bytes(options_.protocol).bytes(session->handshake.acceptor_nonce);
        });
        session->channel->flush();
    }

    void end(const std::shared_ptr<Session>& session, std::string_view complaint) {
        session->timer.cancel();
        if (!session->from && session->handshake.cluster.empty())
            ++(complaint.empty() ? counters_.refused_garbage : counters_.refused_tls);
        if (!complaint.empty())
            log_.warn("refused a connection from {}: {}", session->remote, explain(complaint));
        std::erase(sessions_, session);
        // Whoever is no member is of interest as long as it talks to this replica: see admit().
        if (session->from && !members_.contains(*session->from) && !is_guest(*session->from))
            forget(*session->from);
    }

    bool admit(Session& session, std::string_view frame) {
        Reader reader(frame);
        Handshake& said = session.handshake;
        said.cluster = reader.bytes();
        said.from = reader.number();
        said.to = reader.number();
        said.address = reader.bytes();
        said.dialer_nonce = reader.bytes();
        std::string_view proof = reader.bytes();
        auto address = Address::parse(said.address);
        if (!reader.complete() || said.cluster.empty() || !address) {
            said.cluster.clear();  // end() counts it.
            return false;
        }
        if (said.cluster != options_.cluster)
            return refuse(session, counters_.refused_cluster, "this is another cluster");
        if (!equals_secret(proof, said.proof(options_.secret, "dialer")))
            return refuse(session, counters_.refused_secret, "the secret is wrong");
        if (said.to != options_.id.value || said.from == said.to)
            return refuse(session, counters_.refused_unknown, "that is another replica");
        auto introduction = Introduction::parse_nonce(said.dialer_nonce);
        if (std::string why = refusal_of(introduction); !why.empty())
            return refuse(session, counters_.refused_cluster, why);
        if (removed_.contains({said.from}))
            return refuse(session, counters_.refused_unknown,
                          "replica " + std::to_string(said.from) + " was removed");
        session.channel->send([&](std::string& out) {
            Writer(out).bytes(said.proof(options_.secret, "acceptor")).bytes({});
        });
        session.channel->flush();
        session.channel->authenticated(said.proof(options_.secret, "key"), options_.frame_max);
        notice_twin(session, introduction ? introduction->process : 0);
        hang_up_on({said.from});
        session.from = ReplicaId{said.from};
        session.address = *address;
        session.timer.cancel();
        // Who has proved to be of this cluster may be a member of which this replica has not heard:
        // it adds this one, or it was added while this one was away. It must have its answers.
        if (is_stranger(*session.from)) {
            ++counters_.guests;
            log_.warn("replica {} at {} is no member that this one knows of: let in as a guest",
                      said.from, address->text());
        }
        auto link = links_.find(*session.from);
        link == links_.end() ? dial(*session.from, *address) : dial_at_once(link->second);
        hear(session, std::move(introduction));
        return true;
    }

    // ----- Two processes under one id ------------------------------------------------------------
    // Each of them is hung up on when the other one dials, and dials again. So when the last but
    // one comes back, both run. Whoever is hung up on is told why; kv_server 0.1.0 does not listen.

    struct Dialer {
        std::uint64_t process = 0, before = 0;
        std::string where;
        bool known = false;  // The two of them were logged.
    };
    static constexpr std::string_view twin_magic = "kv twin ";

    void notice_twin(const Session& session, std::uint64_t process) {
        Dialer& last = dialers_[{session.handshake.from}];
        if (process == 0 || process == last.process) return;
        bool both_run = process == last.before;
        std::string where = session.handshake.address + " (from " + session.remote + ")";
        std::string id = std::to_string(session.handshake.from);
        if (both_run && !last.known)
            log_.error("two processes run as replica {}, at {} and at {}: stop one of them", id,
                       last.where, where);
        for (const auto& other : sessions_)
            if (both_run && other->from == ReplicaId{session.handshake.from}) {
                other->channel->send([&](std::string& out) {
                    out += twin_magic;
                    out += "another process runs as replica " + id + ", too, at " + where;
                });
                other->channel->flush();
            }
        last = {process, last.process, where, both_run};
    }

    void hear_of_twin(Link& link, std::string_view frame) {
        if (!frame.starts_with(twin_magic)) return;
        std::string text = printable(frame.substr(twin_magic.size()));
        if (std::exchange(link.twin, text) != text)
            log_.error("replica {} says: {}. Stop one of them", link.id.value, text);
        link.backoff = backoff_max;
    }

    /// Whoever knows no members yet knows no strangers either.
    bool is_stranger(ReplicaId id) const { return !members_.empty() && !members_.contains(id); }

    /// A guest may have been elected by those who know it. Liveness: it is believed when this
    /// replica has lost sight of the leader that it knows, which takes no longer than before an
    /// election; till then who was never added deposes nobody. What is of the past goes on to the
    /// library, which answers it: a leader that was removed must hear that another leads. So do
    /// votes and requests for votes, which depose nobody unless they claim to be a leader's wish.
    bool usurps(const Message& message) const {
        bool known = !is_stranger(message.from) || leader_ == message.from;
        if (!leader_ || known || message.term <= term_) return false;
        if (const auto* request = std::get_if<RequestVote>(&message.body)) return request->transfer;
        return !std::holds_alternative<RequestVoteResponse>(message.body) &&
               !std::holds_alternative<AppendEntriesResponse>(message.body);
    }

    /// A replica that dials anew has no use for what it dialled before.
    void hang_up_on(ReplicaId id) {
        for (const auto& session : std::vector(sessions_))
            if (session->from == id) session->channel->close();
    }

    /// Says why, and closes once that has left.
    bool refuse(Session& session, std::uint64_t& counter, std::string_view why) {
        ++counter;
        log_.warn("refused replica {} of cluster '{}' from {}: {}", session.handshake.from,
                  printable(session.handshake.cluster), session.remote, why);
        session.channel->send([&](std::string& out) { Writer(out).bytes({}).bytes(why); });
        session.channel->flush();
        return false;
    }

    /// Safety: who a message is from is what its connection has proved.
    bool take_message(Session& session, std::string_view frame) {
        if (auto said = Introduction::parse(frame)) {
            bool known = refusal_of(said).empty();
            if (known) hear(session, std::move(said));
            return known;  // It dials again, and is told why it is refused.
        }
        if (frame.starts_with(note_magic)) {
            on_note(*session.from, frame.substr(note_magic.size()));
            return true;
        }
        auto message = decode_message<Message>(frame);
        bool sound = message && message->from == session.from && message->to == options_.id;
        if (!sound) return ++counters_.malformed, false;
        if (usurps(*message)) return ++counters_.ignored, true;
        if (const auto* chunk = std::get_if<Install>(&message->body))
            snapshots_received_.note(message->from, *chunk);
        received_.push_back(std::move(*message));
        return true;
    }

    asio::io_context& io_;
    TransportOptions<Address> options_;
    Logger log_{options_.on_event};
    std::uint64_t process_ = random_number();
    tcp::acceptor acceptor_;
    asio::steady_timer accept_timer_{io_}, removal_timer_{io_};
    asio::ssl::context context_;
    Lookup lookup_{io_};
    std::minstd_rand random_{std::random_device()()};
    Introduction introduction_;
    Membership membership_;                 // In force,
    std::map<ReplicaId, Address> members_;  // ... and who that is.
    // Those that go out when what is under way is settled, and those that have gone.
    std::set<ReplicaId> leaving_, removed_;
    std::map<ReplicaId, std::shared_ptr<Link>> links_;
    std::vector<std::shared_ptr<Session>> sessions_;
    std::vector<Message> received_;
    std::optional<ReplicaId> leader_, last_leader_, transfer_;
    Term term_;  // Of what was sent last: this replica's, or one before.
    std::map<ReplicaId, Dialer> dialers_;
    Transfers snapshots_sent_{log_, "sent to"}, snapshots_received_{log_, "received from"};
    TransportCounters counters_;
    // Handlers share it, because the loop may call them when this is gone.
    std::shared_ptr<bool> stopped_ = std::make_shared<bool>(false);
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_TRANSPORT_HPP
