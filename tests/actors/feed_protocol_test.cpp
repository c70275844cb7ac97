// One node and two replicas that lead in turn, with messages that get lost.

#include "actors/feed/feed_client.hpp"
#include "actors/feed/feed_server.hpp"
#include "tests/actors/feed_support.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <deque>
#include <random>

BOOST_AUTO_TEST_SUITE(feed_protocol_test)

using namespace std::chrono_literals;
using namespace troupe::actors;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;
constexpr auto edge = shard::life_of(3, 1);
constexpr std::uint64_t route_seed = 7;

std::vector<feed_item> only_reset(shard::node_life, bool is_gap) {
  return {feed_reset{0, 0, is_gap, false}};
}

/// Node 3 has no replica. It is attached to node 1, and wants the topics `a/#`.
struct feed_network {
  feed_network() {
    subscribe("a/#");
    lead(1);
    exchange();
    BOOST_TEST_REQUIRE(take() == lines{"start"}, each);
  }

  feed_server& replica(std::uint32_t number) { return number == 1 ? one : two; }
  void lead(std::uint32_t number) {
    one.set_serving(number == 1);
    two.set_serving(number == 2);
    node.follow(number, ++term);
  }
  void subscribe(const std::string& filter) {
    node.change_route({route_of(filter, route_seed), true});
  }
  void apply_on(feed_server& server, const lines& topics, std::size_t size) {
    auto& window = server.window();
    window.open(window.last() + 1, now);
    for (const auto& topic : topics)
      window.add(feed_window::all_nodes,
                 message_copy{feed_message(topic, std::string(size, '.')), {}});
    window.close();
  }
  /// Both replicas apply one entry with these messages.
  void apply(const lines& topics, std::size_t size = 1) {
    apply_on(one, topics, size);
    apply_on(two, topics, size);
  }

  /// @returns whether there were any.
  bool pass_requests(bool loses = false) {
    const auto requests = node.take_requests(now);
    if (!loses)
      for (const auto& request : requests)
        replica(node.leader())
          .receive(
            decode_feed_request(feed_bytes(encode_feed_request(request))), now);
    return !requests.empty();
  }
  /// Puts the replicas' frames on their channels.
  void send_frames() {
    for (auto* server : {&one, &two}) {
      server->send(now);
      for (auto& frame : server->take_frames())
        channels[frame.is_bulk ? 1 : 0].push_back(
          encode_feed_frame(frame, feed_times));
    }
  }
  void pass_frame(std::size_t channel) {
    node.receive(
      decode_feed_frame(feed_bytes(channels[channel].front()), feed_times));
    channels[channel].pop_front();
    while (const auto item = node.next_item())
      if (const auto* copy = std::get_if<message_copy>(&*item))
        seen.emplace_back(copy->message->topic());
      else if (const auto* reset = std::get_if<feed_reset>(&*item))
        seen.emplace_back(reset->is_gap ? "gap" : "start");
      else if (!std::holds_alternative<delivery_note>(*item)
               && node.finish_read(std::get<read_answer>(*item).id))
        seen.emplace_back("answer");
  }
  void exchange() {
    for (bool moved = true; moved;) {
      moved = pass_requests();
      send_frames();
      for (const std::size_t channel : {0, 1})
        for (; !channels[channel].empty(); moved = true)
          pass_frame(channel);
    }
  }
  void tick() {
    now += 100ms;
    node.tick(false, now);
    one.tick(nodes, now);
    two.tick(nodes, now);
  }
  void advance(std::chrono::milliseconds time) {
    for (const auto until = now + time; now < until;) {
      tick();
      exchange();
    }
  }
  /// Answers the one read that the replica has, where its state is now.
  void answer(feed_server& server) {
    const auto reads = server.take_reads();
    BOOST_TEST_REQUIRE(reads.size() == 1U);
    server.answer(edge, server.window().place(),
                  {reads[0].read.id, subscription_committed{}});
  }
  lines take() { return std::exchange(seen, {}); }

  shard::time_point now = feed_start;
  std::uint64_t term = 0;
  std::vector<shard::applied_row::proposer> nodes{{edge, 1}};
  feed_server one{shard::life_of(1, 1), only_reset};
  feed_server two{shard::life_of(2, 1), only_reset};
  feed_client node{edge, route_seed};
  std::array<std::deque<std::string>, 2> channels; ///< by `is_bulk`
  lines seen;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_node_gets_only_the_copies_of_its_routes,
                        feed_network) {
  apply({"a/1", "b/1", "a/2"});
  exchange();
  BOOST_TEST(take() == (lines{"a/1", "a/2"}), each);
}

BOOST_FIXTURE_TEST_CASE(the_next_leader_continues_where_the_node_is,
                        feed_network) {
  apply({"a/delivered"});
  exchange();
  apply({"a/in-transit"});
  send_frames();
  apply({"a/unsent"});
  lead(2);
  exchange(); // the frame of the former leader arrives too
  BOOST_TEST(take() == (lines{"a/delivered", "a/in-transit", "a/unsent"}),
             each);
}

