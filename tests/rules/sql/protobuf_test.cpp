// Schemas of Protocol Buffers.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/schemas/proto_text.hpp"
#include "tests/rules/sql/schema_support.hpp"

BOOST_AUTO_TEST_SUITE(protobuf_test)

using namespace troupe::test;

namespace {

struct protobuf_fixture : schema_fixture {
  protobuf_fixture() { more = ", 'M'"; }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(protobuf_tests, protobuf_fixture)

BOOST_AUTO_TEST_CASE(all_types_have_the_bytes_that_protoc_writes) {
  define("protobuf", R"(syntax = "proto3"; package bank;
    message M {
      message Cell { float v = 1; }
      enum Door { SHUT = 0; OPEN = 1; }
      int32 i = 1; sint64 s = 2; uint64 u = 3; fixed32 f = 4; double d = 5;
      bool ok = 6; string t = 7; bytes b = 8; Door e = 9; Cell c = 10;
      repeated uint32 r = 11; map<int32, Cell> m = 12; M unset = 13;
      oneof either { int32 x = 14; string y = 15; }
    })");
  check_both_ways(
    R"({"i":-1,"s":-2,"u":"18446744073709551615","f":7,"d":"infinity",)"
    R"("ok":true,"t":"北京","b":"ab","e":"OPEN","c":{"v":1.5},"r":[1,300],)"
    R"("m":{"4":{"v":2.5}},"x":0})",
    "08FFFFFFFFFFFFFFFFFF01100318FFFFFFFFFFFFFFFFFF01250700000029000000000000F0"
    "7F30013A06E58C97E4BAAC42026162480152050D0000C03F5A0301AC026209080412050D00"
    "0020407000");
  check_answer(encoded(R"({"x":1,"y":"a"})"), "failed: data.y is the second");
  check_answer(encoded(R"({"r":[1,-1]})"), "failed: data.r[2] is ");
  check_answer(encoded(R"({"m":{"a":{}}})"), "failed: key that is no int32");
  check_answer(encoded(R"({"e":"AJAR"})"), "failed: does not fit enum");
  for (const auto* name : {", 'M.Cell'", ", 'bank.M.Cell'"}) {
    more = name;
    check_both_ways(R"({"v":0.0})", "");
  }
}

BOOST_AUTO_TEST_CASE(
  proto2_omits_what_is_not_set_and_demands_what_is_required) {
  define("protobuf", R"(message M {
    required int32 a = 1; optional string b = 2 [(nanopb).max_size = 8];
    repeated int32 d = 4 [packed = true];
    optional group G = 5 { optional int32 n = 1; } })");
  check_both_ways(R"({"a":150,"d":[3,270,86942],"g":{"n":1}})",
                  "0896012206038E029EA7052B08012C");
  BOOST_TEST(decoded("08017801") == R"({"a":1,"d":[]})");
  check_answer(decoded(""), "failed: data.a is missing");
  check_answer(encoded("{}"), "failed: data.a is missing");
}

BOOST_AUTO_TEST_CASE(the_well_known_types_are_built_in) {
  define("protobuf", R"(syntax = "proto3";
    import "google/protobuf/timestamp.proto";
    message M { google.protobuf.Timestamp at = 1; })");
  check_both_ways(R"({"at":{"seconds":150,"nanos":2}})", "0A050896011002");
  std::string source;
  for (const auto* file : {"any", "api", "descriptor", "duration", "empty",
                           "field_mask", "struct", "wrappers"})
    source += std::string{"import 'google/protobuf/"} + file + ".proto';";
  check_refused("protobuf", source, "has no message");
  define("protobuf",
         source + "message M { optional google.protobuf.Value v = 1; }");
  check_both_ways(R"({"v":{"bool_value":true}})", "0A022001");
  for (const auto* name : {"Any", "Api", "FileOptions", "Duration", "Empty",
                           "FieldMask", "Type", "Int32Value"})
    BOOST_TEST(
      defined->wrong_with(std::string{"google.protobuf."} + name).empty(),
      name);
}

BOOST_AUTO_TEST_CASE(a_file_is_imported_once_however_its_path_is_written) {
  imports["geo/all.proto"] = "import public './point.proto';";
  imports["geo/point.proto"] =
    "package geo; import '../unit.proto'; message P { optional Unit u = 1; } "
    "message M {} message Twice {}";
  imports["point.proto"] = "package other; message Twice {}";
  imports["unit.proto"] = "enum Unit { METRE = 1; }";
  define("protobuf", R"(package app;
    import "all.proto"; import "lib/unit.proto"; import weak "point.proto";
    message M { optional geo.P p = 1; optional Unit u = 2; })");
  check_both_ways(R"({"p":{"u":"METRE"},"u":"METRE"})", "0A0208011001");
  for (const auto* name : {"P", "geo.P", "geo.Twice", "other.Twice"})
    BOOST_TEST(defined->wrong_with(name).empty(), name);
  BOOST_TEST(!defined->wrong_with("Twice").empty());
}

BOOST_AUTO_TEST_CASE(custom_options_need_no_file) {
  const std::string source = R"(
    enum E { option allow_alias = true; option (a) = 1; A = 1 [(b) = 2]; B = 1; }
    message M { oneof o { option (c) = true; E e = 1; } })";
  for (const auto* first : {"", "import 'nanopb.proto';"}) {
    define("protobuf", first + source);
    check_both_ways(R"({"e":"A"})", "0801");
  }
  define("protobuf", "message M { optional int32 n = 1 [(b) = 2]; }");
  check_both_ways(R"({"n":1})", "0801");
}

