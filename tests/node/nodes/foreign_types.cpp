// NodeCodec. The guide's page on it has the tests with protobuf and nlohmann::json.
#include "tests/node/fixtures/foreign_types.hpp"

#include <boost/circular_buffer.hpp>

namespace {

using namespace node_tests;

struct Shelf {
    using Command = int;
    void apply(int) {}
    std::vector<Label> labels;
    std::unique_ptr<Label> chosen;
};

TEST_CASE("foreign_types_as_members") {
    CHECK(node::to_bytes(Label{"jam"}) == node::to_bytes(std::string("jam")));
    CHECK_FALSE(node::from_bytes<Label>(node::to_bytes(Label{"bad"})));

    Shelf shelf{{{"jam"}, {""}}, std::make_unique<Label>(Label{"tea"})};
    const Shelf copy = node::from_bytes<Shelf>(node::to_bytes(shelf)).value();
    REQUIRE(copy.labels.size() == 2);
    REQUIRE(copy.chosen);
    CHECK(copy.labels[0].text + copy.labels[1].text + copy.chosen->text == "jamtea");

    using node::detail::ShapeBuilder, node::detail::ShapePart;
    CHECK(ShapeBuilder::shape_of<Labels>().at(0).kind == ShapePart::encoded_by_user);
    CHECK_FALSE(node::detail::service_of(shelf).streams_off_loop);
}

TEST_CASE("foreign_types_as_command_answer_and_machine") {
    const Scratch scratch;
    const auto label = [](const char* text) { return std::make_unique<Label>(Label{text}); };
    {
        Node<Labels> node(sole_voter(scratch));
        for (int i = 0; i < 15; ++i) node.submit(label("a")).get();
        CHECK(error_of(node.submit(label("bad"))) == NodeError::refused);
        REQUIRE(eventually([&] { return std::filesystem::exists(scratch.path + "/1/snapshot"); }));
    }
    Node<Labels> node(sole_voter(scratch));
    CHECK(node.submit(nullptr).get().text == std::string(15, 'a') + "-");
}

struct Counter {
    using Command = boost::circular_buffer<int>;
    std::size_t apply(const Command& items) { return count += items.size(); }
    std::size_t count = 0;
};

TEST_CASE("foreign_ring_buffer_that_would_arrive_empty_is_refused") {
    const Scratch scratch;
    Node<Counter> node(sole_voter(scratch));
    CHECK(error_of(node.submit(Counter::Command(3, 7))) == NodeError::refused);
    CHECK(node.submit(Counter::Command()).get() == 0);
}

}  // namespace
