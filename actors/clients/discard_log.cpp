#include "actors/clients/discard_log.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/devices/presence_log.hpp"
#include "actors/observation/metrics.hpp"
#include "devices/topics.hpp"

#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

constexpr std::string_view discard_cause = "messages.discarded";

std::string_view explain_discard(protocol::drop_reason why) {
  using protocol::drop_reason;
  switch (why) {
  case drop_reason::session_ended:
    return "the session has expired, was deleted, or was replaced by a Clean "
           "Start";
  case drop_reason::unsubscribed:
    return "the client has unsubscribed, or their rule was changed or deleted";
  case drop_reason::expired:
    return "their Message Expiry Interval or durable.max_age "
           "has passed, or their job was withdrawn";
  case drop_reason::queue_full:
    return "the backlog has reached durable.max_bytes, or the queue is full";
  case drop_reason::too_large:
    return "they exceed the client's Maximum Packet Size";
  case drop_reason::not_allowed:
    return "the client may no longer receive them";
  default:
    return "the client has refused them, or has left its group";
  }
}

std::string discarded_count(std::uint64_t count) {
  return "discarded " + std::to_string(count)
         + (count == 1 ? " stored message" : " stored messages");
}

} // namespace

void discard_log::add(std::string_view client_id, std::string_view topic,
                      protocol::drop_reason why, std::size_t count) {
  if (count == 0)
    return;
  subscriber key{client_id, client_id.empty() ? topic : std::string_view{},
                 why};
  const std::lock_guard lock(mutex_);
  if (const auto known = losses_.find(key); known != losses_.end())
    known->second.count += count;
  else if (losses_.size() < subscribers_max)
    losses_.emplace(std::move(key), loss{std::string{topic}, count});
  else
    unnamed_count_ += count;
}

void discard_log::report(device_shared& node) {
  std::unique_lock lock(mutex_);
  const auto losses = std::exchange(losses_, {});
  const auto unnamed_count = std::exchange(unnamed_count_, 0);
  lock.unlock();
  std::vector<devices::timeline_note> notes;
  for (const auto& entry : losses) {
    const auto& client_id = std::get<0>(entry.first);
    const auto why = std::get<2>(entry.first);
    const auto count = entry.second.count;
    const auto text = discarded_count(count) + " (" + std::string{name_of(why)}
                      + "): " + std::string{explain_discard(why)};
    node.log({.level = log_level::warning,
              .cause = discard_cause,
              .text = text,
              .client = client_id,
              .topic = entry.second.topic,
              .skips_rate_limit = true});
    // Without the topic: another tenant's client may have had the name.
    if (devices::is_device_name(client_id))
      notes.push_back({client_id,
                       {.kind = devices::timeline_kind::messages_discarded,
                        .at_ms = node.options.world.wall_ms(),
                        .reason = std::string{name_of(why)},
                        .details = {{"count", std::to_string(count)}}}});
  }
  note_on_timelines(node, std::move(notes));
  if (unnamed_count == 0)
    return;
  const auto text = discarded_count(unnamed_count) + " of further clients";
  node.log({.level = log_level::warning,
            .cause = discard_cause,
            .text = text,
            .skips_rate_limit = true});
}

} // namespace troupe::actors
