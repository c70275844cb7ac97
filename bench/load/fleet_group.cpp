#include "bench/load/fleet_group.hpp"

#include "bench/load/worker.hpp"

#include <sys/prctl.h>

namespace troupe::bench {

using namespace std::chrono_literals;

namespace {

constexpr auto fleet_turn_max = 20ms;
constexpr auto fleet_return_delay = 500ms;
constexpr std::uint32_t fleet_session_expiry_s = 24 * 3600;

} // namespace

fleet_group::fleet_group(const options& o, const fleet_schedule& schedule,
                         group_plan plan)
  : options_(o),
    schedule_(schedule),
    clients_(plan.count),
    plan_(std::move(plan)),
    sources_(parse_sources(o.source)),
    histories_(plan_.count) {
  for (const auto port : o.fleet.ports)
    nodes_.push_back(resolve(o.host, port));
  for (std::uint32_t i = 0; i < plan_.count; ++i)
    clients_[i].index = i;
}

void fleet_group::run() {
  ::prctl(PR_SET_TIMERSLACK, 1UL); // paced messages leave on time
  try {
    event_handler& self = *this;
    if (options_.link.any())
      layers_.emplace(options_.link, options_.host, options_.fleet.ports[0]);
    loop_.emplace(nodes_[0], options_.version, self,
                  layers_ ? &*layers_ : nullptr);
    began_at_ = clock::now();
    standstill watch{options_.timeout};
    while (!schedule_.is_over) {
      const auto now = clock::now();
      if (served_ < plan_.count)
        watch.check(served_, "clients");
      open_due(now);
      ping_due(now);
      loop_->turn(std::min<instant>(advance(now), now + fleet_turn_max));
    }
  } catch (const std::exception& error) {
    failure = error.what();
    has_failed = true;
  }
  if (loop_)
    disconnect_all();
}

std::string fleet_group::client_id(const client& c) const {
  return plan_.prefix + std::to_string(c.index);
}

void fleet_group::open(client& c) {
  const auto node = (c.index + options_.fleet.shift) % nodes_.size();
  const auto* source = sources_.empty()
                         ? nullptr
                         : &sources_[c.index / nodes_.size() % sources_.size()];
  histories_[c.index].opened_at = clock::now();
  loop_->open(c, source, &nodes_[node]);
}

void fleet_group::open_due(instant now) {
  while (opened_ < plan_.count && opened_ - served_ < options_.connecting)
    open(clients_[opened_++]);
  for (; !to_return_.empty() && to_return_.front().first <= now;
       to_return_.pop_front())
    open(*to_return_.front().second);
}

void fleet_group::ping_due(instant now) {
  if (options_.keep_alive == 0)
    return;
  // Each client has two turns in a Keep Alive, evenly spread.
  const auto rounds =
    2 * seconds_f{now - began_at_}.count() / options_.keep_alive;
  const auto due = static_cast<std::uint64_t>(rounds * plan_.count);
  for (; pings_ < due; ++pings_)
    if (auto& c = clients_[pings_ % plan_.count];
        c.state == client_state::connected)
      ping(c);
}

void fleet_group::ping(client& c) {
  if (is_within_packet(c))
    return;
  append_pingreq(c.out);
  loop_->queue(c);
}

void fleet_group::disconnect_all() {
  for (auto& c : clients_) {
    if (c.state == client_state::connected && !is_within_packet(c))
      append_disconnect(c.out);
    loop_->close(c);
  }
}

void fleet_group::leave(instant until) {
  disconnect_all();
  to_return_.clear();
  for (auto& c : clients_)
    to_return_.emplace_back(until, &c);
}

void fleet_group::greet(client& c) {
  std::string_view password;
  if (const auto& all = options_.passwords; !all.empty())
    password = all[c.index % all.size()];
  const auto id = client_id(c);
  const auto will = plan_.will ? options_.topic_prefix + "status/" + id : "";
  append_connect(c.out,
                 {.version = options_.version,
                  .client_id = id,
                  .keep_alive = options_.keep_alive,
                  .user = options_.user,
                  .password = password,
                  .session_expiry = plan_.durable ? fleet_session_expiry_s : 0,
                  .will_topic = will});
}

void fleet_group::connected(client& c, const connack& answer) {
  if (answer.reason != 0) {
    loop_->abandon(c);
    return closed(c, "refused with reason " + std::to_string(answer.reason));
  }
  if (plan_.durable && !answer.session_present
      && (options_.fleet.returning || histories_[c.index].was_served))
    ++absent;
  if (c.window)
    c.window->restrict_to(answer.receive_maximum);
  if (!plan_.filter)
    return served(c);
  append_subscribe(c.out, options_.version, 1, {plan_.filter(c.index)},
                   options_.qos);
  loop_->queue(c);
}

void fleet_group::subscribed(client& c, bytes_view reasons) {
  if (reasons.size() != 1 || reasons[0] != options_.qos)
    throw run_error{"the broker did not grant QoS "
                    + std::to_string(options_.qos) + " for "
                    + plan_.filter(c.index)};
  served(c);
}

void fleet_group::served(client& c) {
  auto& past = histories_[c.index];
  if (std::exchange(past.was_served, true))
    return;
  arrival_latency.record((loop_->read_at() - past.opened_at).count());
  if (++served_ == plan_.count) {
    ready_at = loop_->read_at();
    is_ready = true;
  }
}

void fleet_group::closed(client& c, const std::string& why) {
  auto& past = histories_[c.index];
  if (!past.was_served)
    throw run_error{"connection " + client_id(c) + ": " + why};
  if (!std::exchange(past.was_disconnected, true))
    ++disconnected;
  if (plan_.durable)
    to_return_.emplace_back(clock::now() + fleet_return_delay, &c);
}

} // namespace troupe::bench
