// Whole nodes that use shards of which they have no replica.

#include "actors/shards/node_storage.hpp"
#include "cluster/members/leader_message.hpp"
#include "cluster/members/shard_member.hpp"
#include "tests/cluster/members/equal_rows.hpp"
#include "tests/cluster/members/killed_copy.hpp"

#include <algorithm>

BOOST_AUTO_TEST_SUITE(edge_test)

using namespace troupe::test;
using troupe::cluster::links::letter;
using troupe::cluster::members::channel_of;
using troupe::cluster::members::letter_kind;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;
constexpr std::uint32_t edge = 4;
constexpr std::uint32_t other_edge = 5;

struct with_edges : three_nodes {
  explicit with_edges(std::uint32_t edges = 1, std::uint32_t storing = 3)
    : three_nodes(cluster_shape{.storing = storing, .edges = edges}, leases()) {
  }

  static troupe::cluster::members::replica_options leases() {
    troupe::cluster::members::replica_options how;
    how.node_timeout = 10s;
    return how;
  }
};

std::string in_shard(std::uint16_t shard, std::string name) {
  while (troupe::shard::shard_of(name, 4) != shard)
    name += 'x';
  return name;
}

/// The entries and rows of the shard on the node's disk, and Raft's records.
std::size_t stored_items(three_nodes& all, std::uint32_t node,
                         std::uint16_t shard) {
  auto& disk = *all.running_node(node).storage();
  std::size_t found = 0;
  disk.log().read(shard, 0, [&](std::uint64_t, auto) { return ++found != 0; });
  found += disk.log().hard(shard) || disk.log().beginning(shard) ? 1 : 0;
  found += disk.log().is_erasing(shard) ? 1 : 0;
  for (const auto& row : all.rows(node)) {
    const auto key = row.first.substr(row.first.find(' ') + 1);
    found += key.at(0) == 0 && key.at(1) == static_cast<char>(shard) ? 1 : 0;
  }
  return found;
}

/// Closes a follower's replica of shard 1, which Raft cannot reach until `lose`
/// is called again. @returns that node.
std::uint32_t close_a_replica(three_nodes& all) {
  const auto node = all.leader(1) % 3 + 1;
  all.lose([node](std::uint32_t, const letter& x) {
    return static_cast<std::uint32_t>(x.to) == node
           && x.channel == channel_of(letter_kind::raft, 1);
  });
  all.run_until_idle();
  auto& member = *all.replicas_on(node, 1).member_of(1);
  member.actor().here().adopt_this_thread();
  BOOST_TEST_REQUIRE(member.close_replica());
  return node;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_durable_session_moves_between_edges_that_store_nothing) {
  with_edges all{2};
  const connect_shape meter{.id = "meter", .clean_start = false, .expiry = 100};
  auto& first = all.connect(edge, meter);
  all.subscribe(first, "plant/#");
  auto& writer = all.connect(other_edge, {.id = "writer"});
  writer.publish("plant/1", "live", {.qos = qos::exactly_once});
  all.advance(200ms);
  BOOST_TEST(first.payloads() == lines{"live"}, each);
  first.disconnect();
  all.advance(200ms);
  writer.publish("plant/1", "stored", {.retain = true});
  all.advance(200ms);
  auto& second = all.connect(other_edge, meter);
  auto& reader = all.connect(edge, {.id = "reader"});
  all.subscribe(reader, "plant/+");
  all.advance(200ms);
  BOOST_TEST(second.session_present);
  BOOST_TEST(second.payloads() == lines{"stored"}, each);
  BOOST_TEST(reader.payloads() == lines{"stored"}, each);
  check_rows(all);
  for (const auto node : {edge, other_edge})
    BOOST_TEST((all.rows(node).empty() && all.logged(node) == 0));
}

