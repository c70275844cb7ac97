// What a node does about faulty disks: withdrawing, refusing and leading.
#include "cluster/members/disk_policy.hpp"
#include "cluster/members/leader_balancer.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(disk_policy_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::node_id;

namespace {

/// The view of node 1 of three nodes that hear each other.
cluster_view view_with_disks(const std::array<disk_state, 3>& states) {
  troupe::test::seen_cluster nodes;
  nodes.pass();
  auto view = nodes.view();
  for (std::size_t i = 0; i < states.size(); ++i) {
    auto& report = view.nodes[i].says;
    report.disk.state = states[i];
    report.disk.write_latency = report.disk.is_slow() ? 300ms : 1ms;
    for (const auto& other : view.nodes)
      if (other.number != view.nodes[i].number)
        report.hears.push_back(other.number);
  }
  return view;
}

/// One letter for each decision: serving, leaving or suspended (`x`).
std::string decisions(disk_policy& policy, const cluster_view& view,
                      int seconds) {
  std::string letters;
  for (int i = 0; i < seconds; ++i)
    letters += "slx"[static_cast<int>(policy.decide(view))];
  return letters;
}

leadership_plan plan_for(const cluster_view& view) {
  return leader_balancer{}.plan(view, {});
}

constexpr auto ok = disk_state::ok;
constexpr auto slow = disk_state::slow;
constexpr auto full = disk_state::full;

} // namespace

BOOST_AUTO_TEST_CASE(a_full_or_stalled_node_withdraws_until_it_recovers) {
  for (const auto state : {full, disk_state::stalled}) {
    disk_policy policy;
    const auto view = view_with_disks({state, ok, slow});
    BOOST_TEST(decisions(policy, view, 8) == "ssllllxx");
    BOOST_TEST(!lacks_space(view));
    BOOST_TEST(decisions(policy, view_with_disks({slow, ok, ok}), 5)
               == "sssss");
  }
}

BOOST_AUTO_TEST_CASE(a_full_node_returns_when_the_majority_needs_it) {
  disk_policy policy;
  auto view = view_with_disks({full, ok, ok});
  BOOST_TEST(decisions(policy, view, 8).back() == 'x');
  view.nodes[2].up = false;
  BOOST_TEST(decisions(policy, view, 5) == "xxsss");
  BOOST_TEST(lacks_space(view));
}

BOOST_AUTO_TEST_CASE(a_full_node_resumes_only_while_that_frees_its_disk) {
  disk_policy policy;
  const auto view = view_with_disks({full, ok, ok});
  decisions(policy, view, 8);
  for (int i = 0; i < 10; ++i)
    BOOST_TEST((policy.decide(view, true) == participation::serving));
  BOOST_TEST(decisions(policy, view, 2) == "xx");
}

BOOST_AUTO_TEST_CASE(quotas_follow_the_space_of_a_quorum) {
  auto view = view_with_disks({full, ok, ok});
  BOOST_TEST(!space_of(view).has_value());
  for (std::size_t i = 0; i < 3; ++i) {
    view.nodes[i].says.disk.directory = "data";
    view.nodes[i].says.disk.free_bytes = 100 * (i + 1);
  }
  BOOST_TEST(space_of(view)->quorum_free_bytes == 200U);
  BOOST_TEST(space_of(view)->limiting_free_bytes == 100U);
  view.nodes[2].up = false;
  view.nodes[2].silent = 1min;
  BOOST_TEST(space_of(view)->quorum_free_bytes == 200U);
  view.nodes[2].silent = 5min;
  BOOST_TEST(space_of(view)->quorum_free_bytes == 100U);
}

BOOST_AUTO_TEST_CASE(a_short_outage_of_another_node_changes_nothing) {
  disk_policy policy;
  auto view = view_with_disks({full, ok, ok});
  decisions(policy, view, 8);
  view.nodes[0].says.disk.suspended = true;
  view.nodes[2].up = false;
  BOOST_TEST(decisions(policy, view, 2) == "xx");
  BOOST_TEST(!lacks_space(view));
  view.nodes[2].up = true;
  BOOST_TEST(decisions(policy, view, 4) == "xxxx");
}

