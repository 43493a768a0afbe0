// The connections to the other replicas: TCP, by Asio, on the event loop of whoever owns this.
//
// Each replica dials each other one, and sends its messages on the connection that it dialled: two
// connections for a pair, and nothing to decide when both dial at once. On each, before anything
// else, both sides prove that they belong to the cluster:
//
//     acceptor  challenge   a nonce                                                 --> dialer
//     dialer    hello       cluster, from, to, address, a nonce, proof              --> acceptor
//     acceptor  welcome     its proof, or why it refuses                            --> dialer
//     dialer    frames      one message each, or what it says of itself when that changes
//     acceptor  frames      acknowledgements of entries; see send_back()            --> dialer
//
// Both nonces end with what the replica says of itself: see Introduction. So replicas of another
// cluster are refused even where name and secret are the same.
//
// All of this goes through TLS: by certificates of one authority, or else by the shared secret.
// With TransportOptions::plaintext_handshake, TLS starts after the welcome. A proof is an HMAC with
// that secret of both nonces and of what the hello says. A dialer uses its own secret; an acceptor
// may know a second one.
#ifndef LITTLE_RAFT_NODE_PEER_CONNECTIONS_HPP
#define LITTLE_RAFT_NODE_PEER_CONNECTIONS_HPP

#include "../codec/messages.hpp"
#include "dialer.hpp"
#include "event_log.hpp"
#include "listener.hpp"
#include "snapshot_log.hpp"
#include "urgency.hpp"

namespace little_raft::node::detail {

/// What the PeerConnections ask of their Driver, and tell it.
template <class Message, class Address>
struct ConnectionHooks {
    /// The first value of PeerConnections::on_news.
    std::function<void()> on_news = [] {};
    /// Sees each message on arrival, with the introduction of the process that has sent it. If it
    /// returns false, the message is dropped.
    std::function<bool(const Message&, const Introduction&)> screen = {};
    /// Called in a poll, when a leader lacks entries that are committed here.
    std::function<void(ReplicaId leader)> on_contradiction = [](ReplicaId) {};
    /// Receives what another replica has passed to send_vitals().
    std::function<void(ReplicaId from, std::string_view vitals)> on_vitals = [](auto, auto) {};
    /// Receives the replies to ask_to_join().
    std::function<void(const std::string& from, const std::string& reply)> on_join_reply =
        [](const auto&, const auto&) {};
    /// See Listener::Hooks for these two.
    std::function<std::string(ReplicaId, const Address&)> on_join_request = {};
    std::function<void(const Introduction&)> on_other_cluster = [](const Introduction&) {};
};

/// Carries Raft's messages, and the program's own notes. T is the transition, D the data of a
/// snapshot. Only the thread that runs `io` may use it.
template <class T, class D, class Config, class Address, class Network>
class PeerConnections {
    using Append = AppendEntries<T, Config>;
    using Install = InstallSnapshot<D, Config>;
    using Link = Dialer<Address, Network>;
    using Channel = Connection<Network>;
    using Context = typename Network::Context;
    using Inbound = typename Listener<Address, Network>::Inbound;

 public:
    using Message = little_raft::Message<T, D, Config>;

    /// The ways to the PeerInfo.
    struct Introductions {
        std::function<Introduction(ReplicaId to)> make_for;
        std::function<void(ReplicaId from, const Introduction&)> take;
    };

    /// The roster and the leader belong to a ClusterView, which outlives this.
    PeerConnections(Context& io, TransportOptions<Address> options,
                    typename Network::Executor executor, const Roster<Address>& roster,
                    const std::optional<ReplicaId>& leader, Introductions introductions,
                    ConnectionHooks<Message, Address> hooks)
        : on_news(std::move(hooks.on_news)),
          tls_watcher_(Network::watch_tls(options)),
          endpoint_{io, std::move(options), std::move(executor)},
          known_roster_(roster),
          known_leader_(leader),
          introductions_(std::move(introductions)),
          hooks_(std::move(hooks)) {
        endpoint_.has_leader = [this] { return known_leader_.has_value(); };
    }
    PeerConnections(const PeerConnections&) = delete;
    ~PeerConnections() { stop(); }

    /// How long it takes, at most, until whoever could not be reached is dialled again.
    static constexpr std::chrono::milliseconds backoff_max = Link::backoff_max;

