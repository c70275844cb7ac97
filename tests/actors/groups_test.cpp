// Shared groups: every message to one member, none lost with a member.

#include "tests/actors/manual_node.hpp"
#include "tests/actors/shapes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>

BOOST_AUTO_TEST_SUITE(groups_test)

using namespace troupe::test;

namespace {

/// How often each payload came, over all of `who`.
std::map<std::string, int> counts(const std::vector<client*>& who) {
  std::map<std::string, int> all;
  for (const auto* x : who)
    for (const auto& m : x->got)
      ++all[m.payload];
  return all;
}

void publish(manual_node& node, client& who, int from, int to,
             qos level = qos::at_least_once) {
  for (int i = from; i < to; ++i) {
    who.publish("t", std::to_string(i), {.qos = level});
    if (i % 10 == 0)
      node.run_until_idle();
  }
  node.settle();
}

} // namespace

BOOST_AUTO_TEST_CASE(mqtt5_4_8_2_a_message_goes_to_one_member_of_each_group) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U}) {
      manual_node node{options_with(reactors, delay)};
      auto& publisher = node.connect(0, {.id = "p"});
      std::vector<client*> one;
      std::vector<client*> other;
      for (std::size_t i = 0; i < 6; ++i) {
        auto& x = node.connect(
          i % reactors, {.id = "c" + std::to_string(i), .expiry = expiry});
        node.subscribe(x, i < 3 ? "$share/g/t" : "$share/h/#");
        (i < 3 ? one : other).push_back(&x);
      }
      publish(node, publisher, 0, 90);
      publish(node, publisher, 90, 100, qos::exactly_once);
      for (const auto& group : {one, other}) {
        const auto all = counts(group);
        BOOST_TEST(all.size() == 100U);
        for (const auto& [payload, count] : all)
          BOOST_TEST(count == 1);
        for (const auto* x : group)
          BOOST_TEST(x->got.size() > 10U);
      }
    }
  });
}

BOOST_AUTO_TEST_CASE(what_a_member_did_not_acknowledge_goes_to_another_one) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U}) {
      manual_node node{options_with(reactors, delay)};
      auto& publisher = node.connect(0, {.id = "p"});
      auto& dying = node.connect(reactors - 1, {.id = "a", .expiry = expiry});
      auto& other = node.connect(0, {.id = "b", .expiry = expiry});
      node.subscribe(dying, "$share/g/t");
      node.subscribe(other, "$share/g/t");
      dying.acks = false;
      publish(node, publisher, 0, 200); // more than its window
      BOOST_TEST(dying.got.size() == 32U);
      dying.drop();
      node.settle();
      const auto all = counts({&other});
      BOOST_TEST(all.size() == 200U);
      for (const auto& [payload, count] : all)
        BOOST_TEST(count == 1);
      BOOST_TEST(node["messages.shared.redelivered"] > 0U);
    }
  });
}

BOOST_AUTO_TEST_CASE(a_hung_member_gives_up_its_queue_within_two_seconds) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U})
      for (const auto level : {qos::at_least_once, qos::exactly_once}) {
        manual_node node{options_with(reactors, delay)};
        auto& publisher = node.connect(0, {.id = "p"});
        auto& hung = node.connect(reactors - 1, {.id = "a", .expiry = expiry});
        auto& other = node.connect(0, {.id = "b", .expiry = expiry});
        node.subscribe(hung, "$share/g/t");
        node.subscribe(other, "$share/g/t");
        hung.acks = false;
        for (int i = 0; i < 300; i += 50) // within the Receive Maximum
          publish(node, publisher, i, i + 50, level);
        for (int i = 0; i < 20; ++i)
          node.advance(100ms);
        publish(node, publisher, 300, 400, level);
        BOOST_TEST(hung.got.size() == 32U);
        BOOST_TEST(other.got.size() == 400U - 32U);
        BOOST_TEST(counts({&hung, &other}).size() == 400U);
        BOOST_TEST(node.queued() == 0);
      }
  });
}

