// The parts of a connection: its stream, access decisions and mountpoint.

#include "actors/options/access_control.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "net/transport.hpp"
#include "tests/actors/manual_node.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <cerrno>

BOOST_AUTO_TEST_SUITE(client_parts_test)

using namespace troupe;
using namespace troupe::test;
using namespace std::string_literals;

namespace {

struct memory_pipe {
  std::string to_broker;
  std::string to_client;
  bool client_has_closed = false;
  bool broker_has_closed = false;
};

class memory_transport final : public net::transport {
public:
  explicit memory_transport(memory_pipe& pipe) : pipe_(pipe) {}

  void begin_reading(bool) noexcept override {}
  ssize_t read(std::span<std::uint8_t> to) override {
    const auto size = std::min(to.size(), pipe_.to_broker.size());
    if (size == 0 && !pipe_.client_has_closed) {
      errno = EAGAIN;
      return -1;
    }
    std::copy_n(pipe_.to_broker.begin(), size, to.begin());
    pipe_.to_broker.erase(0, size);
    return static_cast<ssize_t>(size);
  }
  bool has_more() const noexcept override { return !pipe_.to_broker.empty(); }
  ssize_t write(std::span<const iovec> parts) override {
    pipe_.to_client.append(static_cast<const char*>(parts[0].iov_base),
                           parts[0].iov_len);
    return static_cast<ssize_t>(parts[0].iov_len);
  }
  bool wants_flush() const noexcept override { return false; }
  bool flush() override { return true; }
  bool established() const noexcept override { return true; }
  void end(bool) noexcept override { pipe_.broker_has_closed = true; }
  std::string_view trouble() const noexcept override { return {}; }
  traffic take_traffic() noexcept override { return {}; }

private:
  memory_pipe& pipe_;
};

/// Denies publishing to the topic `no`.
class one_denial final : public auth::authorizer {
public:
  std::string_view name() const noexcept override { return "one denial"; }
  auth::authorization_answer authorize(const auth::identity&,
                                       const auth::request& what,
                                       const answered&) override {
    return what.what == auth::action::publish && what.topic == "no"
             ? auth::decision::deny
             : auth::decision::allow;
  }
};

actors::node_options options_with_one_denial() {
  auto access = std::make_shared<actors::access_control>();
  access->allow_anonymous = true;
  access->authorization = std::make_shared<const auth::authorization_chain>(
    std::vector<std::shared_ptr<auth::authorizer>>{
      std::make_shared<one_denial>()},
    auth::authorization_chain::options{});
  access->generation = 1;
  auto options = options_with(1);
  options.access = access;
  return options;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_client_without_a_descriptor_is_subject_to_the_acl) {
  memory_pipe pipe;
  manual_node node{options_with_one_denial()};
  auto& reader = node.connect(0, {.id = "reader"});
  node.subscribe(reader, "#");
  const auto notify =
    node.attach_transport(0, std::make_unique<memory_transport>(pipe));
  const auto answer_to = [&](const std::string& packet) {
    pipe.to_broker = packet;
    notify();
    node.settle();
    return std::exchange(pipe.to_client, {});
  };

  const auto connack = answer_to("\x10\x0E\0\4MQTT\5\2\0\0\0\0\1m"s);
  BOOST_TEST_REQUIRE(connack.size() >= 4U);
  BOOST_TEST(connack[0] == '\x20');
  BOOST_TEST(connack[3] == '\0');
  BOOST_TEST(answer_to("\x32\x09\0\3yes\0\1\0x"s) == "\x40\2\0\1"s);
  const auto refusal = answer_to("\x32\x08\0\2no\0\2\0y"s);
  BOOST_TEST_REQUIRE(refusal.size() >= 5U);
  BOOST_TEST(refusal[0] == '\x40');
  BOOST_TEST(refusal.substr(2, 3) == "\0\2\x87"s);
  BOOST_TEST_REQUIRE(reader.got.size() == 1U);
  BOOST_TEST(reader.got[0].topic == "yes");

  BOOST_TEST(!pipe.broker_has_closed);
  pipe.client_has_closed = true;
  answer_to({});
  BOOST_TEST(pipe.broker_has_closed);
}

BOOST_AUTO_TEST_CASE(a_mountpoint_is_added_and_removed) {
  const actors::topic_mount mount{"m/"};
  std::string room;
  BOOST_TEST(mount.add("a/#", room) == "m/a/#");
  BOOST_TEST(mount.remove("m/a") == "a");
  BOOST_TEST(mount.remove("other/a") == "other/a");
  BOOST_TEST(mount.is_bypassed_by("other/a"));
  BOOST_TEST(actors::topic_mount{}.add("a", room) == "a");
  BOOST_TEST(!actors::topic_mount{}.is_bypassed_by("a"));
}

BOOST_AUTO_TEST_CASE(only_passing_answers_and_device_topics_leave_a_tenant) {
  const actors::topic_mount client{"t/", {true, false}};
  const actors::topic_mount device{"t/", {true, true}};
  const std::string shadow = "$aws/things/d/shadow/get";
  std::string room;
  BOOST_TEST(client.add_to_publication("$reply/x", false, room) == "$reply/x");
  BOOST_TEST(client.add_to_publication("$reply/x", true, room) == "t/$reply/x");
  BOOST_TEST(client.add("$reply/#", room) == "t/$reply/#");
  BOOST_TEST(client.add(shadow, room) == "t/" + shadow);
  BOOST_TEST(client.may_omit(shadow));
  BOOST_TEST(device.add(shadow, room) == shadow);
  BOOST_TEST(client.is_outside_tenant("t/"));
  BOOST_TEST(!client.is_outside_tenant("t/a"));
}

BOOST_AUTO_TEST_SUITE_END()
