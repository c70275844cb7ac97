#include "tests/simulator/bad_lines.hpp"

#include <algorithm>
#include <utility>

namespace troupe::simulator {

namespace {

constexpr std::uint32_t door_expiry_s = 36'000;

std::string commands_of(const client& door) {
  return "doors/" + door.shape().id + '/';
}

} // namespace

bad_lines::bad_lines(random_source& random, std::uint32_t breaks_max,
                     const std::function<client&(const client_shape&)>& add,
                     std::function<void(client&)> dial)
  : draws(random),
    breaks_max_(breaks_max),
    dial_(std::move(dial)),
    doors_{
      {&add({.id = "door0", .expiry = door_expiry_s})},
      {&add({.id = "door1", .expiry = door_expiry_s, .receive_maximum = 2}),
       qos::exactly_once},
      {&add({.id = "door2", .expiry = door_expiry_s, .share = "gate"})}},
    guards_{&add({.id = "guard0", .expiry = door_expiry_s}),
            &add({.id = "guard1", .expiry = door_expiry_s})} {}

void bad_lines::follow_all() {
  for (auto* x : guards_)
    if (!x->open())
      dial_(*x);
  for (auto& x : doors_) {
    auto& its = *x.its;
    if (its.open() && x.breaks_left != 0 && !its.has_bad_line()) {
      --x.breaks_left;
      its.break_line_after(chance(90) ? 0 : 1);
    }
    if (its.awaits_answer())
      continue;
    // A session without a wildcard reads only the shards of its topics.
    const auto subscribe = [&](const char* level) {
      const auto filter = commands_of(its) + level;
      if (std::ranges::none_of(its.record().subscriptions, [&](const auto& s) {
            return s.filter == filter && s.granted != not_yet;
          }))
        its.subscribe(filter, x.level, protocol::retain_handling::do_not_send);
    };
    if (its.shape().share.empty()) {
      subscribe("lock");
      subscribe("unlock");
    } else {
      subscribe("+");
    }
  }
}

/// A guard waits for its last acknowledgement, which gives commands an order.
void bad_lines::command(const door& to) {
  auto& guard = *guards_[one_of(2)];
  // A group's order is that within a topic, so most of its commands share one.
  const bool locks = chance(to.its->shape().share.empty() ? 50 : 90);
  const auto topic = commands_of(*to.its) + (locks ? "lock" : "unlock");
  if (guard.connected() && guard.under_way() == 0)
    guard.publish(topic, {.qos = chance(75) ? qos::at_least_once : to.level});
  guard.pump();
}

void bad_lines::act() {
  follow_all();
  auto& x = doors_[one_of(static_cast<std::uint32_t>(doors_.size()))];
  // A door often stays offline for long, so that its commands are stored.
  if (!x.its->open() && chance(20))
    dial_(*x.its);
  else if (x.its->record().is_subscribed() && chance(40))
    x.its->drop();
  if (chance(20))
    x.breaks_left = 1 + one_of(breaks_max_);
  command(x);
  for (auto& each : doors_)
    each.its->pump();
}

void bad_lines::heal() {
  for (auto& x : doors_) {
    x.breaks_left = 0;
    x.its->break_line_after(std::nullopt);
  }
}

void bad_lines::work_shift(const std::function<void(milliseconds)>& advance) {
  constexpr milliseconds tick{100};
  constexpr std::size_t ticks_max = 100;
  const auto is_bad = [](const door& x) {
    return x.breaks_left != 0 || x.its->has_bad_line();
  };
  for (auto& x : doors_)
    x.breaks_left = 1 + one_of(breaks_max_);
  for (std::size_t i = 0; i < ticks_max && std::ranges::any_of(doors_, is_bad);
       ++i) {
    for (auto& x : doors_)
      if (!x.its->open())
        dial_(*x.its);
    follow_all();
    if (i < 5 * doors_.size())
      command(doors_[i % doors_.size()]);
    advance(tick);
  }
  heal();
}

} // namespace troupe::simulator
