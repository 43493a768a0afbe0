// One connection that carries frames: when it writes, how it ends, its pings and limits.
#include "little_raft/node/transport/connection.hpp"

#include "tests/node/fixtures/scripted_network.hpp"

namespace {

using namespace transport_tests;
using frames::part_max;

struct OneConnection {
    explicit OneConnection(bool has_tls = true)
        : channel(std::make_shared<Connection<ScriptedNetwork>>(
              ScriptedNetwork::Socket(ScriptedExecutor{}), tls, has_tls)) {}
    ~OneConnection() {
        channel->close();
        script.run();
    }

    /// Frames may have 20 bytes.
    void start(bool dialled = true) {
        channel->start(
            dialled, 20,
            [this](std::string_view frame) {
                taken.emplace_back(frame);
                if (frame == "close") channel->close();
                if (frame.starts_with("hello")) channel->authenticated("key", 100);
                return frame != "bad";
            },
            [this](std::string_view complaint) { endings.emplace_back(complaint); });
    }
    void start_and_authenticate() {
        start();
        end.send("hello");
        taken.clear();
    }
    void queue(const std::string& frame) {
        channel->send([&](std::string& out) { out += frame; });
    }
    void write(const std::string& frame) {
        queue(frame);
        channel->flush();
    }

    NetworkScript script;
    ScriptedNetwork::Tls tls;
    std::shared_ptr<Connection<ScriptedNetwork>> channel;
    FarEnd& end = script.ends.back();
    Texts taken, endings;
};

std::string part_of(const std::string& bytes, bool is_last) {
    return std::string(frames::part_magic) + (is_last ? '\1' : '\0') + bytes;
}

}  // namespace

TEST_CASE("connection_writes_once_it_has_started_and_one_write_at_a_time") {
    OneConnection one;
    one.end.delays_start = one.end.delays_writes = true;
    CHECK(!one.channel->is_open());
    one.start();
    CHECK(one.channel->is_open());
    one.write("a");
    CHECK(one.end.take().empty());
    one.end.finish(one.end.on_started);
    CHECK(one.end.take() == Texts{"a"});
    one.write("b");
    one.write("c");
    CHECK(one.end.take().empty());
    CHECK(one.channel->queued() == 15);
    one.end.finish(one.end.on_written);
    CHECK(one.end.take() == Texts{"b", "c"});
    CHECK(one.channel->queued() == 10);
    one.end.finish(one.end.on_written);
    CHECK(one.channel->queued() == 0);
}

TEST_CASE("connection_reports_its_end_once_and_with_the_complaint") {
    for (const auto operation : {&FarEnd::on_started, &FarEnd::on_read, &FarEnd::on_written}) {
        OneConnection one;
        one.end.delays_start = operation == &FarEnd::on_started;
        one.end.delays_writes = true;
        one.end.complaint = "no certificate";
        one.start();
        one.write("a");
        one.end.finish(one.end.*operation, refused_error());
        CHECK(one.end.is_closed);
        CHECK(!one.channel->is_open());
        one.channel->close("again");
        CHECK(one.endings == Texts{"no certificate"});
    }
}

TEST_CASE("connection_passes_nothing_on_after_its_end") {
    for (const std::string last : {"close", "bad"}) {
        OneConnection one;
        one.start();
        one.end.send_bytes(one.end.framed("a") + one.end.framed(last) + one.end.framed("b"));
        CHECK(one.taken == Texts{"a", last});
        CHECK(one.endings == Texts{""});
        one.write("c");
        CHECK(one.end.take().empty());
    }
    OneConnection one;
    one.start();
    one.end.arrived = one.end.framed("late").copy(one.end.room.data(), 8);
    one.script.complete(one.end.on_read);
    one.channel->close();
    one.script.run();
    CHECK(one.taken.empty());
}

TEST_CASE("connection_lets_go_of_its_owner_when_it_ends") {
    OneConnection one;
    const auto owner = std::make_shared<int>();
    one.channel->start(
        true, 20, [owner](std::string_view) { return true; }, [owner](std::string_view) {});
    one.end.hang_up();
    CHECK(owner.use_count() == 1);
}

TEST_CASE("connection_takes_long_frames_only_after_the_handshake") {
    for (const std::size_t limit : {20u, 100u}) {
        OneConnection one;
        limit == 20 ? one.start() : one.start_and_authenticate();
        one.end.send(std::string(limit, 'x'));
        CHECK(one.channel->is_open());
        one.end.send_bytes(one.end.framed(std::string(limit + 1, 'x')).substr(0, 4));
        CHECK(!one.channel->is_open());
        CHECK(one.taken.size() == 1);
    }
}

