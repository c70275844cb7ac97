#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(link_end_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;
using test::link_pair;
using test::node;

namespace {

std::string text(std::size_t size, unsigned seed = 1) {
  std::string made(size, '\0');
  for (auto& c : made)
    c = static_cast<char>((seed = seed * 1'103'515'245U + 12'345U) >> 16);
  return made;
}

} // namespace

BOOST_AUTO_TEST_CASE(both_ends_learn_who_the_other_one_is) {
  link_pair x;
  x.run();
  BOOST_TEST_REQUIRE(x.dialer.up.has_value());
  BOOST_TEST_REQUIRE(x.dialed.up.has_value());
  BOOST_TEST(x.dialer.up->node_name == "b");
  BOOST_TEST(x.dialed.up->node_name == "a");
  BOOST_TEST(x.dialed.up->cluster_name == "plant");
  BOOST_TEST(x.dialed.up->incarnation == 1);
  BOOST_TEST(x.dialed.up->instance == 101);
}

BOOST_AUTO_TEST_CASE(messages_arrive_whole_and_in_order_however_bytes_do) {
  for (const std::size_t at_once : {1, 3, 8, 13, 4'096, 1'048'576}) {
    link_pair x;
    x.run(at_once);
    std::vector<std::pair<std::uint16_t, std::string>> sent{
      {1, "short"},
      {2, ""},
      {65'535, text(300'000)},
      {1, std::string(9, '\0')},
      {3, text(131'072)},
      {4, text(131'073)},
      {1, "last"}};
    for (const auto& [channel, bytes] : sent) {
      BOOST_TEST(x.dialer.its.send(channel, bytes));
      BOOST_TEST(x.dialed.its.send(channel, bytes));
    }
    x.run(at_once);
    BOOST_TEST((x.dialed.received == sent));
    BOOST_TEST((x.dialer.received == sent));
    BOOST_TEST(x.dialer.endings.empty());
    BOOST_TEST(x.dialer.its.counters().messages_sent == sent.size());
    BOOST_TEST(x.dialed.its.counters().messages_received == sent.size());
  }
}

BOOST_AUTO_TEST_CASE(a_stream_may_be_cut_at_every_byte) {
  link_pair x;
  x.run();
  x.dialer.its.send(1, "one");
  x.dialer.its.send(2, text(500));
  x.dialer.its.send(3, "three");
  const auto all = x.dialer.output();
  for (std::size_t cut = 0; cut <= all.size(); ++cut) {
    link_pair y;
    y.run();
    y.dialed.its.receive(bytes_view{all}.first(cut), {});
    const auto before = y.dialed.received.size();
    y.dialed.its.receive(bytes_view{all}.subspan(cut), {});
    BOOST_TEST(y.dialed.received.size() == 3);
    BOOST_TEST(before == (cut == all.size() ? 3 : before));
    BOOST_TEST(y.dialed.endings.empty());
  }
}

BOOST_AUTO_TEST_CASE(nothing_is_sent_before_both_have_accepted) {
  link_pair x;
  BOOST_TEST(!x.dialer.its.send(1, "early"));
  x.carry(x.dialer, x.dialed, 4'096);
  BOOST_TEST(!x.dialed.up.has_value());
  BOOST_TEST(!x.dialed.its.send(1, "early"));
  x.run();
  BOOST_TEST(x.dialer.received.empty());
  BOOST_TEST(x.dialed.its.counters().messages_dropped == 1);
}

BOOST_AUTO_TEST_CASE(whoever_speaks_another_protocol_is_told_at_once) {
  link_pair x;
  const std::string request = "GET / HTTP/1.1\r\n";
  x.dialed.its.receive(
    {reinterpret_cast<const std::uint8_t*>(request.data()), 1}, {});
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST((x.dialed.endings[0].why == cause::no_link));
  BOOST_TEST(x.dialed.endings[0].text.find("port is for the nodes")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(before_the_handshake_only_a_small_frame_is_taken) {
  link_pair x;
  const std::vector<std::uint8_t> large{0, 0, 0, 0, 0, 2, 0, 0}; // 512 words
  x.dialed.its.receive(large, {});
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST(x.dialed.endings[0].text.find("4104 bytes; 4096 are allowed")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_frame_beyond_the_limit_ends_the_link_by_its_header) {
  link_pair x;
  x.run();
  const std::vector<std::uint8_t> large{0, 0, 0, 0, 0, 0, 2, 0}; // 1 MiB and 8
  x.dialed.its.receive(large, {});
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST((x.dialed.endings[0].why == cause::malformed));
  x.run();
  BOOST_TEST_REQUIRE(x.dialer.endings.size() == 1);
  BOOST_TEST(x.dialer.endings[0].by_peer);
  BOOST_TEST(x.dialer.endings[0].text == x.dialed.endings[0].text);
}

BOOST_AUTO_TEST_CASE(a_message_has_the_length_that_its_receiver_allows) {
  link_limits limits;
  limits.message_max = 200'000;
  link_pair x{node(1, "a"), node(2, "b"), limits};
  x.run();
  BOOST_TEST(x.dialer.its.send(1, text(200'000)));
  BOOST_TEST(!x.dialer.its.send(1, text(200'001)));
  x.run();
  BOOST_TEST(x.dialed.received.size() == 1);
  // One that does not keep to it.
  std::vector<std::uint8_t> bytes;
  const auto some = text(100'001);
  write_frame(bytes, part{1,
                          100'000,
                          {reinterpret_cast<const std::uint8_t*>(some.data()),
                           some.size()}});
  x.dialed.its.receive(bytes, {});
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST(x.dialed.endings[0].text.find("200000 bytes")
             != std::string::npos);
}

BOOST_AUTO_TEST_CASE(parts_that_do_not_fit_together_end_the_link) {
  const std::vector<std::uint8_t> ten(10);
  const std::vector<part> second{
    {2, 0, ten}, {1, 5, ten}, {1, 0, bytes_view{ten}.first(5)}, {1, 10, {}}};
  for (const auto& wrong : second) {
    link_pair x;
    x.run();
    std::vector<std::uint8_t> bytes;
    write_frame(bytes, part{1, 10, ten});
    write_frame(bytes, wrong);
    x.dialed.its.receive(bytes, {});
    BOOST_TEST(x.dialed.endings.size() == 1);
    BOOST_TEST(x.dialed.received.empty());
  }
}

BOOST_AUTO_TEST_CASE(the_bulk_lane_sends_no_more_than_the_receiver_takes) {
  link_limits limits;
  limits.window = 1'010'000; // ten messages, with the headers of their frames
  limits.bulk_queue_full = 500'000;
  link_pair x{node(1, "a"), node(2, "b"), limits};
  x.run();
  x.dialed.holds = true;
  for (int i = 0; i < 50; ++i)
    x.dialer.its.send(1, text(100'000));
  x.run();
  const auto taken = x.dialed.received.size();
  BOOST_TEST(taken == 10);
  BOOST_TEST((x.dialer.fulls == std::vector<bool>{true}));
  // Pings are not held back.
  x.pass(10s);
  BOOST_TEST(x.dialer.endings.empty());
  x.dialed.holds = false;
  for (std::size_t i = 0; i < taken; ++i)
    x.dialed.its.release(100'000);
  x.run();
  BOOST_TEST(x.dialed.received.size() == 50);
  BOOST_TEST((x.dialer.fulls == std::vector<bool>{true, false}));
}

BOOST_AUTO_TEST_CASE(a_message_may_be_longer_than_the_window) {
  link_limits limits;
  limits.window = 1'000;
  link_pair x{node(1, "a"), node(2, "b"), limits};
  x.run();
  const auto sent = text(3'000'000);
  x.dialer.its.send(1, sent);
  x.dialer.its.send(1, "behind");
  x.run();
  BOOST_TEST_REQUIRE(x.dialed.received.size() == 2);
  BOOST_TEST((x.dialed.received[0].second == sent));
}

BOOST_AUTO_TEST_CASE(more_than_the_credit_ends_the_link) {
  link_limits limits;
  limits.window = 1'000;
  link_pair x{node(1, "a"), node(2, "b"), limits};
  x.run();
  x.dialed.holds = true;
  const std::vector<std::uint8_t> much(1'000'000);
  for (int i = 0; i < 2; ++i) {
    std::vector<std::uint8_t> bytes;
    write_frame(bytes, part{1, 0, much});
    x.dialed.its.receive(bytes, {});
  }
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST(x.dialed.endings[0].text.find("credit") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(the_consensus_lane_drops_what_is_new_and_counts_it) {
  link_limits limits;
  limits.consensus_queue_max = 1'000;
  link_pair x{node(1, "a", lane::consensus), node(2, "b", lane::consensus),
              limits};
  x.run();
  BOOST_TEST(x.dialer.its.send(1, text(5'000))); // nothing waits before it
  BOOST_TEST(!x.dialer.its.send(2, "dropped"));
  x.run();
  BOOST_TEST(x.dialer.its.send(3, "sent"));
  x.run();
  BOOST_TEST(x.dialed.received.size() == 2);
  BOOST_TEST(x.dialer.its.counters().messages_dropped == 1);
}

BOOST_AUTO_TEST_CASE(a_silent_peer_is_noticed_by_both_ends) {
  link_pair x;
  x.run();
  x.pass(10s);
  BOOST_TEST(x.dialer.endings.empty());
  BOOST_TEST(x.dialer.its.counters().round_trip.count() > 0);
  BOOST_TEST(x.dialed.its.counters().round_trip.count() > 0);
  x.pass(2'400ms, false); // the last ping was up to 500 ms ago
  BOOST_TEST(x.dialer.endings.empty());
  x.pass(700ms, false);
  for (const auto* one : {&x.dialer, &x.dialed}) {
    BOOST_TEST_REQUIRE(one->endings.size() == 1);
    BOOST_TEST((one->endings[0].why == cause::silent));
    BOOST_TEST(one->endings[0].text.find("3000 ms") != std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(a_process_that_was_paused_listens_before_it_gives_up) {
  link_pair x;
  x.run();
  x.now += 60s;
  x.dialer.its.tick(x.now);
  BOOST_TEST(x.dialer.endings.empty());
  x.pass(2s, false);
  BOOST_TEST(x.dialer.endings.size() == 1);
}

BOOST_AUTO_TEST_CASE(a_peer_that_stops_within_the_handshake_is_given_up) {
  link_pair x;
  x.carry(x.dialer, x.dialed, 4'096);
  x.pass(4'900ms, false);
  BOOST_TEST(x.dialed.endings.empty());
  x.pass(200ms, false);
  BOOST_TEST(x.dialed.endings.size() == 1);
  BOOST_TEST(x.dialer.endings.size() == 1);
}

BOOST_AUTO_TEST_CASE(an_orderly_end_is_told_with_its_reason) {
  link_pair x;
  x.run();
  x.dialer.its.end(cause::stopped, "node 1 stops");
  BOOST_TEST(!x.dialer.its.send(1, "late"));
  x.run();
  BOOST_TEST_REQUIRE(x.dialed.endings.size() == 1);
  BOOST_TEST((x.dialed.endings[0].why == cause::stopped));
  BOOST_TEST(x.dialed.endings[0].by_peer);
  BOOST_TEST(x.dialed.endings[0].text == "node 1 stops");
  BOOST_TEST(x.dialer.endings.size() == 1);
  BOOST_TEST(!x.dialed.its.has_output());
}

BOOST_AUTO_TEST_SUITE_END()
