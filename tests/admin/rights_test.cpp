// Roles, scopes and bindings, the logins of users, and the masking of SQL.
#include "admin/api/api_rights.hpp"
#include "admin/api/redaction.hpp"
#include "admin/operations/access/login_directory.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "admin/operations/access/totp.hpp"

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
  const auto fetch = in_scope(route_scope::connections,
                              {api_method::post, "/groups/{group}/fetch", "",
                               api_access::consume, api_patient{}});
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

BOOST_AUTO_TEST_CASE(a_key_file_names_a_tenants_role_before_scopes_and_topics) {
  std::vector<std::string> problems;
  const auto keys = read_key_file(
    "k:s:ns:north::publisher:publish:topics=a::b/#", "keys", problems);
  BOOST_TEST_REQUIRE(keys.size() == 1U);
  const auto stored = api_key_from(to_record(keys[0])).value();
  BOOST_TEST(role_text(stored.role, stored.tenant) == "ns:north::publisher");
  BOOST_TEST(print_scopes(stored.scopes) == "publish");
  BOOST_TEST(stored.bindings.topics.at(0) == "a::b/#");
}

BOOST_AUTO_TEST_CASE(totp_gives_the_codes_of_rfc_6238) {
  constexpr std::string_view secret = "12345678901234567890";
  BOOST_TEST(totp::code_at(secret, 59 / 30) == "287082");
  BOOST_TEST(totp::code_at(secret, 1'234'567'890 / 30) == "005924");
  BOOST_TEST(totp::code_at(secret, 20'000'000'000 / 30) == "353130");
  BOOST_TEST(totp::to_base32("foobar") == "MZXW6YTBOI");
}

BOOST_AUTO_TEST_CASE(totp_accepts_neighbouring_steps_that_are_not_used_up) {
  const auto accepts = [](std::int64_t step, std::int64_t used_step) {
    return totp::verify("secret", totp::code_at("secret", step),
                        100 * totp::step_ms, used_step)
           == step;
  };
  for (std::int64_t step = 97; step <= 103; ++step) {
    BOOST_TEST(accepts(step, 0) == (step >= 99 && step <= 101), step);
    BOOST_TEST(accepts(step, 100) == (step == 101), step);
  }
}

BOOST_AUTO_TEST_CASE(a_group_matches_in_any_case_and_with_any_optional_spaces) {
  const auto roles = group_roles::parse(
    {R"(administrator=CN=Ops\, Night , DC=x)"}, group_roles::naming::dn);
  BOOST_TEST_REQUIRE(static_cast<bool>(roles));
  BOOST_TEST(roles->role_of({R"(cn=ops\, night,dc=x)"}).has_value());
  for (const auto* other :
       {R"(cn=ops\,night,dc=x)", R"(cn=ops\, night,dc=x,dc=y)", "*"})
    BOOST_TEST(!roles->role_of({other}).has_value(), other);
}

BOOST_AUTO_TEST_CASE(a_user_of_an_earlier_release_has_no_expiry_and_no_totp) {
  const auto user =
    person_from(R"({"username":"u","hash":"h","role":"viewer","version":"1"})")
      .value();
  const login_policy policy{.password_lifetime = std::chrono::hours{1}};
  BOOST_TEST(!policy.password_expires_in(user, 10'000'000'000).has_value());
  BOOST_TEST(policy.accepts_token_of(user));
}

BOOST_AUTO_TEST_SUITE_END()
