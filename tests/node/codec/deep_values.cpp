// Digests and checks for losses, on values that are deep or have parts of any length.
//
// Group: node
#include <doctest/doctest.h>

#include "little_raft/node/codec/digest.hpp"
#include "little_raft/node/codec/loss_check.hpp"

namespace {

using namespace little_raft::node;

struct Chain {
    std::vector<Chain> rest;
};

struct Named {
    std::string name;
};
struct NamedAndCounted {
    std::string name;
    int count = 0;
};

}  // namespace

TEST_CASE("digest_of_a_value_that_is_too_deep_is_partial") {
    const auto is_partial = [](int links) {
        Chain chain;
        for (Chain* last = &chain; links > 0; --links) last = &last->rest.emplace_back();
        return little_raft::node::detail::Digest().add(chain).is_partial;
    };
    CHECK(!is_partial(codec::depth_max));
    CHECK(is_partial(4 * codec::depth_max + 1));
}

TEST_CASE("loss_of_a_member_behind_a_string_is_found") {
    using little_raft::node::detail::LossCheck, little_raft::node::detail::ShapeBuilder;
    const LossCheck check(ShapeBuilder::type_of<NamedAndCounted>(), ShapeBuilder::type_of<Named>());
    CHECK(!check.find_loss(to_bytes(NamedAndCounted{"name", 0})));
    CHECK(check.find_loss(to_bytes(NamedAndCounted{"name", 1})).value_or("").find("member 2") !=
          std::string::npos);
}