    const Address& address() const { return endpoint_.options.address; }
    const Logger& logger() const { return endpoint_.log; }

    /// Throws what prevents it.
    void listen() {
        listener_.listen();
        tls_watcher_.start(endpoint_.executor, endpoint_.context);
    }

    void stop() {
        *stopped_ = true;
        endpoint_.lookup.stop();
        tls_watcher_.stop();
        removal_timer_.cancel();
        for (auto& [id, link] : links_) link->stop();
        ask_to_join({});
        listener_.stop();
    }

    /// A replica that cannot store its own vote would fall silent as a candidate.
    void decline_handovers(bool declines) { declines_handovers_ = declines; }

    bool has_received() const { return !received_.empty(); }
    const TransportCounters& counters() const { return endpoint_.counters; }
    /// When this replica's certificate expires. Nothing if it has none.
    std::optional<std::time_t> certificate_expiry() const { return tls_watcher_.valid_until(); }

    /// The --address that this replica had when it last connected. It outlasts the connection.
    std::optional<Address> announced_address(ReplicaId id) const {
        const auto found = announced_addresses_.find(id);
        return found == announced_addresses_.end() ? std::nullopt : std::optional(found->second);
    }
    RaftEventLog& event_log() { return events_; }

    /// Called when something has arrived, or a replica has connected: the time for a poll.
    std::function<void()> on_news;
    /// Called in a poll with each of the replica's events, after it was logged. It must not call
    /// the replica. Act on commit_contradicted; see the guide's disks.md.
    std::function<void(const RaftEvent&)> on_raft_event = [](const RaftEvent&) {};

    /// From now on, asks whoever listens at these valid addresses to add this replica, again and
    /// again; see cluster/membership/auto_join.hpp.
    void ask_to_join(const std::set<std::string>& addresses) {
        std::erase_if(join_links_, [&](const auto& entry) {
            if (!addresses.contains(entry.first)) entry.second->stop();
            return !addresses.contains(entry.first);
        });
        for (const std::string& at : addresses) {
            auto& link = join_links_[at];
            if (link) continue;
            link = std::make_shared<Link>(
                endpoint_, ReplicaId{}, Address::parse(at).value(),
                [this] { return endpoint_.introduction; }, [] {});
            link->on_complaint = [this, at](const std::string& reply) {
                hooks_.on_join_reply(at, reply);
            };
            link->dial();
        }
    }
    bool asks_to_join() const { return !join_links_.empty(); }

    /// A note is any bytes that you want to tell another replica. It arrives once or not at all,
    /// and never before an earlier one on the same connection.
    void send_note(ReplicaId to, std::string note) {
        Link* link = link_with_room(to);
        if (!link) return;
        urgency_.on_note();
        std::size_t bytes = note.size();
        auto write = [note = std::move(note)](std::string& out) {
            out.append(note_magic).append(note);
        };
        if (!link->channel().is_busy_for(bytes)) return link->channel().send(write);
        link->channel().send_in_parts(std::move(write), bytes);
    }
    std::function<void(ReplicaId from, std::string_view note)> on_note = [](auto, auto) {};

    /// As notes, for the Driver. They pass the notes and entries that wait.
    void send_vitals(ReplicaId to, std::string_view vitals) {
        Link* link = link_with_room(to);
        if (!link) return;
        urgency_.on_note();
        link->channel().send([&](std::string& out) { out.append(vitals_magic).append(vitals); });
    }

    /// See Dialer::complaint.
    std::string complaint_about(ReplicaId id) const {
        const auto link = links_.find(id);
        return link == links_.end() ? "" : link->second->complaint();
    }

    /// Sends what was queued. Call it after each poll.
    void flush() {
        urgency_.on_flush();
        for (auto& [id, link] : links_)
            if (link->is_welcomed()) link->channel().flush();
        for (const auto& channel : unflushed_inbound_) channel->flush();
        unflushed_inbound_.clear();
    }

    /// Whether somebody waits for what was queued since then; see Urgency.
    bool has_urgent() const { return urgency_.is_urgent(); }

    // ----- What the library calls ----------------------------------------------------------------

