// Definitions, rendered requests, HTTP answers, ACL rules and claims.

#include "auth/backends/acl_rules.hpp"
#include "auth/backends/definition.hpp"
#include "auth/backends/http_answer.hpp"
#include "auth/backends/http_request_template.hpp"
#include "auth/backends/jwt_token.hpp"
#include "auth/backends/login_fields.hpp"
#include "base/secrets.hpp"
#include "net/drivers/failure.hpp"
#include "tests/auth/acl_support.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(formats_test)

using namespace troupe;
using namespace troupe::test;
namespace backends = auth::backends;

namespace {

constexpr auto for_logins = backends::purpose::authentication;
constexpr std::int64_t now_ms = 1'800'000'000'000;

boost::json::object object_of(std::string_view text) {
  return boost::json::parse(text).as_object();
}

/// An HMAC definition in which the members of `more` are added or replaced.
boost::json::object jwt_with(std::string_view more) {
  auto all =
    object_of(R"({"mechanism":"jwt","algorithm":"hmac-based","secret":"s3",)"
              R"("name_claim":"any","audience":"any"})");
  const auto changes = object_of(more);
  for (const auto& member : changes)
    all[member.key()] = member.value();
  return all;
}

std::string error_with(std::string_view more) {
  const auto checked = backends::validate(for_logins, jwt_with(more));
  return checked ? "valid" : checked.error().message;
}

std::vector<std::string> rendered(std::string_view url,
                                  std::string_view settings,
                                  const std::string& user,
                                  std::string_view password = "pw") {
  const backends::http_request_template requests{
    net::drivers::parse_url(url, "url"), object_of(settings),
    backends::template_scope::login};
  const auto facts = client("atm-7", user);
  const auto who = facts.view();
  return requests.render({who, password});
}

backends::reply reply_to(long status, const std::string& body,
                         const std::string& type = "application/json") {
  return backends::read_http_answer({status, body, type}, for_logins, now_ms);
}

std::string_view meaning_of(long status, const std::string& body,
                            const std::string& type = "application/json") {
  try {
    return to_text(reply_to(status, body, type).what);
  } catch (const net::drivers::failure&) {
    return "failure";
  }
}

auth::acl acl_of(std::string_view text) {
  const auto read = backends::acl_from_login(boost::json::parse(text));
  BOOST_REQUIRE_MESSAGE(static_cast<bool>(read), text);
  return **read;
}

auth::authentication_answer decide_claims(std::string_view claims,
                                          std::string_view settings = "{}") {
  auto payload = base::to_base64(claims, base::base64::unpadded);
  std::replace(payload.begin(), payload.end(), '+', '-');
  std::replace(payload.begin(), payload.end(), '/', '_');
  const auto checked = backends::validate(for_logins, jwt_with(settings));
  const auto facts = client("atm-7", "ann");
  const auto who = facts.view();
  return backends::claims_policy{*checked}.decide({.payload = payload}, {who},
                                                  now_ms);
}

bool accepts(std::string_view claims, std::string_view settings = "{}") {
  return decide_claims(claims, settings).what
         == auth::authentication_answer::outcome::allow;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_definition_gets_defaults_and_loses_tuning_fields) {
  const auto checked = backends::validate(
    for_logins, jwt_with(R"({"precondition":"","resource_opts":{"a":1}})"));
  BOOST_REQUIRE(static_cast<bool>(checked));
  BOOST_TEST(backends::id_of(for_logins, *checked) == "jwt");
  BOOST_CHECK(checked->at("pool_size") == 8);
  BOOST_CHECK(checked->at("from") == "password");
  BOOST_CHECK(!checked->contains("resource_opts"));
  BOOST_CHECK(*backends::validate(for_logins, *checked) == *checked);
}

BOOST_AUTO_TEST_CASE(an_invalid_definition_names_its_setting) {
  const std::pair<std::string_view, std::string_view> cases[] = {
    {R"x({"precondition":"str_eq(a,b)"})x", "precondition: is not supported"},
    {R"({"mechanism":"password_based","backend":"mongodb"})",
     "mechanism, backend: 'password_based:mongodb' is not supported"},
    {R"({"mechanism":"gssapi","backend":"kerberos"})", "mechanism, backend:"},
    {R"({"secrte":"x"})", "'secrte' is not a setting"},
    {R"({"secret":""})", "secret: is needed"},
    {R"({"secret":"******"})", "secret: has ****** in place"},
    {R"({"secret":"-----BEGIN PUBLIC KEY-----"})", "secret: is a public key"},
    {R"({"secret":"?","secret_base64_encoded":true})",
     "secret: must be base64"},
    {R"({"public_key":"-----BEGIN PRIVATE KEY-----"})",
     "public_key: is a private key"},
    {R"({"algorithm":"public-key","public_key":"-----BEGIN x"})",
     "public_key: is not a public key"},
    {R"({"verify_claims":{"a":"${topic}"}})",
     "verify_claims: there is no placeholder 'topic'"},
    {R"({"verify_claims":["a"]})", "verify_claims: must be an object"},
    {R"({"pool_size":0})", "pool_size: must be"},
    {R"({"on_error":"allow"})", "on_error: must be one of"}};
  for (const auto& one : cases) {
    const auto message = error_with(one.first);
    BOOST_CHECK_MESSAGE(message.starts_with(one.second), message);
  }
}

BOOST_AUTO_TEST_CASE(secrets_are_masked_and_come_back_on_an_update) {
  const auto source = backends::purpose::authorization;
  const auto given = object_of(R"({"type":"http",
    "url":"http://127.0.0.1/acl?token=hush1&user=${username}",
    "headers":{"Authorization":"Bearer hush2","x-key":"${listener}"},
    "body":{"password":"${clientid}","app":{"keys":["hush3"]}}})");
  const auto shown = backends::without_secrets(source, given);
  const auto text = boost::json::serialize(shown);
  BOOST_TEST(text.find("hush") == std::string::npos);
  BOOST_TEST(text.find("${clientid}") != std::string::npos);
  BOOST_TEST(text.find("${listener}") != std::string::npos);
  BOOST_CHECK(backends::with_secrets_of(source, shown, given) == given);
  BOOST_CHECK(backends::without_secrets(for_logins, jwt_with("{}")).at("secret")
              == "******");
  const auto unknown = object_of(R"({"type":"mongodb","password":"hush"})");
  BOOST_CHECK(!backends::without_secrets(source, unknown).contains("password"));
}

