// When an upgrade can be finalized or rolled back.

#include "server/upgrade/upgrade_policy.hpp"

#include <boost/test/unit_test.hpp>

#include <vector>

BOOST_AUTO_TEST_SUITE(upgrade_policy_test)

using namespace troupe::server;

namespace {

upgrade_status at_version_5(const std::vector<member_versions>& members) {
  return assess_upgrade({5, 5}, members);
}

bool says(const upgrade_status& status, std::string_view words) {
  return status.text.find(words) != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_CASE(nothing_is_to_be_done_while_no_node_is_newer) {
  const auto status = at_version_5({{"a", true, 5, 5}, {"b"}});
  BOOST_TEST(to_string(status.state) == "current");
  BOOST_TEST(status.target == 5);
  BOOST_TEST(!status.can_roll_back);
}

BOOST_AUTO_TEST_CASE(every_old_or_absent_node_is_named) {
  const auto status =
    at_version_5({{"a", true, 7, 5}, {"b", true, 6, 5}, {"c"}});
  BOOST_TEST(to_string(status.state) == "blocked");
  BOOST_TEST(status.can_roll_back);
  BOOST_TEST(says(status, "node b offers only version 6: upgrade it"));
  BOOST_TEST(says(status, "node c does not answer: start it"));
  BOOST_TEST(!says(status, "node a"));
}

BOOST_AUTO_TEST_CASE(a_cluster_of_new_nodes_is_ready) {
  const auto status = at_version_5({{"a", true, 8, 5}, {"b", true, 8, 5}});
  BOOST_TEST(to_string(status.state) == "ready");
  BOOST_TEST(status.target == 8);
  BOOST_TEST(status.can_roll_back);
  BOOST_TEST(says(status, "troupe ctl cluster finalize"));
}

BOOST_AUTO_TEST_CASE(an_interrupted_finalization_can_only_be_repeated) {
  const auto status = at_version_5({{"a", true, 6, 6}, {"b", true, 6, 5}});
  BOOST_TEST(to_string(status.state) == "ready");
  BOOST_TEST(!status.can_roll_back);
  BOOST_TEST(says(status, "interrupted"));
}

BOOST_AUTO_TEST_CASE(a_decided_finalization_does_not_need_every_node) {
  const std::vector<member_versions> members{{"a", true, 6, 6}, {"b"}};
  const auto status = assess_upgrade({5, 6}, members);
  BOOST_TEST(to_string(status.state) == "finalizing");
  BOOST_TEST(status.target == 6);
  BOOST_TEST(!status.can_roll_back);
}

BOOST_AUTO_TEST_SUITE_END()