    void send_message(ReplicaId to, const Message& message) {
        term_ = message.term;
        urgency_.on_send(message);
        if (const auto* chunk = std::get_if<Install>(&message.body))
            snapshots_sent_.on_chunk(to, *chunk, Network::now());
        Link* link = link_with_room(to);
        if (!link) return;
        Channel& channel = link->channel();
        if (is_acknowledgement(message) && channel.queued() == 0 && send_back(to, message)) return;
        std::size_t bytes = bytes_of_entries(message);
        // Entries that must wait anyway stay shared until their turn.
        // Liveness: responses and votes pass notes, of which megabytes may wait on a narrow link.
        const auto* append = std::get_if<Append>(&message.body);
        const bool keeps_order = append || std::holds_alternative<Install>(message.body);
        if (!keeps_order || !channel.is_busy_for(bytes))
            return channel.send([&](std::string& out) { encode_message(message, out); });
        channel.send_in_parts([message](std::string& out) { encode_message(message, out); }, bytes);
        if (!append || !channel.sends_parts()) return;
        // Liveness: meanwhile the other side hears that this one leads, and answers that. Safety:
        // it is told nothing else, since the rest holds only once the entries have arrived.
        Message beat = message;
        beat.body =
            Append{.prev_log = {}, .leader_commit = {}, .entries = {}, .sent = append->sent};
        channel.send([&](std::string& out) { encode_message(beat, out); });
    }
    std::vector<Message> receive_messages() { return std::exchange(received_, {}); }
    Time get_raft_time() const { return Network::now(); }
    bool halt() const { return *stopped_; }
    void register_lost_disk(ReplicaId id) {
        endpoint_.log.critical(
            "replica {} no longer has entries that it had acknowledged: its disk was lost or "
            "restored from a copy. Stop it, remove it, and add a new replica with a new id",
            id.value);
        tell_all();
    }
    void register_raft_event(const RaftEvent& event) {
        if (event.name == "commit_contradicted") hooks_.on_contradiction(*event.peer);
        events_.add(event, Network::now());
        on_raft_event(event);
    }

 protected:
    Endpoint<Address, Network>& endpoint() { return endpoint_; }
    const Listener<Address, Network>& listener() const { return listener_; }

    /// Sends this replica's introduction to each replica for which it has changed.
    void tell_all() {
        for (const auto& [id, link] : links_) link->tell();
    }
    void close_misfits() {
        listener_.hang_up_on_other_clusters();
        for (const auto& [id, link] : links_)
            if (link->is_welcomed() && link->is_too_old()) link->channel().close();
    }

    bool is_welcomed_by(ReplicaId id) const {
        auto link = links_.find(id);
        return link != links_.end() && link->second->is_welcomed();
    }
    bool is_refused_as_removed() const {
        return std::any_of(links_.begin(), links_.end(),
                           [](const auto& link) { return link.second->says_removed(); });
    }

    /// Called when another membership is in force.
    void dial_members() {
        for (const auto& [id, address] : known_roster_.members())
            // A replacement has the address of the member that an old snapshot still names.
            if (id != endpoint_.options.id && !(address == endpoint_.options.address))
                dial(id, address);
        tell_all();  // Who votes now, before it is sent anything that counts on that.
    }

    /// Hangs up on those who were removed when they have heard of it, as a rule; if that is this
    /// one, on all others.
    void part_later() {
        removal_timer_.expires_after(farewell);
        removal_timer_.async_wait([this, stopped = stopped_](std::error_code cancelled) {
            if (cancelled || *stopped) return;
            bool removed = known_roster_.removed().contains(endpoint_.options.id);
            for (const auto& inbound : std::vector(listener_.connections()))
                if (inbound->from && known_roster_.is_removed(*inbound->from))
                    listener_.hang_up_on(*inbound->from);
            for (const auto& [id, link] : std::map(links_))
                if (removed || !is_of_interest(id)) forget(id);
        });
    }

 private:
    static constexpr std::chrono::seconds farewell{2};  // Until whoever was removed is hung up on.
    static constexpr std::string_view note_magic = "note ", vitals_magic = "replica vitals ";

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
        if (link && link->is_welcomed() && !link->lost &&
            link->channel().queued() < endpoint_.options.queue_max)
            return link;
        ++endpoint_.counters.dropped;
        return nullptr;
    }

    // ----- Acknowledgements ----------------------------------------------------------------------

    static bool is_acknowledgement(const Message& message) {
        const auto* response = std::get_if<AppendEntriesResponse>(&message.body);
        return response && response->success && response->read == Time{};
    }

