// Numbers that a 64-bit integer or a double would change keep their digits.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/text_template.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(long_numbers_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

std::string rendered_payload(std::string_view source,
                             const std::string& payload) {
  arena memory;
  return text_template::parse(source).render(
    make_map(memory, {{"payload", value::text(payload)}}), memory);
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(long_number_tests, rule_fixture)

BOOST_AUTO_TEST_CASE(digits_are_kept_at_any_offset_in_payloads_of_any_size) {
  for (const std::string number :
       {"89860012345678901234", "9223372036854775808", "-9223372036854775809",
        "9223372036854775807", "99999999999999.99", "0.1234567890123456789",
        "-123456789012345678901234567890.5"})
    for (const int padding : {0, 1, 2, 3, 5, 8, 13, 16, 3'000, 70'000}) {
      message.payload = R"({"p":")" + repeated("x", padding) + R"(","n":)"
                        + number + R"(,"t":21.5})";
      check_answer(value_of("[payload.n, payload.t, json_decode(payload).n]"),
                   "[" + number + ",21.5," + number + "]");
      check_answer(value_of("str(payload.n)"), '"' + number + '"');
      BOOST_TEST(rendered_payload("${payload.n} ${payload.t}", message.payload)
                 == number + " 21.5");
    }
}

BOOST_AUTO_TEST_CASE(strings_and_printed_doubles_stay_as_they_were) {
  message.payload = R"(["\" 89860012345678901234", 89860012345678901234,)"
                    R"( 21.399999999999999, 21.500000000000000000,)"
                    R"( 89860012345678901234e-19, 18446744073709551615])";
  check_answer(value_of("json_decode(payload)"),
               R"(["\" 89860012345678901234",89860012345678901234,21.4,21.5,)"
               R"(8.98600123456789,18446744073709551615])");
}

BOOST_AUTO_TEST_CASE(big_integers_compare_exactly) {
  message.payload = R"({"a":89860012345678901234,"b":89860012345678901235})";
  for (const auto* condition :
       {"payload.a < payload.b", "-payload.a > -payload.b",
        "payload.a = 89860012345678901234",
        "payload.a = '89860012345678901234'",
        "payload.a NOT IN (89860012345678901235)", "payload.a < 1e20",
        "-9223372036854775809 < -9223372036854775808",
        "is_int(payload.a) AND is_num(payload.a)",
        "abs(-payload.a) = round(payload.a)",
        "term_decode(term_encode(-payload.a)) = -payload.a",
        "sprintf('~b', payload.a) = '89860012345678901234'"})
    BOOST_TEST(value_of(condition) == "true", condition);
}

BOOST_AUTO_TEST_CASE(integer_arithmetic_on_a_big_integer_fails_its_message) {
  message.payload = R"({"a":89860012345678901234,"d":0.5000000000000000001})";
  for (const auto* expression :
       {"payload.a + 1", "1 - payload.a", "payload.a * 2", "payload.a mod 10"})
    check_answer(value_of(expression), "failed: an integer beyond 64 bits");
  check_answer(value_of("payload.d * 2"), "1.0");
}

BOOST_AUTO_TEST_CASE(a_field_of_a_malformed_object_is_an_error_not_missing) {
  for (const auto* payload :
       {R"({"t":21.5,"h":NaN})", "{\"t\":1,\"s\":\"\xb1\"}",
        R"({"t":21.5,"n":1e999})", R"( {"t":21.5)"})
    BOOST_CHECK_THROW(rendered_payload("${payload.t}", payload),
                      malformed_json);
  for (const auto* payload : {"ON", "", "{}"})
    BOOST_TEST(rendered_payload("${payload.t}", payload) == "undefined");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
