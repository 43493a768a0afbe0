// Members that earlier releases have published, and that the node itself no longer calls.
//
// Group: node
// Labels: slow
#include "little_raft/node/codec/messages.hpp"
#include "little_raft/node/engine/setup.hpp"
#include "little_raft/node/storage/snapshot_file.hpp"
#include "little_raft/node/transport/resolver.hpp"
#include "little_raft/node/util/mailbox.hpp"
#include "tests/node/fixtures/scratch.hpp"

namespace {

using namespace little_raft;

TEST_CASE("released_interface_for_a_host") {
    CHECK(node::interface_for("localhost") == "127.0.0.1");
    CHECK(node::interface_for("192.0.2.1") == "192.0.2.1");
    CHECK(node::interface_for("replica.example") == "0.0.0.0");
}

TEST_CASE("released_lookup_calls_back_on_its_context") {
    asio::io_context io;
    node::Lookup lookup(io);
    node::Lookup::Endpoints found;
    lookup.start("127.0.0.1", 7, [&](std::error_code, const auto& all) { found = all; });
    CHECK(found.empty());
    io.run();
    REQUIRE(found.size() == 1);
    CHECK(found[0].address().is_loopback());
    CHECK(found[0].port() == 7);
}

TEST_CASE("released_mailbox_copies_an_item") {
    int wakes = 0;
    node::Mailbox<std::string> mailbox([&] { ++wakes; });
    const std::string item = "item";
    for (int i = 0; i < 2; ++i) CHECK(mailbox.put(item));
    CHECK((mailbox.take() == std::vector{item, item}));
    CHECK(wakes == 1);
}

TEST_CASE("released_formats_work_without_memberships") {
    Scratch scratch;
    const node::SnapshotFile<Noop> file(scratch.path + "/snapshot");
    file.write({{{2}, {3}}, node::SharedBytes(std::string("state"))});
    const auto read = file.read();
    REQUIRE(read.has_value());
    CHECK(read->last_included.index.value == 3);
    CHECK(std::string_view(read->data) == "state");
}

TEST_CASE("released_messages_work_without_memberships") {
    using Request = InstallSnapshot<node::SharedBytes, Noop>;
    using Sent = Message<node::Proposal, node::SharedBytes, Noop>;
    Request request;
    request.last_included = {{2}, {3}};
    std::string bytes;
    node::encode_message(Sent{{1}, {2}, {2}, request}, bytes);
    const std::optional<Sent> arrived = node::decode_message<Sent>(bytes);
    REQUIRE(arrived.has_value());
    CHECK(node::is_within_limits(*arrived));
    CHECK(std::get<Request>(arrived->body).last_included.index.value == 3);
}

}  // namespace
