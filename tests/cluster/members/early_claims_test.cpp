// Whole nodes whose leaders grant new transient sessions before they log them.

#include "actors/shards/shard_actor.hpp"
#include "shard/rules.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(early_claims_test)

using namespace troupe::test;
using troupe::cluster::links::letter;
using troupe::cluster::members::kind_in;
using troupe::cluster::members::letter_kind;

namespace {

/// Three storing nodes and an edge node. Node 1 leads the shard of `id`.
struct claiming_cluster {
  static constexpr std::uint32_t edge = 4;

  explicit claiming_cluster(const three_nodes::configuration& configures = {})
    : all(cluster_shape{.edges = 1}, {}, configures) {
    all.lead(1, shard);
    all.subscribe(watcher, "readings");
    all.advance(200ms);
  }
  ~claiming_cluster() { troupe::shard::break_rule(troupe::shard::rule::none); }
  claiming_cluster(const claiming_cluster&) = delete;
  claiming_cluster& operator=(const claiming_cluster&) = delete;

  void stall_logs(bool stalled) {
    for (std::uint32_t node = 1; node <= 3; ++node)
      all.stall_log(node, stalled);
  }
  /// No time passes, so the leader's delay does not end.
  client& connect_now(std::uint32_t node, std::uint32_t expiry = 0) {
    auto& made = all.begin_connect(node, {.id = id, .expiry = expiry});
    all.run_until_idle();
    return made;
  }
  /// As node 3's replica has them, without the watcher.
  std::size_t sessions() {
    return all.running_node(3)
             .shared()
             .shard_actors[shard]
             ->state()
             .session_count()
           - (troupe::shard::shard_of(watcher.id, 4) == shard ? 1 : 0);
  }
  /// The leader dies with a claim that no other node has.
  client& connect_and_kill_leader() {
    all.lose([](std::uint32_t from, const letter& sent) {
      return from == 1 && kind_in(sent.channel) == letter_kind::raft;
    });
    auto& device = connect_now(edge);
    BOOST_REQUIRE(device.connacks == 1U);
    device.publish("readings", "first");
    all.run_until_idle();
    all.kill(1);
    return device;
  }

