// The logic of the drivers that needs no server, and mountpoints from logins.

#include "auth/backends/login_fields.hpp"
#include "auth/placeholders.hpp"
#include "net/drivers/ldap_text.hpp"
#include "net/drivers/login_gate.hpp"
#include "net/drivers/redis_slots.hpp"
#include "net/drivers/token_policy.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <thread>

BOOST_AUTO_TEST_SUITE(drivers_test)

using namespace troupe;
using namespace std::chrono_literals;
namespace drivers = net::drivers;

namespace {

/// The mountpoint of the client `east`, or `refused`.
/// @param home  the attribute from the back end; null if it gives none.
std::string mountpoint_of(std::string_view pattern, const char* home,
                          std::string_view chosen_by_client = "") {
  auth::account account;
  if (home != nullptr)
    auth::backends::set_attribute(account, "home", home);
  auth::client_attributes attributes;
  attributes.set("home", chosen_by_client);
  attributes.merge(account.attributes);
  auth::identity who;
  who.client_id = "east";
  who.zone = "outside";
  who.attributes = &attributes;
  return auth::filled(pattern, who, account.path_attributes)
    .value_or("refused");
}

} // namespace

BOOST_AUTO_TEST_CASE(a_back_end_may_give_a_mountpoint_of_any_depth) {
  BOOST_TEST(mountpoint_of("${client_attrs.home}", "bank/east/")
             == "bank/east/");
  BOOST_TEST(mountpoint_of("${client_attrs.home}", "").empty());
  BOOST_TEST(mountpoint_of("${zone}/${client_attrs.home}/", "a/b")
             == "outside/a/b/");
  BOOST_TEST(mountpoint_of("${client_attrs.home}/${clientid}/", "bank")
             == "bank/east/");
}

