#include "actors/clients/login/connect_queue.hpp"

#include "shard/shares.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

connect_queue::connect_queue(std::size_t shards, admit_callback admit)
  : admit_(std::move(admit)),
    lines_(shards) {}

std::size_t connect_queue::slots_per_shard() const noexcept {
  return shard::node_share(slots_max, lines_.size());
}

bool connect_queue::enter(std::uint16_t number, shard::client_ref who) {
  assert(!places_.contains(shard::connection_number(who)));
  auto& clients = lines_[number];
  const bool has_slot = clients.claiming.size() < slots_per_shard();
  assert(!has_slot || clients.waiting.empty());
  auto& list = has_slot ? clients.claiming : clients.waiting;
  places_[shard::connection_number(who)] = list.insert(
    list.end(), place{who, number, has_slot ? ticks_ + slot_ticks_max : 0});
  return has_slot;
}

void connect_queue::leave(shard::client_ref who) {
  const auto found = places_.extract(shard::connection_number(who));
  if (!found)
    return;
  auto& clients = lines_[found.mapped()->shard_number];
  if (found.mapped()->slot_until == 0) {
    clients.waiting.erase(found.mapped());
    return;
  }
  clients.claiming.erase(found.mapped());
  ++clients.answers;
  clients.flows_until = ticks_ + slot_ticks_max;
  fill_slots(clients);
}

std::optional<std::uint32_t>
connect_queue::progress_before(shard::client_ref who) const {
  const auto found = places_.find(shard::connection_number(who));
  if (found == places_.end())
    return std::nullopt;
  return lines_[found->second->shard_number].answers;
}

bool connect_queue::is_waiting(shard::client_ref who) const {
  const auto found = places_.find(shard::connection_number(who));
  return found != places_.end() && found->second->slot_until == 0;
}

void connect_queue::tick() {
  ++ticks_;
  for (auto& clients : lines_) {
    auto& claiming = clients.claiming;
    while (!claiming.empty() && claiming.front().slot_until <= ticks_) {
      places_.erase(shard::connection_number(claiming.front().who));
      claiming.pop_front();
      if (ticks_ < clients.flows_until)
        break;
    }
    fill_slots(clients);
  }
}

void connect_queue::fill_slots(line& clients) {
  auto& claiming = clients.claiming;
  while (!clients.waiting.empty() && claiming.size() < slots_per_shard()) {
    claiming.splice(claiming.end(), clients.waiting, clients.waiting.begin());
    claiming.back().slot_until = ticks_ + slot_ticks_max;
    admit_(claiming.back().who);
  }
}

} // namespace troupe::actors