BOOST_AUTO_TEST_CASE(an_idle_subscriber_follows_a_new_leader_at_once) {
  for (const bool is_killed : {true, false}) {
    with_edges all;
    all.lead(1, 0);
    all.lead(2, 1);
    const auto topic = in_shard(1, "t");
    auto& reader = all.connect(edge, {.id = in_shard(0, "reader")});
    auto& writer = all.connect(3, {.id = in_shard(0, "writer")});
    all.subscribe(reader, topic);
    all.advance(2s);
    if (is_killed)
      all.kill(2);
    else
      all.pause(2);
    const auto& locations = all.running_node(edge).shared().locations;
    const auto& of_voter = all.running_node(3).shared().locations;
    all.run_until(
      [&] { return of_voter.leader(1) != 0 && of_voter.leader(1) != 2; });
    all.run_until_idle(); // no time passes
    BOOST_TEST(locations.leader(1) == of_voter.leader(1));
    writer.publish(topic, "after");
    all.advance(3s);
    BOOST_TEST(reader.payloads() == lines{"after"}, each);
    BOOST_TEST(reader.live());
  }
}

BOOST_AUTO_TEST_CASE(an_edge_finds_a_leader_whose_notice_was_lost) {
  with_edges all;
  all.lead(1, 1);
  auto& writer = all.connect(edge, {.id = in_shard(0, "writer")});
  all.cut(edge);
  all.lead(2, 1);
  writer.publish(in_shard(1, "t"), "x", {.retain = true});
  all.advance(500ms);
  BOOST_TEST(writer.completed == 0U);
  all.cut(edge, false);
  all.advance(1s);
  BOOST_TEST(writer.completed == 1U);
}

BOOST_AUTO_TEST_CASE(an_edge_serves_only_while_a_majority_grants_its_lease) {
  with_edges all;
  all.lead(1, 0);
  auto& device = all.connect(edge, {.id = "device"});
  all.advance(25s);
  BOOST_TEST(device.live());
  all.pause(2);
  all.pause(3);
  all.advance(6s);
  BOOST_TEST(all.running_node(edge).shared().cut_off.load());
  all.advance(5s);
  BOOST_TEST(!device.live());
}

BOOST_AUTO_TEST_CASE(late_grants_of_a_running_leader_refuse_no_client) {
  namespace members = troupe::cluster::members;
  with_edges all;
  all.lead(1, 0);
  all.advance(5s);
  all.lose([](std::uint32_t from, const letter& x) {
    return from == 1
           && members::kind_in(x.channel) == members::letter_kind::leader
           && members::decode_leader_message(
                {reinterpret_cast<const std::uint8_t*>(x.bytes.data()),
                 x.bytes.size()})
                  .is
                == members::leader_message::kind::lease_grant;
  });
  all.advance(7s);
  auto& at_voter = all.connect(2, {.id = "at the voter"});
  auto& at_edge = all.connect(edge, {.id = "at the edge"});
  BOOST_TEST((at_voter.live() && at_edge.live()));
  all.advance(4s);
  BOOST_TEST((!at_voter.live() && !at_edge.live()));
}

