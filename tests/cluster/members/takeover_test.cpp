// How long a CONNECT waits for the session's owner on another node.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(takeover_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;
const connect_shape same{.id = "c", .clean_start = false, .expiry = 100};

/// Who leads the shard of that session.
std::uint32_t leader(const three_nodes& all) {
  return all.leader(troupe::shard::shard_of(same.id, 4));
}

/// A QoS 2 message is with the client and half done.
client& begin(three_nodes& all, std::uint32_t node) {
  auto& x = all.connect(node, same);
  all.subscribe(x, "t");
  x.completes = false;
  auto& publisher = all.connect(node, {.id = "p"});
  publisher.publish("t", "1", {.qos = qos::exactly_once});
  all.advance(300ms);
  BOOST_TEST(x.payloads() == lines{"1"}, each);
  return x;
}

/// A topic whose shard that node does not lead, and which is not that of
/// `same`.
std::string led_elsewhere(const three_nodes& all, std::uint32_t node) {
  using troupe::shard::shard_of;
  for (int i = 0; i < 100; ++i)
    if (auto topic = "t" + std::to_string(i);
        all.leader(shard_of(topic, 4)) != node
        && shard_of(topic, 4) != shard_of(same.id, 4))
      return topic;
  BOOST_FAIL("one node leads all shards");
  return {};
}

/// A takeover from a silent node also waits for the shards that it has led.
void lead_nothing(three_nodes& all, std::uint32_t node) {
  for (std::uint16_t shard = 0; shard < 4; ++shard)
    if (all.leader(shard) == node)
      all.lead(leader(all), shard);
}

const connect_shape transient{.id = same.id, .expiry = 0};

} // namespace

BOOST_AUTO_TEST_CASE(a_silent_owner_is_not_waited_for) {
  for (const bool leads : {false, true}) {
    three_nodes all;
    const auto silent =
      leads ? leader(all) : leader(all) % three_nodes::count + 1;
    const auto next = silent % three_nodes::count + 1;
    if (!leads)
      lead_nothing(all, silent);
    begin(all, silent);
    all.pause(silent);
    if (leads)
      all.advance(4s); // the others have another one then
    auto& after = all.begin_connect(next, same);
    all.advance(300ms);
    BOOST_TEST(after.connacks == 1U);
    BOOST_TEST(after.session_present);
  }
}

BOOST_AUTO_TEST_CASE(nor_when_rows_leave_the_memory_while_the_claim_waits) {
  three_nodes all{{}, 0ms, [](std::uint32_t, troupe::actors::node_options& x) {
                    x.storage->flush_interval = 10ms;
                    x.storage->flush_bytes = 1;
                  }};
  const auto silent = leader(all) % three_nodes::count + 1;
  const auto next = silent % three_nodes::count + 1;
  lead_nothing(all, silent);
  begin(all, silent);
  auto& busy = all.connect(next, {.id = "busy"});
  for (int tenth = 0; tenth < 10;
       ++tenth) { // the rows are synced once a second
    all.connect(silent, same);
    all.advance(100ms);
    all.pause(silent);
    auto& after = all.begin_connect(next, same);
    for (int i = 0; i < 30; ++i) {
      busy.publish(same.id, "into the shard of that session");
      all.advance(10ms);
    }
    BOOST_TEST_REQUIRE(after.connacks == 1U);
    all.pause(silent, false);
    all.advance(700ms);
  }
}

BOOST_AUTO_TEST_CASE(a_slow_owner_that_lives_hands_over_what_is_in_flight) {
  three_nodes all;
  const auto slow = leader(all) % three_nodes::count + 1;
  auto& before = begin(all, slow);
  const auto identifier = before.got.front().packet_identifier;
  all.slow_down(slow, 1s);
  auto& after = all.begin_connect(slow % three_nodes::count + 1, same);
  all.advance(800ms);
  BOOST_TEST(after.connacks == 0U);
  all.advance(1s);
  BOOST_TEST(after.connacks == 1U);
  BOOST_TEST(after.session_present);
  BOOST_TEST((before.disconnected == reason_code::session_taken_over));
  all.advance(1s);
  // It had PUBREC: what comes is PUBREL, with the same identifier.
  BOOST_TEST(after.got.empty());
  BOOST_TEST(identifier != 0U);
  BOOST_TEST(after.acked == 1U);
}

