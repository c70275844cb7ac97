// ACL rules that change by name, and the conditions that imports need.

#include "auth/subject_acl.hpp"
#include "tests/auth/acl_support.hpp"

#include <random>

BOOST_AUTO_TEST_SUITE(subject_acl_test)

using namespace troupe;
using namespace troupe::test;
using auth::rule_subject;

namespace {

auth::acl_rule rule_about(std::string_view filter, bool allow) {
  auth::acl_rule rule;
  rule.allow = allow;
  rule.topics = {
    std::get<auth::rule_filter>(auth::rule_filter::parse(filter, false))};
  return rule;
}

} // namespace

BOOST_AUTO_TEST_CASE(changed_rules_decide_like_one_list_of_all_rules) {
  constexpr unsigned names = 3'000; // enough for partitions with several
  std::mt19937 random{7};
  const auto topic = [&] { return "t" + std::to_string(random() % 3); };
  auth::subject_acl table;
  struct {
    std::map<std::string, std::vector<auth::acl_rule>> clients, users;
  } all;
  for (int round = 0; round != 6; ++round) {
    auto changed = table;
    for (unsigned i = 0; i != names; ++i) {
      const bool of_user = random() % 2 == 0;
      const auto name = std::to_string(random() % names);
      std::vector<auth::acl_rule> own;
      for (auto count = random() % 3; count != 0; --count) {
        auto& rule = own.emplace_back(rule_about(topic(), random() % 2 == 0));
        (of_user ? rule.users : rule.clients) = {name};
      }
      changed.set(of_user ? rule_subject::user : rule_subject::client, name,
                  own);
      (of_user ? all.users : all.clients)[name] = own;
    }
    const auto everybody = rule_about(topic(), round % 2 == 0);
    changed.set(rule_subject::all, "", {everybody});
    table = changed;

    std::vector<auth::acl_rule> list;
    for (const auto* const by_name : {&all.clients, &all.users})
      for (const auto& entry : *by_name)
        list.insert(list.end(), entry.second.begin(), entry.second.end());
    list.push_back(everybody);
    const auth::acl expected{std::move(list), auth::decision::ignore};
    for (unsigned i = 0; i != names; ++i) {
      const auto who =
        client(std::to_string(i), std::to_string(random() % names));
      const auto name = topic();
      BOOST_REQUIRE(to_text(table.authorize(who.view(), publish(name), {}).what)
                    == answer(expected, who, publish(name)));
    }
  }
}

