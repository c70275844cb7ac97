// The checks notice a broker that misbehaves. Here the test plays the broker.

#include "actors/feed/feed_items.hpp"
#include "tests/simulator/client.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <functional>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

BOOST_AUTO_TEST_SUITE(forged_test)

using namespace troupe::simulator;

namespace {

constexpr auto no_retained = troupe::protocol::retain_handling::do_not_send;

/// A durable client that is connected, and has subscribed to "t".
struct forged_broker {
  forged_broker() {
    seen.is_disturbed = true;
    accept(false);
    device.subscribe("t", qos::at_least_once, no_retained);
    send({0x90, 4, 0x75, 0x30, 0, 1});
  }
  ~forged_broker() { ::close(fd); }
  forged_broker(const forged_broker&) = delete;
  forged_broker& operator=(const forged_broker&) = delete;

  void dial() {
    std::array<int, 2> ends{};
    BOOST_REQUIRE(
      ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
    if (fd >= 0)
      ::close(fd);
    fd = ends[0];
    device.connect(ends[1], false, {});
  }
  void accept(bool session_present) {
    dial();
    send({0x20, 3, static_cast<std::uint8_t>(session_present), 0, 0});
  }
  void send(const std::vector<std::uint8_t>& packet) {
    BOOST_REQUIRE(seen.sound());
    BOOST_REQUIRE(::write(fd, packet.data(), packet.size()) > 0);
    device.pump();
    ++seen.now;
  }
  /// The invariant that was violated first, or nothing.
  std::string verdict() const {
    return seen.sound()
             ? ""
             : seen.violations[0].substr(0, seen.violations[0].find(':'));
  }

  history seen;
  trace notes{0};
  client device{seen, notes, {.id = "device", .expiry = 3'600}};
  int fd = -1;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(qos_0_that_comes_again_after_a_resume_is_noticed,
                        forged_broker) {
  device.publish("t", {.qos = qos::at_most_once});
  send({0x30, 5, 0, 1, 't', 0, '0'});
  accept(true);
  send({0x30, 5, 0, 1, 't', 0, '0'});
  BOOST_TEST(verdict() == "I2");
}

BOOST_FIXTURE_TEST_CASE(a_reordering_after_an_unsubscribe_is_noticed,
                        forged_broker) {
  device.unsubscribe("t");
  device.publish("t", {.qos = qos::at_most_once});
  device.publish("t", {.qos = qos::at_most_once});
  send({0x30, 5, 0, 1, 't', 0, '1'});
  accept(true);
  send({0x30, 5, 0, 1, 't', 0, '0'});
  BOOST_TEST(verdict() == "I3");
}

BOOST_AUTO_TEST_CASE(a_request_needs_an_answer_or_a_closed_connection) {
  const std::vector<std::function<void(forged_broker&)>> requests{
    [](forged_broker& x) { x.dial(); },
    [](forged_broker& x) { x.device.ping(); },
    [](forged_broker& x) { x.device.publish("t", {}); },
    [](forged_broker& x) {
      x.device.subscribe("u", qos::at_most_once, no_retained);
    },
    [](forged_broker& x) { x.device.unsubscribe("t"); },
    [](forged_broker& x) { // PUBREL
      x.device.publish("t", {.qos = qos::exactly_once});
      x.send({0x50, 2, 0, 1});
    },
    [](forged_broker& x) { // PUBREC
      x.seen.publish(0, "t");
      x.send({0x34, 7, 0, 1, 't', 0, 1, 0, '0'});
    }};
  for (const auto& request : requests)
    for (const bool closes : {false, true}) {
      forged_broker broker;
      request(broker);
      if (closes)
        ::shutdown(broker.fd, SHUT_WR);
      broker.device.pump();
      broker.device.check_answered();
      BOOST_TEST(broker.verdict() == (closes ? "" : "I12"));
    }
}

BOOST_AUTO_TEST_CASE(a_gap_ends_a_durable_session_only_over_a_lost_answer) {
  troupe::protocol::disconnect_packet packet;
  packet.reason = troupe::actors::lost_in_gap.reason;
  packet.reason_string = troupe::actors::lost_in_gap.cause;
  troupe::protocol::byte_buffer bytes;
  encode_disconnect(bytes, packet, protocol_version::mqtt_5_0);
  // Only the first QoS 2 message of a connection waits for a survey.
  for (const int sent : {0, 1, 2}) {
    forged_broker broker;
    for (int i = 0; i < sent; ++i) {
      if (i != 0)
        broker.send({0x50, 2, 0, 1, 0x70, 2, 0, 1});
      broker.device.publish("u", {.qos = qos::exactly_once});
    }
    broker.send({bytes.view().begin(), bytes.view().end()});
    BOOST_TEST(broker.verdict() == (sent == 1 ? "" : "gap"));
  }
}

BOOST_FIXTURE_TEST_CASE(a_disconnect_without_a_fault_is_noticed,
                        forged_broker) {
  seen.is_disturbed = false;
  send({0xE0, 1, 0x9C});
  BOOST_TEST(verdict() == "protocol");
}

BOOST_FIXTURE_TEST_CASE(a_message_that_the_acl_denies_is_noticed,
                        forged_broker) {
  device.publish("t", {.qos = qos::at_most_once});
  device.deny("t");
  accept(true);
  send({0x30, 5, 0, 1, 't', 0, '0'});
  BOOST_TEST(verdict() == "rights");
}

BOOST_FIXTURE_TEST_CASE(qos_1_that_comes_again_behind_qos_2_is_noticed,
                        forged_broker) {
  device.publish("t", {.qos = qos::at_least_once});
  device.publish("t", {.qos = qos::exactly_once});
  send({0x40, 2, 0, 1});
  send({0x32, 7, 0, 1, 't', 0, 1, 0, '0'});
  send({0x34, 7, 0, 1, 't', 0, 2, 0, '1'});
  send({0x62, 2, 0, 2});
  accept(true);
  send({0x32, 7, 0, 1, 't', 0, 3, 0, '0'});
  BOOST_TEST(verdict() == "I3");
}

namespace {

/// Member 0 publishes. Member 1 subscribes alone, and members 2 and 3 as a
/// group.
struct forged_history : history {
  forged_history() {
    for (const auto* name : {"backend", "device", "worker0", "worker1"})
      connected(add_member(name, true), false);
    members[2].share = members[3].share = "crew";
    for (std::size_t who = 1; who < members.size(); ++who)
      subscribes(who, "#", members[who].share).granted = 0;
  }
  std::size_t send(const char* topic, bool is_acknowledged) {
    ++now;
    ++time;
    auto& x = publish(0, topic);
    x.qos = qos::at_least_once;
    if (is_acknowledged)
      accepted(x.index);
    return x.index;
  }
  void deliver(std::size_t who, const std::vector<std::size_t>& indexes) {
    for (const auto i : indexes)
      received(who, publications[i].topic, std::to_string(i),
               {++now, qos::at_least_once});
  }
  std::string verdict() const {
    return sound() ? "" : violations[0].substr(0, 3);
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(only_an_acknowledged_message_must_precede_another_topic) {
  for (const bool is_acknowledged : {false, true}) {
    forged_history seen;
    seen.send("unlock", is_acknowledged);
    seen.deliver(1, {seen.send("lock", true), 0});
    BOOST_TEST(seen.verdict() == (is_acknowledged ? "I13" : ""));
  }
}

BOOST_AUTO_TEST_CASE(a_waiver_excuses_live_messages_and_no_backlog) {
  for (const bool was_offline : {false, true}) {
    forged_history seen;
    seen.order.note_waivers(1);
    seen.send("unlock", true);
    seen.send("lock", true);
    ++seen.now;
    if (was_offline)
      seen.connecting(1, false);
    seen.deliver(1, {1, 0});
    BOOST_TEST(seen.verdict() == (was_offline ? "I13" : ""));
  }
}

BOOST_FIXTURE_TEST_CASE(a_member_that_gets_a_topic_reordered_is_noticed,
                        forged_history) {
  send("t", false);
  deliver(2, {send("t", false), 0});
  BOOST_TEST(verdict() == "I14");
}

BOOST_AUTO_TEST_CASE(only_a_counted_recall_excuses_a_late_message_in_a_group) {
  struct story {
    std::uint64_t recalled_before = 0, recalled = 0;
    bool is_alone = false, all_work = false;
  };
  const auto late_ones = [](const story& x) {
    forged_history seen;
    seen.is_member = true;
    if (x.is_alone)
      seen.members.pop_back();
    if (x.all_work)
      seen.order.begin_steady_work("crew", seen.now);
    seen.order.note_recalls(x.recalled_before, seen.now);
    std::vector<std::size_t> reversed;
    for (int i = 0; i < 100; ++i)
      reversed.insert(reversed.begin(), seen.send("t", true));
    seen.time += milliseconds{2'000};
    seen.order.note_recalls(x.recalled_before + x.recalled, seen.now);
    seen.deliver(2, reversed);
    return seen.violations.size();
  };
  BOOST_TEST(late_ones({}) == 99U);
  BOOST_TEST(late_ones({.recalled = 99}) == 0U);
  BOOST_TEST(late_ones({.recalled = 40}) == 59U);
  BOOST_TEST(late_ones({.recalled_before = 99}) == 99U);
  BOOST_TEST(late_ones({.recalled = 99, .is_alone = true}) == 99U);
  BOOST_TEST(late_ones({.recalled = 99, .all_work = true}) == 99U);
}

BOOST_FIXTURE_TEST_CASE(a_group_keeps_a_topic_of_two_publishers_in_order,
                        forged_history) {
  publications[send("t", true)].publisher = 1;
  deliver(2, {send("t", true), 0});
  BOOST_TEST(verdict() == "I14");
}

BOOST_AUTO_TEST_CASE(a_dead_letter_needs_failures_and_a_witness) {
  for (const bool has_failed : {false, true})
    for (const bool has_witness : {false, true}) {
      forged_history seen;
      seen.send("poison", true);
      seen.send("witness", true);
      for (int i = 0; i < 3 && has_failed; ++i)
        seen.closed(2, false);
      if (has_witness)
        seen.acknowledged(3, "1");
      seen.set_aside("crew", "0");
      BOOST_TEST(seen.verdict() == (has_failed && has_witness ? "" : "I9:"));
    }
}

BOOST_FIXTURE_TEST_CASE(an_ordinary_message_of_a_session_is_no_dead_letter,
                        forged_history) {
  set_aside("", std::to_string(send("t", true)));
  BOOST_TEST(verdict() == "I1:");
}

BOOST_FIXTURE_TEST_CASE(a_hashed_topic_at_two_members_is_noticed,
                        forged_history) {
  order.hashes_topics = true;
  deliver(2, {send("t", true)});
  deliver(3, {send("t", true)});
  BOOST_TEST(verdict() == "I14");
}

BOOST_AUTO_TEST_CASE(a_hashed_topic_moves_only_after_its_messages_are_done) {
  for (const bool is_done : {false, true}) {
    forged_history seen;
    seen.order.hashes_topics = true;
    seen.deliver(2, {seen.send("t", true)});
    if (is_done)
      seen.acknowledged(2, "0");
    seen.closed(2, false);
    seen.deliver(3, {seen.send("t", true)});
    BOOST_TEST(seen.verdict() == (is_done ? "" : "I14"));
  }
}

BOOST_FIXTURE_TEST_CASE(a_member_that_holds_four_windows_is_noticed,
                        forged_history) {
  members[2].window = members[3].window = 1;
  deliver(2, {send("t", true)});
  for (const auto* expected : {"", "", "I18"}) {
    send("t", true);
    check_idle_members("crew", 0);
    BOOST_TEST(verdict() == expected);
  }
}

BOOST_FIXTURE_TEST_CASE(a_message_that_a_hung_member_never_got_is_noticed,
                        forged_history) {
  members[2].window = members[3].window = 1;
  deliver(2, {send("t", true)});
  check_unsent("crew");
  BOOST_TEST(verdict().empty());
  send("t", true);
  check_unsent("crew");
  BOOST_TEST(verdict() == "I18");
}

BOOST_FIXTURE_TEST_CASE(a_hung_member_may_stop_only_its_own_topics,
                        forged_history) {
  order.hashes_topics = true;
  members[2].window = members[3].window = 1;
  deliver(2, {send("hung", true)});
  deliver(3, {send("idle", true)});
  acknowledged(3, "1");
  send("hung", true);
  check_idle_members("crew", 0);
  BOOST_TEST(verdict().empty());
  send("idle", true);
  check_idle_members("crew", 0);
  BOOST_TEST(verdict() == "I18");
}

BOOST_FIXTURE_TEST_CASE(a_late_message_of_an_old_connection_is_noticed,
                        forged_history) {
  publications[send("t", true)].connection = 1;
  deliver(1, {0, send("t", false)});
  BOOST_TEST(verdict() == "I15");
}

BOOST_FIXTURE_TEST_CASE(a_late_answer_to_a_healthy_client_is_noticed,
                        forged_history) {
  members[0].answer_within = milliseconds{2'000};
  send("t", false);
  time += milliseconds{2'001};
  accepted(0);
  BOOST_TEST(verdict() == "I16");
}

BOOST_FIXTURE_TEST_CASE(a_publish_that_passes_its_subscribe_is_noticed,
                        forged_history) {
  auto& asked = subscribes(0, "t", "");
  asked.qos = qos::at_least_once;
  send("t", true);
  asked.granted = ++now;
  check_quiet();
  BOOST_TEST(verdict() == "I1:");
}

BOOST_AUTO_TEST_CASE(a_gap_after_a_message_from_before_the_suback_is_noticed) {
  for (const std::size_t first : {0U, 1U}) {
    forged_history seen;
    seen.members[2].subscriptions = seen.members[3].subscriptions = {};
    auto& asked = seen.members[1].subscriptions.front();
    asked.qos = qos::at_least_once;
    asked.granted = not_yet;
    seen.send("t", true);
    seen.send("t", true);
    seen.deliver(1, {first});
    asked.granted = ++seen.now;
    seen.deliver(1, {seen.send("t", true)});
    seen.check_quiet();
    BOOST_TEST(seen.verdict() == (first == 0 ? "I1:" : ""));
  }
}

BOOST_AUTO_TEST_CASE(only_a_delayed_connect_close_to_a_grant_may_be_refused) {
  const auto verdict = [](int after_grant_ms, int delay_ms) {
    forged_broker broker;
    broker.seen.is_disturbed = false;
    broker.seen.time += std::chrono::milliseconds{after_grant_ms};
    broker.dial();
    broker.seen.time += std::chrono::milliseconds{delay_ms};
    broker.send({0x20, 3, 0, 0x89, 0});
    return broker.verdict();
  };
  BOOST_TEST(verdict(0, 400).empty());
  BOOST_TEST(verdict(0, 200) == "protocol");
  BOOST_TEST(verdict(30, 400) == "protocol");
}

BOOST_AUTO_TEST_SUITE_END()
