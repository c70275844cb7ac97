// The budgets of a node, whether it has one shard or many.

#include "actors/clients/login/connect_queue.hpp"
#include "actors/feed/feed_client.hpp"
#include "actors/feed/feed_server.hpp"
#include "actors/feed/group_arrivals.hpp"
#include "actors/observation/reactor_load.hpp"
#include "tests/actors/feed_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(budgets_test)

using namespace std::chrono_literals;
using namespace troupe::actors;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

/// Node 1 leads. It has sent node 2 one message, whose frame waits in a queue.
struct queued_frame {
  queued_frame(std::size_t size, bool is_voter) {
    leader.set_serving(true, 1);
    leader.proof().set_voters(std::vector{shard::node_id{1}, shard::node_id{3},
                                          shard::node_id{is_voter ? 2U : 4U}});
    leader.watch().configure(500ms, true);
    leader.watch().set_nodes(nodes, now);
    node.change_route({route_of("t", 7), true});
    node.follow(1, 1);
    for (auto& request : node.take_requests(now))
      leader.receive(std::move(request), now);
    leader.send(now);
    leader.window().open(1, now);
    leader.window().add(
      feed_window::all_nodes,
      message_copy{feed_message("t", std::string(size, '.')), {}});
    leader.window().close();
    leader.send(now);
  }

  bool closes_gate_after(std::chrono::milliseconds delay) {
    now = feed_start + delay;
    leader.watch().review(true, late, [](std::uint32_t) { return false; }, now);
    leader.review_congestion(false, nodes, now);
    leader.owe_frames();
    leader.send(now);
    return leader.take_frames().back().is_congested;
  }

  shard::time_point now = feed_start;
  std::vector<shard::applied_row::proposer> nodes{{shard::life_of(2, 1), 1}};
  feed_server leader{shard::life_of(1, 1), [](shard::node_life, bool) {
                       return std::vector<feed_item>{};
                     }};
  feed_client node{shard::life_of(2, 1), 7};
  late_nodes late;
};

} // namespace

