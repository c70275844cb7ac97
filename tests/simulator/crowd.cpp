// What the clients of a simulation do.

#include "tests/simulator/crowd.hpp"

#include <array>
#include <poll.h>

namespace troupe::simulator {

using protocol::retain_handling;

namespace {

constexpr std::array filters{"t/0", "t/1", "t/+", "t/#",
                             "+/0", "r/+", "r/1", "d/#"};

/// Always the same for a client and a filter: a subscription is not changed.
protocol::qos qos_of(const client& x, std::string_view filter) {
  return static_cast<protocol::qos>(
    protocol::hash64(filter, static_cast<std::uint64_t>(x.shape().id[0])) % 3);
}

constexpr std::uint32_t hours = 3'600;
/// The Maximum Packet Size of some group members.
constexpr std::uint32_t small_packet = 150;

} // namespace

crowd::crowd(random_source& random, history& seen, trace& notes,
             const crowd_shape& shape,
             std::function<new_connection(const client&)> attach)
  : draws(random),
    seen_(seen),
    notes_(notes),
    attach_(std::move(attach)),
    large_(shape.large),
    has_acl_(shape.has_acl) {
  const auto add = [&](const client_shape& one) {
    clients_.push_back(std::make_unique<client>(seen_, notes_, one));
    return clients_.size() - 1;
  };
  constexpr auto old = protocol_version::mqtt_3_1_1;
  constexpr auto v5 = protocol_version::mqtt_5_0;
  add({.id = "a", .expiry = 8, .receive_maximum = 3});
  add({.id = "b", .expiry = 24});
  add({.id = "c", .expiry = hours, .receive_maximum = 2});
  add({.id = "d", .version = old, .expiry = 40});
  add({.id = "e"});
  add({.id = "f", .version = old});
  first_member_ = clients_.size();
  if (shape.groups) {
    add({.id = "m", .expiry = hours, .share = "one"});
    add({.id = "n", .version = v5, .expiry = 20, .share = "one"});
    add({.id = "o", .share = "one"});
    add({.id = "p", .expiry = hours, .receive_maximum = 4, .share = "two"});
    add({.id = "q", .version = old, .expiry = 40, .share = "two"});
    add({.id = "r", .expiry = hours, .share = "one"});
    seen_.members.back().is_limited = true; // Its rights change.
    add({.id = "s", .share = "one", .packet_size_max = small_packet});
    add({.id = "t",
         .expiry = hours,
         .share = "two",
         .packet_size_max = small_packet});
  }
  idler_ = add({.id = "idler"});
  reader_ = add({.id = "reader"});
  if (large_) {
    hoarder_ = add({.id = "hoarder", .expiry = hours});
    seen_.members.back().may_lose = true;
  }
  watcher_ = add({.id = "watcher", .expiry = hours});
  if (shape.transient) {
    for (const auto* id : {"listener0", "listener1", "listener2"}) {
      add({.id = id});
      seen_.members.back().keeps_up = true;
    }
    first_sender_ = add({.id = "sender0"});
    add({.id = "sender1"});
    add({.id = "sender2", .expiry = hours});
    visitor_ = add({.id = "visitor", .expiry = hours});
  }
  if (shape.short_queues) {
    for (auto& x : seen_.members)
      x.keeps_up = false; // A full queue takes no QoS 0 message.
    for (const auto* id : {"worker0", "worker1"})
      steady_group_.push_back(clients_[add({.id = id,
                                            .expiry = hours,
                                            .receive_maximum = 2,
                                            .share = "steady"})]
                                .get());
    steady_group_.push_back(
      clients_[add({.id = "dispatcher", .expiry = hours})].get());
  }
  const auto make = [&](const client_shape& one) -> client& {
    return *clients_[add(one)];
  };
  const auto resume = [this](client& x) { dial(x, false); };
  if (shape.has_backends)
    backends_.emplace(random, seen_, !shape.is_cluster || chance(60), make,
                      resume);
  if (shape.has_bad_lines)
    doors_.emplace(random, shape.is_cluster ? 20U : 8U, make, resume);
  roamers_.reserve(shape.roamers);
  for (std::size_t i = 0; i < shape.roamers; ++i)
    roamers_.emplace_back(
      random,
      *clients_[add({.id = "roamer" + std::to_string(i), .expiry = hours})],
      has_acl_, [this](client& x, bool clean_start) { dial(x, clean_start); });
}

void crowd::act() {
  if (chance(5))
    return roam();
  if (doors_ && chance(15))
    return doors_->act();
  if (backends_ && chance(50))
    return backends_->act();
  if (!steady_group_.empty() && chance(30))
    return steady_group_acts();
  const auto size = static_cast<std::uint32_t>(
    clients_.size() - roamers_.size() - steady_group_.size()
    - (backends_ ? backends::clients : 0) - (doors_ ? bad_lines::clients : 0));
  const auto added = size - static_cast<std::uint32_t>(watcher_) - 1;
  const auto at =
    added != 0 && chance(25) ? size - 1 - one_of(added) : one_of(size);
  auto& x = *clients_[at];
  if (!x.open()) {
    if (at >= watcher_ || chance(50))
      come_hastily(at);
  } else if (!x.connected() || x.leaves()) {
    if (chance(10))
      break_connection(x);
  } else {
    connected_acts(at);
  }
}

void crowd::connected_acts(std::size_t at) {
  auto& x = *clients_[at];
  if (at == idler_) {
    x.ping();
  } else if (at == watcher_) {
    if (chance(5))
      break_connection(x);
  } else if (at > watcher_) {
    if (at == visitor_)
      visitor_acts(x);
    else if (at >= first_sender_)
      sender_acts(x);
    else
      listener_acts(x);
  } else if (at == reader_) {
    reader_acts(x);
  } else if (large_ && at == hoarder_) {
    hoarder_acts(x);
  } else if (at >= first_member_) {
    member_acts(x);
  } else {
    general_acts(x);
  }
}

void crowd::roam() {
  auto& publisher =
    *clients_[one_of(static_cast<std::uint32_t>(first_member_))];
  const bool publishes =
    publisher.connected() && !publisher.leaves() && publisher.under_way() <= 12;
  for (auto& x : roamers_) {
    if (publishes)
      x.publish_for(publisher);
    x.act();
  }
  if (publishes && chance(12))
    for (int i = 0; i < 6; ++i)
      publisher.publish("news/" + std::to_string(i), {});
}

void crowd::everybody_comes() {
  if (backends_)
    backends_->everybody_comes();
  if (doors_)
    doors_->heal();
  for (std::size_t at = 0; at < clients_.size(); ++at) {
    auto& x = *clients_[at];
    x.be_slow(false);
    if (!x.open()
        && (x.durable() || x.has_old_socket() || at == idler_ || at > watcher_))
      come(x);
  }
}

bool crowd::pump_ready(short events) {
  std::vector<pollfd> sockets(clients_.size());
  for (std::size_t at = 0; at < sockets.size(); ++at)
    sockets[at] = {clients_[at]->socket(), events, 0};
  bool moved = false;
  if (::poll(sockets.data(), sockets.size(), 0) != 0)
    for (std::size_t at = 0; at < sockets.size(); ++at)
      if (sockets[at].revents != 0)
        moved |= clients_[at]->pump();
  return moved;
}

bool crowd::pump() {
  bool moved = false;
  for (auto& x : clients_)
    if (x->needs_pump())
      moved |= x->pump();
  return pump_ready(POLLIN) || moved;
}

void crowd::notice_closes() { pump_ready(POLLRDHUP); }

void crowd::come(client& x) {
  const auto& id = x.shape().id;
  dial(x, (id == "a" || id == "d") && chance(20));
}

void crowd::dial(client& x, bool clean_start) {
  std::optional<std::uint32_t> will_delay;
  if (clients_[watcher_].get() != &x && chance(40))
    will_delay = one_of(3);
  if (const auto made = attach_(x); made.fd >= 0) {
    x.connect(made.fd, clean_start, will_delay, made.process);
    x.flush(); // The machine takes this moment for the arrival of CONNECT.
  }
}

void crowd::come_hastily(std::size_t at) {
  auto& x = *clients_[at];
  if (has_acl_ && x.shape().id == "r")
    x.deny(chance(40) ? "jobs/0/+" : "");
  come(x);
  if (at == reader_)
    return;
  while (x.open() && !x.leaves() && x.may_pipeline() && chance(35))
    connected_acts(at);
  x.flush();
}

void crowd::break_connection(client& x) {
  notes_.note(x.shape().id + " breaks");
  if (!x.leaves() && chance(40))
    return x.abandon(static_cast<departure>(one_of(4)));
  const auto sent = one_of(80);
  x.cut(sent, chance(50));
}

void crowd::member_acts(client& x) {
  const bool first = x.shape().share == "one";
  const auto dice = one_of(100);
  if (dice < 45)
    x.subscribe(first ? "jobs/0/+" : "jobs/1/+",
                first ? qos::at_least_once : qos::exactly_once,
                retain_handling::do_not_send);
  else if (dice < 70)
    x.be_slow(chance(50));
  else if (dice < 85)
    break_connection(x);
  else if (dice < 92)
    come(x);
  else
    x.disconnect(reason_code::normal_disconnection);
}

void crowd::steady_group_acts() {
  for (auto* x : steady_group_) {
    const auto& filters_held = x->record().subscriptions;
    if (!x->open()) {
      come(*x);
    } else if (x->awaits_answer()) {
      x->pump();
    } else if (x->shape().share.empty()) {
      for (auto left = one_of(8); left != 0 && x->under_way() <= 12; --left)
        x->publish("tasks/" + std::to_string(one_of(3)), {});
      x->pump();
    } else if (filters_held.empty() || filters_held[0].granted == not_yet) {
      x->subscribe("tasks/+", qos::at_least_once, retain_handling::do_not_send);
    } else {
      x->be_slow(chance(60));
      x->pump();
    }
  }
}

void crowd::hoarder_acts(client& x) {
  if (seen_.members[hoarder_].subscriptions.empty())
    x.subscribe("l/#", qos::at_least_once, retain_handling::do_not_send);
  else if (chance(50))
    x.disconnect(reason_code::normal_disconnection);
}

void crowd::reader_acts(client& x) {
  if (seen_.members[reader_].subscriptions.empty())
    x.subscribe("r/#", static_cast<protocol::qos>(one_of(3)),
                retain_handling::send_on_subscribe);
  else if (chance(20))
    x.disconnect(reason_code::normal_disconnection);
}

/// The last character of a listener's identifier is the QoS of its filters.
void crowd::listener_acts(client& x) {
  constexpr std::array wanted{"u/+", "s/#", "u/live", "s/live"};
  const auto* filter = wanted[one_of(chance(80) ? 2 : 4)];
  if (chance(90))
    x.subscribe(filter, static_cast<protocol::qos>(x.shape().id.back() - '0'),
                retain_handling::do_not_send);
  else
    x.unsubscribe(filter);
}

/// No durable session subscribes to "u/". On "s/", a publisher changes between
/// the log and the path without it, even within one burst.
void crowd::sender_acts(client& x) {
  if (chance(4))
    return come(x);
  const bool alternates = chance(50);
  const auto topic =
    std::string{alternates ? "s/" : "u/"} + (chance(50) ? "live" : "other");
  const auto level = static_cast<protocol::qos>(one_of(3));
  for (auto left = 1 + one_of(6); left != 0 && x.under_way() <= 12; --left)
    x.publish(topic, {.qos = level, .retain = alternates && chance(40)});
}

void crowd::visitor_acts(client& x) {
  const auto* filter = chance(50) ? "s/live" : "s/+";
  if (chance(40))
    x.subscribe(filter, qos::at_least_once, retain_handling::do_not_send);
  else
    x.unsubscribe(filter);
}

void crowd::general_acts(client& x) {
  const auto dice = one_of(100);
  const std::string filter =
    filters[one_of(static_cast<std::uint32_t>(filters.size()))];
  if (dice < 60) {
    publish(x);
  } else if (dice < 72) {
    x.subscribe(filter, qos_of(x, filter),
                x.durable() && chance(40) ? retain_handling::send_on_subscribe
                                          : retain_handling::do_not_send);
  } else if (dice < 75) {
    x.unsubscribe(filter);
  } else if (dice < 78) {
    x.skip_puback();
  } else if (dice < 85) {
    x.be_slow(chance(50));
  } else if (dice < 90) {
    break_connection(x);
  } else if (dice < 92) {
    x.lose_power();
  } else if (dice < 95) {
    notes_.note(x.shape().id + " comes from elsewhere");
    come(x);
  } else {
    x.disconnect(chance(70) ? reason_code::normal_disconnection
                            : reason_code::disconnect_with_will_message);
  }
}

void crowd::publish(client& x) {
  for (auto left = chance(20) ? 5U : 1U; left != 0; --left) {
    if (x.under_way() > 12)
      return;
    publish_shape how;
    how.qos = static_cast<protocol::qos>(one_of(3));
    const auto dice = one_of(100);
    std::string topic;
    if (large_ && dice < 15) {
      topic = "l/x/" + std::to_string(one_of(3));
      how.retain = chance(30);
      how.padding = chance(50) ? 500 : 0;
    } else if (dice < 55) {
      topic = "t/" + std::to_string(one_of(3));
      if (chance(5))
        how.expiry = 1 + one_of(4);
    } else if (dice < 70) {
      topic = "r/" + std::to_string(one_of(3));
      how.retain = true;
    } else if (dice < 95) {
      topic = "jobs/" + std::to_string(one_of(2));
      topic += '/' + std::to_string(one_of(2));
      if (chance(30))
        how.padding = small_packet;
    } else {
      topic = "d/" + std::to_string(one_of(2));
      how.delay = 1 + one_of(3);
    }
    x.publish(topic, how);
    if (topic.starts_with("t/"))
      x.publish_on_old_connection(topic);
  }
}

} // namespace troupe::simulator
