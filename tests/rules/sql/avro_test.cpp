// Avro, and the functions that address an external registry.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "tests/rules/sql/schema_support.hpp"

BOOST_AUTO_TEST_SUITE(avro_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

constexpr auto linked_list = R"({"type":"record","name":"L","fields":[
  {"name":"next","type":["null","L"]}]})";

/// All its schemas are "long"; the answer about 7 never comes.
struct longs final : external_registry {
  schema_ptr by_id(std::int32_t id) override {
    last = id;
    if (id == 7)
      throw not_at_hand{"away", not_at_hand::cause::unavailable};
    return compile_schema("avro", R"("long")");
  }
  std::int32_t id_of(const schema_ptr&, std::string_view) override {
    return 0x010203;
  }
  std::int32_t last = 0;
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(avro_tests, schema_fixture)

BOOST_AUTO_TEST_CASE(examples_of_the_specification) {
  define("avro", R"("long")");
  check_both_ways("-64", "7F");
  check_both_ways("64", "8001");
  define("avro", R"({"type":"record","name":"test","fields":[
    {"name":"a","type":"long"}, {"name":"b","type":"string"}]})");
  check_both_ways(R"({"a":27,"b":"foo"})", "3606666F6F");
  define("avro", R"(["null","string"])");
  check_both_ways("null", "00");
  check_both_ways(R"("a")", "020261");
  define("avro", R"({"type":"array","items":"long"})");
  check_both_ways("[3,27]", "04063600");
  BOOST_TEST(decoded("010206023600") == "[3,27]"); // a block with its size
}

BOOST_AUTO_TEST_CASE(all_types_have_the_bytes_that_avro_for_python_writes) {
  define("avro", R"({"type":"record","name":"M","namespace":"bank","fields":[
    {"name":"ok","type":"boolean"}, {"name":"i","type":"int"},
    {"name":"l","type":"long"}, {"name":"f","type":"float"},
    {"name":"d","type":"double"}, {"name":"b","type":"bytes"},
    {"name":"e","type":{"type":"enum","name":"E","symbols":["SHUT","OPEN"]}},
    {"name":"x","type":{"type":"fixed","name":"other.X","size":2}},
    {"name":"m","type":{"type":"map","values":["null","bank.E","string"]}},
    {"name":"a","type":{"type":"array","items":"E"}}]})");
  check_both_ways(
    R"({"ok":true,"i":-2147483648,"l":9223372036854775807,"f":1.5,)"
    R"("d":-0.1,"b":"ab","e":"OPEN","x":"cd","m":{"k":"北京","n":null},)"
    R"("a":["SHUT"]})",
    "01FFFFFFFF0FFEFFFFFFFFFFFFFFFF010000C03F9A9999999999B9BF04616202636404026B"
    "040CE58C97E4BAAC026E0000020000");
}

BOOST_AUTO_TEST_CASE(defaults_fill_in_and_what_does_not_fit_is_named) {
  define("avro", R"({"type":"record","fields":[
    {"name":"a","type":["null",{"type":"array","items":"int"}]},
    {"name":"b","type":"bytes","default":"\u00ffA"}]})");
  BOOST_TEST(encoded(R"({"a":null,"other":1})") == "0004FF41");
  check_answer(encoded("{}"), "failed: data.a is missing");
  check_answer(encoded(R"({"a":[1,2147483648]})"), "failed: data.a[2] is ");
  check_answer(value_of("schema_encode('s', payload)"), "failed: json_decode");
  BOOST_TEST(value_of("schema_check('s', json_decode(payload))") == "false");
  check_answer(decoded("000000"), "failed: more bytes than");
  check_answer(decoded("04"), "failed: data.a is none of the choices");
}

