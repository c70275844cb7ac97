#include "tests/simulator/roamer.hpp"

namespace troupe::simulator {

namespace {

constexpr auto without_retained = protocol::retain_handling::do_not_send;

} // namespace

std::string roamer::orders() const {
  return "orders/" + device_.shape().id + '/' + std::to_string(changes_ % 4);
}

void roamer::act() {
  if (!device_.awaits_answer())
    asked_at_ = device_.age();
  if (!device_.open()) {
    if (phase_ != phase::offline || chance(1))
      move();
  } else if (device_.leaves()) {
    device_.pump();
  } else if (device_.awaits_answer()) {
    const auto deadline =
      device_.connected() ? asked_at_ + milliseconds{100} : milliseconds{1'000};
    if (chance(device_.age() > deadline ? 50 : 3)) {
      has_fled_ = true;
      move();
    }
  } else if (phase_ == phase::moving) {
    change_subscriptions();
  } else if (phase_ == phase::subscribing && chance(has_fled_ ? 70 : 20)) {
    phase_ = phase::offline;
    has_order_ = false;
    device_.disconnect(reason_code::normal_disconnection);
  } else if (chance(5)) {
    move();
  } else {
    phase_ = phase::online;
    has_fled_ = false;
    if (chance(10)) // This needs an answer from every shard.
      device_.subscribe("news/#", qos::at_least_once, without_retained);
    else
      device_.ping();
  }
}

void roamer::move() {
  phase_ = phase::moving;
  asked_at_ = {};
  if (device_.open())
    device_.abandon(chance(50) ? departure::left_open
                               : static_cast<departure>(one_of(4)));
  if (has_acl_ && chance(15))
    device_.deny(chance(50) ? orders() : "");
  dial_(device_, chance(20));
  if (device_.open() && device_.may_pipeline() && chance(30)) {
    change_subscriptions();
    device_.flush();
  }
}

void roamer::change_subscriptions() {
  phase_ = phase::subscribing;
  if (device_.record().subscriptions.empty())
    device_.subscribe("news/#", qos::at_least_once, without_retained);
  if (chance(70))
    device_.unsubscribe(orders());
  ++changes_;
  device_.subscribe(orders(), qos::at_least_once, without_retained);
}

void roamer::publish_for(client& publisher) {
  if (!chance(phase_ == phase::offline && !has_order_ ? 70 : 3))
    return;
  has_order_ = true;
  publisher.publish(orders(), {});
}

} // namespace troupe::simulator
