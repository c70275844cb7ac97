// Scopes and bindings of API keys, and the masking of SQL.
#include "admin/api/api_rights.hpp"
#include "admin/api/redaction.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(rights_test)

using namespace troupe::admin;

namespace {

/// A record as release 0.2.0 wrote it.
api_key released_key(const std::string& role, const std::string& scopes) {
  return api_key_from(R"({"name":"k","api_key":"id","digest":"d","role":")"
                      + role + R"(","enable":true,"scopes":")" + scopes + "\"}")
    .value();
}

bool may_fetch(const api_key& key) {
  const api_call fetch{api_method::post, "/groups/{group}/fetch", "",
                       api_access::consume, api_patient{}};
  return static_cast<bool>(
    check_route({api_caller::kind::key, key.name, key.role}, &key, fetch));
}

} // namespace

BOOST_AUTO_TEST_CASE(a_stored_publisher_key_keeps_exactly_its_rights) {
  const auto unlimited = released_key("publisher", "unset");
  BOOST_TEST(print_scopes(unlimited.scopes)
             == "default, consume, any_response_topic");
  BOOST_TEST(may_fetch(unlimited));
  BOOST_TEST(may_fetch(released_key("publisher", "connections")));
  BOOST_TEST(!may_fetch(released_key("publisher", "publish")));
  BOOST_TEST(!released_key("viewer", "unset").scopes);
}

BOOST_AUTO_TEST_CASE(a_scope_that_was_taken_from_a_stored_key_stays_away) {
  auto key = released_key("publisher", "unset");
  key.scopes.reset();
  BOOST_TEST(!may_fetch(api_key_from(to_record(key)).value()));
}

BOOST_AUTO_TEST_CASE(a_filter_covers_only_filters_that_match_no_more) {
  using pair = std::pair<std::string_view, std::string_view>;
  for (const auto& both :
       {pair{"#", "a/+/#"}, pair{"a/#", "a"}, pair{"a/+", "a/+"},
        pair{"a/+", "a/"}, pair{"$SYS/#", "$SYS/x"}})
    BOOST_TEST(filter_covers(both.first, both.second), both.second);
  for (const auto& both :
       {pair{"#", "$SYS/x"}, pair{"a/+", "a/#"}, pair{"a/b", "a/+"},
        pair{"a/+", "a"}, pair{"a", "a/"}, pair{"a/#", "ab"}})
    BOOST_TEST(!filter_covers(both.first, both.second), both.second);
}

BOOST_AUTO_TEST_CASE(a_mistake_in_the_bindings_of_a_key_file_is_refused) {
  for (const auto* line :
       {"k:s:consumer:topics=", "k:s:consumer:groups=a:groups=b",
        "k:s:consumer:topic=a", "k:s:viewer:topics=a",
        "k:s:half-of-a-secret"}) {
    std::vector<std::string> problems;
    BOOST_TEST(read_key_file(line, "keys", problems).empty(), line);
    BOOST_TEST_REQUIRE(problems.size() == 1U);
    BOOST_TEST(problems[0].find("half-of") == std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(sql_keeps_its_topics_and_loses_its_other_literals) {
  BOOST_TEST(
    mask_sql_literals(R"(SELECT 'it''s' AS k, 123456789 from "a/#", 'b' )"
                      "WHERE x IN ('c', 'd') AND t > 30 -- it's e\nAND y = 'f")
    == R"(SELECT '******' AS k, ****** from "a/#", 'b' )"
       "WHERE x IN ('******', '******') AND t > 30 -- ******\nAND y = "
       "'******'");
  BOOST_TEST(mask_sql_literals("SELECT payload.from 'a', 'b' FROM t")
             == "SELECT payload.from '******', '******' FROM t");
}

BOOST_AUTO_TEST_SUITE_END()