TEST_CASE("connection_joins_parts_up_to_the_limit_of_a_frame") {
    const std::string half(45, 'x');
    // The last one is refused by the owner.
    const Texts refused[] = {{part_of(half, false), part_of(half, false), part_of(half, false)},
                             {std::string(frames::part_magic)},
                             {part_of("b", false), part_of("ad", true)}};
    for (const Texts& parts : refused)
        for (const std::size_t at_once : {1u, 1000u}) {
            OneConnection one;
            one.start_and_authenticate();
            std::string bytes;
            for (const std::string& frame : {part_of(half, false), half, part_of(half, true)})
                bytes += one.end.framed(frame);
            for (const std::string& frame : parts) bytes += one.end.framed(frame);
            for (std::size_t at = 0; at < bytes.size(); at += at_once)
                one.end.send_bytes(bytes.substr(at, at_once));
            CHECK(!one.channel->is_open());
            std::erase(one.taken, "bad");
            CHECK(one.taken == Texts{half, half + half});
        }
}

TEST_CASE("connection_answers_pings_about_once_a_second") {
    OneConnection one;
    one.start();
    one.end.send("ping");
    one.end.send("hello");
    one.end.send("pong");
    CHECK(one.end.take().empty());
    one.end.send("ping");
    CHECK(one.end.take() == Texts{"pong"});
    CHECK(one.taken == Texts{"ping", "hello"});  // Before the handshake it is an ordinary frame.

    one.script.pass(500ms);
    one.end.send("ping");
    CHECK(one.end.take().empty());
    one.script.pass(500ms);
    one.end.send_bytes(one.end.framed("any bytes").substr(0, 6));
    CHECK(one.end.take() == Texts{"pong"});
}

TEST_CASE("connection_piles_up_no_pongs_behind_a_write") {
    OneConnection one;
    one.start_and_authenticate();
    one.end.delays_writes = true;
    one.write("a");
    for (int i = 0; i < 3; ++i) {
        one.end.send("ping");
        one.script.pass(1s);
    }
    one.end.finish(one.end.on_written);
    CHECK(one.end.take() == Texts{"a"});
}

TEST_CASE("connection_counts_pings_until_a_pong") {
    OneConnection one;
    one.start_and_authenticate();
    one.write("a");
    CHECK(one.channel->ping() == 1);
    CHECK(one.end.take() == Texts{"a", "ping"});
    one.write("b");
    CHECK(one.channel->ping() == 2);
    CHECK(one.end.take() == Texts{"b"});
    one.end.send("no pong");
    CHECK(one.channel->ping() == 3);
    CHECK(one.channel->ping() == 4);
    CHECK(one.end.take() == Texts{"ping", "ping"});
    one.end.send("pong");
    CHECK(one.channel->ping() == 1);
}

TEST_CASE("connection_writes_nothing_until_tls_has_started") {
    for (const bool dialled : {false, true}) {
        OneConnection one(/*has_tls=*/false);
        one.start(dialled);
        one.end.delays_start = true;
        one.end.send("hello");
        one.write("private");
        CHECK(one.end.tls_key == "key");
        CHECK(one.end.is_tls_client == dialled);
        CHECK(one.end.take().empty());
        CHECK(!one.end.on_read);
        one.end.finish(one.end.on_started);
        CHECK(one.end.take() == Texts{"private"});
        one.end.send("a");
        one.end.send(std::string(100, 'b'));
        CHECK(one.taken.size() == 3);
    }
}

TEST_CASE("connection_starts_tls_neither_twice_nor_during_a_write") {
    for (const bool has_tls : {false, true}) {
        OneConnection one(has_tls);
        one.end.delays_writes = true;
        one.start();
        one.write("under way");
        one.end.send("hello");
        CHECK(one.end.tls_key.empty());
        CHECK(one.channel->is_open() == has_tls);
    }
}

TEST_CASE("connection_is_busy_beyond_one_part") {
    OneConnection one;
    one.start();
    CHECK(!one.channel->is_busy_for(part_max));
    CHECK(one.channel->is_busy_for(part_max + 1));
    one.queue("123456");
    CHECK(!one.channel->is_busy_for(part_max - 10));
    CHECK(one.channel->is_busy_for(part_max - 9));
    one.queue(std::string(part_max, 'x'));
    CHECK(!one.channel->is_busy_for(0));
    one.channel->send_in_parts([](std::string& out) { out += "later"; }, 5);
    CHECK(one.channel->is_busy_for(0));
    one.channel->flush();
    CHECK(one.end.take().size() == 3);
    CHECK(!one.channel->is_busy_for(1));
}
