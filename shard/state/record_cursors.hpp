#pragma once
// The cursors in a session's record, and in the checkpoints that move them.

#include "shard/command.hpp"
#include "shard/records.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::shard {

/// Also forgets the QoS 2 states that the cursor passes.
/// @returns false if the record's cursor is at least as far already.
inline bool move_cursor(session_record& of, cursor to) {
  auto& known = sequence_of(of.cursors, to.shard);
  if (to.sequence <= known)
    return false;
  known = to.sequence;
  std::erase_if(of.outbound, [&](const outbound_state& x) {
    return x.position.shard == to.shard && x.position.sequence <= to.sequence;
  });
  return true;
}

/// What the checkpoint asks of that shard's holders, if anything.
inline std::optional<advance_command> advance_in(std::uint16_t shard,
                                                 const checkpoint_command& x) {
  for (const auto& one : x.cursors)
    if (one.shard == shard)
      return advance_command{x.client_id, one.sequence};
  return std::nullopt;
}

} // namespace troupe::shard
