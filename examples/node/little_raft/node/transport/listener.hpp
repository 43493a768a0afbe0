// The connections that other replicas dial to this one: who is let in.
#ifndef LITTLE_RAFT_NODE_LISTENER_HPP
#define LITTLE_RAFT_NODE_LISTENER_HPP

#include "duplicate_id.hpp"
#include "endpoint.hpp"
#include "roster.hpp"

namespace little_raft::node {

template <class Address, class Network = detail::AsioNetwork>
class Listener {
    using Socket = typename Network::Socket;
    using Timer = typename Network::Timer;

 public:
    struct Session {
        explicit Session(const typename Network::Executor& executor) : timer(executor) {}
        std::shared_ptr<detail::Connection<Network>> channel;
        Timer timer;
        std::string remote;  // The machine that it comes from.
        Handshake handshake;
        // Once it has proved that:
        std::optional<ReplicaId> from;
        Address address;
        std::optional<Introduction> said;
    };

    /// They are called only for dialers that were let in.
    struct Hooks {
        std::function<void(Session&)> on_admitted;
        std::function<bool(Session&, std::string_view)> on_frame;  ///< False: hang up.
        std::function<void(ReplicaId)> on_gone;
    };

    /// Call stop() before this, the endpoint or the roster is destroyed.
    Listener(Endpoint<Address, Network>& endpoint, const Roster<Address>& roster, Hooks hooks)
        : endpoint_(endpoint), roster_(roster), hooks_(std::move(hooks)) {}

    /// Returns the reply to a dialer that names no replica to talk to; see cluster/auto_join.hpp.
    std::function<std::string(ReplicaId, const Address&)> on_join_request;

    /// Throws what prevents it.
    void listen() {
        const auto& options = endpoint_.options;
        acceptor_.listen(options.bind,
                         options.bind_port > 0 ? options.bind_port : options.address.peer_port);
        accept();
    }

    void stop() {
        acceptor_.close();
        *stopped_ = true;
        accept_timer_.cancel();
        for (const auto& session : std::exchange(sessions_, {})) session->channel->close();
    }

    const std::vector<std::shared_ptr<Session>>& sessions() const { return sessions_; }
    const Session* find(ReplicaId id) const {
        for (const auto& session : sessions_)
            if (session->from == id) return session.get();
        return nullptr;
    }

    void hang_up_on(ReplicaId id) {
        for (const auto& session : std::vector(sessions_))
            if (session->from == id) session->channel->close();
    }

    /// Some may have been let in when this replica did not know yet where it belongs.
    void hang_up_on_other_clusters() {
        for (const auto& session : std::vector(sessions_))
            if (session->from && !endpoint_.refusal_of(session->said).empty())
                session->channel->close();
    }

 private:
    static constexpr std::size_t sessions_max = 256;

    void accept() {
        acceptor_.wait([this, stopped = stopped_](std::error_code error) {
            if (*stopped) return;
            Socket socket(endpoint_.executor);
            if (!error) error = acceptor_.accept(socket);
            if (socket.is_open() && sessions_.size() < sessions_max) welcome(std::move(socket));
            if (error) warn("cannot accept a replica's connection: " + error.message());
            // Out of file descriptors, most likely: to try at once would only burn the
            // processor.
            if (!error) return accept();
            accept_timer_.expires_after(std::chrono::milliseconds(100));
            accept_timer_.async_wait([this, stopped](std::error_code) {
                if (!*stopped) accept();
            });
        });
    }

    void welcome(Socket socket) {
        auto session = std::make_shared<Session>(endpoint_.executor);
        session->channel = endpoint_.make_channel(std::move(socket));
        session->remote = session->channel->stream().remote_host();
        session->handshake.acceptor_nonce = endpoint_.introduction.template nonce<Network>();
        sessions_.push_back(session);
        // The channel holds these handlers, and through them the session, until it closes.
        session->channel->start(
            false, handshake_frame_max,
            [this, session](std::string_view frame) {
                return session->from ? hooks_.on_frame(*session, frame) : admit(*session, frame);
            },
            [this, session](std::string_view complaint) { end(session, complaint); });
        session->timer.expires_after(endpoint_.options.handshake_timeout);
        session->timer.async_wait([session](std::error_code cancelled) {
            if (!cancelled && !session->from) session->channel->close();
        });
        session->channel->send([&](std::string& out) {
            Writer(out).bytes(endpoint_.options.protocol).bytes(session->handshake.acceptor_nonce);
        });
        session->channel->flush();
    }

