// JSON Schema, by the test suite of its authors.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "tests/rules/sql/schema_support.hpp"

#include <cstdio>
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
  std::size_t check_group(value group, bool is_draft_3) {
    auto source = to_json(group.find("schema"));
    const bool is_remote = source.find("http://") != source.npos
                           && source.find("tree of nodes") == source.npos;
    if (is_draft_3 && source != "{}")
      source.insert(1,
                    R"("$schema":"http://json-schema.org/draft-03/schema#",)");
    if (is_remote) {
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

  /// @param valid, invalid  JSON arrays of payloads
  void check_keywords(const std::string& keywords, std::string_view valid,
                      std::string_view invalid,
                      const std::string& draft = "2020-12") {
    define("json", R"({"$schema":"https://json-schema.org/draft/)" + draft
                     + "/schema\"," + keywords + '}');
    arena parsed;
    for (const bool is_valid : {true, false})
      for (const auto one :
           parse_json(is_valid ? valid : invalid, parsed).value().as_array()) {
        message.payload = to_json(one);
        BOOST_TEST(value_of("schema_check('s', payload)")
                     == to_json(value::boolean(is_valid)),
                   keywords << " on " << message.payload);
      }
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

BOOST_AUTO_TEST_CASE(drafts_3_to_7_pass_the_official_suite) {
  const std::filesystem::path suite = "/usr/share/json-schema-test-suite/tests";
  BOOST_REQUIRE_MESSAGE(exists(suite), "install json-schema-test-suite");
  std::size_t cases = 0;
  for (const auto* draft : {"draft3", "draft4", "draft6", "draft7"})
    for (const auto& file :
         std::filesystem::directory_iterator{suite / draft}) {
      if (file.is_directory()) // of what is optional
        continue;
      std::ostringstream text;
      text << std::ifstream{file.path()}.rdbuf();
      arena memory;
      for (const auto group : parse_json(text.str(), memory).value().as_array())
        cases += check_group(group, std::string_view{draft} == "draft3");
    }
  BOOST_TEST_MESSAGE(cases << " cases");
  BOOST_TEST(cases > 900U);
}

BOOST_AUTO_TEST_CASE(tuples_counts_and_dependencies_of_later_drafts_apply) {
  check_keywords(R"("prefixItems":[{"type":"number"},{"type":"number"}])",
                 "[[],[1,2],[1,2,null],7]", "[[1,null]]");
  check_keywords(R"("prefixItems":[{"const":1}],"items":{"const":2})",
                 "[[1],[1,2,2]]", "[[2],[1,1]]");
  check_keywords(R"("contains":{"const":1},"minContains":2,"maxContains":3)",
                 "[[1,0,1],[1,1,1]]", "[[1,0],[1,1,1,1]]");
  check_keywords(R"("contains":{"const":1},"minContains":0,"maxContains":0)",
                 "[[],[2]]", "[[1]]");
  check_keywords(R"("minContains":2,"type":"array")", "[[]]", "[1]");
  check_keywords(R"("dependentRequired":{"a":["b"]},
    "dependentSchemas":{"c":{"maxProperties":1}})",
                 R"([{"a":1,"b":1},{"c":1}])", R"([{"a":1},{"b":1,"c":1}])");
}

BOOST_AUTO_TEST_CASE(only_subschemas_that_fit_evaluate_members_and_items) {
  check_keywords(R"("unevaluatedProperties":false,"anyOf":[
    {"properties":{"a":{"const":1}}},{"patternProperties":{"^b":true}}])",
                 R"([{"a":1,"b2":1},[1]])", R"([{"a":2,"b":1},{"c":1}])");
  check_keywords(R"("unevaluatedProperties":false,"$ref":"#/$defs/d",
    "$defs":{"d":{"if":{"properties":{"a":{"const":1}}},
                  "then":{"properties":{"b":true}}}})",
                 R"([{"a":1,"b":1}])", R"([{"a":2}])");
  check_keywords(R"("allOf":[{"properties":{"a":true}},
    {"unevaluatedProperties":false}])",
                 "[{}]", R"([{"a":1}])");
  check_keywords(R"("unevaluatedItems":false,"not":{"not":{"items":true}})",
                 "[[]]", "[[1]]");
  check_keywords(R"("unevaluatedItems":{"const":3},"prefixItems":[true],
    "contains":{"const":2})",
                 "[[0,2,3,2]]", "[[0,2,4]]");
  check_keywords(R"("unevaluatedItems":false,"items":[true],"contains":true)",
                 "[[1]]", "[[1,2]]", "2019-09");
}

