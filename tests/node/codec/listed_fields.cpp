// The node's parts in a program that also uses the header's add-ons.
#include <doctest/doctest.h>

#include <array>
#include <deque>
#include <functional>

#include "examples/addons/little_raft_answering.hpp"
#include "examples/addons/little_raft_encoding.hpp"
#include "examples/addons/little_raft_sessions.hpp"
#include "little_raft/node/codec/messages.hpp"
#include "little_raft/node/transport/endpoint.hpp"

namespace {

namespace lr = little_raft;
using namespace std::string_literals;

/// Stands for a class of another library, such as a protobuf message.
class Foreign {
 public:
    Foreign() = default;
    explicit Foreign(std::string text) : text_(std::move(text)) {}
    const std::string& text() const { return text_; }
    bool operator==(const Foreign&) const = default;

 private:
    std::string text_;
};

struct Wrapper {
    Foreign foreign;
    int get_id() const { return 0; }
    bool operator==(const Wrapper&) const = default;
};
void fields(lr::Writer& bytes, Wrapper& wrapper) { bytes(wrapper.foreign.text()); }
void fields(lr::Reader& bytes, Wrapper& wrapper) {
    std::string text;
    bytes(text);
    bytes.good = bytes.good && text != "invalid";
    wrapper.foreign = Foreign(text);
}

struct Derived : Foreign {};
void fields(lr::Writer& bytes, Derived& derived) { bytes(derived.text()); }
void fields(lr::Reader& bytes, Derived& derived) {
    std::string text;
    bytes(text);
    derived = {Foreign(text)};
}

struct Plain {
    int first = 0, second = 0;
    bool operator==(const Plain&) const = default;
};
[[maybe_unused]] void fields(auto& bytes, Plain& plain) { bytes(plain.second, plain.first); }

struct Bid {
    std::uint8_t sent = 0;
    int local = 0;
};
void fields(auto& bytes, Bid& value) { bytes(value.sent, bytes.omit(value.local)); }

struct Tree {
    std::vector<Tree> children;
    std::map<std::string, std::optional<std::variant<int, Plain>>> labels;
    std::tuple<std::array<char, 2>, lr::Time, lr::Noop> rest;
};
struct Directory : std::map<std::string, Directory> {};
struct One {
    int only = 0;
};
struct SameAsBase : One {};
struct MoreThanBase : One {
    int more = 0;
};
struct WithCallback {
    int number = 0;
    std::function<void()> callback;
};
/// Converts from anything, as the values of some JSON libraries do.
struct Dynamic {
    Dynamic() = default;
    template <class T>
    requires(!std::is_same_v<std::remove_cvref_t<T>, Dynamic>) Dynamic(T&&) {}
    std::string encode() const { return "dynamic"; }
    static std::optional<Dynamic> decode(std::string_view) { return std::optional(Dynamic()); }
};
struct BeginsWithDynamic {
    Dynamic value;
    int number = 0;
};
[[maybe_unused]] void fields(auto& bytes, BeginsWithDynamic& value) { bytes(value.number); }
struct ForeignTree {
    std::vector<ForeignTree> children;
    std::deque<std::pair<int, std::optional<std::variant<int, std::array<Foreign, 1>>>>> deep;
};

template <class T, class D = std::string>
using Message = lr::Message<T, D, lr::Noop>;

template <class T>
std::string append_with(const T& transition) {
    lr::AppendEntries<T> append{};
    append.entries = {{{1}, transition}};
    std::string bytes;
    lr::node::encode_message(Message<T>{{1}, {2}, {1}, append}, bytes);
    return bytes;
}

template <class T>
std::optional<T> after_sending(const T& transition) {
    const auto message = lr::node::decode_message<Message<T>>(append_with(transition));
    if (!message) return std::nullopt;
    return std::get<T>(std::get<lr::AppendEntries<T>>(message->body).entries.at(0).command);
}

template <class D>
std::optional<D> after_sending_snapshot(const D& data) {
    lr::InstallSnapshot<D> install{};
    install.data = data;
    std::string bytes;
    lr::node::encode_message(Message<Plain, D>{{1}, {2}, {1}, install}, bytes);
    const auto message = lr::node::decode_message<Message<Plain, D>>(bytes);
    if (!message) return std::nullopt;
    return std::get<lr::InstallSnapshot<D>>(message->body).data;
}

}  // namespace

template <>
struct little_raft::NodeCodec<Bid> : RaftFieldsCodec<Bid> {};

TEST_CASE("transport options print events by default") {
    const lr::node::TransportOptions<> options;
    const auto* hook = options.on_event.target<void (*)(const lr::node::Event&)>();
    CHECK((hook && *hook == lr::node::print_event));
}

TEST_CASE("a type that the node cannot encode travels through its fields()") {
    const Wrapper wrapper{Foreign("text")};
    CHECK(after_sending(wrapper) == wrapper);
    CHECK(after_sending(Derived{Foreign("text")})->text() == "text");

    const auto call = after_sending(lr::RaftCall<Wrapper>{7, wrapper});
    CHECK((call && call->id == 7 && call->transition == wrapper));
    const lr::Sessioned<Wrapper> request{{1}, 2, 3, wrapper};
    CHECK(after_sending(request) == request);
    const std::map<int, Wrapper> state{{1, wrapper}};
    CHECK(after_sending_snapshot(state) == state);
}

TEST_CASE("what fields() refuses is not a message") {
    CHECK_FALSE(after_sending(Wrapper{Foreign("invalid")}));
    CHECK_FALSE(after_sending_snapshot(Wrapper{Foreign("invalid")}));
}

TEST_CASE("a type that the node can encode keeps its format, although it has a fields()") {
    const lr::RaftCall<Plain> call{7, {1, 2}};
    CHECK(append_with(call).find("\xc4\5\7\xc4\2\2\4"s) != std::string::npos);
    CHECK(after_sending(call)->transition == call.transition);

    CHECK(append_with(BeginsWithDynamic{{}, 1}).find("dynamic") != std::string::npos);

    using lr::node::detail::UsesListedFields;
    static_assert(!UsesListedFields<Tree> && !UsesListedFields<SameAsBase>);
    static_assert(!UsesListedFields<Directory>);
    static_assert(!UsesListedFields<lr::Sessioned<lr::RaftCall<Plain>>>);
    static_assert(UsesListedFields<ForeignTree> && UsesListedFields<MoreThanBase>);
    static_assert(UsesListedFields<WithCallback>);
}

TEST_CASE("a NodeCodec can select the fields() of a plain struct") {
    const auto received = after_sending(Bid{1, 2});
    CHECK((received && received->sent == 1 && received->local == 0));
}
