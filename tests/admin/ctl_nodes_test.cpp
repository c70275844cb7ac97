// How answers of several nodes become one.
#include "admin/ctl/ctl_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(ctl_nodes_test)

using namespace troupe::admin;
using namespace troupe::server;
namespace json = boost::json;

namespace {

ctl_answer list_of(std::initializer_list<const char*> ids, std::uint64_t count,
                   std::uint64_t limit = 3) {
  json::array rows;
  for (const auto* id : ids)
    rows.push_back(json::object{{"clientid", id}});
  return json::object{
    {"data", std::move(rows)},
    {"meta", {{"count", count}, {"limit", limit}, {"hasnext", count > limit}}}};
}

std::string text_of(const ctl_answer& x) {
  return json::serialize(std::get<json::value>(x));
}

const ctl_command& command(std::string_view name) {
  const auto all = ctl_commands();
  return *std::find_if(all.begin(), all.end(),
                       [&](const auto& x) { return x.name == name; });
}

} // namespace

BOOST_AUTO_TEST_CASE(lists_are_one_list_cut_to_the_limit) {
  const auto both =
    combine(ctl_spread::lists, {{"a", true, list_of({"c2", "c4"}, 2)},
                                {"b", true, list_of({"c1", "c3"}, 2)}});
  BOOST_TEST(
    text_of(both)
    == R"({"meta":{"limit":3,"hasnext":true,"count":4},"data":[)"
       R"({"clientid":"c1","node":"b"},{"clientid":"c2","node":"a"},)"
       R"({"clientid":"c3","node":"b"}],"nodes":[{"node":"a","answered":true},)"
       R"({"node":"b","answered":true}]})");
  BOOST_TEST(missing_in(std::get<json::value>(both)).empty());
}

BOOST_AUTO_TEST_CASE(who_did_not_answer_is_named) {
  const auto both = combine(ctl_spread::objects,
                            {{"a", true, json::object{{"node", "a"}, {"x", 1}}},
                             {"b", false, {}, "it has not answered in time"}});
  const auto& got = std::get<json::value>(both);
  BOOST_TEST(has_nodes(got));
  BOOST_TEST(missing_in(got)
             == "node b is not in this answer: it has not answered in time");
  BOOST_TEST(got.at("data").as_array().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_mistake_in_the_question_is_told_once) {
  const ctl_failure wrong{exit_usage, "--limit x"};
  const auto all =
    combine(ctl_spread::lists, {{"a", true, wrong}, {"b", true, wrong}});
  BOOST_TEST(std::get<ctl_failure>(all).text == "--limit x");
}

BOOST_AUTO_TEST_CASE(the_node_that_has_a_client_answers_for_all) {
  const ctl_failure none{exit_failure, "no client"};
  const auto found = find_in({{"b", true, none},
                              {"c", true, json::object{{"clientid", "x"}}},
                              {"a", true, none}});
  BOOST_TEST(text_of(found) == R"({"clientid":"x","node":"c"})");
  const auto all_said = find_in({{"b", true, none}, {"a", true, none}});
  BOOST_TEST(std::get<ctl_failure>(all_said).code == exit_failure);
  const auto unsure =
    find_in({{"b", false, {}, "it is not connected"}, {"a", true, none}});
  BOOST_TEST(std::get<ctl_failure>(unsure).code == exit_unavailable);
  BOOST_TEST(std::get<ctl_failure>(unsure).text
             == "no client\nnode b may have it, and did not answer: it is not "
                "connected");
}

BOOST_AUTO_TEST_CASE(other_answers_are_printed_by_node) {
  json::array rows{json::object{
    {"name", "m"}, {"value", 1}, {"type", "gauge"}, {"help", "h"}}};
  const auto both =
    combine(ctl_spread::rows,
            {{"a", true, rows}, {"b", true, rows}, {"c", false, {}, "no"}});
  BOOST_TEST(print_nodes(command("metrics"), std::get<json::value>(both))
             == "== node a ==\nmetric  value\nm           1\n"
                "\n== node b ==\nmetric  value\nm           1\n");
}

BOOST_AUTO_TEST_SUITE_END()