BOOST_AUTO_TEST_CASE(members_that_need_seconds_for_a_message_keep_their_order) {
  for (const std::uint32_t expiry : {0U, 100U}) {
    manual_node node{options_with(2)};
    auto& publisher = node.connect(0, {.id = "p"});
    std::vector<client*> members;
    for (std::size_t i = 0; i < 2; ++i) {
      members.push_back(&node.connect(
        i, {.id = std::to_string(i), .expiry = expiry, .receive_maximum = 1}));
      members.back()->acks = false;
      node.subscribe(*members.back(), "$share/g/t");
    }
    publish(node, publisher, 100, 130);
    // One needs three seconds and one five, so each pauses beside a busy one,
    // and at the end beside an idle one.
    std::array<std::size_t, 2> acked{};
    for (std::size_t tick = 1; tick <= 1'000; ++tick) {
      node.advance(100ms);
      for (std::size_t i = 0; i < 2; ++i)
        if (tick % (30 + 20 * i) == 0 && acked[i] < members[i]->got.size())
          members[i]->ack(members[i]->got[acked[i]++]);
    }
    BOOST_TEST(counts(members).size() == 30U);
    for (const auto* x : members)
      BOOST_TEST(std::ranges::is_sorted(x->payloads()));
    BOOST_TEST(node["delivery.shared_recalled"] == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_hung_member_keeps_what_the_others_cannot_take) {
  for (const std::uint32_t expiry : {0U, 100U}) {
    manual_node node{options_with(1)};
    auto& publisher = node.connect(0, {.id = "p"});
    auto& hung =
      node.connect(0, {.id = "a", .expiry = expiry, .receive_maximum = 1});
    hung.acks = false;
    node.subscribe(hung, "$share/g/t");
    for (std::size_t i = 0; i < 3; ++i)
      publisher.publish("t", std::string(200 + i, 'x'));
    node.settle();
    node.subscribe(node.connect(0, {.id = "b", .maximum_packet_size = 100}),
                   "$share/g/t");
    for (int i = 0; i < 50; ++i)
      node.advance(100ms);
    hung.acks = true;
    hung.ack(hung.got.front());
    for (int i = 0; i < 50; ++i)
      node.advance(100ms);
    BOOST_TEST(counts({&hung}).size() == 3U);
  }
}

BOOST_AUTO_TEST_CASE(mqtt5_4_8_2_4_qos_2_stays_with_the_session_it_went_to) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& publisher = node.connect(0, {.id = "p"});
    auto& dying = node.connect(reactors - 1, {.id = "a", .expiry = 100});
    auto& other = node.connect(0, {.id = "b", .expiry = 100});
    node.subscribe(dying, "$share/g/t");
    node.subscribe(other, "$share/g/t");
    dying.acks = false;
    publish(node, publisher, 0, 20, qos::exactly_once);
    const auto sent = dying.got.size();
    BOOST_TEST(sent > 0U);
    dying.drop();
    node.settle();
    BOOST_TEST(other.got.size() == 20U - sent);
    auto& back =
      node.connect(0, {.id = "a", .clean_start = false, .expiry = 100});
    node.settle();
    BOOST_TEST(back.got.size() == sent);
    for (const auto& [payload, count] : counts({&back, &other}))
      BOOST_TEST(count == 1);
  });
}

BOOST_AUTO_TEST_CASE(mqtt5_4_8_2_5_qos_2_ends_with_the_session_it_went_to) {
  manual_node node{options_with(2)};
  auto& publisher = node.connect(0, {.id = "p"});
  auto& dying = node.connect(1, {.id = "a"});
  auto& other = node.connect(0, {.id = "b"});
  node.subscribe(dying, "$share/g/t");
  node.subscribe(other, "$share/g/t");
  dying.acks = false;
  publish(node, publisher, 0, 20, qos::exactly_once);
  const auto sent = dying.got.size();
  dying.drop();
  node.settle();
  BOOST_TEST(other.got.size() == 20U - sent);
  BOOST_TEST(node["delivery.dropped.share_member_gone"] == sent);
}

BOOST_AUTO_TEST_CASE(a_durable_group_misses_nothing_while_nobody_is_online) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& publisher = node.connect(0, {.id = "p"});
    for (const auto* id : {"a", "b"}) {
      auto& x = node.connect(reactors - 1, {.id = id, .expiry = 100});
      node.subscribe(x, "$share/g/+");
      x.acks = false;
    }
    publish(node, publisher, 0, 20);
    std::vector<client*> members;
    for (const auto* id : {"a", "b"}) { // taken over and ended at once
      members.push_back(
        &node.connect(0, {.id = id, .clean_start = false, .expiry = 100}));
      members.back()->drop();
    }
    node.settle();
    BOOST_TEST(node.offline_sessions() == 2);
    publish(node, publisher, 20, 50);
    for (const auto* id : {"a", "b"})
      members.push_back(&node.connect(
        reactors - 1, {.id = id, .clean_start = false, .expiry = 100}));
    node.settle();
    BOOST_TEST(counts(members).size() == 50U);
    BOOST_TEST(node.stored() == 0);
  });
}