    /// Uses the connection on which the entries have arrived. With data in both directions, TCP
    /// needs no packets for its own acknowledgements. The order does not matter, because the
    /// latest acknowledgement includes all earlier ones.
    /// False: the message must take the usual way.
    bool send_back(ReplicaId to, const Message& message) {
        // A learner's acknowledgement may cause its promotion, so it must not overtake its vitals.
        const Member* own = known_roster_.find_member(endpoint_.options.id);
        if (own && own->learner) return false;
        const Inbound* inbound = listener_.find(to);
        if (!inbound) return false;
        Channel& channel = *inbound->channel;
        if (channel.queued() >= Channel::part_max) return false;
        if (channel.queued() == 0) unflushed_inbound_.push_back(inbound->channel);
        channel.send([&](std::string& out) { encode_message(message, out); });
        return true;
    }

    /// Safety: only the listener checks whether a replica belongs here. So an acknowledgement
    /// counts only while the listener has let in the process that sends it.
    bool take_acknowledgement(ReplicaId from, std::uint64_t process, std::string_view frame) {
        std::optional<Message> message = decode_from(from, frame);
        if (!message || !is_acknowledgement(*message)) return ++endpoint_.counters.malformed, false;
        const Inbound* inbound = listener_.find(from);
        if (!inbound || inbound->said.process != process) return true;
        receive(std::move(*message), *inbound);
        on_news();
        return true;
    }

    // ----- Members -------------------------------------------------------------------------------

    void dial(ReplicaId id, const Address& address) {
        auto& link = links_[id];
        if (link && link->address() == address) return;
        if (link) link->stop();
        link = std::make_shared<Link>(
            endpoint_, id, address, [this, id] { return introductions_.make_for(id); },
            [this] { on_news(); });
        link->on_frame = std::bind_front(&PeerConnections::take_acknowledgement, this, id);
        link->dial();
    }

    void forget(ReplicaId id) {
        announced_addresses_.erase(id);
        auto link = links_.find(id);
        if (link == links_.end()) return;
        link->second->stop();
        links_.erase(link);
    }

    /// A replica that is no member is of interest as long as it talks to this one.
    bool is_of_interest(ReplicaId id) const {
        return known_roster_.members().contains(id) || listener_.find(id);
    }

    // ----- Introductions -------------------------------------------------------------------------

    /// What a replica says when it connects, or later.
    void hear(const Inbound& inbound) {
        introductions_.take(*inbound.from, inbound.said);
        auto link = links_.find(*inbound.from);
        if (link == links_.end()) return;
        const Introduction& theirs = inbound.said;
        bool knew = std::exchange(link->second->lost, theirs.disk == Introduction::lost);
        if (!knew && link->second->lost)
            endpoint_.log.error(
                "replica {} is not participating, because its disk is empty or was rolled back. It "
                "no longer has entries that it had acknowledged. See its log for how to replace it",
                inbound.from->value);
        knew = std::exchange(link->second->is_contradicted, theirs.is_contradicted);
        if (!knew && link->second->is_contradicted)
            endpoint_.log.error(
                "replica {} is quarantined, because it has committed entries that the cluster has "
                "lost. Keep its data directory, and see its log for what to do",
                inbound.from->value);
        link->second->tell();  // The answer, if it asked.
    }

    // ----- What arrives --------------------------------------------------------------------------

    /// A replica that has proved to be of this cluster may be a member of which this one has not
    /// heard: it adds this one, or it was added while this one was away. It must have its answers.
    void on_admitted(const Inbound& inbound) {
        const ReplicaId id = *inbound.from;
        announced_addresses_.insert_or_assign(id, inbound.address);
        if (known_roster_.is_stranger(id)) {
            ++endpoint_.counters.guests;
            endpoint_.log.warn(
                "replica {} at {} is not a known member; accepting its connection as a guest",
                id.value, inbound.address.text());
        }
        auto link = links_.find(id);
        link == links_.end() ? dial(id, inbound.address) : link->second->dial_at_once();
        hear(inbound);
        on_news();
    }

    typename Listener<Address, Network>::Hooks listener_hooks() {
        return {[this](Inbound& inbound) { on_admitted(inbound); },
                [this](Inbound& inbound, std::string_view frame) {
                    bool taken = take_message(inbound, frame);
                    if (taken) on_news();
                    return taken;
                },
                [this](ReplicaId id) {
                    if (!is_of_interest(id)) forget(id);
                },
                hooks_.on_join_request, hooks_.on_other_cluster};
    }