BOOST_AUTO_TEST_CASE(references_follow_ids_anchors_and_the_dynamic_scope) {
  check_keywords(R"("$id":"https://bank.test/a/box.json",
    "prefixItems":[{"$ref":"../b/note.json"},{"$ref":"#one"}],
    "$defs":{"n":{"$anchor":"one","const":1},
      "note":{"$id":"/b/note.json","$ref":"#/$defs/n",
              "$defs":{"n":{"const":2}}}})",
                 "[[2,1]]", "[[1],[2,2]]");
  check_keywords(R"("prefixItems":[{"$ref":"list"},{"$ref":"ones"}],"$defs":{
    "list":{"$id":"list","items":{"$dynamicRef":"#item"},
            "$defs":{"any":{"$dynamicAnchor":"item"}}},
    "ones":{"$id":"ones","$ref":"list",
            "$defs":{"one":{"$dynamicAnchor":"item","const":1}}}})",
                 "[[[2],[1]]]", "[[[1],[2]]]");
  check_keywords(R"("$recursiveAnchor":true,"$ref":"tree","maxItems":1,
    "$defs":{"tree":{"$id":"tree","$recursiveAnchor":true,
                     "items":{"$recursiveRef":"#"}}})",
                 "[[[1]]]", "[[[1,2]]]", "2019-09");
}

BOOST_AUTO_TEST_CASE(a_schema_that_version_9_accepts_keeps_its_meaning) {
  define("json", R"({"definitions":{"n":{"const":1}},"items":{"$id":"inner",
    "definitions":{"n":{"const":2}},"items":{"$ref":"#/definitions/n"}}})");
  BOOST_TEST(checked("[[1]]") == "[[1]]");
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

BOOST_AUTO_TEST_CASE(patterns_mean_what_ecma_262_says) {
  const struct {
    std::string pattern; // as in JSON, like the texts
    std::string fits;
    std::string differs;
  } cases[] = {{R"(^a\\sb$)", R"(a\u3000b)", R"(a\u200bb)"},
               {R"(^[\\w\\s-]+$)", R"(a-\u000b\u00a0\ufeff)", R"(a\u0085)"},
               {R"(^[\\s-z]$)", "-", "a"},
               {R"(^[+-\\s]$)", "-", ","},
               {R"(^\\S$)", "a", R"(\u3000)"},
               {R"(^[^\\S\\n]$)", R"(\u2003)", R"(\n)"},
               {R"(^\\\\s$)", R"(\\s)", " "},
               {"^.$", R"(\ud83d\ude00)", R"(\r)"},
               {"^[.]$", ".", "a"},
               {"^a$", "a", R"(a\n)"},
               {R"(^\\d\\w$)", "1a", R"(\uff11a)"},
               {R"(^[\\ud83d\\ude00-\\ud83d\\ude4f]$)", R"(\ud83d\ude01)", "a"},
               {R"(^\\u{1F600}$)", R"(\ud83d\ude00)", "u"},
               {R"(^\\cC\\cc[\\b]$)", R"(\u0003\u0003\b)", "cCccb"},
               {"^[^]$", R"(\n)", ""},
               {"^a[]?$", "a", "a]"},
               {R"(^(?<year>\\d+)$)", "2027", "year"},
               {R"(^\\p{Letter}\\p{digit}\\P{gc=Lu}$)", "é1a", "é1A"},
               {R"(^\\p{Script=Han}+$)", "北京", "a"},
               // RE2's own syntax stays.
               {R"(^\\p{Han}\\p{L}$)", "北a", "aa"},
               {"(?s)^.$", R"(\n)", ""},
               {"^[^]a]$", "b", "]"},
               {"^[[:alpha:].]$", ".", "1"},
               {R"(^\\Q.\\E$)", ".", "a"}};
  for (const auto& one : cases) {
    BOOST_TEST_INFO_SCOPE(one.pattern);
    define("json", R"({"pattern":")" + one.pattern + "\"}");
    BOOST_TEST(checked('"' + one.fits + '"').starts_with('"'));
    check_answer(checked('"' + one.differs + '"'), "failed: does not meet");
  }
}

