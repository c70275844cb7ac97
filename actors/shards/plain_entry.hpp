#pragma once
// Which entries of a node may be in flight together (ADR 52).

#include "shard/command.hpp"

#include <span>

namespace troupe::actors {

/// Whether the commands only publish and acknowledge. What becomes of those
/// changes nothing in the next entry, unlike a claim or a reservation of room.
/// They are also small enough for the consensus channel, where no later entry
/// overtakes them.
inline bool is_plain_entry(std::span<const shard::command> commands) {
  constexpr std::size_t commands_max = 256;
  constexpr std::size_t bytes_max = 32'768;
  if (commands.size() > commands_max)
    return false;
  std::size_t bytes = 0;
  for (const auto& x : commands)
    if (const auto* publish = std::get_if<shard::publish_command>(&x)) {
      if (!publish->logged || publish->message->retain()
          || publish->delay_seconds != 0 || publish->will || publish->requester
          || publish->tracking || publish->relayed_as != 0)
        return false;
      bytes += publish->message->memory()
               + (publish->inbound ? publish->inbound->client_id.size() : 0);
    } else if (const auto* done = std::get_if<shard::group_done_command>(&x)) {
      bytes += done->share_name.size() + done->filter.size();
    } else if (const auto* advance = std::get_if<shard::advance_command>(&x)) {
      bytes += advance->client_id.size();
    } else {
      return false;
    }
  return bytes <= bytes_max;
}

} // namespace troupe::actors
