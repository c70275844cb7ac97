// When a node with old data may raise it, and what it says until then.

#include "server/upgrade/raise_policy.hpp"

#include <boost/test/unit_test.hpp>

#include <vector>

BOOST_AUTO_TEST_SUITE(raise_policy_test)

using troupe::base::oldest_cluster_version;
using troupe::server::raise_peer;
using troupe::server::raise_policy;

namespace {

using peers = std::vector<raise_peer>;
using role = raise_policy::role;
using enum raise_peer::program;

constexpr troupe::base::cluster_version old_format = oldest_cluster_version - 1;

} // namespace

BOOST_AUTO_TEST_CASE(data_of_the_last_release_waits_for_nobody) {
  for (const auto own : {role::voter, role::standby, role::edge}) {
    const raise_policy policy{oldest_cluster_version, own, 3};
    BOOST_TEST(policy.may_open(peers{{"b"}, {"c"}}, false));
  }
}

BOOST_AUTO_TEST_CASE(old_data_waits_until_a_majority_runs_this_program) {
  const raise_policy of_three{old_format, role::voter, 3};
  BOOST_TEST(!of_three.may_open(peers{{"b"}, {"c"}}, false));
  BOOST_TEST(!of_three.may_open(peers{{"b", earlier}, {"c", earlier}}, false));
  BOOST_TEST(of_three.may_open(peers{{"b", current}, {"c"}}, false));
  BOOST_TEST(of_three.may_open(peers{{"b", current}, {"c", earlier}}, false));
  const raise_policy of_four{old_format, role::voter, 4};
  BOOST_TEST(!of_four.may_open(peers{{"b", current}, {"c"}, {"d"}}, false));
}

BOOST_AUTO_TEST_CASE(a_recovered_node_is_its_own_majority) {
  const raise_policy policy{old_format, role::voter, 1};
  BOOST_TEST(policy.may_open(peers{{"b"}, {"c"}}, false));
}

BOOST_AUTO_TEST_CASE(an_upgraded_standby_site_is_no_majority) {
  const raise_policy active{old_format, role::voter, 3};
  BOOST_TEST(!active.may_open(peers{{"b", earlier},
                                    {"c", earlier},
                                    {"x", current, false},
                                    {"y", current, false}},
                              false));
  const raise_policy standby{old_format, role::standby, 3};
  peers others{{"y", current},
               {"z", current},
               {"a", earlier, false},
               {"b", earlier, false},
               {"c", earlier, false}};
  BOOST_TEST(!standby.may_open(others, false));
  // During a switchover, the nodes of both sites have this role.
  others.back().runs = current;
  BOOST_TEST(standby.may_open(others, false));
}

BOOST_AUTO_TEST_CASE(a_late_node_and_an_edge_node_follow_a_started_peer) {
  const raise_policy late{old_format, role::voter, 5};
  BOOST_TEST(late.may_open(peers{{"b", current}}, true));
  const raise_policy edge{old_format, role::edge, 3};
  const peers all{{"a", current}, {"b", current}, {"c", current}};
  BOOST_TEST(!edge.may_open(all, false));
  BOOST_TEST(edge.may_open(all, true));
}

BOOST_AUTO_TEST_CASE(both_ways_are_named_if_a_peer_runs_an_earlier_program) {
  const raise_policy policy{9, role::voter, 3};
  const auto waiting = policy.explain(peers{{"b"}, {"c"}});
  BOOST_TEST(waiting.contains("data of cluster version 9"));
  BOOST_TEST(!waiting.contains("earlier program"));
  const auto refusing = policy.explain(peers{{"b", earlier}, {"c", earlier}});
  for (const auto* words :
       {"runs on b, c.", "with 0.11", "cluster finalize", "stop all nodes"})
    BOOST_TEST(refusing.contains(words), words);
}

BOOST_AUTO_TEST_SUITE_END()
