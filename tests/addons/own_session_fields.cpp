// Before little_raft_sessions.hpp listed its fields for little_raft_encoding.hpp, programs had to
// do that themselves. Their lists must still compile, and must still decide the format of their
// files.
#include <doctest/doctest.h>

#include "../../examples/addons/little_raft_encoding.hpp"
#include "../../examples/addons/little_raft_sessions.hpp"

namespace little_raft {

void fields(auto&, CloseSession&) {}
void fields(auto& bytes, OpenSession& open) { bytes(open.answers_max, open.sessions_max); }
template <class Bytes>
void fields(Bytes& bytes, ClientId& client) {
    bytes(client.value);
}
template <class Bytes, class T>
void fields(Bytes& bytes, Sessioned<T>& request) {
    bytes(request.command, request.first_unanswered, request.sequence, request.client);
}

/// The type of a kept answer cannot be deduced, so a program may well match it by its members.
template <class Kept>
requires requires(Kept kept) { kept.answer; }
void fields(auto& bytes, Kept& kept) { bytes(kept.answer, kept.sequence); }

}  // namespace little_raft

namespace {

struct Letter {
    char letter = 0;
    int get_id() const { return letter; }
    bool operator==(const Letter&) const = default;
};
void fields(auto& bytes, Letter& value) { bytes(value.letter); }

/// Writing and reading may have a function each, and the first may take a const reference.
void fields(little_raft::Writer& bytes, const little_raft::Session<Letter>& session) {
    bytes(session.answers, session.client);
}
void fields(little_raft::Reader& bytes, little_raft::Session<Letter>& session) {
    bytes(session.answers, session.client);
}

}  // namespace

TEST_CASE("a program's own fields() for the types of sessions take precedence") {
    using namespace little_raft;
    auto number = [](char lowest) { return lowest + std::string(7, '\0'); };
    const Sessioned<Letter> request{{1}, 2, 3, OpenSession{4, 5}};
    CHECK(encode(request) == '\1' + number(5) + number(4) + number(3) + number(2) + number(1));
    CHECK(decode<Sessioned<Letter>>(encode(request)) == request);
}

TEST_CASE("a program's own fields() take precedence even if they match less exactly") {
    using namespace little_raft;
    auto number = [](char lowest) { return lowest + std::string(7, '\0'); };
    const Session<Letter> session{.client = {3}, .answers = {{2, {'a'}}}};
    CHECK(encode(session) == number(1) + 'a' + number(2) + number(3));
    CHECK(decode<Session<Letter>>(encode(session)) == session);
}
