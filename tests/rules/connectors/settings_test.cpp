#include "net/drivers/endpoint.hpp"
#include "net/drivers/tls.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/connector_types.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/test/unit_test.hpp>

#include <sys/mman.h>

BOOST_AUTO_TEST_SUITE(settings_test)

using namespace troupe::rules::connectors;
using namespace std::chrono_literals;
namespace json = boost::json;

namespace {

using kind = setting::kind;

constexpr auto declared =
  joined(std::to_array<setting>({
           {.name = "url", .required = true, .is_url = true},
           {"login.password", kind::secret},
           {.name = "size",
            .type = kind::integer,
            .otherwise = "8",
            .least = 1,
            .most = 9},
           {"wait", kind::duration},
           {"qos", kind::text_template},
           {"headers", kind::map},
           {"words", kind::texts},
         }),
         ignored("pool_type"), tls_settings);

json::object with(const std::string& members) {
  return json::parse(R"({"url":"u",)" + members + "}").as_object();
}

std::string refusal_of(const std::string& members) {
  return attempt(
           [&] { tls_options_of(checked(with(members), declared, "p.")); })
    .reason;
}

} // namespace

BOOST_AUTO_TEST_CASE(defaults_are_added_and_what_is_ignored_is_left_out) {
  const auto made = checked(
    with(R"("pool_type":{"a":1},"wait":"1m30s","qos":1,"words":["a",1.5])"),
    declared);
  BOOST_TEST(integer_of(made, "size") == 8);
  BOOST_TEST(text_of(made, "ssl.verify") == "verify_peer");
  BOOST_TEST(duration_of(made, "wait").count() == 90'000);
  BOOST_TEST(text_of(made, "qos") == "1");
  BOOST_TEST(texts_of(made, "words").at(1) == "1.5");
  BOOST_TEST(!made.contains("pool_type"));
  BOOST_TEST(checked(made, declared) == made);
}

BOOST_AUTO_TEST_CASE(a_refusal_names_the_setting_and_never_its_value) {
  const std::pair<const char*, const char*> cases[] = {
    {R"("url":null)", "p.url: is missing"},
    {R"("url":"")", "p.url: must not be empty"},
    {R"("url":"s3cret\u0000")", "p.url: must not contain"},
    {R"("sise":1)", "'p.sise' is not a setting; the settings are url, "},
    {R"("login":{"pasword":"s3cret"})", "'p.login.pasword' is not a setting"},
    {R"("login.password":"s3cret")", "'p.login.password': write"},
    {R"("login":"s3cret")", "p.login: must be an object"},
    {R"("size":10)", "p.size: must be a whole number from 1 to 9"},
    {R"("size":1e300)", "p.size: must be a whole"},
    {R"("wait":"5 s")", "p.wait: must be a duration"},
    {R"("wait":"4294967295d")", "p.wait: must be from"},
    {R"("wait":-1)", "p.wait: must be from"},
    {R"("headers":{"a":[]})", "p.headers: must be text"},
    {R"("ssl":{"enable":"yes"})", "p.ssl.enable: must be true or false"},
    {R"("ssl":{"verify":"no"})", "p.ssl.verify: must be one of"},
    {R"("ssl":{"keyfile":"-----BEGIN s3cret"})", "ssl.keyfile: must be the"},
    {R"("ssl":{"enable":true,"certfile":"c"})", "ssl.certfile, ssl.keyfile"},
    {R"("ssl":{"enable":true,"cacertfile":"missing.pem"})", "ssl: "},
  };
  for (const auto& [members, beginning] : cases) {
    const auto reason = refusal_of(members);
    BOOST_TEST(reason.starts_with(beginning), members << ": " << reason);
    BOOST_TEST(reason.find("s3cret") == std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(hidden_secrets_come_back_unless_they_were_changed) {
  const auto before = with(R"("url":"/a?b=c&access_token=s3cret&d",
    "login":{"password":"s3cret"},
    "headers":{"Authorization":"s3cret","X-Api-Key":"s3cret","Accept":"*"})");
  auto shown = before;
  hide_secrets(shown, declared);
  BOOST_TEST(json::serialize(shown).find("s3cret") == std::string::npos);
  BOOST_TEST(text_of(shown, "url") == "/a?b=c&access_token=******&d");
  BOOST_TEST(text_of(shown, "headers.Accept") == "*");
  keep_secrets(shown, before, declared);
  BOOST_TEST(shown == before);

  auto changed =
    with(R"("url":"/b?access_token=******","login":{"password":"new"})");
  keep_secrets(changed, before, declared);
  BOOST_TEST(text_of(changed, "url") == "/b?access_token=s3cret");
  BOOST_TEST(text_of(changed, "login.password") == "new");
}

BOOST_AUTO_TEST_CASE(a_secret_is_read_from_its_file) {
  const int file = ::memfd_create("secret", 0);
  BOOST_REQUIRE(::write(file, "s3cret\n", 7) == 7);
  const auto given =
    with(R"("p":"file:///proc/self/fd/)" + std::to_string(file) + '"');
  BOOST_TEST(secret_of(given, "p") == "s3cret");
  BOOST_REQUIRE(::pwrite(file, "\xEF\xBB\xBFs3cret\r\n", 11, 0) == 11);
  BOOST_TEST(secret_of(given, "p") == "s3cret");
  ::close(file);
  BOOST_CHECK_THROW(secret_of(given, "p"), bad_setting);
}

BOOST_AUTO_TEST_CASE(a_reason_is_printable_and_has_no_secret) {
  const std::string secrets[] = {"*", "s3cret", ""};
  const auto result =
    attempt([] { throw rejected("\xff s3cret *\n"); }, secrets);
  BOOST_TEST((result.what == outcome::kind::rejected));
  BOOST_TEST(result.reason == "\\xff ****** ******");
}

BOOST_AUTO_TEST_CASE(a_short_secret_is_not_masked_inside_a_word) {
  const std::string secrets[] = {"a", "s3cret"};
  const auto result =
    attempt([] { throw rejected("bad database: 'a', xs3cretx"); }, secrets);
  BOOST_TEST(result.reason == "bad database: '******', x******x");
}

BOOST_AUTO_TEST_CASE(an_endpoint_is_a_host_with_or_without_a_port) {
  BOOST_TEST(parse_endpoint("localhost", 7, "s").text() == "localhost:7");
  BOOST_TEST(parse_endpoint("[::1]", 7, "s").host == "::1");
  BOOST_TEST(parse_endpoint("[::1]:80", 7, "s").text() == "[::1]:80");
  for (const auto* bad : {"", ":1", "a:", "a:0", "a:65536", "a:1x", "::1",
                          "[a]", "[", "a b", "u:p@a", "/a"})
    BOOST_CHECK_THROW(parse_endpoint(bad, 7, "s"), bad_setting);
}

BOOST_AUTO_TEST_CASE(waiting_ends_at_the_deadline_and_at_a_stop) {
  BOOST_TEST(wait_for(-1, 0, {1ms, {}}) == 0);
  std::stop_source source;
  const patience limit{1h, source.get_token()};
  BOOST_TEST(!limit.over());
  source.request_stop();
  BOOST_TEST(wait_for(-1, 0, limit) == 0);
}

BOOST_AUTO_TEST_CASE(only_a_stored_record_has_an_id) {
  BOOST_TEST(record_id("ab", {1, 2, 3, 4}) == "ab-1-3-2-4");
  BOOST_TEST(record_id("ab", {1, 2, 0, 4}).empty());
}

BOOST_AUTO_TEST_CASE(each_type_needs_an_address_and_has_valid_defaults) {
  for (const auto& type : connector_types()) {
    BOOST_CHECK_THROW(type.make(checked({}, type.connector_settings)),
                      bad_setting);
    for (const auto list : {type.connector_settings, type.action_parameters,
                            type.source_parameters})
      for (const auto& one : list)
        if (!one.otherwise.empty())
          BOOST_TEST(find_setting(checked({}, {&one, 1}), one.name));
  }
  BOOST_CHECK_THROW(connector_type_of("ftp"), bad_setting);
}

BOOST_AUTO_TEST_SUITE_END()
