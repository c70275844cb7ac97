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

BOOST_FIXTURE_TEST_CASE(a_gap_that_ends_a_durable_session_is_noticed,
                        forged_broker) {
  troupe::protocol::disconnect_packet packet;
  packet.reason = troupe::actors::lost_in_gap.reason;
  packet.reason_string = troupe::actors::lost_in_gap.cause;
  troupe::protocol::byte_buffer bytes;
  encode_disconnect(bytes, packet, protocol_version::mqtt_5_0);
  send({bytes.view().begin(), bytes.view().end()});
  BOOST_TEST(verdict() == "gap");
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

BOOST_AUTO_TEST_SUITE_END()