BOOST_AUTO_TEST_CASE(a_space_is_one_of_the_25_characters_of_ecma_262) {
  std::string spaces;
  std::string others;
  for (unsigned code = 0; code < 0x10000; ++code) {
    const bool is_space =
      std::u32string_view{
        U"\t\n\v\f\r \u00a0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff"}
          .find(code)
        != std::u32string_view::npos
      || (code >= 0x2000 && code <= 0x200A);
    char text[8];
    std::snprintf(text, sizeof text, "\\u%04x", code);
    if (code < 0xD800 || code > 0xDFFF)
      (is_space ? spaces : others) += text;
  }
  define("json", R"({"pattern":"^\\s{25}$","not":{"pattern":"\\S"}})");
  BOOST_TEST(checked('"' + spaces + '"').starts_with('"'));
  define("json", R"({"pattern":"^\\S+$","not":{"pattern":"\\s"}})");
  BOOST_TEST(checked('"' + others + '"').starts_with('"'));
}

BOOST_AUTO_TEST_CASE(patterns_of_version_10_keep_their_meaning_and_their_room) {
  defined =
    compile_schema("json", R"({"pattern":"\\s"})", {}, pattern_syntax::re2);
  check_answer(checked(R"("\u3000")"), "failed: does not meet");
  std::string large = R"({"allOf":[{})";
  for (int i = 0; i < 10; ++i)
    large += R"(,{"pattern":"^\\S{1,1000}$|)" + std::to_string(i) + "\"}";
  define("json", large + "]}");
  check_answer(checked(R"("\u3000")"), "failed: does not meet");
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
  check_refused("json", R"({"$ref":"#/a"})", "the schema has no #/a");
  check_refused("json", R"({"anyOf":[{"$ref":"#"}]})", "form a cycle");
  check_refused("json", doubling(1'000), "more than 128 schemas");
  check_refused("json", R"({"pattern":"(a{999}){999}"})", "#/pattern: ");
  std::string large = R"({"allOf":[{})";
  for (int i = 0; i < 99; ++i)
    large += R"(,{"pattern":"\\pL{40})" + std::to_string(i) + "\"}";
  check_refused("json", large + "]}", "the patterns are too large");
  check_refused("json", R"({"multipleOf":0})", "above 0");
  check_refused("json", R"({"prefixItems":{}})",
                "#/prefixItems: must be a list");
  check_refused("json", R"({"contains":{},"minContains":-1})", "0 or more");
  check_refused("json", R"({"divisibleBy":2})", "is a keyword of draft 3");
  check_refused("json", R"({"$dynamicAnchor":"a","$dynamicRef":"#a"})",
                "form a cycle");
  std::ostringstream scopes;
  scopes << R"({"$id":"root","anyOf":[true)";
  for (int i = 0; i < 30; ++i)
    scopes << R"(,{"$id":"r)" << i << R"(","$dynamicAnchor":"a)" << i
           << R"(","items":{"$ref":"root"}})";
  check_refused("json", scopes.str() + "]}", "too many ways");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