BOOST_AUTO_TEST_CASE(values_stay_text_in_urls_json_and_forms) {
  const std::string name = R"(a"&b=/?#%\)";
  const std::string encoded = "a%22%26b%3D%2F%3F%23%25%5C";
  BOOST_TEST(rendered("http://h/u/${username}?x=1",
                      R"({"body":{"p":"${password}","n":2}})", name)[0]
             == "/u/" + encoded + "?x=1&p=pw&n=2");
  const auto body = rendered("http://h", R"({"method":"post","body":
    {"u":"${username}","in":{"l":["${client_attrs.none}",true,"${$}{x}"]}}})",
                             name)[2];
  const auto sent = object_of(body);
  BOOST_CHECK(sent.at("u").as_string() == name);
  BOOST_TEST(boost::json::serialize(sent.at("in"))
             == R"({"l":["",true,"${x}"]})");
  BOOST_TEST(rendered("http://h",
                      R"({"method":"post","body":{"u":"${username}"},
    "headers":{"Content-Type":"application/x-www-form-urlencoded"}})",
                      name)[2]
             == "u=" + encoded);
  const auto* as_key = R"({"body":{"${username}":"${password}"}})";
  BOOST_TEST(rendered("http://h", as_key, name)[0] == "/?" + encoded + "=pw");
  const auto* in_json = R"({"method":"post","body":{"${username}":1}})";
  BOOST_TEST(object_of(rendered("http://h", in_json, name)[2]).contains(name));
}