BOOST_AUTO_TEST_CASE(one_late_report_refuses_no_write) {
  disk_policy policy;
  auto view = view_with_disks({full, ok, ok});
  view.nodes[2].up = false;
  BOOST_TEST(!policy.refuses_writes(view));
  BOOST_TEST(!policy.refuses_writes(view));
  BOOST_TEST(policy.refuses_writes(view));
  BOOST_TEST(!policy.refuses_writes(view_with_disks({full, ok, ok})));
  BOOST_TEST(policy.refuses_writes(view_with_disks({full, full, ok})));
}

BOOST_AUTO_TEST_CASE(a_full_node_returns_if_the_others_do_not_hear_each_other) {
  disk_policy policy;
  auto view = view_with_disks({full, ok, ok});
  decisions(policy, view, 8);
  view.nodes[1].says.hears = view.nodes[2].says.hears = {node_id{1}};
  BOOST_TEST(decisions(policy, view, 8) == "xxssssss");
}

BOOST_AUTO_TEST_CASE(a_learner_does_not_replace_a_full_voter) {
  disk_policy policy;
  auto view = view_with_disks({full, ok, ok});
  view.nodes[2].says.replicas.back().votes = false;
  BOOST_TEST(decisions(policy, view, 5) == "sssss");
}

BOOST_AUTO_TEST_CASE(disks_that_fill_up_together_disconnect_no_client) {
  disk_policy policy;
  BOOST_TEST(decisions(policy, view_with_disks({full, ok, ok}), 2) == "ss");
  const auto view = view_with_disks({full, full, ok});
  BOOST_TEST(decisions(policy, view, 5) == "sssss");
  BOOST_TEST(lacks_space(view));
}

BOOST_AUTO_TEST_CASE(a_node_whose_write_failed_is_always_suspended) {
  disk_policy policy;
  BOOST_TEST(
    decisions(policy, view_with_disks({disk_state::failed, full, full}), 2)
    == "xx");
}

BOOST_AUTO_TEST_CASE(a_slow_node_hands_its_shards_to_fast_nodes_only) {
  const auto plan = plan_for(view_with_disks({slow, slow, ok}));
  BOOST_REQUIRE(plan.transfers.size() == 2U);
  for (const auto& transfer : plan.transfers)
    BOOST_CHECK(transfer.to == node_id{3});
  BOOST_TEST(plan.defers_elections);
  BOOST_TEST(!plan_for(view_with_disks({ok, slow, ok})).defers_elections);
}

BOOST_AUTO_TEST_CASE(leadership_stays_if_no_disk_is_clearly_faster) {
  auto view = view_with_disks({slow, slow, ok});
  view.nodes[2].says.disk.write_latency = 190ms;
  BOOST_TEST(plan_for(view).transfers.empty());
  BOOST_TEST(!plan_for(view).defers_elections);
}

BOOST_AUTO_TEST_CASE(a_slow_node_leads_if_only_it_hears_all_nodes) {
  auto view = view_with_disks({slow, ok, ok});
  view.nodes[1].says.hears = view.nodes[2].says.hears = {node_id{1}};
  BOOST_TEST(plan_for(view).transfers.empty());
}

BOOST_AUTO_TEST_CASE(a_node_under_maintenance_yields_even_to_slow_nodes) {
  auto view = view_with_disks({ok, slow, slow});
  view.nodes[0].resting = true;
  BOOST_TEST(plan_for(view).transfers.size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_report_carries_the_disk_and_a_suspended_node_no_votes) {
  troupe::test::seen_cluster nodes;
  nodes.pass();
  auto report = nodes.report_of(2);
  report.disk = {full, true, 1500us, 4'096, "/data"};
  const auto bytes = encode(report);
  nodes.reports.take(
    node_id{2},
    decode_report(
      {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()}),
    nodes.now, 0);
  const auto view = nodes.view();
  const auto& disk = view.nodes[1].says.disk;
  BOOST_CHECK(disk.state == full && disk.write_latency == 1500us);
  BOOST_TEST(disk.free_bytes == 4'096U);
  BOOST_TEST(disk.directory == "/data");
  BOOST_TEST(!view.shards[0].replicas[1].follows);
  BOOST_CHECK(view.shards[1].leader == node_id::none);
}

BOOST_AUTO_TEST_SUITE_END()
