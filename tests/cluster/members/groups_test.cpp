// Shared groups whose members are on different nodes.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(groups_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;
constexpr auto last = three_nodes::count;

/// What all of them got, sorted.
lines together(const std::vector<client*>& all) {
  lines made;
  for (const auto* x : all)
    for (auto& payload : x->payloads())
      made.push_back(std::move(payload));
  std::sort(made.begin(), made.end());
  return made;
}

lines numbers(int from, int to) {
  lines made;
  for (int i = from; i < to; ++i)
    made.push_back(std::to_string(i));
  return made;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_message_reaches_one_member_wherever_they_are) {
  for (const bool durable : {false, true})
    for (const auto* filter : {"$share/g/t", "$share/g/+"}) {
      three_nodes all;
      std::vector<client*> members;
      for (std::uint32_t node = 1; node <= last; ++node) {
        members.push_back(&all.connect(node, {.id = "m" + std::to_string(node),
                                              .expiry = durable ? 100U : 0U}));
        all.subscribe(*members.back(), filter);
      }
      int sent = 10;
      for (std::uint32_t node = 1; node <= last; ++node) {
        auto& x = all.connect(node, {.id = "p" + std::to_string(node)});
        for (const auto level :
             {qos::at_most_once, qos::at_least_once, qos::exactly_once})
          for (int i = 0; i < 3; ++i)
            x.publish("t", std::to_string(sent++), {.qos = level});
        all.advance(200ms);
        BOOST_TEST(x.completed == 6U);
      }
      BOOST_TEST(together(members) == numbers(10, sent), each);
      for (const auto* x : members)
        BOOST_TEST(x->got.size() == 9U); // each has its part
    }
}

BOOST_AUTO_TEST_CASE(what_members_cannot_take_reaches_one_on_another_node) {
  using troupe::actors::share_strategy;
  for (const auto strategy :
       {share_strategy::round_robin, share_strategy::sticky,
        share_strategy::local, share_strategy::hash_topic}) {
    three_nodes all{{}, 0ms, [&](std::uint32_t, auto& options) {
                      options.mqtt.shared_subscription_strategy = strategy;
                    }};
    std::vector<client*> small;
    for (const std::uint32_t node : {1U, 2U, 2U}) {
      small.push_back(&all.connect(node, {.id = std::to_string(small.size()),
                                          .maximum_packet_size = 100}));
      all.subscribe(*small.back(), "$share/g/t");
    }
    auto& publisher = all.connect(2, {.id = "p"});
    lines large;
    const auto publish = [&](qos level) {
      for (int i = 0; i < 4; ++i)
        publisher.publish("t", large.emplace_back(200 + large.size(), 'x'),
                          {.qos = level});
      all.advance(300ms);
    };
    publish(qos::at_most_once); // It is not stored, and must not circle.
    large.clear();
    publish(qos::at_least_once);
    publisher.publish("t", "fits");
    all.advance(200ms);
    BOOST_TEST(together(small) == lines{"fits"}, each);

    auto& able = all.connect(3, {.id = "able"});
    all.subscribe(able, "$share/g/t");
    for (const auto level :
         {qos::at_most_once, qos::at_least_once, qos::exactly_once})
      publish(level);
    BOOST_TEST(together({&able}) == large, each);
  }
}

BOOST_AUTO_TEST_CASE(a_hung_members_queue_moves_only_if_another_node_goes_on) {
  for (const bool hang_both : {false, true}) {
    three_nodes all;
    auto& hung = all.connect(1, {.id = "a"});
    auto& other = all.connect(2, {.id = "b"});
    for (auto* x : {&hung, &other})
      all.subscribe(*x, "$share/g/t");
    hung.acks = false;
    other.acks = !hang_both;
    auto& publisher = all.connect(3, {.id = "p"});
    for (int i = 100; i < 200; ++i)
      publisher.publish("t", std::to_string(i));
    for (int i = 0; i < 25; ++i)
      all.advance(100ms);
    BOOST_TEST(hung.got.size() == 32U);
    BOOST_TEST(other.got.size() == (hang_both ? 32U : 68U));
    for (auto* x : {&hung, &other})
      if (!std::exchange(x->acks, true))
        for (const auto& message : std::vector{x->got})
          x->ack(message);
    all.advance(1s);
    BOOST_TEST(together({&hung, &other}) == numbers(100, 200), each);
    BOOST_TEST(std::ranges::is_sorted(hung.payloads()));
    BOOST_TEST(std::ranges::is_sorted(other.payloads()) == hang_both);
  }
}