  const std::string id = "device";
  const std::uint16_t shard = troupe::shard::shard_of(id, 4);
  three_nodes all;
  client& watcher = all.connect(2, {.id = "watcher"});
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_client_connects_and_subscribes_while_all_logs_stall,
                        claiming_cluster) {
  stall_logs(true);
  auto& device = connect_now(edge);
  BOOST_REQUIRE(device.connacks == 1U);
  device.subscribe("commands");
  all.advance(100ms);
  BOOST_REQUIRE(device.subacks.size() == 1U);
  watcher.publish("commands", "open");
  device.publish("readings", "held");
  all.advance(300ms);
  BOOST_TEST(device.got.size() == 1U);
  BOOST_TEST(watcher.got.empty());
  stall_logs(false);
  all.advance(100ms);
  BOOST_TEST(watcher.got.size() == 1U);
  BOOST_TEST(device.completed == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_publish_before_the_commit_is_noticed,
                        claiming_cluster) {
  if (!troupe::shard::rules_can_break)
    return;
  troupe::shard::break_rule(troupe::shard::rule::publishes_wait_for_claims);
  stall_logs(true);
  connect_now(edge).publish("readings", "too early");
  all.advance(300ms);
  BOOST_TEST(watcher.got.size() == 1U);
  stall_logs(false);
}

BOOST_FIXTURE_TEST_CASE(a_claim_is_logged_within_five_milliseconds,
                        claiming_cluster) {
  auto& device = connect_now(2);
  BOOST_REQUIRE(device.connacks == 1U);
  BOOST_TEST(sessions() == 0U);
  all.advance(5ms);
  const auto& leader = *all.running_node(1).shared().shard_actors[shard];
  BOOST_TEST(
    static_cast<bool>(leader.state().resident_session(id).value_or(nullptr)));
  device.disconnect();
  all.advance(500ms);
  BOOST_TEST(sessions() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_client_that_leaves_at_once_is_never_logged,
                        claiming_cluster) {
  for (const std::uint32_t node : {1U, edge}) {
    auto& device = connect_now(node);
    BOOST_REQUIRE(device.connacks == 1U);
    device.disconnect();
    all.run_until_idle();
  }
  all.advance(300ms);
  const auto& leader = *all.running_node(1).shared().shard_actors[shard];
  BOOST_TEST(leader.here().numbers().claims_early_withdrawn.load() == 2U);
  BOOST_TEST(sessions() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_later_connect_takes_an_unlogged_session_over,
                        claiming_cluster) {
  for (const std::uint32_t node : {1U, 3U, edge})
    for (const std::uint32_t expiry : {0U, 60U}) {
      auto& first = connect_now(edge);
      BOOST_REQUIRE(first.connacks == 1U);
      auto& second = connect_now(node, expiry);
      all.advance(100ms);
      BOOST_TEST((first.disconnected == reason_code::session_taken_over));
      BOOST_TEST((second.connacks == 1U && second.live()));
      second.disconnect(reason_code::normal_disconnection, 0);
      all.advance(500ms);
      BOOST_REQUIRE(sessions() == 0U);
    }
}

BOOST_FIXTURE_TEST_CASE(a_claim_in_the_log_keeps_a_later_one_from_being_early,
                        claiming_cluster) {
  stall_logs(true);
  auto& first = connect_now(2, 60);
  all.advance(10ms);
  auto& second = connect_now(edge);
  all.advance(100ms);
  BOOST_TEST(first.connacks + second.connacks == 0U);
  stall_logs(false);
  all.advance(200ms);
  BOOST_TEST((first.disconnected == reason_code::session_taken_over));
  BOOST_TEST((second.connacks == 1U && second.live()));
}

BOOST_FIXTURE_TEST_CASE(a_node_claims_again_when_the_leader_dies,
                        claiming_cluster) {
  auto& device = connect_and_kill_leader();
  all.advance(6s);
  BOOST_TEST(device.live());
  BOOST_TEST(watcher.got.size() == 1U);
  BOOST_TEST(sessions() == 1U);
}

BOOST_FIXTURE_TEST_CASE(
  a_client_that_has_connected_elsewhere_meanwhile_is_closed, claiming_cluster) {
  auto& device = connect_and_kill_leader();
  all.lose([this](std::uint32_t from, const letter& sent) {
    return from == edge
           && sent.channel
                == troupe::cluster::members::channel_of(
                  letter_kind::feed_request, shard);
  });
  all.advance(5s);
  auto& successor = all.connect(3, {.id = id});
  successor.publish("readings", "second");
  all.advance(3s);
  successor.disconnect();
  all.advance(500ms);
  all.lose({});
  all.advance(3s);
  BOOST_TEST(!device.live());
  BOOST_TEST((watcher.payloads() == std::vector<std::string>{"second"}));
  BOOST_TEST(sessions() == 0U);
}

BOOST_FIXTURE_TEST_CASE(presence_events_keep_their_order, claiming_cluster) {
  all.subscribe(watcher, "$SYS/brokers/+/clients/device/+");
  connect_now(edge).disconnect();
  all.run_until_idle();
  connect_now(3);
  all.advance(500ms);
  BOOST_REQUIRE(watcher.got.size() == 3U);
  BOOST_TEST(watcher.got[0].topic.ends_with("/connected"));
  BOOST_TEST(watcher.got[1].topic.ends_with("/disconnected"));
  BOOST_TEST(watcher.got[2].topic.ends_with("/connected"));
}

BOOST_AUTO_TEST_CASE(an_exclusive_subscription_waits_for_the_commit) {
  claiming_cluster cluster{[](std::uint32_t, troupe::actors::node_options& to) {
    to.mqtt.exclusive_subscription = true;
  }};
  auto& device = cluster.connect_now(claiming_cluster::edge);
  cluster.all.subscribe(device, "$exclusive/door");
  BOOST_TEST((device.subacks.at(0) == reason_code::granted_qos_2));
  device.disconnect();
  cluster.all.advance(500ms);
  cluster.all.subscribe(cluster.watcher, "$exclusive/door");
  BOOST_TEST((cluster.watcher.subacks.back() == reason_code::granted_qos_2));
}

BOOST_AUTO_TEST_SUITE_END()
