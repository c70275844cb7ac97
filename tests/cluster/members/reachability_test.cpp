// Which node should lead when links between nodes fail.
#include "cluster/members/reachability.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

#include <set>
#include <utility>

BOOST_AUTO_TEST_SUITE(reachability_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using std::chrono::milliseconds;
using troupe::cluster::links::node_id;

namespace {

using node_ids = std::vector<node_id>;

/// Nodes with the numbers 1, 2, ... that exchange heartbeats in simulated time.
class heartbeat_mesh {
public:
  /// @param phase  shifts the ticks of the nodes against each other.
  heartbeat_mesh(unsigned count, milliseconds node_timeout, unsigned phase = 1)
    : phase_(phase) {
    for (unsigned number = 1; number <= count; ++number)
      nodes_.emplace(number, reachability{node_id{number}, node_timeout});
    pass(node_timeout);
    ever_yielded = false;
  }

  void cut(unsigned one, unsigned other) {
    dropped.insert({{one, other}, {other, one}});
  }

  void pass(milliseconds duration) {
    for (const auto end = now_ + duration; now_ < end; now_ += 10ms)
      for (auto& [number, node] : nodes_)
        if ((now_ + 10ms * number * phase_) % node.interval() == 0ms)
          tick(number);
  }

  std::set<std::pair<unsigned, unsigned>> dropped; ///< sender and receiver
  std::map<unsigned, node_ids> better; ///< as of each node's last tick
  bool ever_yielded = false;

private:
  void tick(unsigned sender) {
    const reachability::time_point now{now_};
    const auto decision = nodes_.at(sender).tick(now);
    better[sender] = decision.better_leaders;
    ever_yielded = ever_yielded || !decision.better_leaders.empty();
    for (auto& [number, node] : nodes_)
      if (number != sender && !dropped.contains({sender, number}))
        node.receive(node_id{sender}, decision.to_send, now);
  }

  std::map<unsigned, reachability> nodes_;
  unsigned phase_;
  milliseconds now_{0};
};

constexpr unsigned phases = 50;

} // namespace

BOOST_AUTO_TEST_CASE(both_ends_of_a_cut_link_yield_within_half_the_timeout) {
  for (const auto timeout : {1'600ms, 3'200ms, 10'000ms, 60'000ms})
    for (unsigned phase = 0; phase < phases; ++phase)
      for (const bool one_way : {false, true}) {
        heartbeat_mesh mesh{3, timeout, phase};
        mesh.dropped.insert({1, 2});
        if (!one_way)
          mesh.dropped.insert({2, 1});
        mesh.pass(std::min(timeout / 2, 4'000ms));
        BOOST_REQUIRE(mesh.better[1] == node_ids{node_id{3}});
        BOOST_REQUIRE(mesh.better[2] == node_ids{node_id{3}});
        BOOST_REQUIRE(mesh.better[3].empty());
        mesh.dropped.clear();
        mesh.pass(timeout / 2);
        BOOST_REQUIRE(mesh.better[1].empty() && mesh.better[2].empty());
      }
}

BOOST_AUTO_TEST_CASE(a_node_that_loses_all_links_and_returns_moves_no_leader) {
  for (unsigned phase = 0; phase < phases; ++phase)
    for (const int directions : {1, 2, 3}) {
      heartbeat_mesh mesh{3, 3'200ms, phase};
      for (const unsigned other : {1U, 2U}) {
        if ((directions & 1) != 0)
          mesh.dropped.insert({3, other});
        if ((directions & 2) != 0)
          mesh.dropped.insert({other, 3});
      }
      mesh.pass(5s);
      mesh.dropped.clear();
      mesh.pass(5s);
      BOOST_REQUIRE(!mesh.ever_yielded);
    }
}

BOOST_AUTO_TEST_CASE(a_short_gap_on_one_link_moves_no_leader) {
  for (unsigned phase = 0; phase < phases; ++phase) {
    heartbeat_mesh mesh{3, 10s, phase};
    mesh.cut(1, 2);
    mesh.pass(1s);
    mesh.dropped.clear();
    mesh.pass(5s);
    BOOST_REQUIRE(!mesh.ever_yielded);
  }
}

BOOST_AUTO_TEST_CASE(the_node_that_reaches_most_peers_is_preferred) {
  heartbeat_mesh mesh{5, 10s};
  mesh.cut(1, 4);
  mesh.cut(1, 5);
  mesh.cut(2, 5);
  mesh.pass(5s);
  BOOST_CHECK((mesh.better[1] == node_ids{node_id{3}, node_id{2}}));
}

BOOST_AUTO_TEST_CASE(no_node_is_better_if_it_would_lose_another_peer) {
  heartbeat_mesh mesh{5, 10s};
  mesh.cut(1, 2);
  mesh.cut(1, 5);
  mesh.cut(3, 4);
  mesh.pass(5s);
  BOOST_CHECK(mesh.better[1].empty());
}

BOOST_AUTO_TEST_CASE(a_heartbeat_is_read_as_written_and_refused_if_cut) {
  const heartbeat sent{{node_id{1}, node_id{3}}, {node_id{3}}};
  const auto text = encode(sent);
  const std::span bytes{reinterpret_cast<const std::uint8_t*>(text.data()),
                        text.size()};
  const auto read = decode_heartbeat(bytes);
  BOOST_CHECK(read.hears == sent.hears && read.reaches == sent.reaches);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    BOOST_CHECK_THROW(decode_heartbeat(bytes.first(size)),
                      troupe::shard::record_error);
}

BOOST_AUTO_TEST_SUITE_END()