BOOST_AUTO_TEST_CASE(an_edge_that_lacks_a_leader_gives_up_its_sessions) {
  with_edges all;
  all.lead(1, 0);
  all.lead(2, 1);
  auto& watcher = all.connect(1, {.id = "watcher"});
  all.subscribe(watcher, "will");
  auto& device =
    all.connect(edge, {.id = in_shard(1, "device"), .will_topic = "will"});
  all.lose([](std::uint32_t from, const letter& x) {
    return from == edge && static_cast<std::uint32_t>(x.to) == 2;
  });
  const auto& node = all.running_node(edge).shared();
  auto& first = all.replicas_on(edge, 0);
  first.lack_leader(node.options.world.now());
  all.advance(9s);
  BOOST_TEST((node.cut_off.load() && device.live()));
  first.lack_leader(std::nullopt);
  all.advance(3s);
  BOOST_TEST((!node.cut_off.load() && device.live()));
  first.lack_leader(node.options.world.now());
  all.advance(10'200ms);
  BOOST_TEST(!device.live());
  all.advance(3s);
  BOOST_TEST(all.was_given_up(edge));
  BOOST_TEST(watcher.payloads() == lines{"gone"}, each);
}

BOOST_AUTO_TEST_CASE(the_clients_of_a_dead_edge_are_released_and_reported) {
  for (const bool restarts : {false, true}) {
    with_edges all{2};
    auto& watcher = all.connect(other_edge, {.id = "watcher"});
    all.subscribe(watcher, "will");
    all.subscribe(watcher, "$SYS/brokers/+/clients/device/disconnected");
    all.connect(edge, {.id = "device", .will_topic = "will"});
    all.advance(300ms); // Only a start that was reported has an end (I19).
    all.kill(edge);
    all.wipe(edge, false);
    if (restarts) // then its own entry ends its earlier incarnation
      all.start(edge);
    all.advance(restarts ? 1s : 13s);
    BOOST_TEST(watcher.payloads("will") == lines{"gone"}, each);
    BOOST_TEST(watcher.got.size() == 2U);
  }
}

BOOST_AUTO_TEST_CASE(a_paused_edge_learns_that_it_was_declared_dead) {
  with_edges all;
  all.lead(1, 0);
  all.pause(edge);
  all.advance(13s);
  all.lead(2, 0);
  all.pause(edge, false);
  all.advance(3s);
  BOOST_TEST(all.was_given_up(edge));
}

BOOST_AUTO_TEST_CASE(a_claim_waits_for_an_edge_that_is_slow_but_not_silent) {
  with_edges all;
  const connect_shape meter{.id = "meter",
                            .clean_start = false,
                            .expiry = 100,
                            .will_topic = "will",
                            .will_delay = 50};
  all.connect(edge, meter);
  all.advance(2s);
  all.slow_down(edge, 1s);
  auto& second = all.begin_connect(1, meter);
  all.advance(800ms);
  BOOST_TEST(second.connacks == 0U);
  all.advance(800ms);
  BOOST_TEST(second.connacks == 1U);
}

BOOST_AUTO_TEST_CASE(a_leader_without_all_shards_frees_a_dead_groups_message) {
  constexpr std::uint32_t dying = 7;
  with_edges all{1, 6};
  std::uint16_t shard = 0;
  while (all.running_node(all.leader(shard)).shared().locations.all_local())
    ++shard;
  const auto topic = in_shard(shard, "t");
  auto& holder = all.connect(dying, {.id = "holder"});
  holder.acks = false;
  all.subscribe(holder, "$share/g/" + topic);
  all.connect(1, {.id = "writer"}).publish(topic, "job");
  all.advance(200ms);
  BOOST_TEST_REQUIRE(holder.got.size() == 1U);
  auto& successor = all.connect(2, {.id = "successor"});
  all.subscribe(successor, "$share/g/" + topic);
  all.kill(dying);
  all.advance(14s);
  BOOST_TEST(successor.payloads() == lines{"job"}, each);
}

BOOST_AUTO_TEST_CASE(a_replica_is_deleted_and_added_again_under_its_clients) {
  with_edges all{0};
  const auto topic = in_shard(1, "t");
  const connect_shape meter{
    .id = in_shard(1, "meter"), .clean_start = false, .expiry = 100};
  auto& device = all.connect(all.leader(1) % 3 + 1, meter);
  all.subscribe(device, topic);
  device.publish(topic, "before", {.retain = true});
  const auto node = close_a_replica(all);
  all.advance(200ms);
  BOOST_TEST(!all.has_replica(node, 1));
  BOOST_TEST(stored_items(all, node, 1) == 0U);
  BOOST_TEST(stored_items(all, node, 2) != 0U);
  device.publish(topic, "without");
  all.advance(500ms);
  all.lose({});
  all.run_until([&] { return all.has_replica(node, 1); });
  all.settle_placement();
  device.publish(topic, "after");
  check_rows(all);
  BOOST_TEST(device.payloads() == (lines{"before", "without", "after"}), each);
  BOOST_TEST(device.live());
}

BOOST_AUTO_TEST_CASE(a_start_finishes_an_interrupted_deletion) {
  with_edges all{0};
  const auto node = close_a_replica(all);
  auto& disk = *all.running_node(node).storage();
  const auto directory = disk.options().directory;
  all.run_until([&] { return disk.log().is_erasing(1); });
  BOOST_TEST_REQUIRE(stored_items(all, node, 1) > 1U); // the mark, and rows
  const temporary_directory crashed;
  constexpr auto whole = std::filesystem::copy_options::recursive;
  troupe::test::copy_as_killed(directory, crashed.path());
  all.kill(node);
  all.wipe(node, false);
  std::filesystem::copy(crashed.path(), directory, whole);
  all.start(node, false);
  BOOST_TEST(stored_items(all, node, 1) == 0U);
  BOOST_TEST(!all.has_replica(node, 1));
  BOOST_TEST(all.has_replica(node, 2));
}

BOOST_AUTO_TEST_SUITE_END()