BOOST_AUTO_TEST_CASE(pictures_pause_before_a_voter_is_far_behind) {
  queued_frame voter{200'000, true};
  BOOST_TEST(!voter.closes_gate_after(400ms));
  BOOST_TEST(voter.closes_gate_after(500ms));
  BOOST_TEST(voter.closes_gate_after(1'900ms));
  BOOST_TEST(!voter.closes_gate_after(2s));
  BOOST_TEST(!queued_frame(200'000, false).closes_gate_after(500ms));
  BOOST_TEST(!queued_frame(200, true).closes_gate_after(500ms));
}

BOOST_AUTO_TEST_CASE(one_shard_has_as_many_claims_under_way_as_sixteen) {
  for (const std::uint32_t shards : {1U, 16U}) {
    connect_queue queue{shards, [](shard::client_ref) {}};
    std::size_t claiming = 0;
    for (std::uint32_t i = 0; i < 3'000; ++i)
      claiming +=
        queue.enter(static_cast<std::uint16_t>(i % shards), {i, 1}) ? 1 : 0;
    BOOST_TEST(claiming == 2'048U);
  }
}

BOOST_AUTO_TEST_CASE(a_claim_behind_answered_ones_is_not_taken_for_lost) {
  connect_queue queue{1, [](shard::client_ref) {}};
  for (std::uint32_t i = 0; i < 1'000; ++i)
    queue.enter(0, {i, 1});
  for (std::uint32_t second = 1; second <= 200; ++second) { // 0 is lost.
    queue.leave({2 * second - 1, 1});
    queue.leave({2 * second, 1});
    queue.tick();
    BOOST_TEST_REQUIRE(queue.progress_before({999, 1}).has_value());
  }
  BOOST_TEST(!queue.is_waiting({999, 1}));
  BOOST_TEST(!queue.progress_before({0, 1}).has_value());
  for (std::uint64_t i = 0; i < connect_queue::slot_ticks_max; ++i)
    queue.tick();
  BOOST_TEST(!queue.progress_before({999, 1}).has_value());
}

BOOST_AUTO_TEST_CASE(one_shard_has_as_many_reads_under_way_as_sixteen) {
  for (const std::size_t shards : {1, 16}) {
    feed_client node{shard::life_of(2, 1), 7};
    node.share_among(shards);
    node.follow(1, 1);
    for (int i = 0; i < 3'000; ++i)
      node.read({}, barrier_read{});
    std::size_t sent = 0;
    for (const auto& request : node.take_requests(feed_start))
      sent += request.reads.size();
    BOOST_TEST(sent * shards == 2'048U);
  }
}

BOOST_AUTO_TEST_CASE(one_shard_holds_as_many_pictures_for_members_as_sixteen) {
  const auto picture = feed_message("t", std::string(200'000, '.'));
  for (const std::size_t shards : {1, 16}) {
    group_arrivals waiting;
    waiting.share_among(shards);
    // The pictures wait behind a message that has to be read.
    const auto read = waiting.add({"g", "t", {}, {0, 1}, 0, {}}).read;
    for (std::uint64_t i = 2; i <= 100; ++i)
      waiting.add({"g", "t", picture, {0, i}, 0, {}});
    BOOST_TEST(waiting.supply(read.value(), {}).ready.size() - 1
               == (shards == 1 ? 84U : 6U));
  }
}

BOOST_AUTO_TEST_CASE(a_route_is_raised_at_once_and_lowered_later) {
  route_table table;
  BOOST_TEST(table.add(1, true));
  BOOST_TEST(table.add(1, false));
  BOOST_TEST(!table.add(1, false));
  table.remove(1, false);
  BOOST_TEST(table.take_lowered().empty());
  table.remove(1, false);
  BOOST_TEST(!table.add(1, false)); // The leader still has the higher QoS.
  BOOST_TEST(table.take_lowered().empty());
  table.remove(1, false);
  BOOST_TEST(table.take_lowered() == std::vector<route_id>{1});
  BOOST_TEST(table.add(1, false));
}

BOOST_AUTO_TEST_CASE(a_viewers_route_hides_no_other_route) {
  route_set routes{7};
  routes.apply({route_of("#", 7), true, true});
  routes.apply({route_of("a/+", 7), true});
  BOOST_TEST(routes.may_match("a/1", true));
  BOOST_TEST(routes.may_match("b"));
  BOOST_TEST(!routes.may_match("b", true));
  routes.apply({route_of("#", 7), true});
  BOOST_TEST(routes.may_match("b", true));
}

BOOST_AUTO_TEST_CASE(a_reactor_knows_its_load_and_the_cost_of_a_message) {
  reactor_load load;
  load.sample({feed_start, 0, 0});
  BOOST_TEST(load.message_ns() == 0U);
  load.sample({feed_start + 1s, 800'000'000, 100'000});
  BOOST_TEST(load.busy_permille() == 800U);
  BOOST_TEST(load.message_ns() == 8'000U);
  load.sample({feed_start + 2s, 800'000'000, 100'000});
  BOOST_TEST(load.busy_permille() == 0U);
  BOOST_TEST(load.message_ns() == 8'000U);
}

BOOST_AUTO_TEST_CASE(the_logs_reactor_is_the_limit_only_if_others_have_room) {
  BOOST_TEST(reactor_load::is_limit(false, 800, 300));
  BOOST_TEST(!reactor_load::is_limit(false, 950, 900));
  BOOST_TEST(!reactor_load::is_limit(false, 600, 100));
  BOOST_TEST(reactor_load::is_limit(true, 600, 100));
  BOOST_TEST(!reactor_load::is_limit(true, 400, 100));
}

BOOST_AUTO_TEST_SUITE_END()
