// What statements answer, and what their authors are told.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/functions/catalog.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

BOOST_AUTO_TEST_SUITE(statement_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

std::string warnings_of(const std::string& condition) {
  const auto rule = statement::parse("SELECT * FROM t WHERE\n" + condition);
  std::string all;
  for (const auto& each : rule.warnings())
    all += each;
  return all;
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(statement_tests, rule_fixture)

BOOST_AUTO_TEST_CASE(rules_of_emqx_give_its_results) {
  check_table("acceptance.txt", &rule_fixture::answer);
}

BOOST_AUTO_TEST_CASE(clauses_work_and_mistakes_are_refused) {
  check_table("statements.txt", &rule_fixture::answer);
}

BOOST_AUTO_TEST_CASE(operators_and_functions_give_known_values) {
  check_table("expressions.txt", &rule_fixture::value_of);
}

BOOST_AUTO_TEST_CASE(every_function_is_tested_and_documented) {
  const auto tested = read_source("tests/rules/sql/tables/expressions.txt")
                      + read_source("tests/rules/sql/tables/jq.txt");
  const auto manual = read_source("docs/reference/sql.md");
  for (const auto& each : all_functions()) {
    if (const bool is_operator = each.first.size() == 1; is_operator)
      continue;
    const auto call = std::string{each.first} + "(";
    bool is_tested = false;
    for (const char before : {' ', '\n', '(', '['})
      is_tested = is_tested || tested.find(before + call) != std::string::npos;
    BOOST_CHECK_MESSAGE(is_tested, call << " is in no table");
    BOOST_CHECK_MESSAGE(manual.find('`' + call) != std::string::npos,
                        call << " is not in the manual");
  }
}

BOOST_AUTO_TEST_CASE(from_has_each_filter_once) {
  const auto rule =
    statement::parse(R"(SELECT * FROM "#", '$events/client/+', '#')");
  BOOST_CHECK(
    (rule.from() == std::vector<std::string>{"#", "$events/client/+"}));
}

BOOST_AUTO_TEST_CASE(places_count_lines_and_characters) {
  check_answer(answer("SELECT -- a\r\n  '温度' AS a, ?"),
               "refused: line 2, column 14: ");
  check_answer(answer("SELECT \xff"), "refused: '\\xff'");
}

BOOST_AUTO_TEST_CASE(what_can_never_match_is_warned_of) {
  BOOST_CHECK(warnings_of("a != undefined")
                .starts_with("line 2, column 6: this comparison with undefined "
                             "is never true; write is_not_null(x)"));
  BOOST_CHECK_EQUAL(
    warnings_of(R"(a = "bj")"),
    "line 2, column 5: double quotes name a field; for text write 'bj'");
  BOOST_CHECK(warnings_of(R"(a IN ('x', "y"))").ends_with("write 'y'"));
  BOOST_CHECK(warnings_of("a = NULL").ends_with("is_null_var(x)"));
  BOOST_CHECK_EQUAL(
    warnings_of(R"(a = undefined OR "odd name" = 1 OR a."b" = c)"), "");
}

BOOST_AUTO_TEST_CASE(threads_share_a_statement_and_the_real_context) {
  const auto rule =
    statement::parse("SELECT kv_store_put(payload.n, payload.n) FROM t WHERE "
                     "regex_match(uuid_v4(), '-4') AND random() != random() "
                     "AND kv_store_get(payload.n) = payload.n AND "
                     "rfc3339_to_unix_ts(now_rfc3339()) > 1700000000");
  system_context real;
  const auto count_passed = [&](int first) {
    sample_message own;
    arena memory;
    std::vector<value> outputs;
    std::size_t passed = 0;
    for (int n = first; n < first + 500; ++n) {
      own.payload = R"({"n":)" + std::to_string(n) + "}";
      memory.reset();
      rule.evaluate(own, real, memory, outputs);
      passed += outputs.size();
    }
    return passed;
  };
  auto other = std::async(std::launch::async, count_passed, 500);
  BOOST_CHECK_EQUAL(count_passed(0), 500);
  BOOST_CHECK_EQUAL(other.get(), 500);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
