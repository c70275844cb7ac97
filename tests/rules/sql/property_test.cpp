// What holds for any values, from a seed.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/functions/catalog.hpp"
#include "rules/sql/json_outline.hpp"
#include "tests/rules/sql/support.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <cmath>

BOOST_AUTO_TEST_SUITE(property_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

struct random_values : rule_fixture {
  std::uint32_t seed = test_seed();
  std::mt19937_64 random{seed};
  arena memory;

  template <class T>
  T one_of(std::initializer_list<T> choices) {
    return choices.begin()[random() % choices.size()];
  }

  value any_bytes() {
    std::string bytes(random() % 40, '\0');
    for (auto& byte : bytes)
      byte = static_cast<char>(random());
    return make_text(memory, bytes);
  }

  value any_scalar() {
    const auto floating = std::bit_cast<double>(random());
    return one_of(
      {value::null(), value::boolean(random() % 2 == 0),
       value::integer(
         one_of<std::int64_t>({0, 1, -1, 2, 8, 64, 256, INT64_MIN, INT64_MAX})),
       value::integer(static_cast<std::int64_t>(random()) >> random() % 64),
       value::floating((static_cast<std::int64_t>(random()) >> random() % 64)
                       / 1000.0),
       value::floating(std::isfinite(floating) ? floating : 0),
       value::text(
         one_of({"", "a", "a.b", "温\r\n\"\\", "12", "~p", "%Y%z", "(a*)",
                 "+08", R"({"a":[1]})", "0123456789abcdef"}))});
  }

  value any_json(int depth = 3) {
    if (depth == 0 || random() % 3 == 0)
      return any_scalar();
    array_builder items{memory};
    map_builder members{memory};
    for (auto count = random() % 4; count > 0; --count) {
      const auto item = any_json(depth - 1);
      items.add(item);
      members.put(one_of({"a", "b", ""}), item);
    }
    return one_of({items.finish(), members.finish()});
  }

  /// A call whose arguments are the items of the column `x`, or valid choices.
  std::string any_call(const function& callee) {
    const auto count =
      std::min(callee.arity_min + random() % 5, callee.arity_max);
    array_builder arguments{memory};
    auto text = '"' + std::string{callee.name} + "\"(";
    for (std::size_t i = 0; i < count; ++i) {
      const auto choices = i < callee.choices.size() ? callee.choices[i] : "";
      arguments.add(
        choices.empty()
          ? one_of({any_scalar(), any_scalar(), any_bytes(), any_json(2)})
          : value::text(one_of({choices.substr(0, choices.find(',')),
                                choices.substr(choices.rfind(' ') + 1)})));
      text += (i == 0 ? "x[" : ", x[") + std::to_string(i + 1) + "]";
    }
    message.changes = make_map(memory, {{"x", arguments.finish()}});
    return text + ")";
  }

  /// For columns `x` and `y` with JSON values, `b` with bytes, `n` with an
  /// integer that is not negative, and `x` as the payload.
  void check_always(const std::string& condition) {
    BOOST_TEST_INFO_SCOPE(say_seed(seed) << ": " << condition);
    for (int round = 0; round < 300; ++round) {
      memory.reset();
      const auto x = any_json();
      message.payload = to_json(x);
      message.changes =
        make_map(memory, {{"x", x},
                          {"y", any_json()},
                          {"b", any_bytes()},
                          {"n", value::integer(random() >> 1)}});
      BOOST_REQUIRE_EQUAL(value_of(condition), "true");
    }
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(property_tests, random_values)

BOOST_AUTO_TEST_CASE(decoding_undoes_encoding) {
  check_always("json_decode(payload) IN (x)");
  check_always("is_str(json_decode(json_encode(b)))");
  check_always("json_encode(term_decode(term_encode(x))) = payload");
  check_always("hexstr2bin(bin2hexstr(b)) = b AND gunzip(gzip(b)) = b");
  check_always("base64_decode(base64_encode(b, 'urlsafe', 'no_padding'), "
               "'urlsafe', 'no_padding') = b");
  check_always("join_to_string('a', split(b, 'a', 'notrim')) = b");
  check_always("rfc3339_to_unix_ts(unix_ts_to_rfc3339(n, 'nanosecond'), "
               "'nanosecond') = n");
}

BOOST_AUTO_TEST_CASE(what_is_put_is_got) {
  check_always("map_get('a.b', map_put('a.b', y, x)) IN (y)");
  check_always("map_put('a.b', y, map_put('b', x, map_new())).b IN (x)");
}

BOOST_AUTO_TEST_CASE(a_path_finds_the_same_in_text_and_in_values) {
  for (const std::string path : {".a", "[1]", ".a.b", "[-1].a[1]", ".''[2]"})
    check_always("payload" + path + " IN (x" + path + ")");
}

BOOST_AUTO_TEST_CASE(the_outline_agrees_with_simdjson_on_damaged_json) {
  const auto outline = std::make_unique<json_outline>();
  int outlined = 0;
  for (int round = 0; round < 30'000; ++round) {
    memory.reset();
    auto text = to_json(any_json(2));
    const char byte =
      one_of({'"', '\\', ',', ':', '[', ']', '{', '}', '0', '-', '.', 'e', ' ',
              '\n', '\0', static_cast<char>(random())});
    text.replace(random() % (text.size() + 1), random() % 2, random() % 2,
                 byte);
    if (!outline->read(text))
      continue;
    ++outlined;
    BOOST_TEST_INFO_SCOPE(say_seed(seed) << ": " << text);
    const auto parsed = parse_json(text, memory);
    BOOST_REQUIRE(parsed.has_value());
    const value path[] = {one_of({value::text("a"), value::integer(-1)})};
    BOOST_REQUIRE_EQUAL(to_json(follow(value::text(text), path, memory)),
                        to_json(follow(*parsed, path, memory)));
  }
  BOOST_CHECK_GT(outlined, 1000);
}

BOOST_AUTO_TEST_CASE(the_outline_has_room_for_the_densest_texts) {
  const auto outline = std::make_unique<json_outline>();
  BOOST_CHECK(outline->read("[" + repeated("0,", 1022) + "10]"));
  BOOST_CHECK(!outline->read("[" + repeated("0,", 1015) + repeated("[", 17)));
}

BOOST_AUTO_TEST_CASE(order_is_antisymmetric) {
  check_always("([x] < [y]) = ([y] > [x]) AND NOT ([x] < [y] AND [y] <= [x])");
}

BOOST_AUTO_TEST_CASE(any_arguments_give_json_or_fail_their_message) {
  for (const auto& each : all_functions()) {
    for (int round = 0; round < 30 && each.first != "jq"; ++round) {
      memory.reset();
      const auto call = any_call(*each.second);
      // Paddings of megabytes are valid, but slow to write out.
      const auto result =
        value_of(each.first == "pad" ? "bytesize(" + call + ")" : call);
      BOOST_REQUIRE_MESSAGE(
        result.starts_with("failed: line") || parse_json(result, memory),
        say_seed(seed) << ": " << call << " gives " << result);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