BOOST_FIXTURE_TEST_CASE(a_leader_that_lags_waits_until_it_has_caught_up,
                        feed_network) {
  apply_on(one, {"a/1"}, 1);
  exchange();
  lead(2);
  node.read({}, barrier_read{});
  exchange();
  BOOST_TEST(!two.has_reads());
  apply_on(two, {"a/1"}, 1);
  apply_on(two, {"a/2"}, 1);
  exchange();
  BOOST_TEST(two.has_reads());
  BOOST_TEST(take() == (lines{"a/1", "a/2"}), each);
}

BOOST_FIXTURE_TEST_CASE(a_part_of_an_entry_is_never_delivered, feed_network) {
  apply({"a/1", "a/2", "a/3"}, feed_stream::frame_bytes);
  send_frames();
  BOOST_TEST_REQUIRE(channels[1].size() == 3U);
  pass_frame(1);
  BOOST_TEST(seen.empty());
  channels[1].clear();
  lead(2);
  exchange();
  BOOST_TEST(take() == (lines{"a/1", "a/2", "a/3"}), each);
}

BOOST_FIXTURE_TEST_CASE(a_small_frame_waits_for_the_large_one_before_it,
                        feed_network) {
  apply({"a/large"}, 100'000);
  send_frames();
  apply({"a/small"});
  send_frames();
  pass_frame(0);
  BOOST_TEST(seen.empty());
  pass_frame(1);
  BOOST_TEST(take() == (lines{"a/large", "a/small"}), each);
}

BOOST_FIXTURE_TEST_CASE(the_loss_of_the_last_frame_is_noticed, feed_network) {
  for (const std::size_t size : {1, 100'000}) {
    apply({"a/lost"}, size);
    send_frames();
    channels = {};
    advance(1s);
    BOOST_TEST(take() == lines{"a/lost"}, each);
  }
}

BOOST_FIXTURE_TEST_CASE(the_loss_of_the_last_request_is_noticed, feed_network) {
  advance(1s);
  subscribe("b");
  BOOST_TEST_REQUIRE(pass_requests(true));
  advance(1s);
  apply({"b"});
  exchange();
  BOOST_TEST(take() == lines{"b"}, each);
}

BOOST_FIXTURE_TEST_CASE(an_idle_feed_has_no_frames_and_keeps_nothing,
                        feed_network) {
  apply({"a/1"});
  advance(1s);
  BOOST_TEST(one.window().first() == 1U);
  int requests = 0;
  for (int i = 0; i < 40; ++i) {
    tick();
    requests += pass_requests() ? 1 : 0;
    BOOST_TEST(one.take_frames().empty());
  }
  BOOST_TEST(requests == 2);
}

BOOST_FIXTURE_TEST_CASE(an_idle_node_notices_that_its_stream_is_closed,
                        feed_network) {
  advance(1s);
  one.close_streams();
  apply({"a/1"});
  advance(feed_client::keep_alive_interval);
  BOOST_TEST(take() == lines{"a/1"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_leader_keeps_its_window_for_an_unattached_node,
                        feed_network) {
  apply({"a/1"});
  two.set_serving(true);
  for (int i = 0; i < 50; ++i)
    tick();
  BOOST_TEST(two.window().first() == 0U);
  nodes = {{shard::next_life(edge), 0}}; // it is declared dead
  tick();
  BOOST_TEST(two.window().first() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_node_is_told_of_a_gap, feed_network) {
  apply({"a/missed"});
  two.window().restart(1);
  lead(2);
  exchange();
  apply({"a/next"});
  exchange();
  BOOST_TEST(take() == (lines{"gap", "a/next"}), each);
}

BOOST_FIXTURE_TEST_CASE(a_slow_node_is_sent_a_limited_amount, feed_network) {
  for (int i = 0; i < 40; ++i) {
    apply({"a/1"}, 100'000);
    send_frames();
  }
  BOOST_TEST(channels[1].size() <= 11U);
  exchange(); // without a tick
  BOOST_TEST(take().size() == 40U);
}

BOOST_FIXTURE_TEST_CASE(an_entry_with_nothing_for_a_node_costs_it_no_frame,
                        feed_network) {
  advance(1s);
  apply({"b/1"});
  apply({"b/2"});
  send_frames();
  BOOST_TEST(channels[0].empty());
  advance(100ms);
  BOOST_TEST(node.position() == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_node_gets_all_copies_until_its_routes_are_complete,
                        feed_network) {
  for (std::size_t i = 0; i < 3 * feed_client::routes_per_request; ++i)
    subscribe("r/" + std::to_string(i));
  lead(2);
  pass_requests();
  apply({"unwanted"});
  exchange();
  apply({"unwanted", "r/0", "r/5000"});
  exchange();
  BOOST_TEST(take() == (lines{"unwanted", "r/0", "r/5000"}), each);
}

BOOST_FIXTURE_TEST_CASE(a_barrier_follows_all_routes_before_it, feed_network) {
  for (std::size_t i = 0; i < 2 * feed_client::routes_per_request; ++i)
    subscribe("r/" + std::to_string(i));
  node.read({}, barrier_read{});
  const auto requests = node.take_requests(now);
  BOOST_TEST_REQUIRE(requests.size() == 2U);
  BOOST_TEST(requests[0].reads.empty());
  BOOST_TEST(requests[1].reads.size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(an_answer_keeps_its_place_within_an_entry,
                        feed_network) {
  node.read({}, barrier_read{});
  exchange();
  auto& window = one.window();
  window.open(1, now);
  window.add(edge, message_copy{feed_message("a/before"), {}});
  answer(one);
  exchange();
  BOOST_TEST(seen.empty());
  window.add(edge, message_copy{feed_message("a/after"), {}});
  window.close();
  exchange();
  BOOST_TEST(take() == (lines{"a/before", "answer", "a/after"}), each);
}

BOOST_FIXTURE_TEST_CASE(an_open_read_goes_to_the_next_leader, feed_network) {
  node.read({}, barrier_read{});
  exchange();
  answer(one);
  send_frames();
  lead(2);
  exchange();
  answer(two);
  exchange();
  BOOST_TEST(take() == lines{"answer"}, each);
}

BOOST_FIXTURE_TEST_CASE(each_copy_arrives_once_whatever_is_lost, feed_network) {
  const auto seed = test_seed();
  std::mt19937 draw{seed};
  lines expected;
  for (int step = 0; step < 3'000; ++step) {
    const auto what = draw() % 100;
    const std::size_t channel = draw() % 2;
    if (what < 10) {
      expected.push_back("a/" + std::to_string(step));
      apply({expected.back()}, draw() % 10 == 0 ? 70'000 : 10);
    } else if (what < 12) {
      lead(static_cast<std::uint32_t>(1 + channel));
    } else if (what < 20) {
      tick();
    } else if (what < 40) {
      pass_requests(draw() % 10 == 0);
    } else if (what < 55) {
      send_frames();
    } else if (!channels[channel].empty()) {
      if (what < 58)
        channels[channel].pop_front();
      else
        pass_frame(channel);
    }
  }
  advance(5s);
  BOOST_TEST((seen == expected), say_seed(seed));
}

BOOST_AUTO_TEST_CASE(publishers_wait_for_a_lagging_node_until_it_stops) {
  feed_network net;
  net.apply({"a/1"});
  net.advance(200ms);
  for (int i = 0; i < 30; ++i)
    net.apply({"a/large"}, 200'000);
  net.send_frames(); // the first megabyte
  const auto is_congested = [&](bool is_slow) {
    const std::array known{
      shard::applied_row::proposer{.life = edge, .slow = is_slow}};
    net.one.review_congestion(false, known, net.now);
    net.one.probe(3, net.now);
    const auto frames = net.one.take_frames();
    BOOST_TEST_REQUIRE(!frames.empty());
    return decode_feed_frame(
             feed_bytes(encode_feed_frame(frames.back(), feed_times)),
             feed_times)
      .is_congested;
  };
  BOOST_TEST(is_congested(false));
  BOOST_TEST(!is_congested(true));
  net.now += feed_stream::progress_timeout;
  BOOST_TEST(!is_congested(false));
}

BOOST_AUTO_TEST_CASE(publishers_do_not_wait_for_a_lagging_standby_node) {
  for (const bool is_standby : {false, true}) {
    feed_network net;
    if (is_standby)
      net.one.relay().set_standby({3U});
    net.apply({"a/1"});
    net.advance(200ms);
    for (int i = 0; i < 30; ++i)
      net.apply({"a/large"}, 200'000);
    net.send_frames();
    net.one.review_congestion(false, net.nodes, net.now);
    net.one.probe(3, net.now);
    const auto frames = net.one.take_frames();
    BOOST_TEST_REQUIRE(!frames.empty());
    BOOST_TEST(frames.back().is_congested == !is_standby);
  }
}

BOOST_AUTO_TEST_CASE(a_silent_standby_node_holds_little_of_the_window) {
  for (const bool is_standby : {false, true}) {
    feed_network net;
    if (is_standby)
      net.one.relay().set_standby({3U});
    const auto& window = net.one.window();
    net.apply({"a/1"});
    net.tick();
    BOOST_TEST(window.confirmed() < window.last());
    for (int i = 0; i < 10; ++i)
      net.apply({"a/large"}, 200'000);
    net.tick();
    BOOST_TEST((window.confirmed() == window.last()) == is_standby);
  }
}

BOOST_AUTO_TEST_SUITE_END()
