// Where the replicas of the shards go.
#include "cluster/members/placement_policy.hpp"
#include "cluster/members/placement_view.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <random>

BOOST_AUTO_TEST_SUITE(placement_policy_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::shard::node_id;

namespace {

/// Nodes are numbered from 1, and each has a letter as its zone.
class modelled_cluster {
public:
  explicit modelled_cluster(std::string_view zones, std::uint32_t replicas = 3)
    : layout(placement::on_all({node_id{1}}, 16, replicas)) {
    join(zones);
    settle();
  }

  void join(std::string_view zones) {
    for (const char zone : zones)
      nodes.push_back({.node = node_id{nodes.size() + 1}, .zone = {zone}});
  }
  node_condition& node(std::size_t number) { return nodes[number - 1]; }
  void stop(std::size_t number, std::chrono::milliseconds away_for) {
    node(number).is_up = false;
    node(number).away_for = away_for;
  }

  /// Returns the targets of the moves that are in progress afterwards.
  std::multiset<node_id> plan() {
    layout = plan_placement(layout, nodes, replace_after);
    BOOST_CHECK(placement::parse(layout.text()) == layout);
    std::multiset<node_id> targets;
    for (const auto& one : layout.shards)
      if (one.arriving != node_id::none)
        targets.insert(one.arriving);
    return targets;
  }

  /// Finishes one move at a time, and returns the number of copied replicas.
  std::size_t settle() {
    std::size_t copies = 0;
    for (int round = 0; round < 1'000; ++round) {
      const auto targets = plan();
      BOOST_TEST(targets.size() <= placement_limits::moves_max);
      for (const auto target : targets)
        BOOST_TEST(targets.count(target) == 1U);
      std::vector<shard_placement*> moving;
      for (auto& one : layout.shards)
        if (one.is_moving())
          moving.push_back(&one);
      if (moving.empty())
        return copies;
      auto& finished = *moving[random() % moving.size()];
      copies += finished.arriving != node_id::none ? 1U : 0U;
      finished.finish_move();
    }
    BOOST_FAIL("the replicas never stop moving");
    return copies;
  }

  std::size_t load(std::size_t number) const {
    return static_cast<std::size_t>(std::count_if(
      layout.shards.begin(), layout.shards.end(),
      [&](const auto& one) { return one.wants(node_id{number}); }));
  }
  /// The difference between the largest and the smallest load of a member.
  std::size_t spread() const {
    std::set<std::size_t> loads;
    for (std::size_t number = 1; number <= nodes.size(); ++number)
      if (!nodes[number - 1].is_leaving)
        loads.insert(load(number));
    return *loads.rbegin() - *loads.begin();
  }
  bool survives_each_zone() const {
    for (const auto& one : layout.shards) {
      std::map<std::string, std::size_t> inside;
      for (const auto host : one.nodes)
        if (2 * ++inside[nodes[static_cast<std::size_t>(host) - 1].zone]
            >= one.nodes.size())
          return false;
    }
    return true;
  }
  void rank_last(std::string_view zone) {
    for (auto& one : nodes)
      one.rank = one.zone == zone ? 1U : 0U;
  }
  /// The replicas of shard 0, and those of the other shards if they are equal.
  std::string sizes() const {
    std::set<std::size_t> others;
    for (std::size_t i = 1; i < layout.shards.size(); ++i)
      others.insert(layout.shards[i].nodes.size());
    return std::to_string(layout.shards[0].nodes.size()) + ' '
           + (others.size() == 1 ? std::to_string(*others.begin()) : "mixed");
  }

  placement layout;
  std::chrono::milliseconds replace_after = 15min;
  std::vector<node_condition> nodes;
  std::mt19937 random{troupe::test::given_seed().value_or(1)};
};

} // namespace

BOOST_AUTO_TEST_CASE(a_record_survives_a_round_trip_and_damage_is_refused) {
  const std::string text = "replicas 3\n1 2 3\n2 3 +4 -5 -1\n";
  const auto parsed = placement::parse(text);
  BOOST_REQUIRE(parsed.has_value());
  BOOST_TEST(parsed->text() == text);
  BOOST_CHECK(parsed->shards[1].retiring.back() == node_id{1});
  for (const auto* damaged :
       {"", "replicas 3\n", "replicas x\n1\n", "replicas 3 1\n1\n",
        "nodes 3\n1\n", "replicas 3\n\n", "replicas 3\n0\n",
        "replicas 3\n1 1\n", "replicas 3\n1 -1\n", "replicas 3\n1 +\n",
        "replicas 3\n-1\n"})
    BOOST_TEST(!placement::parse(damaged).has_value(), damaged);
}

BOOST_AUTO_TEST_CASE(up_to_three_nodes_get_every_shard_without_moves) {
  modelled_cluster all{"x"};
  all.join("xx");
  all.node(3).has_started = all.node(3).is_up = false;
  BOOST_TEST(all.plan().empty());
  BOOST_TEST(all.sizes() == "3 3");
  BOOST_TEST(!all.layout.is_moving());
}

BOOST_AUTO_TEST_CASE(six_founding_nodes_get_only_their_own_shards) {
  modelled_cluster all{"x"};
  all.join("xyyzz");
  all.node(6).has_started = false;
  all.stop(6, 1s);
  all.plan();
  BOOST_TEST(all.sizes() == "1 1");
  all.node(6) = {.node = node_id{6}, .zone = "z"};
  BOOST_TEST(all.plan().empty());
  BOOST_TEST(all.sizes() == "5 3");
  BOOST_TEST(all.settle() == 0U);
  BOOST_TEST(all.spread() <= 1U);
  BOOST_TEST(all.survives_each_zone());
}

BOOST_AUTO_TEST_CASE(a_founding_node_that_never_starts_is_not_waited_for) {
  modelled_cluster all{"x"};
  all.join("xxx");
  all.node(4).has_started = false;
  all.stop(4, placement_limits::founding_wait);
  all.settle();
  BOOST_TEST(all.sizes() == "3 3");
  BOOST_TEST(all.load(4) == 0U);
}

BOOST_AUTO_TEST_CASE(new_nodes_get_an_even_share_with_the_fewest_moves) {
  for (const std::string_view zones :
       {"xxxxxx", "xyzxyz", "xyzxyzxyz", "xxxx"}) {
    modelled_cluster all{zones.substr(0, 3)};
    all.join(zones.substr(3));
    const auto copies = all.settle();
    std::size_t on_new_nodes = 0;
    for (std::size_t number = 4; number <= zones.size(); ++number)
      on_new_nodes += all.load(number);
    BOOST_TEST(copies == on_new_nodes, zones);
    BOOST_TEST(all.spread() <= 1U, zones);
  }
}

BOOST_AUTO_TEST_CASE(different_zones_count_more_than_even_loads) {
  modelled_cluster all{"xxx"};
  all.join("xyz");
  all.settle();
  BOOST_TEST(all.survives_each_zone());
  BOOST_TEST(all.sizes() == "3 3"); // of five, three would be in zone x
  BOOST_TEST(all.load(5) == 16U);
  BOOST_TEST(all.load(1) == 4U);
}

BOOST_AUTO_TEST_CASE(only_the_replicas_of_a_leaving_node_move) {
  modelled_cluster all{"xxxxxxx"};
  const auto load = all.load(2);
  all.node(2).is_leaving = all.node(2).is_drained = true;
  BOOST_TEST(all.settle() <= load + 1);
  BOOST_TEST(!all.layout.has_replica_on(node_id{2}));
  BOOST_TEST(all.sizes() == "5 3");
  BOOST_TEST(all.spread() <= 1U);
}

BOOST_AUTO_TEST_CASE(an_absent_node_is_replaced_in_time_unless_it_was_drained) {
  modelled_cluster all{"xyzxyz"};
  const auto before = all.layout;
  all.stop(4, 14min);
  BOOST_TEST(all.settle() == 0U);
  all.stop(4, 15min);
  BOOST_CHECK(plan_placement(before, all.nodes, {}) == before);
  all.node(4).is_drained = true;
  BOOST_TEST(all.settle() == 0U);
  all.node(4).is_drained = false;
  all.settle();
  BOOST_TEST(all.load(4) == 0U);
  BOOST_TEST(all.sizes() == "5 3");
  BOOST_TEST(all.survives_each_zone());
}

BOOST_AUTO_TEST_CASE(a_lost_member_does_not_hold_up_the_removal_of_another) {
  modelled_cluster all{"aaaaaa"};
  all.stop(6, 15min);
  all.settle();
  all.node(5).is_leaving = true;
  all.settle();
  BOOST_TEST(all.load(5) == 0U);
  BOOST_TEST(all.load(6) == 0U);
  BOOST_TEST(all.sizes() == "3 3");
}

BOOST_AUTO_TEST_CASE(a_new_planner_keeps_the_placement_after_two_lost_nodes) {
  modelled_cluster all{"aaaaaa"};
  all.stop(1, 15min);
  all.stop(4, 15min);
  all.settle();
  BOOST_TEST(all.load(1) + all.load(4) == 0U);
  all.stop(1, 0min);
  all.stop(4, 0min);
  const auto next = plan_placement(all.layout, all.nodes, all.replace_after);
  BOOST_CHECK(next == all.layout);
}

BOOST_AUTO_TEST_CASE(a_lost_zone_gives_no_other_zone_a_majority) {
  for (const std::uint32_t replicas : {3U, 5U})
    for (const std::string_view zones : {"zxxyy", "zxxxyyy"}) {
      modelled_cluster all{zones, replicas};
      const auto before = all.layout;
      all.stop(1, 1h);
      all.settle();
      BOOST_CHECK(all.layout == before);
      all.join("z");
      all.settle();
      BOOST_TEST(all.load(1) == 0U, zones);
      BOOST_TEST(all.survives_each_zone(), zones);
    }
}

BOOST_AUTO_TEST_CASE(the_replicas_of_a_removed_zone_go_to_the_other_two) {
  modelled_cluster all{"zxxyy"};
  all.stop(1, 1h);
  all.node(1).is_leaving = true;
  all.settle();
  BOOST_TEST(all.load(1) == 0U);
  BOOST_TEST(all.sizes() == "3 3");
}

BOOST_AUTO_TEST_CASE(a_lost_zone_does_not_hold_up_a_removal_in_another_one) {
  modelled_cluster all{"zxxxyy"};
  all.stop(1, 1h);
  all.node(2).is_leaving = true;
  all.settle();
  BOOST_TEST(all.load(2) == 0U);
  BOOST_TEST(all.survives_each_zone());
}

BOOST_AUTO_TEST_CASE(fewer_replicas_keep_a_zone_that_is_away) {
  modelled_cluster all{"zxxyy", 5};
  all.stop(1, 5s);
  all.layout.replicas = 3;
  all.settle();
  BOOST_TEST(all.sizes() == "5 3");
  BOOST_TEST(all.survives_each_zone());
}

BOOST_AUTO_TEST_CASE(the_number_of_replicas_counts_more_than_too_small_zones) {
  modelled_cluster all{"xxxxyz", 5};
  BOOST_TEST(all.sizes() == "5 5");
  all.node(1).is_leaving = true;
  all.settle();
  BOOST_TEST(all.load(1) == 0U);
  BOOST_TEST(all.sizes() == "5 5");
}

BOOST_AUTO_TEST_CASE(the_lowest_rank_gets_the_fewest_replicas) {
  modelled_cluster all{"zzxxyy", 5};
  BOOST_TEST(all.load(1) + all.load(2) > 16U);
  all.rank_last("z");
  all.settle();
  BOOST_TEST(all.load(1) == 8U);
  BOOST_TEST(all.load(2) == 8U);
  BOOST_TEST(all.survives_each_zone());

  all.stop(3, 1h); // only the lowest rank has a node left for its replicas
  all.settle();
  BOOST_TEST(all.load(1) + all.load(2) == 32U);
  all.node(3) = {.node = node_id{3}, .zone = "x"};
  all.settle();
  BOOST_TEST(all.load(1) + all.load(2) == 16U);
}

BOOST_AUTO_TEST_CASE(nothing_is_balanced_during_a_drain_or_an_outage) {
  modelled_cluster all{"xxx"};
  all.join("x");
  all.node(1).is_drained = true;
  BOOST_TEST(all.plan().empty());
  all.node(1).is_drained = false;
  all.stop(2, 5s);
  BOOST_TEST(all.plan().empty());
  all.node(2) = {.node = node_id{2}, .zone = "x"};
  all.node(4).has_faulty_disk = true;
  BOOST_TEST(all.plan().empty());
  all.node(4).has_faulty_disk = false;
  BOOST_TEST(all.plan().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_move_is_turned_around_when_its_target_stays_away) {
  modelled_cluster all{"xxx"};
  const auto before = all.layout;
  all.join("x");
  all.plan();
  all.stop(4, 5s);
  BOOST_TEST(all.plan().size() == 1U);
  all.stop(4, placement_limits::abandon_after);
  BOOST_TEST(all.plan().empty());
  BOOST_TEST(all.layout.has_replica_on(node_id{4})); // it may be a member still
  all.settle();
  BOOST_CHECK(all.layout == before);
}

BOOST_AUTO_TEST_CASE(a_shard_without_a_majority_holds_up_no_other) {
  modelled_cluster all{"xxxxx"};
  all.layout =
    placement::parse("replicas 3\n1 2 3 4 5\n1 2 3\n1 3 4\n").value();
  all.stop(1, 1h);
  all.stop(2, 1h);
  all.settle();
  BOOST_TEST(all.layout.text() == "replicas 3\n3 4 5\n1 2 3\n3 4 5\n");
}

BOOST_AUTO_TEST_CASE(the_number_of_replicas_changes_in_both_directions) {
  modelled_cluster all{"xyzxyz", placement::all_replicas};
  BOOST_TEST(all.sizes() == "6 6");
  all.layout.replicas = 3;
  BOOST_TEST(all.settle() <= 1U);
  BOOST_TEST(all.sizes() == "5 3");
  BOOST_TEST(all.spread() <= 1U);
  BOOST_TEST(all.survives_each_zone());
  all.layout.replicas = 5;
  all.settle();
  BOOST_TEST(all.sizes() == "5 5");
  BOOST_TEST(all.survives_each_zone());
}

BOOST_AUTO_TEST_CASE(any_order_of_joins_and_removals_ends_balanced) {
  modelled_cluster all{"xxxxx"};
  std::size_t members = 5;
  for (int step = 0; step < 40; ++step) {
    auto& chosen = all.nodes[all.random() % all.nodes.size()];
    if (members > 3 && !chosen.is_leaving) {
      chosen.is_leaving = true;
      --members;
    } else if (members < 12) {
      all.join("x");
      ++members;
    }
    all.plan();
    if (step % 3 != 0)
      continue;
    all.settle();
    BOOST_TEST(all.sizes() == (members >= 5 ? "5 3" : "3 3"));
    BOOST_TEST(all.spread() <= 1U);
  }
}

BOOST_AUTO_TEST_CASE(a_start_waits_for_own_replicas_but_not_for_moves) {
  const auto awaits = [](const char* line, bool votes, bool founds) {
    const troupe::shard::log_members members{{node_id{1}}, {}};
    return awaits_replica(
      placement::parse(std::string{"replicas 3\n"} + line).value().shards[0],
      node_id{1}, 6, votes ? &members : nullptr, founds);
  };
  BOOST_TEST(awaits("1 2 3", false, false)); // it has lost its disk
  BOOST_TEST(!awaits("1 2 3", true, false));
  BOOST_TEST(!awaits("+1 2 3 -4", false, false));
  BOOST_TEST(!awaits("2 3 4", false, false));
  BOOST_TEST(awaits("2", false, false)); // the first placement is missing
  BOOST_TEST(!awaits("1", true, false)); // a single node grows
  BOOST_TEST(awaits("1 2 3", true, true));
  BOOST_TEST(awaits("2 3 4 -1", true, true));
}

BOOST_AUTO_TEST_SUITE_END()
