// The start numbers that a node gets after its disk was replaced.
#include "cluster/links/beginning.hpp"
#include "cluster/members/peer_gate.hpp"
#include "cluster/members/start_gate.hpp"
#include "cluster/members/start_numbers.hpp"
#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(start_gate_test)

namespace links = troupe::cluster::links;
using troupe::cluster::members::start_cycle;
using troupe::cluster::members::start_gate;
using troupe::shard::is_before;
using troupe::shard::life_of;

namespace {

links::hello with_data(std::uint64_t start, std::uint64_t node = 3) {
  auto hello = troupe::test::node(node, "peer");
  hello.incarnation = start;
  return hello;
}

links::hello without_data(std::uint64_t start, std::uint64_t node = 3) {
  auto hello = with_data(start, node);
  links::set_beginning(hello.cluster, 0);
  return hello;
}

const links::hello own = troupe::test::node(1, "a");

/// Returns the start number with which a node without data finally runs.
std::uint64_t replace_disk(std::uint64_t claimed, std::uint64_t stored) {
  start_gate gate{3};
  if (const auto answer =
        gate.check(own, without_data(claimed), {true, stored})) {
    BOOST_REQUIRE(answer->why == links::cause::start_taken);
    claimed = answer->next_start;
  }
  BOOST_REQUIRE(!gate.check(own, without_data(claimed), {true, stored}));
  BOOST_REQUIRE(!gate.check(own, with_data(claimed + 1), {true, stored}));
  return claimed + 1;
}

struct unconnected_post final : troupe::cluster::members::post {
  void send(std::vector<links::letter>& /*all*/) override {}
};

/// Whether node 1 of the site `east` has node 3 ask again later.
bool defers(const std::string& active, const std::string& peer_site,
            const links::hello& peer) {
  namespace members = troupe::cluster::members;
  members::member_options options;
  options.own = own;
  options.nodes.push_back({own.node, own.node_name, "a:7000", "east"});
  options.nodes.push_back({peer.node, peer.node_name, "peer:7000", peer_site});
  members::node_roster roster{own.node, options.nodes};
  BOOST_REQUIRE(static_cast<bool>(
    roster.update(members::node_list{options.nodes}.text(), 1)));
  roster.set_sites({.active = active});
  members::replica_set shards;
  unconnected_post transport;
  members::peer_gate gate{options, roster, shards, transport};
  const auto answer = gate.admit(own, peer);
  BOOST_REQUIRE(!answer || answer->why == links::cause::not_ready);
  return answer.has_value();
}

} // namespace

BOOST_AUTO_TEST_CASE(
  each_replacement_takes_two_numbers_however_large_they_are) {
  for (auto start : {std::uint64_t{2}, start_cycle / 2 + 1, start_cycle - 50,
                     5 * start_cycle + 1})
    for (int i = 0; i < 100; ++i) {
      // The links remember the whole number, and the state its low bits.
      const auto next = replace_disk(start + 1, start % start_cycle);
      BOOST_REQUIRE(next == start + 2);
      BOOST_REQUIRE(is_before(life_of(3, start), life_of(3, next)));
      start = next;
    }
}

BOOST_AUTO_TEST_CASE(the_state_alone_gives_the_number_after_a_full_stop) {
  for (const auto stored :
       {std::uint64_t{2}, start_cycle / 2 + 5, start_cycle - 1})
    BOOST_TEST(replace_disk(1, stored) == stored + 2);
}

BOOST_AUTO_TEST_CASE(
  a_number_that_jumped_too_far_is_refused_and_can_be_replaced) {
  const auto stored = start_cycle / 2 + 1;
  const auto doubled = start_cycle + 1;
  const auto refusal =
    start_gate{3}.check(own, with_data(doubled), {true, stored});
  BOOST_REQUIRE(refusal.has_value());
  BOOST_CHECK(refusal->why == links::cause::older_incarnation);
  const auto next = replace_disk(doubled + 1, stored);
  BOOST_TEST(next > doubled);
  BOOST_TEST(next % start_cycle == stored + 2);
}

BOOST_AUTO_TEST_CASE(an_old_directory_is_refused_beyond_the_first_cycle) {
  start_gate gate{3};
  BOOST_CHECK(gate.check(own, with_data(9), {true, 10}));
  BOOST_CHECK(gate.check(own, with_data(start_cycle + 9), {true, 10}));
  BOOST_CHECK(!gate.check(own, with_data(start_cycle + 10), {true, 10}));
}

BOOST_AUTO_TEST_CASE(a_node_without_data_waits_while_a_majority_has_data) {
  start_gate gate{3};
  const auto answer = gate.check(own, without_data(1, 3), {});
  BOOST_REQUIRE(answer.has_value());
  BOOST_CHECK(answer->why == links::cause::not_ready);
  BOOST_CHECK(!gate.check(own, with_data(5, 2), {}));
  BOOST_CHECK(!gate.check(own, without_data(1, 2), {}));
}

BOOST_AUTO_TEST_CASE(standby_nodes_neither_judge_starts_nor_found_a_cluster) {
  BOOST_TEST(!defers("east", "east", without_data(1)));
  BOOST_TEST(defers("west", "west", without_data(1)));
  BOOST_TEST(defers("east", "west", without_data(1)));
  BOOST_TEST(!defers("west", "west", with_data(1)));
  BOOST_TEST(!defers("east", "west", with_data(1)));
}

BOOST_AUTO_TEST_SUITE_END()