BOOST_AUTO_TEST_CASE(values_that_would_change_a_request_are_not_sent) {
  BOOST_CHECK_THROW(rendered("http://h/u/${username}/x", "{}", ".."),
                    std::invalid_argument);
  for (const auto* name : {"a\r\nx-admin: 1", "admin "})
    BOOST_CHECK_THROW(
      rendered("http://h", R"({"headers":{"x-user":"${username}"}})", name),
      std::invalid_argument);
  BOOST_CHECK_THROW(rendered("http://h",
                             R"({"method":"post","body":{"p":"${password}"}})",
                             "ann", "\xff"),
                    std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(only_a_readable_http_answer_decides) {
  const std::string allow = R"({"result":"allow"})";
  const std::string form = "application/x-www-form-urlencoded";
  BOOST_TEST(meaning_of(204, "") == "allow");
  BOOST_TEST(meaning_of(200, allow) == "allow");
  BOOST_TEST(meaning_of(200, "result=d%65ny\n", form) == "deny");
  BOOST_TEST(meaning_of(200, "{}") == "ignore");
  for (const long status : {400, 401, 403, 404})
    BOOST_TEST(meaning_of(status, allow) == "ignore");
  for (const long status : {201, 302, 408, 429, 500, 503})
    BOOST_TEST(meaning_of(status, allow) == "failure");
  for (std::size_t size = 0; size < allow.size(); ++size)
    BOOST_TEST(meaning_of(200, allow.substr(0, size)) == "failure");
  BOOST_TEST(meaning_of(200, R"({"result":true})") == "failure");
  BOOST_TEST(meaning_of(200, allow, "text/html") == "failure");
  BOOST_TEST(meaning_of(200, "<html>", form) == "failure");
  BOOST_TEST(meaning_of(200, "result=%6", form) == "failure");
}

BOOST_AUTO_TEST_CASE(an_empty_or_null_tenant_differs_from_none) {
  const auto who = [](const std::string& fields) {
    return reply_to(200, R"({"result":"allow",)" + fields + '}').who;
  };
  for (const auto* blank : {R"("client_attrs":{"tns":""})", R"("tns":null)",
                            R"("client_attrs":{"tns":null})"})
    BOOST_TEST(who(blank).has_blank_tenant);
  BOOST_TEST(!who(R"("client_attrs":{"floor":null})").has_blank_tenant);
  BOOST_TEST(who(R"("tns":"north","client_attrs":{"tns":null})").tenant
             == "north");
  const auto office = who(R"("client_attrs":{"tns":"@head-office"})");
  BOOST_TEST(office.tenant == "@head-office");
  BOOST_TEST(office.attributes.value_of("tns").empty());
}

BOOST_AUTO_TEST_CASE(an_allowed_login_brings_its_account) {
  const auto who = reply_to(200, R"({"result":"allow","is_superuser":"1",
    "expire_at":1800000060,"acl":[],"client_attrs":{"tns":"north","floor":3},
    "clientid_override":"east-1","zone_override":"default"})")
                     .who;
  BOOST_TEST(who.superuser);
  BOOST_TEST(who.expires_at_ms == now_ms + 60'000);
  BOOST_TEST(who.tenant == "north");
  BOOST_TEST(who.client_id == "east-1");
  BOOST_TEST(who.zone == "default");
  BOOST_TEST(who.attributes.value_of("floor") == "3");
  BOOST_CHECK(who.login_acl != nullptr);
  auto changed = who;
  backends::set_attribute(changed, "floor", "\xff");
  BOOST_TEST(changed.attributes.value_of("floor").empty());
  for (const auto* field :
       {R"("expire_at":1800000000)", R"("expire_at":1800000060000)",
        R"("expire_at":"1800000060")", R"("expire_at":1800000060.5)",
        R"("acl":[{}])", R"("acl":"#")", R"("client_attrs":[])",
        R"("clientid_override":["a"])", R"("clientid_override":true)"})
    BOOST_TEST(
      meaning_of(200, R"({"result":"allow",)" + std::string{field} + "}")
      == "deny");
}

BOOST_AUTO_TEST_CASE(is_superuser_is_true_for_true_and_numbers_from_one) {
  for (const auto* text : {"true", R"("true")", "1", "2.5", R"("10")"})
    BOOST_TEST(backends::means_true(boost::json::parse(text)), text);
  for (const auto* text :
       {"false", "0", "-1", "null", R"("")", R"("yes")", R"("inf")", "[1]"})
    BOOST_TEST(!backends::means_true(boost::json::parse(text)), text);
}

BOOST_AUTO_TEST_CASE(the_first_fitting_rule_decides) {
  const auto list = acl_of(R"([
    {"permission":"deny","action":"all","topic":"a/secret","id":1},
    {"permission":"allow","action":"pub","topics":["a/#","d/${clientid}"]},
    {"permission":"allow","action":"sub","topics":["a/#","$share/g/b"]},
    {"permission":"allow","action":"sub","topic":"eq e/+/${clientid}"}])");
  const auto who = client("atm-7");
  BOOST_CHECK(list.no_match() == auth::decision::ignore);
  BOOST_TEST(answer(list, who, publish("a/secret")) == "deny");
  BOOST_TEST(answer(list, who, publish("d/atm-7")) == "allow");
  BOOST_TEST(answer(list, who, subscribe("d/atm-7")) == "ignore");
  BOOST_TEST(answer(list, who, subscribe("a/+")) == "deny");
  BOOST_TEST(answer(list, who, subscribe("b")) == "ignore");
  BOOST_TEST(answer(list, who, subscribe("e/+/${clientid}")) == "allow");
  BOOST_TEST(answer(list, who, subscribe("e/+/atm-7")) == "ignore");
  const auto by_action = acl_of(R"({"pub":["p"],"sub":["eq #"],"all":["x"]})");
  BOOST_CHECK(by_action.no_match() == auth::decision::deny);
  BOOST_TEST(answer(by_action, who, publish("p")) == "allow");
  BOOST_TEST(answer(by_action, who, subscribe("p")) == "ignore");
  BOOST_TEST(answer(by_action, who, subscribe("#")) == "allow");
  BOOST_TEST(answer(by_action, who, subscribe("x")) == "allow");
}

BOOST_AUTO_TEST_CASE(further_fields_narrow_a_rule) {
  const auto fits = [](const std::string& fields, const auth::request& what) {
    const auto list = acl_of(
      R"([{"permission":"allow","action":"all","topic":"t",)" + fields + "}]");
    return answer(list, client("atm-7", "ann"), what) == "allow";
  };
  const auth::request retained{auth::action::publish, "t",
                               protocol::qos::at_least_once, true};
  for (const auto* fields :
       {R"("qos":1)", R"("qos":[0,1])", R"("qos":"0, 1")", R"("qos":null)",
        R"("retain":true)", R"("retain":"1")", R"("retain":"all")",
        R"("ipaddr":"10.0.0.0/8")", R"("listener":"tcp:default")",
        R"("clientid_re":"^atm-")", R"("username_re":"nn$")",
        R"("listener_re":"^tcp:")", R"("zone":"default")",
        R"("zone_re":"^def")", R"("other":null)",
        R"("id":7,"username":"$all","createdAt":"today")"})
    BOOST_TEST(fits(fields, retained), fields);
  for (const auto* fields :
       {R"("qos":0)", R"("qos":"0,2")", R"("retain":0)", R"("retain":false)",
        R"("ipaddr":"10.1.2.4")", R"("listener":"ssl:default")",
        R"("clientid_re":"^pos")", R"("username_re":"bob")",
        R"("listener_re":"^ssl:")", R"("zone":"inside")", R"("zone_re":"^in")",
        R"("enabled":false)", R"("QoS":0)", R"("":1)"})
    BOOST_TEST(!fits(fields, retained), fields);
  BOOST_TEST(fits(R"("retain":true)", subscribe("t")));
}

BOOST_AUTO_TEST_CASE(an_unknown_condition_never_grants_more) {
  const auto list = acl_of(R"([
    {"permission":"deny","action":"all","topic":"a","hours":"0-6"},
    {"permission":"deny","action":"all","topic":"b","hours":"x","qos":2},
    {"permission":"allow","action":"all","topic":"#"}])");
  BOOST_TEST(answer(list, client("atm-7"), publish("a")) == "deny");
  BOOST_TEST(answer(list, client("atm-7"), publish("b")) == "allow");
  const auto by_action = acl_of(R"({"pub":["p"],"listener_re":"^ssl:"})");
  BOOST_TEST(by_action.rules().empty());
  BOOST_CHECK(by_action.no_match() == auth::decision::deny);
}

BOOST_AUTO_TEST_CASE(a_malformed_row_affects_only_what_it_could_have_denied) {
  const auto rows = boost::json::parse(R"([
    {"permission":"allow","action":"all","topic":"cash/#"},
    {"permission":"allow","action":"all","topic":"news/#","ipaddr":""},
    {"permission":"allow","action":"pubsub","topic":"news/#"},
    {"permission":"allow","action":"all","topic":"news/# "},
    {"permission":"deny","action":"all","topic":"vault/#","qos":3},
    {"permission":"allow","action":"all","topics":["vault/#","log"]},
    {"permission":"Deny","action":"sub","topic":"a/#/b"}])");
  const auto read = backends::acl_from_rules(rows.as_array());
  BOOST_REQUIRE(static_cast<bool>(read));
  BOOST_TEST(read->flaw.starts_with("ACL rule 2: ipaddr must not be empty"));
  const auto who = client("atm-7");
  BOOST_TEST(answer(*read->rules, who, subscribe("cash/1")) == "allow");
  BOOST_TEST(answer(*read->rules, who, publish("news/1")) == "ignore");
  BOOST_TEST(answer(*read->rules, who, publish("vault/1")) == "failure");
  BOOST_TEST(answer(*read->rules, who, subscribe("log")) == "allow");
  BOOST_TEST(answer(*read->rules, who, subscribe("$SYS/x")) == "failure");
}