BOOST_AUTO_TEST_CASE(a_group_keeps_its_messages_while_all_members_are_full) {
  on_every_shape([](std::size_t reactors, auto delay) {
    auto options = options_with(reactors, delay);
    options.mqtt.max_mqueue_len = 10;
    options.mqtt.max_inflight = 2;
    manual_node node{options};
    auto& publisher = node.connect(0, {.id = "p"});
    std::vector<client*> members;
    for (std::size_t i = 0; i < 3; ++i) {
      members.push_back(&node.connect(
        i % reactors, {.id = "c" + std::to_string(i), .expiry = 100}));
      node.subscribe(*members.back(), "$share/g/t");
      members.back()->acks = false;
    }
    publish(node, publisher, 0, 100);
    BOOST_TEST(node.queued() <= 30);
    for (auto* x : members) {
      x->acks = true;
      const auto waiting = x->got;
      for (const auto& m : waiting)
        x->ack(m);
    }
    node.advance(20s);
    const auto all = counts(members);
    BOOST_TEST(all.size() == 100U);
    BOOST_TEST(node["delivery.dropped.queue_full"] == 0U);
    BOOST_TEST(node["messages.shared.redelivered"] == 0U);
  });
}

BOOST_AUTO_TEST_CASE(a_group_that_becomes_durable_loses_and_doubles_nothing) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& publisher = node.connect(reactors - 1, {.id = "p"});
    auto& always = node.connect(0, {.id = "a"});
    node.subscribe(always, "$share/g/t");
    auto& holder = node.connect(0, {.id = "h", .expiry = 100});
    node.subscribe(holder, "t"); // so that all goes through the shard
    auto& durable = node.connect(reactors - 1, {.id = "d", .expiry = 100});
    for (int i = 0; i < 300; ++i) {
      publisher.publish("t", std::to_string(i));
      if (i % 20 == 5)
        durable.subscribe("$share/g/t");
      if (i % 20 == 15)
        durable.unsubscribe("$share/g/t");
      if (i % 3 == 0)
        node.advance(1ms);
    }
    node.settle();
    const auto all = counts({&always, &durable});
    BOOST_TEST(all.size() == 300U);
    for (const auto& [payload, count] : all)
      BOOST_TEST(count == 1, payload << " came " << count << " times");
  });
}

BOOST_AUTO_TEST_CASE(a_local_group_prefers_members_on_the_publishers_reactor) {
  auto options = options_with(3);
  options.mqtt.shared_subscription_strategy =
    troupe::actors::share_strategy::local;
  manual_node node{options};
  std::vector<client*> all;
  for (std::size_t i = 0; i < 6; ++i) {
    all.push_back(&node.connect(i % 3, {.id = "c" + std::to_string(i)}));
    node.subscribe(*all.back(), "$share/g/t");
  }
  auto& publisher = node.connect(1, {.id = "p"});
  publish(node, publisher, 0, 100);
  BOOST_TEST(all[1]->got.size() + all[4]->got.size() == 100U);
  BOOST_TEST(all[1]->got.size() > 20U); // one as well as the other
  BOOST_TEST(all[4]->got.size() > 20U);
  all[1]->drop();
  all[4]->drop();
  node.settle();
  publish(node, publisher, 100, 200); // nobody is near any more
  BOOST_TEST(counts(all).size() == 200U);
}

