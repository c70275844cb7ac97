// The pace and the states of one node's drain or rebalance.

#include "server/membership/drain_progress.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(drain_progress_test)

using namespace std::chrono_literals;
using troupe::server::drain_progress;
using troupe::server::drain_request;
using troupe::server::drain_state;

namespace {

/// A node whose clients leave as soon as they are asked to.
struct draining_node {
  draining_node(const drain_request& request, std::uint64_t connected)
    : clients(connected) {
    progress.start(request, clients, now);
  }
  void run(std::chrono::milliseconds time) {
    for (const auto end = now + time; now < end;) {
      now += 20ms;
      const auto count = progress.advance(clients, now).disconnect;
      progress.moved(count, now);
      clients -= clients_return ? 0 : count;
    }
  }
  bool is(drain_state state) const { return progress.state() == state; }

  drain_progress progress;
  drain_progress::time_point now{1h};
  std::uint64_t clients;
  bool clients_return = false;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_drain_waits_for_load_balancers_and_keeps_its_rate) {
  draining_node node{{.wait = 5s}, 10'000};
  node.run(4'980ms);
  BOOST_TEST(node.progress.unready());
  BOOST_TEST(!node.progress.refuses_clients());
  BOOST_TEST(node.clients == 10'000U);
  node.run(5'020ms);
  BOOST_TEST(node.progress.refuses_clients());
  BOOST_TEST((node.clients >= 5'000U && node.clients <= 5'001U));
  node.run(5'100ms);
  BOOST_TEST(node.is(drain_state::finishing));
  BOOST_TEST(node.progress.percent() == 99U);
  node.progress.finish(true, node.now);
  BOOST_TEST(node.is(drain_state::drained));
  BOOST_TEST(node.progress.percent() == 100U);
  BOOST_TEST(node.progress.refuses_clients());
  BOOST_TEST(node.progress.elapsed(node.now + 1h).count() == 15'100);
}

BOOST_AUTO_TEST_CASE(a_rate_below_one_client_per_step_is_kept) {
  draining_node node{{.rate = 1}, 100};
  node.run(10'500ms);
  BOOST_TEST(node.progress.moved() == 10U);
}

BOOST_AUTO_TEST_CASE(a_pause_of_the_process_causes_no_burst) {
  draining_node node{{}, 100'000};
  node.run(1s);
  BOOST_TEST(node.progress.advance(node.clients, node.now + 60s).disconnect
             <= 501U);
}

BOOST_AUTO_TEST_CASE(overload_of_other_nodes_lowers_the_rate_for_a_while) {
  draining_node node{{}, 100'000};
  node.progress.peers_overloaded(true);
  node.run(1s);
  BOOST_TEST(node.progress.moved() <= 500U);
  for (int i = 0; i < 50; ++i)
    node.progress.peers_overloaded(true);
  BOOST_TEST(node.progress.current_rate() == 50U);
  for (int i = 0; i < 10; ++i)
    node.progress.peers_overloaded(false);
  BOOST_TEST(node.progress.current_rate() == 1'000U);
}

BOOST_AUTO_TEST_CASE(clients_that_wait_for_a_commit_are_closed_in_the_end) {
  draining_node node{{}, 3};
  node.run(20ms);
  BOOST_TEST(!node.progress.advance(3, node.now + 1s).force);
  node.progress.moved(3, node.now + 1s);
  BOOST_TEST(!node.progress.advance(3, node.now + 5s).force);
  BOOST_TEST(node.progress.advance(3, node.now + 6s).force);
}

BOOST_AUTO_TEST_CASE(a_drain_ends_without_a_handover_and_moves_late_clients) {
  draining_node node{{}, 0};
  node.run(20ms);
  node.progress.finish(false, node.now + 14s);
  BOOST_TEST(node.is(drain_state::finishing));
  node.run(15s);
  node.progress.finish(false, node.now);
  BOOST_TEST(node.is(drain_state::drained));
  node.clients = 1;
  node.run(100ms);
  BOOST_TEST(node.clients == 0U);
  BOOST_TEST(node.is(drain_state::finishing));
}

BOOST_AUTO_TEST_CASE(a_drain_waits_two_minutes_for_edge_nodes_and_no_longer) {
  draining_node node{{}, 0};
  node.run(1s);
  BOOST_TEST(node.is(drain_state::finishing));
  node.progress.wait_for_edges(node.now + 60s);
  node.progress.finish(false, node.now + 74s);
  BOOST_TEST(node.is(drain_state::finishing));
  node.progress.wait_for_edges(node.now + 118s);
  node.progress.finish(false, node.now + 118s);
  BOOST_TEST(node.is(drain_state::finishing));
  node.progress.wait_for_edges(node.now + 120s);
  node.progress.finish(false, node.now + 120s);
  BOOST_TEST(node.is(drain_state::drained));
}

BOOST_AUTO_TEST_CASE(a_cancelled_drain_moves_nobody_and_reopens_the_node) {
  draining_node node{{}, 10'000};
  node.run(1s);
  node.progress.cancel(node.now);
  const auto left = node.clients;
  node.run(5s);
  BOOST_TEST(node.clients == left);
  BOOST_TEST(!node.progress.unready());
  BOOST_TEST(!node.progress.refuses_clients());
}

BOOST_AUTO_TEST_CASE(a_rebalance_ends_even_if_the_clients_come_back) {
  draining_node node{{.clients = 300}, 1'000};
  node.clients_return = true;
  node.run(100ms);
  BOOST_TEST(node.progress.unready());
  BOOST_TEST(!node.progress.refuses_clients());
  node.run(5s);
  BOOST_TEST(node.is(drain_state::rebalanced));
  BOOST_TEST(node.progress.moved() == 300U);
  BOOST_TEST(!node.progress.unready());
}

BOOST_AUTO_TEST_SUITE_END()
