// How the replies of several nodes become one.
#include "admin/ctl/ctl_nodes.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_replies.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(node_replies_test)

using namespace troupe::admin;
using troupe::base::error_kind;
namespace json = boost::json;

namespace {

json::value list_of(std::initializer_list<const char*> ids, std::size_t count) {
  json::array rows;
  for (const auto* id : ids)
    rows.push_back(json::object{{"clientid", id}});
  return list_reply(std::move(rows), count, 3);
}

node_reply silent(const char* node, const char* reason) {
  return {node, ops::unavailable(reason), node_reply::state::silent};
}

node_reply without_client(const char* node) {
  return {node, ops::not_found("no client")};
}

const ctl_command& command(std::string_view name) {
  const auto all = ctl_commands();
  return *std::find_if(all.begin(), all.end(),
                       [&](const auto& x) { return x.name == name; });
}

} // namespace

BOOST_AUTO_TEST_CASE(lists_are_one_list_cut_to_the_limit) {
  const auto both =
    merge_replies(operation_scope::list, {{"a", list_of({"c2", "c4"}, 2)},
                                          {"b", list_of({"c1", "c3"}, 2)}});
  BOOST_TEST(
    json::serialize(*both)
    == R"({"meta":{"limit":3,"hasnext":true,"count":4},"data":[)"
       R"({"clientid":"c1","node":"b"},{"clientid":"c2","node":"a"},)"
       R"({"clientid":"c3","node":"b"}],"nodes":[{"node":"a","answered":true},)"
       R"({"node":"b","answered":true}]})");
  BOOST_TEST(missing_in(*both).empty());
}

BOOST_AUTO_TEST_CASE(a_node_that_did_not_answer_is_named) {
  const auto both = merge_replies(operation_scope::objects,
                                  {{"a", json::value{{"node", "a"}, {"x", 1}}},
                                   silent("b", "it has not answered in time")});
  BOOST_TEST(has_nodes(*both));
  BOOST_TEST(
    missing_in(*both)
    == "node b is missing from this result: it has not answered in time");
  BOOST_TEST(both->at("data").as_array().size() == 1U);
}

BOOST_AUTO_TEST_CASE(an_error_in_the_request_is_reported_once) {
  const auto wrong = ops::invalid("no topic filter");
  const auto all =
    merge_replies(operation_scope::list, {{"a", wrong}, {"b", wrong}});
  BOOST_TEST(all.error().message == "no topic filter");
}

BOOST_AUTO_TEST_CASE(the_node_that_has_a_client_answers_for_all) {
  const auto found =
    owner_reply({without_client("b"),
                 {"c", json::value(json::object{{"clientid", "x"}})},
                 without_client("a")});
  BOOST_TEST(json::serialize(*found) == R"({"clientid":"x","node":"c"})");
  const auto absent = owner_reply({without_client("b"), without_client("a")});
  BOOST_TEST((absent.error().kind == error_kind::not_found));
}

BOOST_AUTO_TEST_CASE(a_refusal_of_the_node_that_has_the_client_is_passed_on) {
  const auto refused =
    owner_reply({{"b", ops::invalid("not allowed")}, without_client("a")});
  BOOST_TEST(refused.error().message == "not allowed");
}

BOOST_AUTO_TEST_CASE(a_silent_node_may_have_the_client_until_it_is_dead) {
  auto node = silent("b", "it is not connected");
  const auto unsure = owner_reply({node, without_client("a")});
  BOOST_TEST((unsure.error().kind == error_kind::unavailable));
  BOOST_TEST(unsure.error().message
             == "no client\nnode b did not answer, so the result may be "
                "incomplete: it is not "
                "connected");
  node.status = node_reply::state::dead;
  const auto absent = owner_reply({node, without_client("a")});
  BOOST_TEST((absent.error().kind == error_kind::not_found));
}

BOOST_AUTO_TEST_CASE(other_answers_are_printed_by_node) {
  json::array metrics;
  metrics.push_back(json::object{
    {"name", "m"}, {"value", 1}, {"type", "gauge"}, {"help", "h"}});
  const json::value rows = metrics;
  const auto both = merge_replies(
    operation_scope::rows, {{"a", rows}, {"b", rows}, silent("c", "no")});
  BOOST_TEST(print_nodes(command("metrics"), *both)
             == "== node a ==\nmetric  value\nm           1\n"
                "\n== node b ==\nmetric  value\nm           1\n");
}

BOOST_AUTO_TEST_SUITE_END()
