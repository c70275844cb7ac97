// What comes to a connection from outside arrives through its mailbox.

#include "actors/clients/session/subscription_order.hpp"
#include "actors/options/access_control.hpp"
#include "tests/actors/manual_node.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

BOOST_AUTO_TEST_SUITE(client_mail_test)

using namespace troupe;
using namespace troupe::test;
using actors::subscribed;

namespace {

struct one_mailbox {
  /// Sends an order to subscribe to `t`.
  std::future<subscribed> order_subscription() {
    auto order = std::make_shared<actors::subscription_order>();
    order->filter = "t";
    order->options = protocol::subscription_options{};
    const auto outcome = std::make_shared<std::promise<subscribed>>();
    order->answer = [outcome](subscribed x) { outcome->set_value(x); };
    node.send(one, order);
    return outcome->get_future();
  }

  manual_node node{options_with(1)};
  client& one = node.connect(0, {.id = "one"});
};

class total_denial final : public auth::authorizer {
public:
  std::string_view name() const noexcept override { return "total denial"; }
  auth::authorization_answer authorize(const auth::identity&,
                                       const auth::request&,
                                       const answered&) override {
    return auth::decision::deny;
  }
};

/// Allows subscriptions at once, and a publication when `allow` is called.
class late_publications final : public auth::authorizer {
public:
  std::string_view name() const noexcept override { return "late"; }
  auth::authorization_answer authorize(const auth::identity&,
                                       const auth::request& what,
                                       const answered& then) override {
    if (what.what != auth::action::publish)
      return auth::decision::allow;
    waiting_ = then;
    return auth::decision::later;
  }
  void allow() const { waiting_(auth::decision::allow); }

private:
  answered waiting_;
};

std::shared_ptr<const actors::access_control>
access_by(const std::shared_ptr<auth::authorizer>& source) {
  auto access = std::make_shared<actors::access_control>();
  access->allow_anonymous = true;
  access->authorization = std::make_shared<const auth::authorization_chain>(
    std::vector{source}, auth::authorization_chain::options{});
  access->generation = 2;
  return access;
}

bool is_answered(const std::future<subscribed>& answer) {
  return answer.wait_for(0s) == std::future_status::ready;
}

} // namespace

BOOST_FIXTURE_TEST_CASE(publishing_needs_no_mail, one_mailbox) {
  node.subscribe(one, "t");
  one.publish("t", "x");
  node.settle();
  BOOST_TEST(one.got.size() == 1U);
  BOOST_TEST(node.client_mails() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_takeover_is_a_message, one_mailbox) {
  node.connect(0, {.id = "one"});
  BOOST_TEST((one.disconnected == reason_code::session_taken_over));
  BOOST_TEST(node.client_mails() == 1U);
}

BOOST_FIXTURE_TEST_CASE(changed_rights_are_a_message, one_mailbox) {
  node.subscribe(one, "t");
  node.set_access(access_by(std::make_shared<total_denial>()));
  BOOST_TEST((one.disconnected == reason_code::not_authorized));
  BOOST_TEST(node.client_mails() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_drain_is_a_message, one_mailbox) {
  node.send(one, actors::redirection{});
  node.settle();
  BOOST_TEST((one.disconnected == reason_code::use_another_server));
  BOOST_TEST(node.client_mails() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_kick_precedes_the_packets_that_wait, one_mailbox) {
  const auto unread = one.publish("t", "x");
  one.pump();
  node.send(one, actors::kick{});
  node.settle();
  BOOST_TEST(one.closed);
  BOOST_TEST(one.answers.count(unread) == 0U);
  BOOST_TEST(node.client_mails() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_shards_kick_precedes_them_too, one_mailbox) {
  const auto unread = one.publish("t", "x");
  one.pump();
  node.route(one, actors::device_revoked);
  node.settle();
  BOOST_TEST(one.closed);
  BOOST_TEST(one.answers.count(unread) == 0U);
}

BOOST_FIXTURE_TEST_CASE(an_order_leaves_a_held_packet_waiting, one_mailbox) {
  const auto source = std::make_shared<late_publications>();
  node.set_access(access_by(source));
  const auto held = one.publish("$aws/things/d1/state", "x");
  node.run_until_idle();
  BOOST_TEST_REQUIRE(one.answers.count(held) == 0U);
  auto order = std::make_shared<actors::subscription_order>();
  order->filter = "$aws/things/d1/#";
  order->options = protocol::subscription_options{};
  order->registration.emplace();
  node.send(one, std::move(order));
  node.run_until_idle();
  source->allow();
  node.settle();
  BOOST_TEST(one.answers.count(held) == 1U);
}

BOOST_FIXTURE_TEST_CASE(an_operators_subscription_is_a_message, one_mailbox) {
  auto answer = order_subscription();
  BOOST_TEST(!is_answered(answer));
  node.settle();
  BOOST_TEST_REQUIRE(is_answered(answer));
  BOOST_TEST((answer.get() == subscribed::done));
  BOOST_TEST(node.subscriptions() == 1);
}

BOOST_FIXTURE_TEST_CASE(an_order_to_an_ended_actor_is_answered, one_mailbox) {
  node.send(one, actors::kick{});
  auto answer = order_subscription();
  node.settle();
  BOOST_TEST_REQUIRE(is_answered(answer));
  BOOST_TEST((answer.get() == subscribed::no_client));
}

BOOST_AUTO_TEST_SUITE_END()
