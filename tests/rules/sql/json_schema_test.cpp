// JSON Schema, by the test suite of its authors.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "tests/rules/sql/schema_support.hpp"

#include <filesystem>
#include <fstream>

BOOST_AUTO_TEST_SUITE(json_schema_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

struct json_fixture : schema_fixture {
  std::string checked(const std::string& payload) {
    message.payload = payload;
    return value_of("schema_decode('s', payload)");
  }

  /// @returns how many cases it has, or 0 if it needs other documents.
  std::size_t check_group(value group) {
    const auto source = to_json(group.find("schema"));
    if (source.find("http://") != std::string::npos) {
      check_refused("json", source, "nothing is fetched");
      return 0;
    }
    define("json", source);
    for (const auto one : group.find("tests").as_array()) {
      message.payload = to_json(one.find("data"));
      BOOST_TEST(value_of("schema_check('s', payload)")
                   == to_json(one.find("valid")),
                 source << " on " << message.payload);
    }
    return group.find("tests").size();
  }
};

/// `length` definitions, each of which applies the next one twice.
std::string doubling(int length) {
  std::ostringstream made;
  made << R"({"$ref":"#/d/0","d":[)";
  for (int i = 1; i <= length; ++i)
    made << R"({"allOf":[{"$ref":"#/d/)" << i << R"("},{"$ref":"#/d/)" << i
         << R"("}]},)";
  return made.str() + "{}]}";
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(json_schema_tests, json_fixture)

BOOST_AUTO_TEST_CASE(drafts_4_6_and_7_pass_the_official_suite) {
  const std::filesystem::path suite = "/usr/share/json-schema-test-suite/tests";
  BOOST_REQUIRE_MESSAGE(exists(suite), "install json-schema-test-suite");
  std::size_t cases = 0;
  for (const auto* draft : {"draft4", "draft6", "draft7"})
    for (const auto& file :
         std::filesystem::directory_iterator{suite / draft}) {
      if (file.is_directory()) // of what is optional
        continue;
      std::ostringstream text;
      text << std::ifstream{file.path()}.rdbuf();
      arena memory;
      for (const auto group : parse_json(text.str(), memory).value().as_array())
        cases += check_group(group);
    }
  BOOST_TEST_MESSAGE(cases << " cases");
  BOOST_TEST(cases > 900U);
}

BOOST_AUTO_TEST_CASE(what_does_not_fit_is_named) {
  define("json", R"({"required":["v"],"properties":{
    "v":{"items":{"maximum":5}}, "s":{"pattern":"^[\\u4e00-\\u9fa5]+$"}}})");
  BOOST_TEST(checked(R"({"v":[1],"s":"北京"})") == R"({"v":[1],"s":"北京"})");
  check_answer(checked(R"({"v":[1,6]})"),
               R"(failed: data.v[2] does not meet "maximum": 5)");
  check_answer(checked("{"), "failed: data is not JSON");
  check_answer(encoded("{}"), "failed: data.v is missing");
  BOOST_TEST(encoded(R"({"v":1})") == "7B2276223A317D");
}

BOOST_AUTO_TEST_CASE(patterns_references_and_long_arrays_are_bounded) {
  define("json", R"({"pattern":"^(a+)+$","uniqueItems":true})");
  check_answer(checked('"' + repeated("a", 1'000'000) + "b\""),
               "failed: does not meet");
  std::string many = "[";
  for (int i = 0; i < 100'000; ++i)
    many += std::to_string(i) + ',';
  check_answer(checked(many + "99999.0]"), "failed: uniqueItems");
  define("json", repeated(R"({"not":)", 100) + R"({"items":{"$ref":"#"}})"
                   + repeated("}", 100));
  check_answer(checked(repeated("[", 100) + repeated("]", 100)),
               "failed: too deeply for this schema");
  define("json", doubling(60));
  world.tick = std::chrono::milliseconds{100};
  check_answer(checked("1"), "failed: processor time");
}

BOOST_AUTO_TEST_CASE(wrong_schemas_are_refused_with_their_place) {
  check_refused("json", R"({"items":{"type":"int"}})", "#/items/type: must be");
  check_refused("json", R"({"$ref":"other.json"})", "nothing is fetched");
  check_refused("json", R"({"$ref":"#/a"})", "the schema has no a");
  check_refused("json", R"({"anyOf":[{"$ref":"#"}]})", "form a cycle");
  check_refused("json", doubling(1'000), "more than 128 schemas");
  check_refused("json", R"({"pattern":"(a{999}){999}"})", "#/pattern: ");
  std::string large = R"({"allOf":[{})";
  for (int i = 0; i < 99; ++i)
    large += R"(,{"pattern":"\\pL{40})" + std::to_string(i) + "\"}";
  check_refused("json", large + "]}", "the patterns are too large");
  check_refused("json", R"({"multipleOf":0})", "above 0");
  check_refused("json", R"({"prefixItems":[]})",
                "not a keyword of draft 4, 6 or 7");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
