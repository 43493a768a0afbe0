// Which texts in Prometheus' format a user may add to the metrics.
#include "little_raft/node/operations/metrics_check.hpp"

#include <doctest/doctest.h>

using little_raft::node::detail::MetricsCheck;

TEST_CASE("user_metrics_are_normalized") {
    CHECK(MetricsCheck::normalized("").empty());
    CHECK(MetricsCheck::normalized("  a 1 \r\n\n \nb 2") == "a 1\nb 2\n");
    const std::string valid = R"(# A comment.
# HELP a:b Two\nlines, a \\ and a ".
# TYPE a:b histogram
a:b_bucket{le="+Inf",path="\"} ü\n"} 1e3
a:b_bucket { le = "1" , } -0.5 1700000000000
a:b_sum{} NaN
_c +Inf
)";
    CHECK(MetricsCheck::normalized(valid) == valid);
}

TEST_CASE("metrics_of_a_user_may_have_each_type_and_each_character_of_a_name") {
    const std::string valid = R"(# TYPE azAZ09_: counter
azAZ09_:{azAZ09_="1"} 1 0
# TYPE b gauge
# TYPE c untyped
# TYPE s summary
s 1
# TYPE h histogram
h 1
# TYPE h_other gauge
# TYPE b_sum gauge
)";
    CHECK(MetricsCheck::normalized(valid) == valid);
    for (const char* line :
         {"0a 1", "9a 1", "a@ 1", "a[ 1", "a` 1", "a~ 1", "a/ 1", "a; 1", "a 1 -1",
          "a 1 99999999999999999999", "# TYPE a gauge too", R"(a{1="x"} 1)", R"(a{x "1"} 1)",
          R"(a{x=1"} 1)", R"(a{x="1" y="2"} 1)"}) {
        CAPTURE(line);
        CHECK_THROWS_AS(MetricsCheck::normalized(line), std::invalid_argument);
    }
}

TEST_CASE("invalid_user_metrics_are_refused") {
    for (const char* line : {"b",
                             "b one",
                             "b 1e",
                             "b 1-2",
                             "b 1e999",
                             "b 0x1",
                             "b 1 2.5",
                             "b 1 2 3",
                             "1b 1",
                             "b-c 1",
                             "{x=\"1\"} 1",
                             "b{x=1} 1",
                             "b{x=\"1} 1",
                             "b{x=\"1\" 1",
                             "b{",
                             "b{x=\"\\",
                             "b{x=\"\\t\"} 1",
                             "b{x:y=\"1\"} 1",
                             "b{__name__=\"c\"} 1",
                             "b{x=\"1\",x=\"2\"} 1",
                             "a{y=\"2\",x=\"1\"} 2",
                             "little_raft_term 1",
                             "# TYPE little_raft_term gauge",
                             "# TYPE a gauge",
                             "# TYPE b meter",
                             "# HELP a Again.",
                             "# HELP b \\t",
                             "# HELP"}) {
        CAPTURE(line);
        const std::string text = std::string("# HELP a A.\na{x=\"1\",y=\"2\"} 1\n") + line;
        CHECK_THROWS_WITH(MetricsCheck::normalized(text), doctest::Contains("line 3: "));
    }
    for (const std::string& text :
         {std::string("# \xff"), std::string("# \0", 3), std::string((1 << 20) + 1, '#')})
        CHECK_THROWS_AS(MetricsCheck::normalized(text), std::invalid_argument);
}

TEST_CASE("user_histograms_and_summaries_are_checked") {
    const std::string types = "# TYPE h histogram\n# TYPE s summary\n";
    for (const char* line :
         {R"(h_bucket{le="x"} 1)", R"(h_bucket{le=""} 1)", R"(h_sum{le="x"} 1)",
          R"(s{quantile="x"} 1)", R"(s_count{quantile="x"} 1)", "# TYPE h_count gauge"}) {
        CAPTURE(line);
        CHECK_THROWS_WITH(MetricsCheck::normalized(types + line), doctest::Contains("line 3: "));
    }
    const std::string valid = types + R"(h_bucket{le="0.5",quantile="x"} 1
s{quantile="0.99",le="x"} 1
s_bucket{quantile="x"} 1
other_bucket{le="x"} 1
)";
    CHECK(MetricsCheck::normalized(valid) == valid);
}