BOOST_AUTO_TEST_CASE(a_malformed_rule_of_a_login_is_an_error) {
  const auto good =
    object_of(R"({"permission":"deny","action":"all","topic":"t"})");
  const auto changes = boost::json::parse(R"x([["permission","maybe"],
    ["action",null],["topic",null],["topic","a/#/b"],["topic","eq "],
    ["topic","${x}"],["topic","$share/g/t"],["qos",3],["qos",[]],["retain",2],
    ["ipaddr","host"],["listener",[]],["clientid_re","("],
    ["listener_re",""]])x");
  for (const auto& change : changes.as_array()) {
    auto rule = good;
    rule[change.at(0).as_string()] = change.at(1);
    boost::json::array rows;
    rows.emplace_back(good);
    rows.emplace_back(rule);
    const auto read = backends::acl_from_login(boost::json::value(rows));
    BOOST_REQUIRE_MESSAGE(!read, boost::json::serialize(change));
    BOOST_TEST(read.error().message.starts_with("ACL rule 2: "));
  }
  const boost::json::array many(backends::acl_topics_max + 1,
                                boost::json::value(good));
  BOOST_CHECK(!backends::acl_from_rules(many));
}

BOOST_AUTO_TEST_CASE(a_token_is_valid_from_a_minute_before_nbf_until_exp) {
  BOOST_TEST(accepts("{}"));
  BOOST_TEST(accepts(R"({"nbf":1800000060,"exp":"1800000001","iat":9e99})"));
  BOOST_TEST(decide_claims(R"({"exp":1800000001.5})").who.expires_at_ms
             == now_ms + 1'500);
  BOOST_TEST(decide_claims(R"({"nbf":1800000000000,"exp":1800000002000})")
               .who.expires_at_ms
             == now_ms + 2'000);
  for (const auto* claims :
       {R"({"exp":1800000000})", R"({"exp":0})", R"({"exp":"nan"})",
        R"({"exp":true})", R"({"nbf":"1800000061"})",
        R"({"exp":1799999999000})", R"({"exp":1800000002000000})",
        R"({"exp":1e300})", R"({"nbf":[]})", "[]", "{", R"({"acl":[1]})"})
    BOOST_TEST(!accepts(claims), claims);
}

BOOST_AUTO_TEST_CASE(a_jwt_definition_without_an_audience_gets_a_warning) {
  const auto warns = [](std::string_view more) {
    return !backends::warning_about(for_logins, jwt_with(more)).empty();
  };
  BOOST_TEST(warns("{}"));
  BOOST_TEST(warns(R"({"verify_claims":{"sub":"${username}"}})"));
  BOOST_TEST(!warns(R"({"verify_claims":{"aud":"mq"}})"));
  BOOST_TEST(!warns(R"({"verify_claims":[{"name":"aud","value":"mq"}]})"));
  BOOST_TEST(!warns(R"({"enable":false})"));
}

BOOST_AUTO_TEST_CASE(claims_must_equal_verify_claims) {
  const auto* as_map = R"({"verify_claims":{"sub":"${username}","aud":"mq"}})";
  BOOST_TEST(accepts(R"({"sub":"ann","aud":"mq"})", as_map));
  BOOST_TEST(accepts(R"({"sub":"ann","aud":["web","mq"]})", as_map));
  BOOST_TEST(!accepts(R"({"sub":["ann"],"aud":"mq"})", as_map));
  BOOST_TEST(!accepts(R"({"sub":"ann","aud":["web"]})", as_map));
  BOOST_TEST(!accepts(R"({"aud":"mq"})", as_map));
  const auto* as_list =
    R"({"verify_claims":[{"name":"id","value":"d-${clientid}"}]})";
  BOOST_TEST(accepts(R"({"id":"d-atm-7"})", as_list));
  BOOST_TEST(!accepts(R"({"id":"d-atm-8"})", as_list));
  BOOST_TEST(!accepts(R"({"rights":7})", R"({"acl_claim_name":"rights"})"));
}

BOOST_AUTO_TEST_SUITE_END()
