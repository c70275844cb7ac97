// JSON and templates.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/text_template.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(text_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

std::string rendered(std::string_view source, const std::string& output) {
  arena memory;
  try {
    return text_template::parse(source).render(
      parse_json(output, memory).value(), memory);
  } catch (const syntax_error& mistake) {
    return std::string{"refused: "} + mistake.what();
  }
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(text_tests, rule_fixture)

BOOST_AUTO_TEST_CASE(any_bytes_become_valid_json) {
  BOOST_CHECK_EQUAL(to_json(value::text("\"\\\n\x01温\xff\xc0\x80\xe6")),
                    "\"\\\"\\\\\\n\\u0001温\uFFFD\uFFFD\uFFFD\uFFFD\"");
  check_answer(value_of("[1e16, 1e17, 0.000001, 1e-7, -0.0]"),
               "[10000000000000000.0,1e+17,0.000001,1e-07,-0.0]");
}

BOOST_AUTO_TEST_CASE(of_a_repeated_key_the_last_counts) {
  for (const int others : {0, 31, 32, 33, 20'000}) {
    message.payload = R"({"a":1,)";
    for (int i = 0; i < others; ++i)
      message.payload += '"' + std::to_string(i) + "\":0,";
    message.payload += R"("a":2})";
    check_answer(value_of("[payload.a, map(payload).a, map_size(payload) - 1]"),
                 "[2,2," + std::to_string(others) + "]");
  }
}

BOOST_AUTO_TEST_CASE(templates_read_the_output) {
  const auto output = answer("SELECT payload.temp AS t FROM t");
  check_answer(rendered("${payload} ${qos} ${t} ${.}", output),
               R"(undefined undefined 31.5 {"t":31.5})");
}

BOOST_AUTO_TEST_CASE(placeholders_open_json_inside_text) {
  const auto output = answer("SELECT * FROM t");
  check_answer(
    rendered("${payload.temp}/${.payload.cells[-1].id}/${ payload.inner.x "
             "}/${payload.cash-box.'level'}/${clientid.x}",
             output),
    "31.5/2/4/7/undefined");
  check_answer(rendered("${payload}", output), message.payload);
}

BOOST_AUTO_TEST_CASE(what_is_filled_in_is_not_read_again) {
  check_answer(rendered("$a {${a}} ${$}{a}", R"({"a":"${b}","b":1})"),
               "$a {${b}} ${a}");
}

BOOST_AUTO_TEST_CASE(pieces_give_values_with_their_kinds) {
  const auto parsed = text_template::parse("a${$}b${.n}${m}");
  const auto& pieces = parsed.pieces();
  arena memory;
  const auto output = make_map(memory, {{"n", value::integer(1)}});
  BOOST_REQUIRE_EQUAL(pieces.size(), 3);
  BOOST_CHECK(!pieces[0].is_placeholder && pieces[0].text == "a$b");
  BOOST_CHECK(pieces[1].look_up(output, memory).is_integer());
  BOOST_CHECK(pieces[2].look_up(output, memory).is_undefined());
  BOOST_CHECK(!parsed.is_constant()
              && text_template::parse("${$}").is_constant());
}

BOOST_AUTO_TEST_CASE(mistakes_in_templates_are_refused) {
  check_answer(rendered("x\n${a", "{}"),
               "refused: line 2, column 4: expected }");
  check_answer(rendered("${upper(a)}", "{}"), "refused: one path");
  check_answer(rendered("${a..b}", "{}"), "refused: expected a name");
  check_answer(rendered("${a[0]}", "{}"), "refused: [1] is the first");
  check_answer(rendered("${'a}", "{}"), "refused: not closed");
}

BOOST_AUTO_TEST_CASE(what_is_rendered_is_bounded) {
  arena memory{1000};
  BOOST_CHECK_THROW(text_template::parse(repeated("${.}", 9))
                      .render(value::text(message.payload), memory),
                    arena_full);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
