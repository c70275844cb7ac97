#pragma once
// The messages by which any node finds a shard's leader and renews its lease.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// Only a leader sends a `notice` or a `lease_grant`, and only a leader answers
/// the other two kinds.
struct leader_message {
  enum class kind : std::uint8_t {
    query,         ///< asks for a `notice`
    notice,        ///< the sender leads
    lease_request, ///< to the leader of shard 0
    lease_grant,   ///< a majority has confirmed the leader since the request
  };
  kind is = kind::query;
  // Of a notice:
  std::uint64_t term = 0;
  std::vector<shard::node_life> settled{}; ///< see `actors::ended_lives`
  // Of a lease request, which its grant repeats:
  shard::node_life life = shard::node_life::alone;
  std::int64_t asked_ns = 0; ///< by the steady clock of that incarnation

  friend bool operator==(const leader_message&,
                         const leader_message&) = default;
};

std::string encode(const leader_message& message);
/// @throws shard::record_error  if the message is malformed.
leader_message decode_leader_message(std::span<const std::uint8_t> bytes);

} // namespace troupe::cluster::members
