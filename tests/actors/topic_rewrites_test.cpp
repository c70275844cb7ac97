#include "actors/clients/access/stored_rewrites.hpp"
#include "actors/clients/access/topic_rewrites.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(topic_rewrites_test)

using troupe::actors::topic_rewrites;

namespace {

struct rewriting {
  /// @returns the error, or empty text.
  std::string add(const std::string& action, const std::string& source,
                  const std::string& re, const std::string& destination) {
    const auto added = rules.add({{"action", action},
                                  {"source_topic", source},
                                  {"re", re},
                                  {"dest_topic", destination}});
    return added ? std::string{} : "error: " + added.error().message;
  }
  std::string published(std::string_view topic) const {
    const auto made = rules.of_publication(topic, client);
    return !made ? "refused" : (made->is_unmounted ? "!" : "") + made->topic;
  }
  std::string subscribed(std::string_view filter) const {
    const auto made = rules.of_subscription(filter, client);
    return made ? *made : "refused";
  }
  std::string origins(std::string_view filter) const {
    const auto found = rules.guess_sent(filter, client);
    if (!found || found->texts.empty())
      return found ? "?" : "";
    BOOST_TEST(found->texts.back() == filter);
    std::string text;
    for (std::size_t i = 0; i + 1 < found->texts.size(); ++i)
      text += found->texts[i] + ' ';
    return text;
  }

