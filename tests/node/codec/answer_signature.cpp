// Which changes of an answer's type leave a kept answer readable.
#include "little_raft/node/codec/answer_signature.hpp"

#include <deque>

#include "tests/node/fixtures/parts.hpp"

namespace {

using namespace part_tests;

struct Receipt {
    int number = 0, balance = 0;
};
struct WideReceipt {
    long id = 0, total = 0;
};
struct ReceiptWithFee {
    int number = 0, fee = 0, balance = 0;
};
enum class Verdict { yes, no };
enum class LaterVerdict { yes, no, maybe };
struct Accepted {};
struct Refused {};

template <class Reading, class Written>
bool is_readable_as(const Written& value, bool grows_at_end = false) {
    const std::string bytes = to_bytes(value);
    const std::uint32_t stored = AnswerSignature::of(bytes, ShapeBuilder::type_of<Written>());
    REQUIRE(stored != 0);
    return AnswerSignature::of(bytes, ShapeBuilder::type_of<Reading>(), grows_at_end) == stored;
}

}  // namespace

TEST_CASE("signature_outlasts_changes_that_keep_the_value") {
    CHECK(is_readable_as<long>(-100));
    CHECK(is_readable_as<int>(100L));
    CHECK(is_readable_as<Verdict>(LaterVerdict::no));
    CHECK(is_readable_as<LaterVerdict>(Verdict::no));
    CHECK(is_readable_as<WideReceipt>(Receipt{1, 100}));
    CHECK(is_readable_as<std::deque<int>>(std::vector{1, 2}));
    CHECK(is_readable_as<std::variant<Receipt, Refused>>(std::variant<Receipt>(Receipt{1, 100})));
    CHECK(is_readable_as<std::variant<Receipt>>(std::variant<Receipt, Refused>(Receipt{1, 100})));
}

TEST_CASE("signature_differs_if_the_value_would_change") {
    CHECK(!is_readable_as<unsigned>(100));
    CHECK(!is_readable_as<double>(100u));
    CHECK(!is_readable_as<Verdict>(LaterVerdict::maybe));
    CHECK(!is_readable_as<int>(std::int64_t{1} << 40));
    CHECK(!is_readable_as<float>(0.1));
    CHECK(!is_readable_as<std::chrono::seconds>(100ms));
    CHECK(!is_readable_as<ReceiptWithFee>(Receipt{1, 100}));
    CHECK(!is_readable_as<Receipt>(ReceiptWithFee{1, 0, 100}));
    CHECK(!is_readable_as<std::string>(Receipt{1, 100}));
    CHECK(!is_readable_as<std::set<int>>(std::vector{1, 1}));
    CHECK(!is_readable_as<std::optional<int>>(std::vector{1, 2}));
    CHECK(!is_readable_as<std::vector<unsigned>>(std::vector{1}));
    CHECK(!is_readable_as<std::variant<Refused, Accepted>>(std::variant<Accepted, Refused>()));
    CHECK(!is_readable_as<std::variant<Accepted>>(std::variant<Accepted, Refused>(Refused{})));
}

TEST_CASE("signature_of_an_answer_that_grows_allows_only_missing_last_fields") {
    struct WithText {
        int number = 0;
        std::string text;
        int balance = 0;
    };
    CHECK(is_readable_as<ReceiptWithFee>(Receipt{1, 100}, true));
    CHECK(is_readable_as<std::vector<ReceiptWithFee>>(std::vector<Receipt>(2), true));
    CHECK(!is_readable_as<WithText>(Receipt{1, 0}, true));
    CHECK(!is_readable_as<Receipt>(ReceiptWithFee{1, 0, 100}, true));
}

TEST_CASE("signature_of_void_fits_no_value") {
    CHECK(AnswerSignature::of("", {}) != 0);
    CHECK(AnswerSignature::of("", ShapeBuilder::type_of<int>()) == 0);
    CHECK(AnswerSignature::of(to_bytes(1), {}) == 0);
}

TEST_CASE("signature_is_a_stored_format") {
    const std::variant<Accepted, Receipt> answer = Receipt{1, 100};
    const DescribedType type = ShapeBuilder::type_of<std::variant<Accepted, Receipt>>();
    CHECK(AnswerSignature::of(to_bytes(answer), type) == 2061766129);
}
