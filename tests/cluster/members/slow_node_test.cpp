// Which round trips make a node slow, and what follows for leadership.
#include "cluster/members/leader_balancer.hpp"
#include "cluster/members/slow_node_policy.hpp"
#include "cluster/members/slow_node_watch.hpp"
#include "net/reactor.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>
#include <future>
#include <random>
#include <thread>

BOOST_AUTO_TEST_SUITE(slow_node_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::node_id;

namespace {

/// The round trip between two nodes in milliseconds; 0 if no answer comes.
using round_trips = std::function<int(char from, char to)>;

round_trips with_a(int round_trip_ms) {
  return [=](char from, char to) {
    return from == 'a' || to == 'a' ? round_trip_ms : 1;
  };
}

struct probing_nodes {
  probing_nodes() { run(20, with_a(1)); }

  /// Returns the name of each slow node, once for each second.
  std::string run(int seconds, const round_trips& measure) {
    std::string slow;
    for (int i = 0; i < seconds; ++i) {
      nodes.pass();
      view = nodes.view();
      for (auto& node : view.nodes)
        probe_from(node, measure);
      policy.look(view);
      for (auto& node : view.nodes) {
        node.is_slow = policy.is_slow(node.number);
        slow += node.is_slow ? node.name : "";
      }
    }
    return slow;
  }

  void probe_from(cluster_view::node& node, const round_trips& measure) {
    auto& own = delays.try_emplace(node.number, 100ms).first->second;
    for (const auto& peer : view.nodes) {
      if (peer.number == node.number)
        continue;
      node.says.hears.push_back(peer.number);
      for (int probe = 0; probe < 2; ++probe)
        if (const auto ms = measure(node.name[0], peer.name[0]))
          own.answered(peer.number, ms * 1ms);
    }
    node.says.late_peers = own.sample();
    const auto sent = encode(node.says);
    node.says = decode_report(
      {reinterpret_cast<const std::uint8_t*>(sent.data()), sent.size()});
  }

  troupe::test::seen_cluster nodes;
  std::map<node_id, peer_delays> delays;
  slow_node_policy policy;
  cluster_view view;
  std::mt19937 random{1};
};

/// How much of its wait behind `task` a reactor takes off a probe's round trip.
std::chrono::nanoseconds
excused_behind(const std::function<void(troupe::net::reactor&)>& task) {
  struct answers final : post {
    void send(std::vector<troupe::cluster::links::letter>& all) override {
      const auto& bytes = all.at(0).bytes;
      probe.set_value(decode_probe(
        {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()}));
    }
    std::promise<delay_probe> probe;
  } transport;
  auto answer = transport.probe.get_future();
  slow_node_watch watch{100ms, transport};
  troupe::net::reactor reactor{{}};
  reactor.post([&] {
    watch.receive(reactor, node_id{2}, {});
    task(reactor);
  });
  reactor.start();
  return std::chrono::nanoseconds{answer.get().sent_ns};
}

} // namespace

BOOST_AUTO_TEST_CASE(a_reactor_that_works_is_not_late_but_one_that_waits_is) {
  const auto work = [](troupe::net::reactor& on) {
    for (const auto until = on.cpu_time() + 150ms; on.cpu_time() < until;)
      continue;
  };
  const auto wait = [](troupe::net::reactor&) {
    std::this_thread::sleep_for(150ms);
  };
  BOOST_TEST((excused_behind(work) >= 150ms));
  BOOST_TEST((excused_behind(wait) < 50ms));
}

BOOST_FIXTURE_TEST_CASE(a_starved_node_hands_over_its_shards, probing_nodes) {
  BOOST_TEST(run(4, with_a(500)) == "a");
  const auto plan = leader_balancer{}.plan(view, nodes.now);
  BOOST_TEST(plan.transfers.size() == 2U);
  BOOST_TEST(plan.defers_elections);
}

BOOST_FIXTURE_TEST_CASE(a_slow_node_gains_no_shard, probing_nodes) {
  const auto b_is_slow = [](char, char to) { return to == 'b' ? 500 : 1; };
  run(4, b_is_slow);
  nodes.leaders = {1, 1, 1, 1, 3, 3};
  leader_balancer balancer;
  for (int second = 0; second < 60; ++second) {
    run(1, b_is_slow);
    BOOST_TEST(balancer.plan(view, nodes.now).transfers.empty());
  }
  BOOST_CHECK(choose_leader(view, {node_id{2}, node_id{3}}) == node_id{3});
  BOOST_CHECK(choose_leader(view, {node_id{2}}) == node_id{2});
}

BOOST_FIXTURE_TEST_CASE(a_node_with_lossy_links_stays_slow, probing_nodes) {
  const auto lossy = [this](char from, char to) { // 15 % in each direction
    return with_a(random() % 100 < 28 ? 210 : 1)(from, to);
  };
  const auto slow = run(600, lossy);
  BOOST_TEST(slow.size() > 550U);
  BOOST_TEST(slow.find_first_not_of('a') == std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(equally_busy_nodes_are_not_slow, probing_nodes) {
  const auto busy = [this](char, char) {
    return static_cast<int>(1 + random() % 900);
  };
  BOOST_TEST(run(600, busy) == "");
  BOOST_TEST(run(20, with_a(1)) == "");
}

BOOST_FIXTURE_TEST_CASE(a_pause_a_distance_or_one_link_is_no_slow_node,
                        probing_nodes) {
  BOOST_TEST(run(8, with_a(0)) == "");
  BOOST_TEST(run(1, with_a(8'000)) == "");
  BOOST_TEST(run(30, with_a(60)) == "");
  const auto one_link = [](char from, char to) {
    return from == 'c' || to == 'c' ? 1 : 500;
  };
  BOOST_TEST(run(30, one_link) == "");
}

BOOST_FIXTURE_TEST_CASE(recovery_takes_longer_after_a_relapse, probing_nodes) {
  for (const auto seconds : {17U, 27U, 47U}) {
    run(10, with_a(500));
    BOOST_TEST(run(100, with_a(1)).size() == seconds);
  }
  run(600, with_a(1));
  run(10, with_a(500));
  BOOST_TEST(run(100, with_a(1)).size() == 17U);
}

BOOST_AUTO_TEST_SUITE_END()