    /// A guest may have been elected by those who know it. Liveness: it is believed when this
    /// replica has lost sight of the leader that it knows, which takes no longer than before an
    /// election; till then who was never added deposes nobody. What is of the past goes on to the
    /// library, which answers it: a leader that was removed must hear that another leads. So do
    /// votes and requests for votes, which depose nobody unless they claim to be a leader's wish.
    bool usurps(const Message& message) const {
        bool known = !known_roster_.is_stranger(message.from) || known_leader_ == message.from;
        if (!known_leader_ || known || message.term <= term_) return false;
        if (const auto* request = std::get_if<RequestVote>(&message.body)) return request->transfer;
        return !std::holds_alternative<RequestVoteResponse>(message.body) &&
               !std::holds_alternative<AppendEntriesResponse>(message.body);
    }

    /// Safety: who a message is from is what its connection has proved.
    bool take_message(Inbound& inbound, std::string_view frame) {
        if (auto theirs = Introduction::parse(frame)) {
            if (!endpoint_.refusal_of(theirs).empty())
                return false;  // It dials again, and is told why.
            inbound.said = std::move(*theirs);
            hear(inbound);
            return true;
        }
        if (frame.starts_with(note_magic)) {
            on_note(*inbound.from, frame.substr(note_magic.size()));
            return true;
        }
        if (frame.starts_with(vitals_magic)) {
            hooks_.on_vitals(*inbound.from, frame.substr(vitals_magic.size()));
            return true;
        }
        std::optional<Message> message = decode_from(*inbound.from, frame);
        if (!message) return count_malformed(*inbound.from), false;
        if (declines_handovers_ && std::holds_alternative<TimeoutNow>(message->body)) return true;
        if (usurps(*message)) return ++endpoint_.counters.ignored, true;
        if (const auto* chunk = std::get_if<Install>(&message->body))
            snapshots_received_.on_chunk(message->from, *chunk, Network::now());
        receive(std::move(*message), inbound);
        return true;
    }

    /// The sender reconnects and tries again without end, so the warnings become ever rarer.
    void count_malformed(ReplicaId from) {
        if (std::has_single_bit(++endpoint_.counters.malformed))
            endpoint_.log.warn(
                "replica {} sent a message that this replica cannot decode ({} so far); check that "
                "both use the same types, and that those types can decode everything they encode",
                from.value, endpoint_.counters.malformed);
    }

    /// Nothing unless the frame is a valid message from that replica to this replica.
    std::optional<Message> decode_from(ReplicaId from, std::string_view frame) const {
        std::optional<Message> message = decode_message<Message>(frame);
        bool sound = message && message->from == from && message->to == endpoint_.options.id;
        if (!sound || !is_within_limits(*message)) message.reset();
        return message;
    }

    void receive(Message&& message, const Inbound& sender) {
        if (hooks_.screen && !hooks_.screen(message, sender.said)) return;
        urgency_.on_receive(message);
        received_.push_back(std::move(message));
    }

    typename Network::TlsWatcher tls_watcher_;
    Endpoint<Address, Network> endpoint_;
    const Roster<Address>& known_roster_;
    const std::optional<ReplicaId>& known_leader_;
    Introductions introductions_;
    ConnectionHooks<Message, Address> hooks_;
    Listener<Address, Network> listener_{endpoint_, known_roster_, listener_hooks()};
    typename Network::Timer removal_timer_{endpoint_.executor};
    std::map<ReplicaId, std::shared_ptr<Link>> links_;
    std::map<std::string, std::shared_ptr<Link>> join_links_;
    std::map<ReplicaId, Address> announced_addresses_;
    std::vector<std::shared_ptr<Channel>> unflushed_inbound_;  // Filled by send_back().
    std::vector<Message> received_;
    Urgency<Append> urgency_;
    bool declines_handovers_ = false;
    Term term_;  // Of what was sent last: this replica's, or one before.
    SnapshotLog snapshots_sent_{endpoint_.log, "sent to",
                                /*tells_progress=*/false};  // See CatchUps.
    SnapshotLog snapshots_received_{endpoint_.log, "received from"};
    RaftEventLog events_{endpoint_.log};
    // Handlers share it, because the loop may call them when this is gone.
    std::shared_ptr<bool> stopped_ = std::make_shared<bool>(false);
};

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_PEER_CONNECTIONS_HPP