BOOST_AUTO_TEST_CASE(what_was_published_on_a_silent_node_does_not_come_late) {
  const connect_shape who{.id = "p", .clean_start = false, .expiry = 100};
  for (const bool leads : {false, true}) {
    three_nodes all;
    const auto of_topic =
      all.leader(troupe::shard::shard_of(std::string_view{"t"}, 4));
    const auto silent = leads ? of_topic : of_topic % three_nodes::count + 1;
    const auto next = silent % three_nodes::count + 1;
    const auto third = next % three_nodes::count + 1;
    auto& reader = all.connect(third, {.id = "r"});
    all.subscribe(reader, "t");
    auto& before = all.connect(silent, who);
    auto& other = all.connect(silent, {.id = "other"});
    all.cut(silent);
    for (const auto level : {qos::at_most_once, qos::at_least_once})
      before.publish("t", "old", {.qos = level, .retain = true});
    other.publish("t", "another's", {.qos = qos::at_least_once});
    all.advance(100ms);
    auto& after = all.begin_connect(next, who);
    all.advance(4s); // there may have to be another leader first
    BOOST_TEST(after.connacks == 1U);
    after.publish("t", "new", {.qos = qos::at_least_once, .retain = true});
    all.advance(300ms);
    BOOST_TEST(reader.payloads() == lines{"new"}, each);
    all.cut(silent, false);
    all.advance(3s);
    // It is asked for again without what the other client has published.
    BOOST_TEST(reader.payloads() == (lines{"new", "another's"}), each);
    BOOST_TEST(other.accepted == 1U);
    auto& late = all.connect(third, {.id = "l"});
    all.subscribe(late, "t");
    BOOST_TEST(late.payloads() == lines{"new"}, each);
  }
}

BOOST_AUTO_TEST_CASE(a_client_without_a_session_does_not_overtake_itself) {
  for (const int between : {0, 2}) { // connections that publish nothing
    three_nodes all;
    const auto slow = leader(all); // so its release is not slow
    const auto next = slow % three_nodes::count + 1;
    const auto topic = led_elsewhere(all, slow);
    auto& reader = all.connect(next, {.id = "r"});
    all.subscribe(reader, topic);
    auto& before = all.connect(slow, transient);
    all.slow_down(slow, 1s);
    before.publish(topic, "old");
    all.advance(50ms);
    before.drop();
    all.advance(50ms);
    for (int i = 0; i < between; ++i) {
      all.connect(next, transient).drop();
      all.advance(50ms);
    }
    all.connect(next, transient).publish(topic, "new");
    all.advance(4s);
    BOOST_TEST(reader.payloads() == lines{"new"}, each);
  }
}

BOOST_AUTO_TEST_CASE(what_a_client_left_behind_is_not_fenced_once_it_is_there) {
  for (const auto& who : {same, transient}) {
    three_nodes all;
    const auto slow = leader(all);
    const auto next = slow % three_nodes::count + 1;
    const auto topic = led_elsewhere(all, slow);
    auto& reader = all.connect(next, {.id = "r"});
    all.subscribe(reader, topic);
    auto& other = all.connect(slow, {.id = "other"});
    auto& before = all.connect(slow, who);
    all.slow_down(slow, 300ms);
    before.publish(topic, "1");
    before.publish(topic, "2", {.qos = qos::at_least_once});
    all.advance(50ms);
    before.drop();
    all.advance(1s);
    other.publish(topic, "4"); // a fence would send it on its way once more
    all.advance(50ms);
    all.connect(next, who).publish(topic, "3");
    all.advance(400ms);
    BOOST_TEST(reader.payloads() == (lines{"1", "2", "3", "4"}), each);
  }
}

BOOST_AUTO_TEST_CASE(a_life_that_is_over_for_a_session_is_over_for_its_topics) {
  three_nodes all;
  const auto next = leader(all);
  const auto slow = next % three_nodes::count + 1;
  const auto topic = led_elsewhere(all, slow);
  auto& reader = all.connect(next, {.id = "r"});
  all.subscribe(reader, topic);
  auto& before = all.connect(slow, same);
  all.slow_down(slow, 1s);
  before.publish(topic, "old");
  all.advance(50ms);
  all.give_up(slow, troupe::shard::shard_of(same.id, 4));
  all.connect(next, same).publish(topic, "new");
  all.advance(4s);
  BOOST_TEST(reader.payloads() == lines{"new"}, each);
}

BOOST_AUTO_TEST_CASE(who_has_gone_takes_no_session_back) {
  for (const bool clean : {false, true}) {
    three_nodes all;
    const connect_shape who{.id = "c", .clean_start = clean, .expiry = 100};
    const auto stopped = all.leader();
    const auto next = stopped % three_nodes::count + 1;
    all.pause(stopped);
    auto& gone = all.begin_connect(stopped, who);
    all.advance(500ms);
    gone.drop();
    auto& there = all.begin_connect(next, who);
    all.advance(4s);
    BOOST_TEST(there.connacks == 1U);
    all.pause(stopped, false);
    all.advance(3s);
    BOOST_TEST(there.live());
    there.publish("t", "x");
    all.advance(500ms);
    BOOST_TEST(there.completed == 1U);
  }
}

BOOST_AUTO_TEST_CASE(who_leaves_at_once_is_heard_to_the_end) {
  three_nodes all;
  auto& reader = all.connect(1, {.id = "r"});
  all.subscribe(reader, "t");
  all.pause(2);
  auto& hasty = all.begin_connect(2, {.id = "h"});
  hasty.publish("t", "x", {.qos = qos::at_least_once});
  all.advance(100ms);
  hasty.drop();
  all.pause(2, false);
  all.advance(2s);
  BOOST_TEST(reader.payloads() == lines{"x"}, each);
}

BOOST_AUTO_TEST_SUITE_END()
