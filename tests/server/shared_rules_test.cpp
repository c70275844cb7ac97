// Rules as EMQX's API writes them.

#include "server/access/shared_rules.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(shared_rules_test)

using namespace troupe;
using server::rule_subject;

namespace {

server::read_rules read(std::string_view text,
                        rule_subject of = rule_subject::user) {
  return server::rules_of_json(boost::json::parse(text).as_array(), of,
                               of == rule_subject::all ? "" : "alice");
}

std::string wrong(std::string_view text) { return read(text).problem; }

} // namespace

BOOST_AUTO_TEST_CASE(what_is_left_out_is_written_back) {
  const auto made =
    read(R"([{"topic":"a/#","permission":"allow","action":"all"}])");
  BOOST_TEST(made.problem == "");
  BOOST_TEST(boost::json::serialize(made.as_written)
             == R"([{"topic":"a/#","permission":"allow","action":"all",)"
                R"("qos":[0,1,2],"retain":"all"}])");
  BOOST_REQUIRE(made.rules.size() == 1U);
  BOOST_TEST(made.rules[0].allow);
  BOOST_TEST(made.rules[0].users.at(0) == "alice");
  BOOST_TEST(made.rules[0].where == "API, user alice, rule 1");
  BOOST_TEST(read("[]").rules.empty());
}

BOOST_AUTO_TEST_CASE(rules_are_about_whom_they_were_made_for) {
  constexpr auto text =
    R"([{"topic":"a","permission":"deny","action":"publish"}])";
  BOOST_TEST(read(text, rule_subject::client).rules.at(0).clients.at(0)
             == "alice");
  const auto all = read(text, rule_subject::all).rules.at(0);
  BOOST_TEST(all.clients.empty());
  BOOST_TEST(all.users.empty());
  BOOST_TEST(!all.allow);
  BOOST_TEST(!all.subscribe);
}

BOOST_AUTO_TEST_CASE(retain_is_about_publications_alone) {
  const auto made = read(R"([{"topic":"eq a/#","permission":"allow",
    "action":"all","retain":true,"qos":"0,2"}])");
  BOOST_REQUIRE(made.rules.size() == 2U);
  BOOST_TEST(!made.rules[0].publish);
  BOOST_TEST(!made.rules[0].retain.has_value());
  BOOST_TEST(!made.rules[1].subscribe);
  BOOST_TEST(made.rules[1].retain.value());
  BOOST_TEST(made.rules[1].qos == 0b101);
  BOOST_TEST(made.rules[1].topics.at(0).literal);
  // As it was said, so that it can be sent back.
  BOOST_TEST(read(boost::json::serialize(made.as_written)).problem == "");
}

BOOST_AUTO_TEST_CASE(the_first_mistake_is_told_with_its_rule) {
  const auto says = [](std::string_view text, std::string_view what) {
    const auto said = wrong(text);
    BOOST_TEST(said.find(what) != said.npos, said << " says " << what);
  };
  says(R"([{"topic":"a","permission":"allow","action":"all"}, 1])", "rule 2: ");
  says(R"([{"topic":"a/#/b","permission":"allow","action":"all"}])", "topic");
  says(R"([{"permission":"allow","action":"all"}])", "topic");
  says(R"([{"topic":"a","action":"all"}])", "permission is missing");
  says(R"([{"topic":"a","permission":"maybe","action":"all"}])", "maybe");
  says(R"([{"topic":"a","permission":"deny","action":"all","qos":[3]}])",
       "qos");
  says(R"([{"topic":"a","permission":"deny","action":"all","qos":{}}])", "qos");
  says(R"([{"topic":"a","permission":"deny","action":"all","retain":1}])",
       "retain");
  says(R"([{"topic":"a","permission":"allow","action":"all","ipaddr":"::1"}])",
       "ipaddr is not supported");
  says(R"([{"topic":["a"],"permission":"deny","action":"all"}])", "a string");
}

BOOST_AUTO_TEST_SUITE_END()