BOOST_AUTO_TEST_CASE(what_a_member_had_whose_node_died_reaches_another) {
  for (const bool durable : {false, true}) {
    three_nodes all;
    auto& lost = all.connect(1, {.id = "a", .expiry = durable ? 100U : 0U});
    auto& left = all.connect(2, {.id = "b"});
    for (auto* x : {&lost, &left})
      all.subscribe(*x, "$share/g/t");
    lost.acks = false;
    auto& publisher = all.connect(3, {.id = "p"});
    for (int i = 10; i < 20; ++i)
      publisher.publish("t", std::to_string(i));
    all.advance(200ms);
    BOOST_TEST(lost.got.size() == 5U);
    BOOST_TEST(left.got.size() == 5U);
    all.kill(1);
    all.advance(5s);
    BOOST_TEST(left.got.size() == 5U); // it may be back in a moment
    all.give_up(1);
    all.advance(200ms);
    BOOST_TEST(together({&left}) == numbers(10, 20), each);
  }
}

BOOST_AUTO_TEST_CASE(what_a_member_had_whose_node_starts_again_is_delivered) {
  three_nodes all;
  auto& lost = all.connect(1, {.id = "a"});
  auto& left = all.connect(2, {.id = "b"});
  for (auto* x : {&lost, &left})
    all.subscribe(*x, "$share/g/t");
  lost.reads = false;
  auto& publisher = all.connect(3, {.id = "p"});
  for (int i = 10; i < 20; ++i)
    publisher.publish("t", std::to_string(i));
  all.advance(200ms);
  all.kill(1);
  all.start(1);
  all.advance(1s);
  BOOST_TEST(together({&left}) == numbers(10, 20), each);
}

BOOST_AUTO_TEST_CASE(a_member_moves_to_another_node_with_messages_in_flight) {
  three_nodes all;
  const connect_shape same{.id = "m", .clean_start = false, .expiry = 100};
  auto& before = all.connect(1, same);
  all.subscribe(before, "$share/g/t");
  before.acks = false;
  auto& publisher = all.connect(3, {.id = "p"});
  publisher.publish("t", "10");
  publisher.publish("t", "11", {.qos = qos::exactly_once});
  all.advance(200ms);
  BOOST_TEST(together({&before}) == numbers(10, 12), each);
  auto& after = all.connect(2, same);
  BOOST_TEST(after.session_present);
  all.advance(2s);
  BOOST_TEST(together({&after}) == numbers(10, 12), each);
  publisher.publish("t", "12");
  all.advance(200ms);
  BOOST_TEST(together({&after}) == numbers(10, 13), each);
  BOOST_TEST(before.got.size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_group_waits_for_a_member_on_whatever_node) {
  three_nodes all;
  const connect_shape same{.id = "m", .clean_start = false, .expiry = 100};
  auto& before = all.connect(1, same);
  all.subscribe(before, "$share/g/t");
  before.disconnect();
  auto& publisher = all.connect(3, {.id = "p"});
  all.advance(200ms);
  for (int i = 10; i < 20; ++i)
    publisher.publish("t", std::to_string(i));
  all.advance(3s); // by now they are on the disks
  BOOST_TEST(publisher.completed == 10U);
  auto& after = all.connect(2, same);
  all.advance(1s);
  BOOST_TEST(after.payloads() == numbers(10, 20), each);
}

BOOST_AUTO_TEST_SUITE_END()
