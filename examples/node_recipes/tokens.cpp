// A service that adds and revokes tokens while it runs, by keeping their hashes in its state.
//
// The authentication function cannot wait for a read, so it uses a local copy that a background
// thread keeps up to date. A revoked token is therefore still accepted for a moment, or for longer
// on a replica that is catching up. If that matters for a command, also check the caller in
// `apply`. A plain hash is good enough for long random tokens, but not for passwords.
#include <openssl/sha.h>

#include <little_raft_node_service.hpp>

using namespace little_raft;

struct SetToken {
    std::string caller, hash;
    std::optional<std::string> name;  // No name revokes the token.
};
struct Forbidden {
    static constexpr int http_status = 403;
};
struct Me {
    std::string name;
};
LITTLE_RAFT_JSON(SetToken, hash, name)
LITTLE_RAFT_JSON_CALLER(SetToken, caller)
LITTLE_RAFT_JSON_CALLER(Me, name)

struct Tokens {
    std::uint64_t version = 0;
    std::map<std::string, std::string> names;  // Maps token hashes to names.
};

struct Accounts {
    using Command = SetToken;
    std::optional<Forbidden> apply(const SetToken& set) {
        if (set.caller != "root") return Forbidden{};
        if (set.name)
            tokens.names[set.hash] = *set.name;
        else
            tokens.names.erase(set.hash);
        ++tokens.version;
        return std::nullopt;
    }
    Tokens tokens;
};

std::string hash_of(const std::string& token) {
    unsigned char hash[SHA256_DIGEST_LENGTH];
    SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), hash);
    std::string hex;
    for (const unsigned char byte : hash) hex += fmt::format("{:02x}", byte);
    return hex;
}

int main(int argc, char** argv) {
    std::string root_hash;
    std::mutex mutex;
    std::optional<Tokens> copy;  // Guarded by the mutex.
    const auto find_caller = [&](const NodeRequestHeaders& headers) -> std::string {
        if (headers.bearer_token().empty()) return "";
        const std::string hash = hash_of(headers.bearer_token());
        if (hash == root_hash) return "root";
        const std::lock_guard lock(mutex);
        if (!copy) throw NodeCallerRefusal(503, "this replica has not loaded the tokens yet");
        return copy->names.at(hash);
    };

    NodeService<Accounts> service(find_caller, argc, argv, {},
                                  {.flags = {{"--root-hash HASH", &root_hash, "of root's token"}}});
    service.command<SetToken>("PUT /tokens/{hash}");
    service.read<Me>("/me", [](const Accounts&, const Me& me) { return me.name; });

    const std::jthread watcher([&](std::stop_token stop) {
        for (std::optional<std::uint64_t> seen; !stop.stop_requested();) {
            try {
                const auto has_changed = [seen](const Accounts& state) {
                    return state.tokens.version != seen;
                };
                const auto copy_tokens = [](const Accounts& state) { return state.tokens; };
                Tokens latest =
                    service.node.read_when(has_changed, copy_tokens, std::chrono::seconds(1)).get();
                seen = latest.version;
                const std::lock_guard lock(mutex);
                copy = std::move(latest);
            } catch (const NodeError&) {  // Nothing has changed, or there is no leader.
                std::this_thread::sleep_for(std::chrono::milliseconds(10));
            }
        }
    });
    return service.run();
}