  topic_rewrites rules;
  topic_rewrites::client client;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(the_first_matching_filter_decides, rewriting) {
  BOOST_TEST(add("publish", "x/y/+", R"(^x/y/(\d+)$)", "z/$1") == "");
  BOOST_TEST(add("all", "x/#", "^x/(.+)$", "w/$10") == "");
  BOOST_TEST(published("x/y/2") == "z/2");
  BOOST_TEST(published("x/y/a") == "");
  BOOST_TEST(published("x/a") == "w/a0");
  BOOST_TEST(published("y") == "");
  BOOST_TEST(subscribed("x/y/2") == "w/y/20");
  BOOST_TEST(subscribed("$share/g/x/a") == "$share/g/w/a0");
  BOOST_TEST(subscribed("$queue/x/a") == "$queue/w/a0");
  BOOST_TEST(subscribed("x/#") == "refused");
}

BOOST_FIXTURE_TEST_CASE(a_name_never_adds_levels_or_wildcards, rewriting) {
  add("all", "a/#", "^a/(.+)$", "${clientid}/$1");
  add("all", "b/#", "^b/(.+)$", "u/${username}/$1");
  for (const auto* name : {"", "x/y", "+", "#", "x+", "$SYS", "$1"}) {
    client.who.client_id = name;
    BOOST_TEST(published("a/t") == "refused", name);
    BOOST_TEST(subscribed("a/t") == "refused", name);
  }
  BOOST_TEST(published("b/t") == "refused");
  client.who.client_id = "c";
  client.who.user_name = "$1${clientid}";
  BOOST_TEST(published("a/${username}") == "c/${username}");
  BOOST_TEST(subscribed("b/#") == "u/$1${clientid}/#");
}

BOOST_FIXTURE_TEST_CASE(a_client_cannot_steer_to_reserved_topics, rewriting) {
  add("all", "a/#", "^a/(.*)$", "$1");
  add("publish", "late/#", "^late/([^/]+)/(.+)$", "$delayed/$1/$2");
  add("subscribe", "sys/#", "^sys/(.+)$", "$SYS/$1");
  add("publish", "cut/#", "^cut/(.)", "$1");
  for (const std::string to : {"", "$SYS/x", "$aws/things/d/x", "$reply/x",
                               "$share/g/x", "$delayed/1/x", "$dead/x"}) {
    BOOST_TEST(published("a/" + to) == "refused", to);
    BOOST_TEST(subscribed("a/" + to) == "refused", to);
    BOOST_TEST(published("late/1/" + to) == (to.empty() ? "" : "refused"), to);
  }
  BOOST_TEST(subscribed("sys/#") == "$SYS/#");
  BOOST_TEST(published("late/5/t") == "$delayed/5/t");
  BOOST_TEST(published("late/soon/t") == "refused");
  BOOST_TEST(published("$delayed/5/a/t") == "$delayed/5/t");
  BOOST_TEST(published("$delayed/5/late/5/t") == "refused");
  BOOST_TEST(published("cut/\xE4\xB8\xAD") == "refused");
}

BOOST_FIXTURE_TEST_CASE(only_a_publication_shows_its_mountpoint, rewriting) {
  add("all", "m/#", "^m/to/(.+)$", "$1");
  client.tenant = "bank";
  client.who.mountpoint = "bank/m/";
  BOOST_TEST(published("to/m/t") == "t");
  BOOST_TEST(published("to/t") == "!bank/t");
  BOOST_TEST(published("$delayed/5/to/t") == "!$delayed/5/bank/t");
  BOOST_TEST(published("to/m/$reply/x") == "!bank/m/$reply/x");
  BOOST_TEST(subscribed("to/t") == "");
  BOOST_TEST(subscribed("m/to/t") == "t");
}

BOOST_FIXTURE_TEST_CASE(a_stored_filter_leads_back_to_the_old_one, rewriting) {
  client.who.client_id = "c";
  BOOST_TEST(add("all", "a/+/b/#", "^a/(.+)/b/(.+)$", "n/$1/$2") == "");
  BOOST_TEST(add("all", "v1.0/#", R"(^v1\.0\/(.*)$)", "${clientid}/$1") == "");
  BOOST_TEST(add("all", "cmd", ".", "c/all") == "");
  BOOST_TEST(add("all", "y/#", "^y/(.+)/z/(.+)$", "y/$2") == "");
  BOOST_TEST(origins("n/d/x/#") == "a/d/b/x/# ");
  BOOST_TEST(origins("c/all") == "v1.0/all cmd ");
  BOOST_TEST(origins("other/all") == "");
  BOOST_TEST(origins("y/t") == "?");
  add("subscribe", "u/#", "u/(.+)", "u/${username}/$1");
  client.who.user_name = "+";
  BOOST_TEST(origins("u/+/t") == "");
  add("subscribe", "s/#", "(.*)(.*)(.*)(.*)x", "$1$2$3$4");
  BOOST_TEST(origins("$SYS/#") == "");
  BOOST_TEST(origins(std::string(60'000, 'x')) == "?"); // in bounded time
}

BOOST_FIXTURE_TEST_CASE(only_a_known_sent_filter_is_moved, rewriting) {
  add("all", "a/#", "^a/(.+)$", "a/v2/$1");
  client.who.mountpoint = "m/";
  const auto moved = [&](const std::string& filter, bool knows_sent,
                         const std::string& sent, bool has_rules = true) {
    troupe::shard::subscription_record stored{{}, filter, {}};
    stored.knows_sent = knows_sent;
    if (!sent.empty())
      stored.sent = std::make_shared<const troupe::protocol::sent_filters>(
        troupe::protocol::sent_filters{{sent}});
    const auto all =
      troupe::actors::stored_rewrites{has_rules ? &rules : nullptr, client}
        .moved({stored});
    return all.empty() ? "" : all.front().filter;
  };
  BOOST_TEST(moved("m/a/t", true, "") == "m/a/v2/t");
  BOOST_TEST(moved("m/a/t", false, "") == "m/a/v2/t");
  BOOST_TEST(moved("m/a/v2/t", true, "a/t") == "");
  BOOST_TEST(moved("m/a/v2/t", false, "") == ""); // The rule may have made it.
  BOOST_TEST(moved("m/a/v2/t", true, "") == "m/a/v2/v2/t");
  BOOST_TEST(moved("m/a/v2/t", true, "a/t", false) == "m/a/t");
  BOOST_TEST(moved("m/a/v2/t", false, "", false) == "");
}

BOOST_FIXTURE_TEST_CASE(a_bad_rule_is_refused_with_its_reason, rewriting) {
  const auto has = [](const std::string& text, const char* part) {
    return text.starts_with("error") && text.find(part) != text.npos;
  };
  BOOST_TEST(has(add("pub", "a", "a", "b"), "action"));
  BOOST_TEST(has(add("all", "a#", "a", "b"), "source_topic"));
  BOOST_TEST(has(add("all", "a", "a", "b/#"), "wildcards"));
  BOOST_TEST(has(add("all", "a", "a", "b/$1"), "no such group"));
  BOOST_TEST(has(add("all", "a", "a", "${nobody}"), "placeholder"));
  BOOST_TEST(has(add("all", "a", "a", "${clientid"), "placeholder"));
  BOOST_TEST(has(add("all", "a", "a(?=b)", "b"), "(?="));
  BOOST_TEST(has(add("all", "$SYS/#", "a", "b"), "reserved"));
  BOOST_TEST(has(add("subscribe", "a", "a", "$share/g/b"), "reserved"));
  BOOST_TEST(!rules.add({{"action", "all"}}));
  BOOST_TEST(published("a") == "");
  for (std::size_t i = 0; i < topic_rewrites::rules_max; ++i)
    BOOST_TEST(add("all", "a", "a", "b") == "");
  BOOST_TEST(has(add("all", "a", "a", "b"), "at most"));
}

BOOST_AUTO_TEST_SUITE_END()
