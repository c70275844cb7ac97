#pragma once
// What a node tells a peer as soon as they are connected, if that peer must
// stop serving.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace troupe::cluster::members {

struct notice {
  /// The receiver's incarnations before this one have been declared dead.
  shard::node_life ended_before = shard::node_life::alone;
  /// The node that reported a recovery which replaced the cluster of both the
  /// sender and the receiver. Empty: there was none.
  std::string superseded_by{};
};

std::string encode(const notice& message);
/// @throws shard::record_error  if the message is malformed.
notice decode_notice(std::span<const std::uint8_t> bytes);

} // namespace troupe::cluster::members
