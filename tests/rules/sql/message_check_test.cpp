// The checks of schema validations: what passes, what may be written, and how
// much work a message may cause.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/message_check.hpp"
#include "rules/sql/schemas/schema.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(message_check_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

/// "passes", or the reason.
std::string checked_by(const message_check& check, std::string payload) {
  sample_message message;
  message.payload = std::move(payload);
  const auto failure = check.run(message);
  return failure ? failure->reason : "passes";
}

message_check json_check(std::string_view source) {
  return {compile_schema("json", source), std::string{}};
}

message_check sql_check(std::string_view sql,
                        message_check::schemas_by_name used = {}) {
  return {statement::parse_check(sql), std::move(used)};
}

std::string refusal_of_check(std::string_view sql) try {
  statement::parse_check(sql);
  return "accepted";
} catch (const syntax_error& error) {
  return error.what();
}

std::string json_ones(std::size_t count) {
  std::string json = "[1";
  for (std::size_t i = 1; i < count; ++i)
    json += ",1";
  return json + ']';
}

constexpr std::string_view too_costly =
  "the message needs too many steps or too much memory";

} // namespace

BOOST_AUTO_TEST_CASE(a_payload_has_to_fit_its_schema) {
  const auto check = json_check(R"({"type":"object","required":["t"]})");
  BOOST_TEST(checked_by(check, R"({"t":1})") == "passes");
  BOOST_TEST(checked_by(check, "{}") == "data.t is missing");
  for (const auto* payload : {"", "offline", R"({"t":1)", "\xff"})
    BOOST_TEST(checked_by(check, payload).starts_with("data is not JSON"));

  const message_check avro{compile_schema("avro", R"("int")"), std::string{}};
  BOOST_TEST(checked_by(avro, "\x02") == "passes");
  BOOST_TEST(checked_by(avro, "\x02\x02") != "passes");
}

BOOST_AUTO_TEST_CASE(sql_has_to_select_the_message) {
  const auto check = sql_check("SELECT payload.t AS t WHERE t < 90;");
  BOOST_TEST(checked_by(check, R"({"t":20})") == "passes");
  for (const auto* payload : {R"({"t":90})", "{}", "offline", ""})
    BOOST_TEST(checked_by(check, payload) != "passes", payload);
}

BOOST_AUTO_TEST_CASE(sql_decodes_with_the_schemas_that_it_was_given) {
  message_check::schemas_by_name used;
  used["s"] = compile_schema("avro", R"("int")");
  const auto check =
    sql_check("SELECT schema_decode('s', payload) AS n WHERE n = 1", used);
  BOOST_TEST(checked_by(check, "\x02") == "passes");
  BOOST_TEST(checked_by(check, "\x04") != "passes");
  BOOST_TEST(checked_by(sql_check("SELECT schema_decode('s', payload)"), "\x02")
             != "passes");
}

BOOST_AUTO_TEST_CASE(only_the_detail_of_a_failure_has_the_error_of_the_sql) {
  sample_message message;
  message.payload = R"({"pin":"s3cret"})";
  const auto failure = sql_check("SELECT int(payload.pin) AS n")
                         .run(message)
                         .value_or(check_failure{});
  BOOST_TEST(failure.reason == "the SQL fails on this message");
  BOOST_TEST(failure.detail.find("int") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(sql_that_waits_or_keeps_state_is_refused) {
  const std::pair<const char*, const char*> cases[] = {
    {R"(SELECT * FROM "t")", "a check has no FROM"},
    {"FOREACH payload.a", "SELECT"},
    {"payload.t < 90", "SELECT * WHERE"},
    {"SELECT jq('.', payload)", "jq is only for rules"},
    {"SELECT kv_store_put('k', 1)", "keeps no state"},
    {"SELECT proc_dict_get('k')", "keeps no state"},
    {"SELECT schema_check(topic, payload)", "cannot compute"},
    {"SELECT avro_decode(topic, payload)", "cannot compute"},
    {"SELECT schema_decode_tagged('far', payload)", "external registry"}};
  for (const auto& one : cases) {
    const auto said = refusal_of_check(one.first);
    BOOST_TEST(said.find(one.second) != std::string::npos, said);
  }
}

BOOST_AUTO_TEST_CASE(too_much_work_fails_that_message_and_not_the_next) {
  const auto check = json_check(R"({"items":{"type":"integer"}})");
  BOOST_TEST(checked_by(check, json_ones(100'000)) == "passes");
  BOOST_TEST(checked_by(check, json_ones(400'000)) == too_costly);
  BOOST_TEST(checked_by(check, json_ones(100'000)) == "passes");
}

BOOST_AUTO_TEST_CASE(a_pattern_that_could_take_too_long_is_not_matched) {
  // Each byte of this text takes the automaton to a new state.
  std::string text = "\"";
  for (std::uint64_t state = 1; text.size() < 500'000;) {
    state = state * 6'364'136'223'846'793'005U + 1;
    text += (state >> 63U) != 0 ? 'a' : 'b';
  }
  text += '"';
  for (const auto& check :
       {json_check(R"({"pattern":"a[ab]{50}c"})"),
        json_check(R"({"pattern":"a[ab]{500}c"})"),
        sql_check("SELECT 1 WHERE regex_match(payload, 'a[ab]{50}c')")}) {
    BOOST_TEST(checked_by(check, text) == too_costly);
    BOOST_TEST(checked_by(check, '"' + std::string(501, 'a') + "c\"")
               == "passes");
  }
}

BOOST_AUTO_TEST_CASE(a_large_picture_is_judged_by_the_usual_base64_pattern) {
  const std::string pattern =
    "^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$";
  std::string picture;
  while (picture.size() < 1'000'000)
    picture += "aZ9+/0Qx";
  const auto check = json_check(R"({"pattern":")" + pattern + "\"}");
  BOOST_TEST(checked_by(check, '"' + picture + '"') == "passes");
  BOOST_TEST(checked_by(check, '"' + picture + "?\"").starts_with("data "));
  BOOST_TEST(checked_by(sql_check("SELECT 1 WHERE regex_match(payload, '"
                                  + pattern + "')"),
                        picture)
             == "passes");
}

BOOST_AUTO_TEST_SUITE_END()
