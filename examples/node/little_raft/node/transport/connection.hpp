// One connection between two replicas, with TLS or with tags by a shared key.
#ifndef LITTLE_RAFT_NODE_CONNECTION_HPP
#define LITTLE_RAFT_NODE_CONNECTION_HPP

#include <cstring>
#include <deque>
#include <functional>
#include <utility>

#include "asio_network.hpp"
#include "handshake.hpp"

namespace little_raft::node {

namespace detail {

/// One connection that carries frames: four bytes for the length, then the frame and, once there is
/// a key, its tag. The owner hears of each frame that arrives, and once of the end.
///
/// A large frame may travel in parts, which are frames of their own: "kv part ", a byte that is 1
/// in the last one, and some of its bytes. So others need not wait for all of it, and neither side
/// is busy with it for long at a time.
///
/// TCP's own keep-alive ends at a proxy. So a dialer may send pings. From the first one on, the
/// other side sends a pong whenever bytes have arrived, twice a second at most. It does not wait
/// for the next ping, which on a narrow link may be far behind.
template <class Network>
class BasicChannel : public std::enable_shared_from_this<BasicChannel<Network>> {
 public:
    static constexpr std::size_t tag_size = 16;
    static constexpr std::size_t part_max = 256 * 1024;
    using OnFrame = std::function<bool(std::string_view)>;  ///< False: close it.
    /// With what TLS has against the other side, or nothing.
    using OnEnd = std::function<void(std::string_view complaint)>;

    BasicChannel(typename Network::Socket socket, typename Network::Tls& context, bool tls)
        : stream_(std::move(socket), context, tls), tls_(tls) {}

    typename Network::Stream& stream() { return stream_; }
    auto& socket() { return stream_.socket(); }
    bool is_open() const { return open_; }
    /// The bytes that wait to be sent.
    std::size_t queued() const { return out_.size() + writing_.size() + later_bytes_; }
    bool sends_parts() const { return !later_.empty(); }

    /// Begins to read. `ended` is called once, when it closes for whatever reason.
    void start(bool dialled, std::size_t frame_max, OnFrame on_frame, OnEnd ended) {
        open_ = true;
        frame_max_ = frame_max;
        on_frame_ = std::move(on_frame);
        ended_ = std::move(ended);
        stream_.start(dialled, [self = this->shared_from_this()](std::error_code error) {
            if (error) return self->fail(error);
            self->is_ready_ = true;
            self->read();
            self->flush();
        });
    }

    /// From here on frames carry tags, and may be this long.
    void authenticated(std::string key, std::size_t frame_max) {
        key_ = tls_ ? std::string() : std::move(key);
        frame_max_ = frame_max;
        is_authenticated_ = true;
    }

    /// Returns how many were sent since the last pong.
    int ping() {
        send([](std::string& out) { out += ping_frame; });
        flush();
        return ++unanswered_pings_;
    }

    using Write = std::function<void(std::string&)>;  ///< Appends a frame to a string.

    /// Queues a frame.
    void send(const Write& write) {
        std::size_t begin = out_.size();
        out_.append(4, '\0');
        write(out_);
        finish_frame(begin);
    }

    /// Queues a frame behind all others that were queued in this way. It is written when its turn
    /// comes, so that several do not take their time and memory at once. It has about so many
    /// bytes.
    void send_in_parts(Write write, std::size_t bytes) {
        later_bytes_ += bytes;
        later_.push_back({std::move(write), bytes});
    }

    void flush() {
        if (!open_ || !writing_.empty() || !is_ready_) return;
        while (sends_parts() && out_.size() < part_max) send_part();
        if (out_.empty()) return;
        std::swap(out_, writing_);
        stream_.write(writing_,
                      [self = this->shared_from_this()](std::error_code error, std::size_t) {
                          if (error) return self->fail(error);
                          self->writing_.clear();
                          self->flush();
                      });
    }

    void close(std::string_view complaint = {}) {
        if (!std::exchange(open_, false)) return;
        stream_.close();
        on_frame_ = nullptr;
        if (auto ended = std::exchange(ended_, nullptr)) ended(complaint);
    }

 private:
    struct Later {
        Write write;
        std::size_t bytes;
    };

    /// Of the one that begins there: its length and its tag.
    void finish_frame(std::size_t begin) {
        if (!key_.empty()) {
            std::string tag = tag_of(sent_++, std::string_view(out_).substr(begin + 4));
            out_ += tag;
        }
        std::size_t size = out_.size() - begin - 4;
        for (std::size_t i = 0; i < 4; ++i)
            out_[begin + i] = static_cast<char>(size >> (24 - 8 * i));
    }

