// What a node knows of the others, and whom it lets lead.
#include "cluster/members/leader_spread.hpp"
#include "shard/record_error.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <vector>

BOOST_AUTO_TEST_SUITE(reports_test)

using namespace troupe;
using namespace troupe::cluster::members;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

cluster::links::bytes_view bytes_of(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

std::size_t with_majority(const cluster_view& x) {
  return static_cast<std::size_t>(
    std::count_if(x.shards.begin(), x.shards.end(),
                  [](const auto& one) { return one.majority; }));
}

} // namespace

// ---- reports ---------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_report_is_read_as_it_was_written) {
  const seen_cluster from;
  auto report = from.report_of(2);
  report.hears = {cluster::links::node_id{1}, cluster::links::node_id{3}};
  report.settings = "a = 1\n";
  report.unlinked_peers = {cluster::links::node_id{3}};
  const auto text = encode(report);
  const auto read = decode_report(bytes_of(text));
  BOOST_TEST(read.version == "1.2.3");
  BOOST_TEST(read.started_ms == seen_cluster::wall - 60'000);
  BOOST_TEST(read.replicas.size() == 6U);
  BOOST_TEST(read.replicas[1].leads);
  BOOST_TEST(!read.replicas[2].leads);
  BOOST_TEST(read.replicas[5].shard == 5);
  BOOST_TEST(read.replicas[5].term == 7U);
  BOOST_TEST(read.replicas[5].applied == 100U);
  BOOST_CHECK(read.hears == report.hears);
  BOOST_CHECK(read.unlinked_peers == report.unlinked_peers);
  BOOST_TEST(encode(read) == text);
  BOOST_TEST(read.settings == report.settings);
  for (std::size_t size = 0; size < text.size(); ++size)
    BOOST_CHECK_THROW(decode_report(bytes_of(text).first(size)),
                      shard::record_error);
}

BOOST_AUTO_TEST_CASE(a_shard_has_a_majority_if_two_of_three_follow_its_leader) {
  seen_cluster x;
  x.pass();
  BOOST_TEST(with_majority(x.view()) == 6U);
  x.up[1] = false;
  x.pass(5);
  BOOST_TEST(!x.view().nodes[1].up);
  BOOST_TEST(with_majority(x.view()) == 4U); // not those that b led
  std::replace(x.leaders.begin(), x.leaders.end(), 2, 3);
  x.pass();
  BOOST_TEST(with_majority(x.view()) == 6U);
  x.up[2] = false;
  x.pass(5);
  BOOST_TEST(with_majority(x.view()) == 0U);
}

BOOST_AUTO_TEST_CASE(a_process_that_has_ended_is_not_up_at_once) {
  seen_cluster x;
  x.pass();
  x.reports.forget(cluster::links::node_id{3});
  BOOST_TEST(!x.view().nodes[2].up);
  x.pass();
  BOOST_TEST(x.view().nodes[2].up);
}

BOOST_AUTO_TEST_CASE(lag_is_told_in_time) {
  seen_cluster x;
  // All apply what comes, a second after each other: nobody is late.
  for (int i = 0; i < 30; ++i) {
    x.applied = {1'000, 900, 1'000};
    for (auto& one : x.applied)
      one += static_cast<std::uint64_t>(i) * 100;
    x.pass();
    const auto now = x.view();
    BOOST_TEST(now.shards[0].replicas[1].late <= 1s);
    BOOST_TEST(now.shards[0].replicas[1].behind == 100U);
  }
  // One stands still. Nothing new comes after a while, and it is late still.
  const auto stands = x.applied[1];
  for (int i = 0; i < 5; ++i) {
    x.applied[0] += 100;
    x.applied[2] += 100;
    x.pass();
  }
  x.pass(20);
  const auto now = x.view();
  BOOST_TEST(now.shards[0].replicas[1].applied == stands);
  BOOST_TEST(now.shards[0].replicas[1].late >= 24s);
  BOOST_TEST(now.shards[0].replicas[2].late == 0s);
}

// ---- whom to let lead ------------------------------------------------------

namespace {

/// Looks once a second, on each node, and does what they say.
int moves_within(seen_cluster& x, std::array<leader_spread, 3>& all,
                 int seconds) {
  int moves = 0;
  for (int i = 0; i < seconds; ++i) {
    x.pass();
    for (std::uint64_t node = 1; node <= 3; ++node) {
      if (!x.up[node - 1])
        continue;
      auto seen = x.view();
      seen.here = cluster::links::node_id{node};
      for (auto& one : seen.nodes) {
        one.here = one.number == seen.here;
        for (auto& lane : one.link.of)
          lane.up = x.up[static_cast<std::size_t>(one.number) - 1];
      }
      if (const auto next = all[node - 1].look(seen, x.now)) {
        BOOST_TEST(x.leaders[next->shard] == node);
        x.leaders[next->shard] = static_cast<std::uint64_t>(next->to);
        ++moves;
      }
    }
  }
  return moves;
}

} // namespace

BOOST_AUTO_TEST_CASE(leads_go_one_by_one_to_who_has_fewest) {
  seen_cluster x{16};
  std::array<leader_spread, 3> all;
  std::fill(x.leaders.begin(), x.leaders.end(), 2);
  BOOST_TEST(moves_within(x, all, 5) == 0);
  BOOST_TEST(moves_within(x, all, 3) == 3);
  moves_within(x, all, 300);
  for (const std::uint64_t node : {1, 2, 3}) {
    const auto leads = std::count(x.leaders.begin(), x.leaders.end(), node);
    BOOST_TEST(leads >= 5);
    BOOST_TEST(leads <= 6);
  }
  BOOST_TEST(moves_within(x, all, 300) == 0); // it ends
}

BOOST_AUTO_TEST_CASE(nothing_moves_while_a_node_is_missing_or_behind) {
  seen_cluster x;
  std::array<leader_spread, 3> all;
  std::fill(x.leaders.begin(), x.leaders.end(), 1);
  x.up[2] = false;
  BOOST_TEST(moves_within(x, all, 60) == 0);
  x.up[2] = true;
  x.applied = {500, 500, 100};
  BOOST_TEST(moves_within(x, all, 60) == 0);
  x.applied = {500, 500, 500};
  BOOST_TEST(moves_within(x, all, 60) > 0);
}

BOOST_AUTO_TEST_CASE(a_lead_on_its_way_does_not_hold_up_the_next_one) {
  seen_cluster x{16};
  std::fill(x.leaders.begin(), x.leaders.end(), 1);
  leader_spread first;
  int moves = 0;
  for (int i = 0; i < 40; ++i) {
    x.pass();
    const auto next = first.look(x.view(), x.now);
    if (!next)
      continue;
    ++moves;
    x.leaders[next->shard] = 0; // until the new leader has reported
    x.pass();
    BOOST_TEST(!first.look(x.view(), x.now));
    x.leaders[next->shard] = static_cast<std::uint64_t>(next->to);
  }
  BOOST_TEST(moves == 10);
}

BOOST_AUTO_TEST_CASE(a_lead_that_stays_does_not_hold_up_others) {
  seen_cluster x{4};
  std::fill(x.leaders.begin(), x.leaders.end(), 1);
  leader_spread first;
  std::vector<int> asked;
  for (int i = 0; i < 10; ++i) {
    x.pass();
    if (const auto next = first.look(x.view(), x.now))
      asked.push_back(next->shard);
  }
  BOOST_TEST(asked == (std::vector<int>{1, 2, 3, 0, 1}),
             boost::test_tools::per_element());
}

BOOST_AUTO_TEST_SUITE_END()
