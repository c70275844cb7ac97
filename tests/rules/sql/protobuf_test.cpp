// Schemas of Protocol Buffers.

#undef BOOST_TEST_MODULE // support.cpp has main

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
  check_refused("protobuf", R"(import "other.proto";)", "nothing is imported");
  check_refused("protobuf", repeated("message M{", 6'000), "nested deeper");
  check_refused("protobuf",
                "package " + repeated("a.", 30'000) + "a; message M{}",
                "too long");
  check_refused("protobuf", "// nothing", "has no message");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
