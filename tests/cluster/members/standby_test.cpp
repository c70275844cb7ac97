// Whole nodes in two sites: learners, the kept log, and switchovers.

#include "cluster/members/site_status.hpp"
#include "cluster/members/site_watch.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(standby_test)

using namespace troupe::test;
using troupe::cluster::members::replica_options;
using troupe::cluster::members::site_record;
using troupe::cluster::members::switch_phase;

namespace {

constexpr std::uint16_t shard_count = 4;
const std::vector<std::uint32_t> east{1, 2, 3};
const std::vector<std::uint32_t> west{4, 5, 6};

cluster_shape two_sites() {
  return {.storing = 6,
          .sites = {"east", "east", "east", "west", "west", "west"}};
}

replica_options short_logs() {
  replica_options how;
  how.kept_bytes = 2'000;
  return how;
}

site_record sites_at(three_nodes& all, std::uint32_t node) {
  return troupe::cluster::members::read_sites(
    all.running_node(node).shared().records);
}

void put_sites(three_nodes& all, const site_record& record) {
  all.running_node(1).shared().records.put(
    std::string{site_record::key}, record.text(),
    troupe::shard::put_record_command::any, {});
  all.run_until([&] { return sites_at(all, 1) == record; });
}

void cut_west(three_nodes& all, bool is_cut) {
  for (const auto node : west)
    all.cut(node, is_cut);
}

void check_voters(const three_nodes& all,
                  const std::vector<std::uint32_t>& expected) {
  for (std::uint16_t shard = 0; shard < shard_count; ++shard)
    BOOST_TEST(all.voters(shard) == expected, boost::test_tools::per_element());
}

std::uint64_t snapshots_received(const three_nodes& all, std::uint32_t node) {
  return all.replicas_on(node, 0).look().counters.states_received
         + all.replicas_on(node, 1).look().counters.states_received;
}

/// Publishes to a durable session, with a message every 50 ms.
struct message_flow {
  explicit message_flow(three_nodes& nodes)
    : all(nodes),
      reader(all.connect(
        2, {.id = "reader", .clean_start = false, .expiry = 1'000})),
      writer(all.connect(3, {.id = "writer"})) {
    all.subscribe(reader, "flow/#");
  }

  void until(const std::function<bool()>& is_done) {
    for (int step = 0; !is_done(); ++step) {
      BOOST_REQUIRE(step < 1'000);
      writer.publish("flow/" + std::to_string(sent % 16),
                     std::to_string(sent) + std::string(1'000, '.'));
      ++sent;
      all.advance(50ms);
    }
  }
  void send(std::size_t count) {
    until([this, last = sent + count] { return sent == last; });
  }
  void check_complete() {
    all.advance(2s);
    BOOST_TEST(writer.completed == sent);
    BOOST_TEST(reader.payloads().size() == sent);
  }

  three_nodes& all;
  client& reader;
  client& writer;
  std::size_t sent = 0;
};

} // namespace

BOOST_AUTO_TEST_CASE(
  a_cut_standby_site_holds_up_nothing_and_needs_no_snapshot) {
  three_nodes all{two_sites(), short_logs()};
  check_voters(all, east);
  message_flow flow{all};
  const auto point = [&] {
    return all.replicas_on(4, 0).look().recovery_point;
  };
  cut_west(all, true);
  all.advance(1s);
  const auto before = point();
  BOOST_REQUIRE(before.has_value());
  const auto snapshots = snapshots_received(all, 4);
  BOOST_TEST(snapshots >= shard_count);
  flow.send(100);
  flow.check_complete();
  BOOST_CHECK(point() == before);
  cut_west(all, false);
  all.run_until([&] { return point() >= *before + 7s; });
  all.advance(2s);
  BOOST_TEST(snapshots_received(all, 4) == snapshots);
  check_voters(all, east);

  const auto kept = all.logged(1);
  for (std::uint16_t reactor = 0; reactor < 2; ++reactor)
    all.replicas_on(1, reactor)
      .set_learned(std::vector<std::uint64_t>(shard_count, 1'000'000));
  all.advance(3s);
  BOOST_TEST(all.logged(1) < kept);
}

BOOST_AUTO_TEST_CASE(beyond_the_kept_log_a_standby_node_gets_a_snapshot) {
  auto how = short_logs();
  how.placement.standby_log_bytes = 16'000;
  three_nodes all{two_sites(), how};
  message_flow flow{all};
  const auto snapshots = snapshots_received(all, 4);
  cut_west(all, true);
  flow.send(100);
  flow.check_complete();
  cut_west(all, false);
  all.run_until([&] { return snapshots_received(all, 4) > snapshots; });
  check_voters(all, east);
}

BOOST_AUTO_TEST_CASE(a_switchover_and_its_reverse_lose_nothing) {
  three_nodes all{two_sites()};
  message_flow flow{all};
  put_sites(all, {"east", switch_phase::preparing, "west"});
  flow.until([&] { return sites_at(all, 1).active == "west"; });
  check_voters(all, west);
  put_sites(all, {"west", switch_phase::preparing, "east"});
  flow.until([&] { return sites_at(all, 1).active == "east"; });
  check_voters(all, east);
  flow.check_complete();
  // The old voters were demoted, and not removed and added again.
  BOOST_TEST(snapshots_received(all, 1) == 0U);
}

BOOST_AUTO_TEST_CASE(a_cancelled_switchover_returns_the_votes) {
  three_nodes all{two_sites()};
  message_flow flow{all};
  put_sites(all, {"east", switch_phase::preparing, "west"});
  flow.until([&] {
    const auto* log = all.replicas_on(1, 1).raft(1);
    return log != nullptr
           && log->members().voters.back() > troupe::shard::node_id{3};
  });
  put_sites(all, *troupe::cluster::members::cancel_switch(sites_at(all, 1)));
  flow.until([&] { return sites_at(all, 1).phase == switch_phase::none; });
  BOOST_TEST(sites_at(all, 1).active == "east");
  all.settle_placement();
  check_voters(all, east);
  flow.check_complete();
}

BOOST_AUTO_TEST_SUITE_END()