BOOST_AUTO_TEST_CASE(what_waits_for_a_member_at_qos_0_goes_to_another_one) {
  manual_node node{options_with(1)};
  auto& source = node.connect(0, {.id = "source"});
  const connect_shape shape{.id = "keeps", .clean_start = false, .expiry = 100};
  auto& keeps = node.connect(0, shape);
  node.subscribe(keeps, "$share/g/t");
  keeps.drop();
  node.settle();
  auto& slow = node.attach(0, 4'096);
  slow.connect({.id = "slow"});
  node.settle();
  node.subscribe(slow, "$share/g/t", {.maximum_qos = qos::at_most_once});
  slow.reads = false;
  for (int i = 0; i < 200; ++i)
    source.publish("t", std::string(20'000, 'x'));
  node.settle();
  const auto waiting = node.queued();
  BOOST_REQUIRE(waiting > 0);
  slow.drop();
  node.settle();
  auto& again = node.connect(0, shape);
  for (int i = 0; i < 5; ++i)
    node.advance(1s);
  BOOST_TEST(again.got.size() >= static_cast<std::size_t>(waiting));
  BOOST_TEST(node.stored() == 0);
}

BOOST_AUTO_TEST_CASE(a_full_member_gives_a_message_up_once) {
  auto options = options_with(1);
  options.mqtt.max_mqueue_len = 5;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  std::vector<client*> members;
  for (const auto* id : {"a", "b"}) {
    members.push_back(&node.connect(0, {.id = id, .receive_maximum = 1}));
    members.back()->acks = false;
    node.subscribe(*members.back(), "$share/g/t");
  }
  node.subscribe(*members[0], "x");
  for (int i = 0; i < 30; ++i)
    source.publish("t", std::to_string(i));
  node.settle();
  source.publish("x", "own"); // would go round between the two for ever
  node.settle();
  BOOST_TEST(source.completed == 31U);
  BOOST_TEST(node.queued() == 10);
}

BOOST_AUTO_TEST_CASE(
  a_group_of_its_publisher_and_a_full_member_comes_to_an_end) {
  auto options = options_with(1);
  options.mqtt.ignore_loop_deliver = true;
  options.mqtt.max_mqueue_len = 5;
  manual_node node{options};
  auto& full = node.connect(0, {.id = "full", .receive_maximum = 1});
  full.acks = false;
  node.subscribe(full, "$share/g/t");
  auto& own = node.connect(
    0,
    {.id = "own", .version = troupe::protocol::protocol_version::mqtt_3_1_1});
  node.subscribe(own, "$share/g/t");
  for (int i = 0; i < 50; ++i)
    own.publish("t", std::to_string(i));
  node.settle();
  BOOST_TEST(own.completed == 50U);
  BOOST_TEST(own.got.empty());
  BOOST_TEST(node.queued() == 5);
}

BOOST_AUTO_TEST_CASE(a_resumed_shared_subscription_is_counted_once) {
  manual_node node{options_with(1)};
  auto& first = node.connect(0, {.id = "c", .expiry = 100});
  node.subscribe(first, "$share/g/t");
  first.disconnect();
  node.settle();
  auto& second =
    node.connect(0, {.id = "c", .clean_start = false, .expiry = 100});
  BOOST_TEST(node.subscriptions() == 1);
  second.disconnect();
  node.settle();
  BOOST_TEST(node.subscriptions() == 0);
}

BOOST_AUTO_TEST_CASE(what_members_cannot_take_goes_to_the_one_that_can) {
  using troupe::actors::share_strategy;
  for (const auto strategy :
       {share_strategy::round_robin, share_strategy::sticky,
        share_strategy::local, share_strategy::hash_topic})
    for (const std::uint32_t expiry : {0U, 100U}) {
      auto options = options_with(2);
      options.mqtt.shared_subscription_strategy = strategy;
      options.mqtt.ignore_loop_deliver = true;
      manual_node node{options};
      auto& own = node.connect(
        0, {.id = "own",
            .version = troupe::protocol::protocol_version::mqtt_3_1_1});
      node.subscribe(own, "$share/g/t");
      for (int i = 0; i < 40; ++i)
        node.subscribe(node.connect(0, {.id = std::to_string(i),
                                        .maximum_packet_size = 100}),
                       "$share/g/t");
      auto& able = node.connect(1, {.id = "able", .expiry = expiry});
      node.subscribe(able, "$share/g/t");
      for (std::size_t i = 0; i < 30; ++i)
        own.publish("t", std::string(200 + i, 'x'),
                    {.qos = static_cast<qos>(i % 3)});
      node.settle();
      BOOST_TEST(able.got.size() == 30U);
      BOOST_TEST(counts({&able}).size() == 30U);
    }
}

BOOST_AUTO_TEST_CASE(what_a_slow_member_at_qos_0_cannot_queue_goes_to_another) {
  auto options = options_with(1);
  options.mqtt.mqueue_store_qos0 = false;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  auto& able = node.connect(0, {.id = "able", .expiry = 100});
  node.subscribe(able, "$share/g/t");
  auto& slow = node.attach(0, 4'096);
  slow.connect({.id = "slow"});
  node.settle();
  node.subscribe(slow, "$share/g/t", {.maximum_qos = qos::at_most_once});
  slow.reads = false;
  for (int i = 0; i < 200; ++i)
    source.publish("t", std::string(20'000, 'x'));
  node.settle();
  slow.reads = true;
  node.settle();
  BOOST_TEST(slow.got.size() + able.got.size() == 200U);
}

BOOST_AUTO_TEST_CASE(a_stopping_node_passes_no_stored_message_between_members) {
  for (const auto level : {qos::at_least_once, qos::exactly_once}) {
    manual_node node{options_with(1)};
    auto& publisher = node.connect(0, {.id = "p"});
    auto& slow =
      node.connect(0, {.id = "slow", .expiry = 100, .receive_maximum = 1});
    slow.acks = false;
    node.subscribe(slow, "$share/g/t");
    publish(node, publisher, 0, 3, level); // three windows
    auto& other = node.connect(0, {.id = "other"});
    node.subscribe(other, "$share/g/t");
    node.shut_down();
    BOOST_TEST(slow.got.size() == 1U);
    BOOST_TEST(other.got.size() == 0U);
    BOOST_TEST(node["delivery.dropped.share_member_gone"] == 0U);
  }
}

BOOST_AUTO_TEST_SUITE_END()