BOOST_AUTO_TEST_CASE(packed_rules_decide_like_an_acl_of_the_same_rules) {
  std::mt19937 random{11};
  const auto any_of = [&](std::initializer_list<const char*> texts) {
    return std::string{texts.begin()[random() % texts.size()]};
  };
  const auto path_of = [&](std::initializer_list<const char*> levels) {
    auto path = any_of(levels);
    while (!path.ends_with('#') && (path.empty() || random() % 2 == 0))
      path += '/' + any_of(levels);
    return path;
  };
  std::size_t decided = 0;
  for (int round = 0; round != 4'000; ++round) {
    boost::json::array written;
    for (auto count = round % 50 == 0 ? 30 : 1 + random() % 3; count != 0;
         --count)
      written.push_back(
        {{"topic", any_of({"", "", "", "eq "})
                     + path_of({"a", "b", "", "+", "#", "$x", "${clientid}",
                                "a${username}", "$${clientid}",
                                "${clientid}${username}"})},
         {"permission", any_of({"allow", "deny"})},
         {"action", any_of({"all", "all", "publish", "subscribe"})},
         {"qos", any_of({"0,1,2", "0,1,2", "0", "1"})},
         {"retain", any_of({"all", "all", "true", "false"})}});
    auto read = auth::rules_of_json(written, rule_subject::all, "");
    BOOST_REQUIRE(read.problem.empty());
    auth::subject_acl packed;
    packed.set(rule_subject::all, "", read.rules);
    const auth::acl expected{std::move(read.rules), auth::decision::ignore};
    for (int i = 0; i != 40; ++i) {
      const auto who =
        client(any_of({"a", "x", "$x", "a/b", "+"}), any_of({"b", "", "$x"}));
      const auto topic = path_of({"a", "b", "ab", "", "$x", "+", "#"});
      auto what = topic.find_first_of("+#") == topic.npos && i % 2 == 0
                    ? publish(topic)
                    : subscribe(topic);
      what.retain = what.what == auth::action::publish && i % 4 == 0;
      const auto found = expected.decide(who.view(), what);
      decided += found.rule != nullptr ? 1 : 0;
      BOOST_REQUIRE_MESSAGE(
        packed.authorize(who.view(), what, {}).what == found.what
          && packed.rule_of(who.view(), what)
               == (found.rule != nullptr ? found.rule->where : ""),
        topic << " of " << who.view().client_id << " with " << written);
    }
  }
  BOOST_TEST(decided > 10'000U);
}

BOOST_AUTO_TEST_CASE(a_change_leaves_the_earlier_rules_as_they_were) {
  auto rule = rule_about("a", false);
  rule.users = {"ann"};
  auth::subject_acl before;
  before.set(rule_subject::user, "ann", {rule});
  auto after = before;
  after.set(rule_subject::user, "ann", {});
  BOOST_TEST(after.empty());
  const auto ann = client("c", "ann");
  BOOST_TEST(to_text(before.authorize(ann.view(), publish("a"), {}).what)
             == "deny");
}

BOOST_AUTO_TEST_CASE(all_topics_includes_dollar_topics_and_keeps_the_order) {
  const auto acl = rules(R"(rule = [
    {permission = "deny", topics = "$SYS/secret"},
    {permission = "allow", user_regex = "^(ann|bob)$", all_topics = true},
    {permission = "deny", client_regex = "\\d", all_topics = true},
    {permission = "allow", topics = "$x/#"}])");
  BOOST_TEST(answer(acl, client("1", "ann"), publish("$x/a")) == "allow");
  BOOST_TEST(answer(acl, client("1", "bob"), subscribe("#")) == "allow");
  BOOST_TEST(answer(acl, client("1", "bob"), subscribe("$SYS/#")) == "deny");
  BOOST_TEST(answer(acl, client("c1", "anna"), publish("$x/a")) == "deny");
  BOOST_TEST(answer(acl, client("c"), publish("$x/a")) == "allow");
  BOOST_TEST(answer(acl, client("c"), publish("a")) == "ignore");
}

BOOST_AUTO_TEST_CASE(dollar_topics_lets_a_leading_wildcard_deny_them) {
  const auto acl = rules(R"(rule = [
    {permission = "allow", topics = "$x/open"},
    {permission = "deny", topics = ["+/open", "+", "/b"], dollar_topics = true},
    {permission = "deny", topics = "+/c"}])");
  BOOST_TEST(answer(acl, client("c"), publish("$x/open")) == "allow");
  for (const auto* const topic : {"$y/open", "$y", "y/open", "/b"})
    BOOST_TEST(answer(acl, client("c"), publish(topic)) == "deny", topic);
  BOOST_TEST(answer(acl, client("c"), subscribe("$y/#")) == "deny");
  for (const auto* const topic : {"$y/b", "$y/c"})
    BOOST_TEST(answer(acl, client("c"), publish(topic)) == "ignore", topic);
  const auto said = problems_of(
    R"(rule = [{permission = "allow", topics = "#", dollar_topics = true}])");
  BOOST_TEST(said.find("only to deny rules") != std::string::npos, said);
}

BOOST_AUTO_TEST_CASE(wrong_expressions_and_two_kinds_of_topics_are_refused) {
  const auto said = problems_of(R"rules(rule = [
    {permission = "deny", user_regex = "(?!a)", topics = "a"},
    {permission = "deny", all_topics = true, topics = "a"},
    {permission = "deny", all_topics = false}])rules");
  for (const auto* const part :
       {"user_regex is not a regular expression", "both topics and all_topics",
        "names no topics"})
    BOOST_TEST(said.find(part) != std::string::npos, part << " in " << said);
}

BOOST_AUTO_TEST_SUITE_END()
