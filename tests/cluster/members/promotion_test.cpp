// The decisions of a forced promotion.

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "cluster/members/promotion.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(promotion_test)

namespace links = troupe::cluster::links;
namespace members = troupe::cluster::members;

namespace {

using names = std::vector<std::string>;

/// Nodes 1 and 2 are in the east, and nodes 3 to 5 in the west.
members::node_list two_sites() {
  std::vector<members::known_node> all;
  for (std::uint64_t number = 1; number <= 5; ++number) {
    const auto name = "n" + std::to_string(number);
    all.push_back({links::node_id{number}, name, name + ":7000",
                   number <= 2 ? "east" : "west"});
  }
  return members::node_list{all};
}

/// Node 3 has both shards, and has lost the east.
struct after_a_disaster {
  after_a_disaster() {
    facts.nodes = two_sites();
    facts.shards = 2;
    facts.position = members::copy_position{1'234, {9, 7}};
    facts.peers.emplace();
    facts.view.here = links::node_id{3};
    facts.view.sites.active = "east";
    for (const auto& known : facts.nodes.members()) {
      auto& seen = facts.view.nodes.emplace_back();
      seen.number = known.number;
      seen.name = known.name;
      seen.here = known.number == facts.view.here;
      seen.up = known.site == "west";
      for (auto& channel : seen.link.of) {
        channel.up = seen.up;
        channel.failures = 1;
        channel.last_end.why = links::cause::unreachable;
      }
    }
    node(3).says.wall_ms = 1;
    node(3).says.replicas = {{.shard = 0, .applied = 9},
                             {.shard = 1, .applied = 7}};
  }

  members::cluster_view::node& node(std::size_t number) {
    return facts.view.nodes.at(number - 1);
  }
  void expect_refusal(const std::string& words) const {
    const auto verdict = members::check_promotion(facts);
    BOOST_TEST_REQUIRE(!verdict, "it should be refused with: " + words);
    BOOST_TEST((verdict.error().kind == troupe::base::error_kind::conflict));
    BOOST_TEST(verdict.error().message.find(words) != std::string::npos,
               verdict.error().message);
  }
  members::promotion_preview preview() const {
    const auto verdict = members::check_promotion(facts);
    if (!verdict)
      BOOST_FAIL(verdict.error().message);
    return *verdict;
  }

  members::promotion_facts facts;
};

links::cluster_id first_cluster(std::uint64_t beginning) {
  links::cluster_id made{1, 2, 3};
  links::set_beginning(made, beginning);
  return made;
}

links::hello hello_of(std::uint64_t number, const links::cluster_id& cluster) {
  links::hello made;
  made.node = links::node_id{number};
  made.node_name = "n" + std::to_string(number);
  made.cluster = cluster;
  return made;
}

} // namespace

BOOST_FIXTURE_TEST_CASE(the_preview_names_the_recovery_point_and_the_nodes,
                        after_a_disaster) {
  const auto shown = preview();
  BOOST_TEST(shown.site == "west");
  BOOST_TEST(shown.recovery_point_ms == 1'234);
  BOOST_TEST((shown.rejoining == names{"n4", "n5"}));
  BOOST_TEST((shown.lost == names{"n1", "n2"}));
  BOOST_TEST(!shown.abandons_switch);
  facts.nodes.add_edge(links::node_id{1001}, "e1");
  facts.nodes.add_edge(links::node_id{1002}, "e2");
  facts.nodes.set_site(links::node_id{1002}, "west");
  BOOST_TEST((preview().lost == names{"n1", "n2", "e1"}));
  BOOST_TEST((preview().rejoining == names{"n4", "n5", "e2"}));
}

BOOST_FIXTURE_TEST_CASE(any_sign_of_the_active_site_refuses_a_promotion,
                        after_a_disaster) {
  const auto lost = facts;
  facts.has_lease = true;
  expect_refusal("troupe ctl site switch west");

  facts = lost;
  node(2).link.of.back().up = true;
  expect_refusal("node n2 answers this node");

  facts = lost;
  node(1).link.of.front().last_end.why = links::cause::wrong_certificate;
  expect_refusal("node n1 answers this node");
  node(1).link.of.front().last_end.why = links::cause::other_cluster;
  BOOST_TEST(preview().lost.size() == 2U); // Its address has another owner.

  facts = lost;
  node(5).says.hears = {links::node_id{1}};
  expect_refusal("node n1 answers node n5");
  node(5).up = false;
  BOOST_TEST(preview().lost.size() == 2U);

  facts = lost;
  node(1).link = {};
  expect_refusal("node n1 has not been dialed yet");
}

BOOST_FIXTURE_TEST_CASE(a_promotion_needs_every_shard_and_a_recovery_point,
                        after_a_disaster) {
  node(3).says.replicas.back().applied = 0;
  expect_refusal("it lacks 1 of the 2 shards");

  // A node that is still starting knows only its saved recovery point.
  node(3).says = {};
  facts.view.sites = {};
  BOOST_TEST(preview().recovery_point_ms == 1'234);
  facts.position.reset();
  expect_refusal("it has no recovery point");
}

BOOST_FIXTURE_TEST_CASE(the_old_site_is_promoted_only_if_its_switchover_stalls,
                        after_a_disaster) {
  facts.view.sites = {"east", members::switch_phase::moving, "west"};
  BOOST_TEST(preview().abandons_switch);
  facts.has_lease = true;
  expect_refusal("Let the switchover finish");
  facts.view.here = links::node_id{1};
  expect_refusal("its site east is the active one");

  auto& moved = facts.view.shards.emplace_back();
  moved.placed = {links::node_id{3}, links::node_id{4}, links::node_id{5}};
  const auto lose = [this](std::size_t number) {
    node(number).up = node(number).here = false;
    for (auto& channel : node(number).link.of)
      channel.up = false;
  };
  lose(3); // The shard is only electing a leader.
  expect_refusal("--cancel loses nothing");
  lose(4);
  expect_refusal("node n5 answers this node");
  lose(5);
  BOOST_TEST((preview().rejoining == names{"n2"}));
}

BOOST_FIXTURE_TEST_CASE(a_stale_copy_names_the_newest_one, after_a_disaster) {
  facts.peers = members::peer_copies{{links::node_id{4}, 16}};
  BOOST_TEST((preview().not_compared == names{"n5"}));
  facts.peers =
    members::peer_copies{{links::node_id{4}, 17}, {links::node_id{5}, 20}};
  expect_refusal("node n5 has a newer copy, with 4 more");

  // Shard 0 still commits, so only the other one counts.
  facts.view.shards.emplace_back().majority = true;
  node(4).says.replicas = {{.shard = 0, .applied = 9}};
  node(5).says.replicas = {{.shard = 0, .applied = 13}};
  expect_refusal("node n4 has a newer copy, with 1 more");
  facts.peers.reset();
  expect_refusal("still looking for newer copies");
}

BOOST_FIXTURE_TEST_CASE(a_promotion_is_replaced_only_if_its_node_is_lost,
                        after_a_disaster) {
  facts.view.superseded_by = "n4";
  BOOST_TEST(preview().replaces == "n4");
  facts.view.superseded_by.clear();
  facts.view.sites.active = "west";
  facts.kept_since = links::node_id{4};
  node(3).says.replicas.clear();
  BOOST_TEST(preview().replaces == "n4");
  facts.view.shards.emplace_back().majority = true;
  expect_refusal("every shard has a majority");
  node(5).says.hears = {links::node_id{4}};
  expect_refusal("node n4 was promoted already");
}

BOOST_FIXTURE_TEST_CASE(nodes_that_cannot_be_promoted_say_why,
                        after_a_disaster) {
  facts.view.superseded_by = "n2";
  expect_refusal("has replaced its cluster already");
  facts.view.superseded_by.clear();
  facts.nodes = {};
  expect_refusal("it belongs to no site");
}

BOOST_AUTO_TEST_CASE(of_two_rivals_with_a_promotion_exactly_one_is_superseded) {
  for (const std::uint64_t beginning :
       {0x1234'5678'9000'0001ULL, 0x1234'5678'9FFF'FFFFULL}) // it wraps
    for (const std::uint32_t random : {0U, 0xF'F001U, 0xFFFF'FFFFU}) {
      const auto old = first_cluster(beginning);
      const auto recovered = links::recovered_from(old, random);
      const auto lower = links::promoted_from(old, links::node_id{1});
      const std::vector ascending{
        old, recovered, lower, links::promoted_from(old, links::node_id{4'095}),
        links::recovered_from(lower, random)};
      for (std::size_t i = 0; i < ascending.size(); ++i)
        for (std::size_t j = 0; j < ascending.size(); ++j) {
          BOOST_TEST(links::supersedes(ascending[i], ascending[j]) == (i > j));
          const auto refused =
            links::compare(hello_of(1, ascending[i]), hello_of(2, ascending[j]),
                           links::node_id::none);
          BOOST_TEST((refused && refused->why == links::cause::superseded)
                     == (i != j));
        }
      BOOST_TEST((links::promoted_node_of(lower) == links::node_id{1}));
      BOOST_TEST((links::promoted_node_of(recovered) == links::node_id::none));
    }
}

BOOST_AUTO_TEST_CASE(a_recovered_old_site_yields_to_the_promoted_one) {
  const auto old = first_cluster(0x1234'5678'9000'0001);
  const auto own = hello_of(1, links::recovered_from(old, 5));
  const auto promoted = links::promoted_from(old, links::node_id{3});
  auto nodes = two_sites();
  nodes.recover(links::node_id{1});
  BOOST_TEST(members::yields_to_lost_node(own, hello_of(3, promoted), nodes));
  BOOST_TEST(!members::yields_to_lost_node(
    own, hello_of(3, links::recovered_from(own.cluster, 6)), nodes));
  BOOST_TEST(!members::yields_to_lost_node(own, hello_of(9, promoted), nodes));
  nodes.leave("n3", {});
  BOOST_TEST(!members::yields_to_lost_node(own, hello_of(3, promoted), nodes));
}

BOOST_AUTO_TEST_CASE(only_the_promoted_site_stays_listed_and_rejoins) {
  const auto old = first_cluster(0x1234'5678'9000'0001);
  const auto promoted = links::promoted_from(old, links::node_id{3});
  auto nodes = two_sites();
  BOOST_TEST(members::must_rejoin("west", promoted, nodes));
  BOOST_TEST(!members::must_rejoin("east", promoted, nodes));
  BOOST_TEST(!members::must_rejoin("", promoted, nodes));
  BOOST_TEST(
    !members::must_rejoin("west", links::recovered_from(old, 3), nodes));
  for (int repeated = 0; repeated < 2; ++repeated) {
    nodes.recover(links::node_id{3}, true);
    BOOST_TEST(nodes.members().size() == 3U);
    BOOST_TEST((nodes.find("n2")->is == members::node_list::standing::lost));
  }
}

BOOST_AUTO_TEST_CASE(the_alarm_ends_with_the_third_voter_of_the_last_shard) {
  members::cluster_view view;
  BOOST_TEST(!members::has_three_voters_everywhere(view));
  view.shards.resize(2);
  for (auto& group : view.shards)
    group.replicas.assign(3, {.up = true, .votes = true});
  BOOST_TEST(members::has_three_voters_everywhere(view));
  view.shards.back().replicas.back().votes = false;
  BOOST_TEST(!members::has_three_voters_everywhere(view));
}

BOOST_AUTO_TEST_SUITE_END()