BOOST_AUTO_TEST_CASE(a_union_takes_the_branch_that_loses_least) {
  const auto round_trip = [&](const char* schema, const char* json) {
    define("avro", schema);
    return decoded(encoded(json));
  };
  constexpr auto records = R"(["null",
    {"type":"record","name":"A","fields":[{"name":"a","type":"int"}]},
    {"type":"record","name":"B","fields":[{"name":"a","type":"int"},
                                          {"name":"b","type":"int"}]}])";
  BOOST_TEST(round_trip(records, R"({"a":1,"b":2})") == R"({"a":1,"b":2})");
  BOOST_TEST(round_trip(records, R"({"a":1})") == R"({"a":1})");
  BOOST_TEST(round_trip(records, R"({"a":1,"b":2,"c":3})")
             == R"({"a":1,"b":2})");
  BOOST_TEST(round_trip(R"(["double","long"])", "9007199254740993")
             == "9007199254740993");
  BOOST_TEST(round_trip(R"(["float","int"])", "16777217") == "16777217");
  BOOST_TEST(round_trip(R"(["float","double"])", "21.3") == "21.3");
  BOOST_TEST(round_trip(R"(["null","float"])", "21.3") == "21.299999237060547");
}

BOOST_AUTO_TEST_CASE(counts_lengths_and_depth_are_bounded) {
  define("avro", R"({"type":"array","items":"null"})");
  for (const auto* count : {"FEFFFFFFFFFFFFFF7F", "FFFFFFFFFFFFFFFFFF0100"})
    check_answer(decoded(count), "failed: too many values");
  check_answer(decoded(repeated("807D", 100) + "00"),
               "failed: too many values");
  define("avro", R"("bytes")");
  for (const auto* length : {"FEFFFFFFFFFFFFFF7F", "01"})
    check_answer(decoded(length), "failed: longer than the bytes");
  define("avro", linked_list);
  check_both_ways(R"({"next":{"next":null}})", "0200");
  check_answer(decoded(repeated("02", 100'000)), "failed: nested deeper");
}

BOOST_AUTO_TEST_CASE(
  unions_that_double_the_work_at_each_level_run_out_of_time) {
  define("avro", R"({"type":"record","name":"A","fields":[{"name":"x","type":[
    "A",{"type":"record","name":"B","fields":[{"name":"x","type":["A","B"]}]}
    ]}]})");
  world.tick = std::chrono::milliseconds{100};
  check_answer(encoded(repeated(R"({"x":)", 60) + "1" + repeated("}", 60)),
               "failed: processor time");
}

BOOST_AUTO_TEST_CASE(wrong_schemas_are_refused_with_their_place) {
  const auto record = [](const std::string& fields) {
    return R"({"type":"record","name":"R","fields":[)" + fields + "]}";
  };
  check_refused("avro", record(R"({"name":"a","type":"lng"})"),
                "#/fields/0/type: there is no type lng");
  check_refused("avro", record(R"({"name":"a","type":"R"})"),
                "#/fields/0: makes the record contain itself");
  check_refused("avro", record("1"), "#/fields/0/name: must be a name");
  check_refused("avro", R"(["int","int"])", "#/1: is in the union twice");
  check_refused("avro", R"({"type":"fixed","size":-1})", "#/size: ");
  check_refused("avro", repeated("[", 30'000), "128 levels");
}

BOOST_AUTO_TEST_CASE(tags_are_confluents) {
  const auto registry = std::make_shared<longs>();
  external = registry;
  define("avro", R"("long")");
  BOOST_TEST(value_of("bin2hexstr(schema_encode_and_tag('s', 'r', 1, 'x'))")
             == R"("000001020302")");
  BOOST_TEST(value_of("schema_decode_tagged('r', hexstr2bin('000000018002'))")
             == "1");
  BOOST_TEST(registry->last == 0x180);
  BOOST_TEST(value_of("avro_decode('r', avro_encode('r', 5, 1), 1)") == "5");
  check_answer(value_of("avro_decode('r', hexstr2bin('010000000102'))"),
               "failed: does not begin with a zero");
  check_answer(value_of("schema_encode_and_tag('s', 'r', 1, '..')"),
               "failed: a subject must");
  check_answer(answer("FOREACH [10..99] DO avro_encode('r', 1, item) FROM t"),
               "failed: more than 64 schemas");
}

BOOST_AUTO_TEST_CASE(a_message_waits_only_for_what_its_sender_cannot_cause) {
  external = std::make_shared<longs>();
  BOOST_TEST(value_of("avro_encode('r', 5, 7)") == "postponed");
  BOOST_TEST(value_of("schema_check('gone', payload)") == "postponed");
  check_answer(value_of("schema_check(clientid, payload)"),
               "failed: there is no schema atm-3");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
