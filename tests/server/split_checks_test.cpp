// When a split is refused, and when it is advised.

#include "server/membership/placement_checks.hpp"
#include "server/membership/split_checks.hpp"
#include "tests/cluster/members/placed_view.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(split_checks_test)

using namespace troupe;
using cluster::members::cluster_view;

namespace {

bool is_refused(const base::result<void>& result, std::string_view reason) {
  return !result && result.error().message.find(reason) != std::string::npos;
}

/// Whether a healthy cluster is refused after `change`.
template <class Change>
bool refuses_after(Change change, std::string_view reason) {
  auto view = test::placed_view("    ", {"abc"});
  BOOST_CHECK(server::check_split_members(view));
  change(view);
  return is_refused(server::check_split_members(view), reason);
}

} // namespace

BOOST_AUTO_TEST_CASE(the_count_and_the_keys_are_checked) {
  BOOST_CHECK(server::check_split_request(2, {}));
  BOOST_CHECK(server::check_split_request(256, {"cmd/+", "a/*/+"}));
  for (const std::int64_t count : {-1, 0, 1, 257, 65'538})
    BOOST_TEST(is_refused(server::check_split_request(count, {}), "2 to 256"));
  for (const auto* pattern : {"", "cmd/#", "$SYS/+", "a b/+"})
    BOOST_TEST(is_refused(server::check_split_request(4, {pattern}), "keys"));
}

BOOST_AUTO_TEST_CASE(every_node_has_to_run_and_the_replicas_have_to_rest) {
  using cluster::members::disk_state;
  using cluster::members::switch_phase;
  BOOST_TEST(refuses_after([](cluster_view& x) { test::take_down(x, 'd'); },
                           "node d is missing"));
  BOOST_TEST(refuses_after(
    [](cluster_view& x) { x.nodes[1].is_leaving = true; }, "b is leaving"));
  BOOST_TEST(refuses_after(
    [](cluster_view& x) { x.nodes[2].says.disk.state = disk_state::full; },
    "disk of node c"));
  BOOST_TEST(
    refuses_after([](cluster_view& x) { x.sites.phase = switch_phase::moving; },
                  "switchover"));
  BOOST_TEST(
    refuses_after([](cluster_view& x) { x.promoted_node = "a"; }, "promotion"));
  BOOST_TEST(refuses_after(
    [](cluster_view& x) { x.shards[0].replicas[1].votes = false; },
    "catching up"));
  BOOST_TEST(refuses_after(
    [](cluster_view& x) { x.shards[0].arriving = x.nodes[3].number; },
    "moving"));
}

BOOST_AUTO_TEST_CASE(every_node_needs_the_disk_space_and_no_backup) {
  std::vector<server::split_readiness> nodes{{"a", true, 5, 5},
                                             {"b", true, 0, 0}};
  BOOST_CHECK(server::check_split_readiness(nodes));
  nodes[1].needed_bytes = 1;
  BOOST_TEST(is_refused(server::check_split_readiness(nodes), "node b needs"));
  nodes[1].runs_backup = true;
  BOOST_TEST(is_refused(server::check_split_readiness(nodes), "backup"));
  nodes[0].answered = false;
  BOOST_TEST(is_refused(server::check_split_readiness(nodes), "a is missing"));
}

BOOST_AUTO_TEST_CASE(the_estimated_pause_grows_with_the_sessions) {
  BOOST_TEST(server::estimate_split_pause({}).count() == 1);
  BOOST_TEST(server::estimate_split_pause({.sessions = 200'000}).count() == 6);
  BOOST_TEST(server::estimate_split_pause({.sessions = 2'000'000}).count()
             == 56);
}

BOOST_AUTO_TEST_CASE(a_split_is_advised_for_storing_nodes_without_a_replica) {
  auto view = test::placed_view("     ", {"abc"});
  const auto warnings = server::placement_warnings(view);
  BOOST_TEST_REQUIRE(warnings.size() == 1U);
  BOOST_TEST(warnings[0].message.find("on d, e: troupe ctl cluster split")
             != std::string::npos);
  view.nodes[3].is_edge = view.nodes[4].is_standby = true;
  BOOST_TEST(server::placement_warnings(view).empty());
  BOOST_TEST(
    server::placement_warnings(test::placed_view("    ", {"abc", "abc"}))
      .empty());
}

BOOST_AUTO_TEST_SUITE_END()
