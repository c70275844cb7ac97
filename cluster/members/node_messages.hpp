#pragma once
// Peer messages that let a node do without a replica of shard 0 or a link.

#include "cluster/links/hub.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace troupe::cluster::members {

/// A copy of the member list, as its metadata record has it.
struct member_list_copy {
  std::uint64_t revision = 0; ///< 0: there is none
  std::string text{};
};

/// A message between two edge nodes, which have no link with each other.
struct relayed_message {
  links::node_id from = links::node_id::none;
  links::node_id to = links::node_id::none;
  std::uint16_t channel = 0;
  std::string bytes{};
};

std::string encode(const member_list_copy& message);
std::string encode(const relayed_message& message);
/// @throws shard::record_error  if the message is malformed.
member_list_copy decode_member_list(std::span<const std::uint8_t> bytes);
/// @throws shard::record_error  if the message is malformed.
relayed_message decode_relayed(std::span<const std::uint8_t> bytes);

/// Measures a round trip: the receiver sends it back. See `slow_node_watch`.
struct delay_probe {
  std::uint32_t number = 0; ///< chooses the reactor that answers
  std::int64_t sent_ns = 0; ///< by the monotonic clock of the node that asks
  bool is_answer = false;
};

std::string encode(const delay_probe& probe);
/// @throws shard::record_error  if the message is malformed.
delay_probe decode_probe(std::span<const std::uint8_t> bytes);

} // namespace troupe::cluster::members
