// hiredis as its users call it; see redis_py.py. It knows no cluster, so its users go where -MOVED
// points, and to another replica when one is gone.
#include <hiredis/hiredis.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace {

struct Free {
    void operator()(redisContext* context) const { redisFree(context); }
    void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using Reply = std::unique_ptr<redisReply, Free>;

class Client {
 public:
    explicit Client(std::vector<int> ports) : ports_(std::move(ports)) { connect(ports_[0]); }

    /// Nothing if the connection is gone. Then the next call tries another replica.
    Reply call(const char* format, auto... values) {
        for (;;) {
            if (!context_ || context_->err != 0) connect(ports_[++next_ % ports_.size()]);
            Reply reply(static_cast<redisReply*>(redisCommand(context_.get(), format, values...)));
            bool moved = reply && reply->type == REDIS_REPLY_ERROR &&
                         std::strncmp(reply->str, "MOVED ", 6) == 0;
            if (!moved) return reply;
            connect(std::atoi(std::strrchr(reply->str, ':') + 1));
        }
    }

 private:
    void connect(int port) { context_.reset(redisConnect("127.0.0.1", port)); }

    std::vector<int> ports_;
    std::size_t next_ = 0;
    std::unique_ptr<redisContext, Free> context_;
};

void expect(bool holds, const char* what) {
    if (!holds) throw std::runtime_error(what);
}

bool is(const Reply& reply, int type, const std::string& text = {}) {
    return reply && reply->type == type && (!reply->str || text == reply->str);
}

void use(Client& client) {
    expect(is(client.call("SET hi:a %b", "1", std::size_t{1}), REDIS_REPLY_STATUS, "OK"), "SET");
    expect(is(client.call("GET hi:a"), REDIS_REPLY_STRING, "1"), "GET");
    expect(is(client.call("GET hi:nothing"), REDIS_REPLY_NIL), "GET of nothing");
    expect(is(client.call("INCR hi:a"), REDIS_REPLY_INTEGER), "INCR");
    Reply both = client.call("MGET hi:a hi:nothing");
    expect(is(both, REDIS_REPLY_ARRAY) && both->elements == 2, "MGET");
    expect(both->element[1]->type == REDIS_REPLY_NIL, "MGET of nothing");
}

void plain(int leader, int follower) {
    Client client({leader});
    use(client);
    Client other({follower});
    expect(is(other.call("GET hi:a"), REDIS_REPLY_STRING, "2"), "GET from a follower");
    std::printf("%d.%d.%d\n", HIREDIS_MAJOR, HIREDIS_MINOR, HIREDIS_PATCH);
}

void failover(const char* key, std::vector<int> ports) {
    using Clock = std::chrono::steady_clock;
    Client client(std::move(ports));
    int errors = 0;
    Clock::duration pause{};
    Clock::time_point last = Clock::now();
    for (bool over = false; !over;) {
        if (is(client.call("INCR %s", key), REDIS_REPLY_INTEGER)) {
            over = is(client.call("GET over"), REDIS_REPLY_STRING, "yes");
            pause = std::max(pause, Clock::now() - last);
            last = Clock::now();
        } else {
            ++errors;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    std::printf("%.1f s, %d errors\n", std::chrono::duration<double>(pause).count(), errors);
}

}  // namespace

int main(int argc, char** argv) {
    std::string mode = argv[1];
    std::vector<int> ports;
    for (int i = mode == "failover" ? 3 : 2; i < argc; ++i) ports.push_back(std::atoi(argv[i]));
    try {
        if (mode == "plain") plain(ports[0], ports[1]);
        if (mode == "failover") failover(argv[2], ports);
        if (mode == "cluster")
            for (int port : ports) {
                Client client({port});
                use(client);
            }
    } catch (const std::exception& error) {
        std::printf("not as expected: %s\n", error.what());
        return 1;
    }
}
