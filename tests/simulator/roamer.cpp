#include "tests/simulator/roamer.hpp"

namespace troupe::simulator {

void roamer::act() {
  if (!device_.open()) {
    if (phase_ != phase::offline || chance(4))
      move();
  } else if (device_.leaves()) {
    device_.pump();
  } else if (device_.awaits_answer()) {
    if (chance(device_.age() > milliseconds{400} ? 30 : 5))
      move();
  } else if (phase_ == phase::moving) {
    change_subscriptions();
  } else if (phase_ == phase::subscribing && chance(50)) {
    phase_ = phase::offline;
    device_.disconnect(reason_code::normal_disconnection);
  } else if (chance(25)) {
    move();
  } else {
    phase_ = phase::online;
    device_.ping();
  }
}

void roamer::move() {
  phase_ = phase::moving;
  if (device_.open())
    device_.abandon(chance(40) ? departure::left_open
                               : static_cast<departure>(one_of(4)));
  if (has_acl_ && chance(15))
    device_.deny(chance(50) ? any_order() : "");
  dial_(device_, chance(20));
  if (device_.open() && device_.may_pipeline() && chance(30)) {
    change_subscriptions();
    device_.flush();
  }
}

void roamer::change_subscriptions() {
  constexpr auto handling = protocol::retain_handling::do_not_send;
  phase_ = phase::subscribing;
  if (device_.record().subscriptions.empty() || chance(20))
    device_.subscribe("news/#", qos::at_least_once, handling);
  if (chance(70))
    device_.unsubscribe(any_order());
  device_.subscribe(any_order(), qos::at_least_once, handling);
}

void roamer::publish_for(client& publisher) {
  if (publisher.under_way() > 12 || !chance(20))
    return;
  for (const auto* prefix : {"orders/", "news/"})
    for (int i = 0; i < 4; ++i)
      publisher.publish(prefix + std::to_string(i), {});
}

} // namespace troupe::simulator