    void end(const std::shared_ptr<Session>& session, std::string_view complaint) {
        session->timer.cancel();
        if (!session->from && session->handshake.cluster.empty())
            ++(complaint.empty() ? endpoint_.counters.refused_garbage
                                 : endpoint_.counters.refused_tls);
        if (!complaint.empty())
            warn("refused a connection from " + session->remote + ": " +
                 endpoint_.explain(complaint));
        std::erase(sessions_, session);
        if (session->from) hooks_.on_gone(*session->from);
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
        if (said.cluster != endpoint_.options.cluster)
            return refuse(session, endpoint_.counters.refused_cluster, "this is another cluster");
        const std::string* secret = find_secret(said, proof);
        if (!secret)
            return refuse(session, endpoint_.counters.refused_secret, "the secret is wrong");
        const bool asks_to_join = said.to == 0 && on_join_request;
        if ((said.to != endpoint_.options.id.value && !asks_to_join) || said.from == said.to)
            return refuse(session, endpoint_.counters.refused_unknown, "that is another replica");
        auto introduction = Introduction::parse_nonce(said.dialer_nonce);
        if (std::string why = endpoint_.refusal_of(introduction); !why.empty())
            return refuse(session, endpoint_.counters.refused_cluster, why);
        if (roster_.is_removed({said.from}))
            return refuse(session, endpoint_.counters.refused_unknown,
                          detail::refusal_of_removed(said.from));
        if (asks_to_join) return turn_away(session, on_join_request({said.from}, *address));
        let_in(session, *secret, *address, std::move(introduction));
        return true;
    }

    void let_in(Session& session, const std::string& secret, const Address& address,
                std::optional<Introduction> introduction) {
        const Handshake& said = session.handshake;
        session.channel->send(
            [&](std::string& out) { Writer(out).bytes(said.proof(secret, "acceptor")).bytes({}); });
        session.channel->flush();
        endpoint_.authenticate(*session.channel, said, secret, introduction);
        notice_twin(session, introduction ? introduction->process : 0);
        hang_up_on({said.from});  // It has no use for what it dialled before.
        session.from = ReplicaId{said.from};
        session.address = address;
        session.timer.cancel();
        session.said = std::move(introduction);
        hooks_.on_admitted(session);
    }

    /// Null: the proof is of neither.
    const std::string* find_secret(const Handshake& said, std::string_view proof) const {
        const std::string &own = endpoint_.options.secret, &also = endpoint_.options.also_secret;
        if (equals_secret(proof, said.proof(own, "dialer"))) return &own;
        return !also.empty() && equals_secret(proof, said.proof(also, "dialer")) ? &also : nullptr;
    }

    /// The one that is about to be hung up on is told why.
    void notice_twin(const Session& session, std::uint64_t process) {
        const std::uint64_t id = session.handshake.from;
        std::string where = session.handshake.address + " (from " + session.remote + ")";
        const Session* other = find({id});
        if (!twins_.notice(id, process, where, endpoint_.log) || !other) return;
        other->channel->send([&](std::string& out) {
            out += fmt::format("{}another process runs as replica {}, too, at {}", twin_magic, id,
                               where);
        });
        other->channel->flush();
    }

    bool refuse(Session& session, std::uint64_t& counter, std::string_view why) {
        ++counter;
        warn(fmt::format("refused replica {} of cluster '{}' from {}: {}", session.handshake.from,
                         printable(session.handshake.cluster), session.remote, why));
        return turn_away(session, why);
    }

    /// Says why, and closes once that has left.
    static bool turn_away(Session& session, std::string_view why) {
        session.channel->send([&](std::string& out) { Writer(out).bytes({}).bytes(why); });
        session.channel->flush();
        return false;
    }

    /// A refused replica dials every second, so a line is logged once in five seconds.
    void warn(const std::string& line) {
        if (Time now = Network::now(); now >= forget_warnings_at_) {
            warned_.clear();
            forget_warnings_at_ = now + std::chrono::seconds(5);
        }
        if (warned_.insert(line).second) endpoint_.log.tell(Event::warning, line);
    }

    Endpoint<Address, Network>& endpoint_;
    const Roster<Address>& roster_;
    Hooks hooks_;
    typename Network::Acceptor acceptor_{endpoint_.executor};
    Timer accept_timer_{endpoint_.executor};
    std::vector<std::shared_ptr<Session>> sessions_;
    detail::DuplicateId twins_;
    std::set<std::string> warned_;
    Time forget_warnings_at_ = {};
    // Handlers share it, because the loop may call them when this is gone.
    std::shared_ptr<bool> stopped_ = std::make_shared<bool>(false);
};

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_LISTENER_HPP
