// The branches, dark outlets and missing devices of a fleet, without a node.

#include "devices/fleet_summary.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(fleet_summary_test)

using namespace troupe::devices;

namespace {

/// Each group's ID is its name.
struct counted_tree {
  std::vector<device_group> groups;
  std::map<std::string, device_counts> direct;

  void add(const std::string& name, const std::string& parent,
           device_counts counts = {}) {
    groups.push_back({name, 1, name, parent});
    direct[name] = counts;
  }
  fleet_summary summary(bool with_ungrouped = true) const {
    return summarize_fleet(groups, direct, with_ungrouped);
  }
};

std::string names_of(const std::vector<counted_group>& groups) {
  std::string names;
  for (const auto& group : groups)
    names += group.name + ';';
  return names;
}

} // namespace

BOOST_AUTO_TEST_CASE(branches_are_the_first_level_at_which_devices_divide) {
  counted_tree tree;
  tree.add("bank", "");
  tree.add("unused", "");
  tree.add("east", "bank", {1, 1});
  tree.add("e1", "east", {4, 4});
  BOOST_TEST(names_of(tree.summary().branches) == "e1;");
  tree.add("west", "bank");
  tree.add("w1", "west", {4, 3, 1, 1});
  const auto summary = tree.summary();
  BOOST_TEST_REQUIRE(names_of(summary.branches) == "west;east;");
  BOOST_TEST((summary.branches[1].counts == device_counts{5, 5}));
  BOOST_TEST((summary.counts == device_counts{9, 8, 1, 1}));
}

BOOST_AUTO_TEST_CASE(an_outlet_is_dark_if_several_devices_left_and_none_is_on) {
  counted_tree tree;
  tree.add("east", "", {2, 0, 2, 2});
  tree.add("dark", "east", {3, 0, 2, 2});
  tree.add("darker", "east", {5, 0, 5});
  tree.add("lit", "east", {5, 1, 4, 4});
  tree.add("lonely", "east", {1, 0, 1, 1});
  tree.add("closed", "east", {2, 0, 2, 0, 2});
  tree.add("new", "east", {7});
  tree.add("west", "", {1, 1});
  const auto summary = tree.summary();
  BOOST_TEST(names_of(summary.dark_outlets) == "darker;dark;");
  BOOST_TEST(names_of(summary.with_missing) == "lonely;east;lit;");
  BOOST_TEST(summary.branches.at(0).dark_outlets == 2U);
}

BOOST_AUTO_TEST_CASE(only_the_given_groups_count) {
  counted_tree tree;
  tree.direct[""] = {2, 0, 2, 2};
  tree.direct["foreign"] = {9, 0, 9, 9};
  BOOST_TEST(names_of(tree.summary().with_missing) == ";");
  BOOST_TEST(tree.summary().dark_outlets.empty());
  tree.add("own", "", {1, 1});
  tree.add("a", "b", {1, 1});
  tree.add("b", "a");
  BOOST_TEST((tree.summary(false).counts == device_counts{1, 1}));
  BOOST_TEST(tree.summary(false).with_missing.empty());
  BOOST_TEST(tree.summary().counts.total == 3U);
}

BOOST_AUTO_TEST_CASE(devices_left_together_within_five_minutes) {
  std::vector<device> all;
  const auto add = [&all](const char* group, std::int64_t at_ms,
                          presence_status status) {
    auto& one = all.emplace_back();
    one.settings.group = group;
    one.presence.status = status;
    one.presence.disconnected_at_ms = at_ms;
  };
  add("1", 699'999, presence_status::offline);
  add("1", 1'000'000, presence_status::offline);
  add("1", 700'000, presence_status::offline);
  add("1", 2'000'000, presence_status::online);
  add("2", 3'000'000, presence_status::offline);
  BOOST_TEST(outage_of("1", all).since_ms == 1'000'000);
  BOOST_TEST(outage_of("1", all).together == 2U);
  BOOST_TEST(outage_of("3", all).since_ms == 0);
}

BOOST_AUTO_TEST_SUITE_END()
