// A rule that takes too much is stopped; a message that does only fails.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

#include <zlib.h>

BOOST_AUTO_TEST_SUITE(bounds_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

BOOST_FIXTURE_TEST_SUITE(bounds_tests, rule_fixture)

BOOST_AUTO_TEST_CASE(deep_and_long_statements_are_refused) {
  for (const auto* level :
       {"(", "[", "- ", "NOT ", "abs(", "1+", "a[", "CASE ", "a OR ("})
    check_answer(value_of(repeated(level, 10'000) + "1"),
                 "refused: nested deeper");
  check_answer(answer("SELECT 1 AS a" + repeated(".a", 10'000)),
               "refused: nested deeper");
  check_answer(value_of(repeated(" ", 70'000)), "refused: at most 65536 bytes");
  check_answer(value_of(repeated("regex_match(a, 'b'), ", 101)),
               "refused: at most 100 regular");
  check_answer(value_of(repeated("qos = 0 OR ", 5000) + "qos = 1"), "true");
  check_answer(value_of(repeated("abs(", 120) + "1" + repeated(")", 120)), "1");
}

BOOST_AUTO_TEST_CASE(bad_json_fails_only_its_message) {
  const std::string bad[] = {repeated("[", 200) + repeated("]", 200),
                             repeated("[", 100'000) + repeated("]", 100'000),
                             "1e999",
                             "09223372036854775808",
                             repeated("9", 1000),
                             "\"\xff\"",
                             R"("\ud800")",
                             ""};
  for (const auto& each : bad) {
    message.payload = R"({"a":)" + each + "}";
    check_answer(value_of("payload.a"), "failed: the payload is not JSON");
  }
}

BOOST_AUTO_TEST_CASE(a_compressed_bomb_fails) {
  const std::vector<Bytef> zeros(17 << 20);
  uLongf size = 1 << 20;
  message.payload.resize(size);
  BOOST_REQUIRE(compress(reinterpret_cast<Bytef*>(message.payload.data()),
                         &size, zeros.data(), zeros.size())
                == Z_OK);
  message.payload.resize(size);
  check_answer(value_of("zip_uncompress(payload)"), "failed: longer than");
}

BOOST_AUTO_TEST_CASE(outputs_are_bounded_in_number_and_size) {
  message.payload = "[" + repeated("0,", 100'000) + "0]";
  check_answer(answer("FOREACH payload DO item FROM t"),
               "failed: 100000 outputs");
  check_answer(answer("FOREACH payload FROM t"), "failed: too large");
}

BOOST_AUTO_TEST_CASE(values_that_share_their_parts_do_not_explode) {
  const auto wide = "SELECT 1 AS a" + repeated(", [a, a] AS a", 60);
  const auto deep = "SELECT 1 AS a" + repeated(", [[[[a]]]] AS a", 4000);
  for (const std::string use : {"a", "str(a)", "term_encode(a)",
                                "sprintf('~p', a)", "kv_store_get(a)"}) {
    check_answer(answer(wide + ", " + use + " AS a FROM t"),
                 "failed: too large");
    check_answer(answer(deep + ", " + use + " AS a FROM t"),
                 "failed: nested deeper");
  }
  check_answer(answer(deep + " FROM t WHERE a = a"), "failed: nested deeper");
}

BOOST_AUTO_TEST_CASE(real_time_ends_an_endless_rule) {
  const auto rule = statement::parse(
    "SELECT 1 AS a" + repeated(", [a, a] AS a", 60) + " FROM t WHERE a = a");
  system_context real;
  arena memory;
  std::vector<value> outputs;
  const auto result = rule.evaluate(message, real, memory, outputs);
  BOOST_CHECK(result.verdict == verdict::exceeded && result.at_bound);
}

BOOST_AUTO_TEST_CASE(only_with_a_small_message_is_the_rule_to_blame_for_time) {
  world.tick = std::chrono::milliseconds{100};
  const std::string slow = "FOREACH [1..99999] INCASE md5(payload) = '' FROM t";
  check_answer(answer(slow), "exceeded: 1000 ms");
  message.payload = repeated("x", 2000);
  check_answer(answer(slow), "failed: 1000 ms");
}

BOOST_AUTO_TEST_CASE(
  only_for_sizes_of_its_own_is_the_rule_to_blame_for_memory) {
  message.payload = R"({"n":99999})";
  check_answer(answer("FOREACH [1..999] DO pad('', 99999) FROM t"),
               "exceeded: of memory");
  check_answer(answer("FOREACH [1..999] DO pad('', payload.n) FROM t"),
               "failed: of memory");
  check_answer(answer("FOREACH [1..payload.n] DO pad('', 99999) FROM t"),
               "failed: of memory");
}

BOOST_AUTO_TEST_CASE(a_full_store_takes_keys_again_when_one_is_deleted) {
  const std::string put_b = "kv_store_put('b', pad('', 3000))";
  check_answer(value_of("kv_store_put('a', pad('', 3000))"), "true");
  check_answer(value_of(put_b), "failed: the store is full");
  check_answer(value_of("kv_store_del('a') AND " + put_b + " AND " + put_b),
               "true");
}

BOOST_AUTO_TEST_CASE(an_arena_has_all_its_room_again_after_a_reset) {
  arena memory{100'000};
  for (const std::size_t first : {20'000, 1, 20'000}) {
    memory.allocate<char>(first);
    memory.allocate<char>(60'000);
    BOOST_CHECK_THROW(memory.allocate<char>(60'000), arena_full);
    BOOST_CHECK_THROW(memory.allocate<value>(SIZE_MAX / 8), arena_full);
    memory.reset();
    BOOST_CHECK_EQUAL(memory.used(), 0);
  }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