    /// The next part of the first frame that waits.
    void send_part() {
        if (sent_of_large_ == large_.size()) {
            large_.clear();
            make_room(large_, later_.front().bytes + part_max);
            later_.front().write(large_);
            sent_of_large_ = 0;
        }
        std::string_view part = std::string_view(large_).substr(sent_of_large_, part_max);
        sent_of_large_ += part.size();
        bool last = sent_of_large_ == large_.size();
        send([&](std::string& out) {
            out += part_magic;
            out += last ? '\1' : '\0';
            out += part;
        });
        if (!last) return;
        later_bytes_ -= later_.front().bytes;
        later_.pop_front();
        if (later_.empty()) large_ = std::string();  // Its memory is not kept.
        sent_of_large_ = large_.size();
    }

    /// False: close it. Safety: a frame in parts may be no longer than another one.
    bool take_frame(const OnFrame& on_frame, std::string_view frame) {
        if (is_authenticated_ && take_ping_or_pong(frame)) return true;
        if (!frame.starts_with(part_magic)) return on_frame(frame);
        frame.remove_prefix(part_magic.size());
        if (frame.empty() || joined_.size() + frame.size() > frame_max_) return false;
        joined_ += frame.substr(1);
        return frame[0] == '\0' || on_frame(std::exchange(joined_, {}));
    }

    bool take_ping_or_pong(std::string_view frame) {
        if (frame == ping_frame) is_pinged_ = true;
        if (frame == pong_frame) unanswered_pings_ = 0;
        return frame == ping_frame || frame == pong_frame;
    }

    void maybe_pong() {
        const Time now = Network::now();
        if (!is_pinged_ || now < next_pong_ || queued() > 0) return;
        next_pong_ = now + std::chrono::milliseconds(500);
        send([](std::string& out) { out += pong_frame; });
        flush();
    }

    void fail(std::error_code error) { close(stream_.complaint_of(error)); }

    void read() {
        // It grows with what arrives, never by what a length claims.
        if (in_.size() < filled_ + chunk) in_.resize(filled_ + chunk);
        stream_.read_some(
            in_.data() + filled_, chunk,
            [self = this->shared_from_this()](std::error_code error, std::size_t count) {
                if (error || !self->open_) return self->fail(error);
                self->filled_ += count;
                if (!self->take_frames()) return self->close();
                self->maybe_pong();
                self->read();
            });
    }

    bool take_frames() {
        std::string_view rest(in_.data(), filled_);
        OnFrame on_frame =
            on_frame_;  // The owner may close this, and what is called must outlive it.
        while (rest.size() >= 4) {
            std::size_t size = 0;
            for (std::size_t i = 0; i < 4; ++i)
                size = size << 8 | static_cast<unsigned char>(rest[i]);
            if (size > frame_max_) return false;
            if (rest.size() - 4 < size) break;
            if (!verify(rest.substr(4, size)) || !open_) return false;
            std::string_view frame = rest.substr(4, size - (key_.empty() ? 0 : tag_size));
            if (!take_frame(on_frame, frame)) return false;
            rest.remove_prefix(4 + size);
        }
        filled_ = rest.size();
        if (in_.size() > 16 * chunk && filled_ < chunk)
            in_ = std::string(rest);  // What one large frame took is not kept.
        else
            std::memmove(in_.data(), rest.data(), rest.size());
        return true;
    }

    bool verify(std::string_view frame) {
        if (key_.empty()) return true;
        if (frame.size() < tag_size) return false;
        std::string_view said = frame.substr(0, frame.size() - tag_size);
        return equals_secret(tag_of(received_++, said), frame.substr(said.size()));
    }

    /// The number makes a frame that is repeated or left out show.
    std::string tag_of(std::uint64_t number, std::string_view frame) const {
        return hmac(key_ + std::to_string(number), frame).substr(0, tag_size);
    }

    static constexpr std::size_t chunk = 64 * 1024;
    static constexpr std::string_view part_magic = "kv part ", ping_frame = "ping",
                                      pong_frame = "pong";

    typename Network::Stream stream_;
    bool tls_, is_ready_ = false, open_ = false;
    bool is_authenticated_ = false, is_pinged_ = false;
    int unanswered_pings_ = 0;
    Time next_pong_ = {};
    std::size_t frame_max_ = 0;
    OnFrame on_frame_;
    OnEnd ended_;
    std::string key_;
    std::uint64_t sent_ = 0, received_ = 0;
    std::string in_;  // Of which filled_ bytes have arrived.
    std::size_t filled_ = 0;
    std::string out_, writing_;
    std::deque<Later> later_;  // Frames that leave in parts.
    std::size_t later_bytes_ = 0;
    std::string large_;  // The first of them, of which so much has left.
    std::size_t sent_of_large_ = 0;
    std::string joined_;  // What has arrived of one.
};

}  // namespace detail

using Channel = detail::BasicChannel<detail::AsioNetwork>;

}  // namespace little_raft::node

#endif  // LITTLE_RAFT_NODE_CONNECTION_HPP