BOOST_AUTO_TEST_CASE(wrong_imports_are_refused_with_their_file) {
  const auto* source = "import 'n.proto'; message M { optional N n = 1; }";
  check_refused("protobuf", source, "which lacks n.proto");
  imports["a/n.proto"] = "message N {}";
  imports["b/n.proto"] = "message N {}";
  check_refused("protobuf", source, "which lacks n.proto");
  imports["n.proto"] = "message N {\n optional X x = 1; }";
  check_refused("protobuf", source, "n.proto: line 2, column 11");
  imports["n.proto"] = repeated("message N{", 6'000);
  check_refused("protobuf", source, "nested deeper");
  imports["n.proto"] = "import 'o.proto';";
  imports["o.proto"] = "import 'n.proto';";
  check_refused("protobuf", source, "forms a cycle");
}

BOOST_AUTO_TEST_CASE(removing_comments_keeps_literals_and_line_numbers) {
  using troupe::rules::sql::protobuf::imported_paths;
  using troupe::rules::sql::protobuf::without_comments;
  BOOST_TEST(without_comments("  a/**/b // it's\r\n/*\n*/ c  'x\\'//  y'")
             == "a b\n\nc 'x\\'//  y'");
  for (const auto* unfinished : {"a /* b", "a 'b\\", "/"})
    BOOST_TEST(without_comments(unfinished) == unfinished);
  const auto paths = imported_paths("// import 'a';\nimport public \"b\" ;");
  BOOST_TEST((paths == std::vector<std::string>{"b"}));
}

BOOST_AUTO_TEST_CASE(memory_lengths_and_depth_are_bounded) {
  std::string wide = "message M { repeated M m = 1;";
  for (int i = 2; i < 2'000; ++i)
    wide +=
      "repeated bool f" + std::to_string(i) + '=' + std::to_string(i) + ';';
  define("protobuf", wide + '}');
  check_answer(decoded(repeated("0A00", 5'000)), "failed: too many values");
  check_answer(encoded(R"({"m":[)" + repeated("{},", 5'000) + "{}]}"),
               "failed: too many values");
  check_answer(decoded("0AFFFFFFFF07"), "failed: data is no M");
  check_answer(decoded(repeated("7B", 100'000)), "failed: data is no M");
}

BOOST_AUTO_TEST_CASE(wrong_schemas_are_refused_with_their_place) {
  check_refused("protobuf", "message M {\n optional N n = 1; }",
                R"(line 2, column 11: "N" is not defined)");
  check_refused("protobuf", "message M { optional int32 n }",
                "line 1, column 30");
  check_refused("protobuf", repeated("message M{", 6'000), "nested deeper");
  check_refused("protobuf",
                "package " + repeated("a.", 30'000) + "a; message M{}",
                "too long");
  check_refused("protobuf", "// nothing", "has no message");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