BOOST_AUTO_TEST_CASE(no_mountpoint_reaches_into_that_of_another_client) {
  constexpr auto home = "${client_attrs.home}";
  const std::string too_long(2'000, 'x');
  for (const char* value :
       {"bank/east", "bank/+/", "#/", "$SYS/", "\xff/", too_long.c_str()})
    BOOST_TEST(mountpoint_of(home, value) == "refused");
  for (const auto* chosen : {"", "bank/east/"})
    BOOST_TEST(mountpoint_of(home, nullptr, chosen) == "refused");
  for (const auto* value : {"", "bank/"})
    BOOST_TEST(mountpoint_of("${client_attrs.home}${clientid}/", value)
               == "refused");
  BOOST_TEST(mountpoint_of("bank${client_attrs.home}", "") == "refused");
}

BOOST_AUTO_TEST_CASE(all_spellings_of_a_dn_are_equal) {
  const auto normal = drivers::normal_dn(R"(cn=Ops\, North,dc=bank)");
  for (const auto* same :
       {R"(CN=ops\2C north, DC = Bank)", R"(cn="Ops, North" ,dc=bank)",
        R"(cn=\4fps\2c\20North,dc=bank)"})
    BOOST_TEST(drivers::normal_dn(same) == normal);
  for (const auto* other :
       {"cn=Ops, North,dc=bank", R"(cn=Ops\,North,dc=bank)",
        R"(cn=Ops\, North\,dc=bank)", R"(cn=Ops\, North\ ,dc=bank)", "\\", ""})
    BOOST_TEST(drivers::normal_dn(other) != normal);
  BOOST_TEST(drivers::normal_dn("cn=a+ou=b")
             == drivers::normal_dn("ou=b+cn=a"));
  BOOST_TEST(drivers::normal_dn("cn=a+ou=b")
             != drivers::normal_dn("cn=a,ou=b"));
  BOOST_TEST(drivers::normal_dn("cn=\xe5\x8c\x97")
             == drivers::normal_dn(R"(cn=\E5\8C\97)"));
  BOOST_TEST(drivers::normal_dn(" * ") == "*");
}

BOOST_AUTO_TEST_CASE(refused_credentials_are_sent_again_ever_more_rarely) {
  drivers::login_backoff backoff{1min};
  drivers::login_backoff::clock::time_point now{1h};
  for (const auto wait : {1min, 6min, 35min, 35min}) {
    backoff.refused(now);
    backoff.refused(now + 1s);
    BOOST_TEST(backoff.is_waiting(now + wait - 1s));
    now += wait;
    BOOST_TEST(!backoff.is_waiting(now));
  }
  backoff.accepted();
  backoff.refused(now);
  BOOST_TEST(backoff.wait().count() == 1);
}

BOOST_AUTO_TEST_CASE(the_pools_of_one_account_cause_one_refusal) {
  std::atomic<int> sent = 0;
  const auto log_in = [&sent](const drivers::login_gate& gate) {
    return drivers::attempt([&] {
      gate.pass({10min, {}}, [&] {
        ++sent;
        std::this_thread::yield();
        throw drivers::refused_login{"wrong password"};
      });
    });
  };
  const drivers::login_gate logins{"ldap", "host", "user", "old", 35min};
  const drivers::login_gate rules{"ldap", "host", "user", "old", 35min};
  std::vector<std::jthread> workers(8);
  for (std::size_t i = 0; i < workers.size(); ++i)
    workers[i] = std::jthread{[&, i] { log_in(i % 2 == 0 ? logins : rules); }};
  workers.clear();
  BOOST_TEST(log_in(rules).reason.starts_with("wrong password; "));
  BOOST_TEST(sent.load() == 1);
  log_in({"ldap", "host", "user", "new"});
  log_in(logins);
  BOOST_TEST(sent.load() == 2);
  const drivers::login_gate reloaded{"ldap", "host", "user", "old"};
  log_in(logins);
  log_in(reloaded);
  BOOST_TEST(sent.load() == 3);
}

// The numbers are those of Redis's CLUSTER KEYSLOT.
BOOST_AUTO_TEST_CASE(keys_have_the_slots_of_redis_cluster) {
  BOOST_TEST(drivers::redis_slot_of("123456789") == 0x31C3);
  BOOST_TEST(drivers::redis_slot_of("foo") == 12'182);
  BOOST_TEST(drivers::redis_slot_of("a}{foo}{bar}") == 12'182);
  BOOST_TEST(drivers::redis_slot_of("{}{foo}") != 12'182);
  BOOST_TEST(drivers::redis_slot_of("") == 0);
}

BOOST_AUTO_TEST_CASE(only_a_whole_redirection_is_followed) {
  const auto target = [](std::string_view error) {
    const auto found = drivers::redis_redirection_in(error, {"node", 1});
    return found ? found->to.text() : std::string{};
  };
  BOOST_TEST(target("MOVED 7 ::1:6380") == "[::1]:6380");
  BOOST_TEST(target("ASK 7 :6380") == "node:6380");
  for (const auto* other :
       {"MOVED", "MOVED 16384 a:1", "MOVED 1 a", "ERR 1 a:1", "ASK 1 a:70000"})
    BOOST_TEST(target(other).empty());
}

BOOST_AUTO_TEST_CASE(a_token_serves_until_it_expires_if_its_renewal_fails) {
  const auto start = std::chrono::steady_clock::now();
  drivers::token_policy policy;
  BOOST_TEST(policy.should_fetch(start));
  policy.fetched("one", start, 400s);
  BOOST_TEST(!policy.should_fetch(start + 299s));
  auto now = start + 300s;
  for (const auto pause : {1s, 2s, 4s, 8s, 10s, 10s}) {
    BOOST_TEST(policy.should_fetch(now));
    policy.fetch_failed(now);
    now += pause;
    BOOST_TEST(!policy.should_fetch(now - 1ms));
  }
  BOOST_TEST(policy.token(start + 399s) == "one");
  BOOST_TEST(policy.token(start + 400s).empty());
}

BOOST_AUTO_TEST_CASE(only_the_refusal_of_the_present_token_causes_a_fetch) {
  const auto now = std::chrono::steady_clock::now();
  drivers::token_policy policy;
  policy.fetched("two", now, 400s);
  policy.refused("one");
  BOOST_TEST(!policy.should_fetch(now));
  policy.refused("two");
  BOOST_TEST(policy.should_fetch(now));
  policy.fetch_failed(now);
  BOOST_TEST(policy.token(now).empty());
}

BOOST_AUTO_TEST_CASE(replacements_that_do_not_help_become_rare) {
  auto now = std::chrono::steady_clock::now();
  drivers::token_policy policy;
  policy.fetched("token", now, 400s);
  policy.refused("token");
  for (const auto pause : {1s, 2s, 4s}) {
    BOOST_TEST(policy.should_fetch(now));
    policy.fetched("token", now, 400s);
    policy.replacement_refused(now);
    policy.replacement_refused(now); // of another worker
    policy.refused("token");
    now += pause;
    BOOST_TEST(!policy.should_fetch(now - 1ms));
    BOOST_TEST(policy.token(now) == "token");
  }
}

BOOST_AUTO_TEST_SUITE_END()
