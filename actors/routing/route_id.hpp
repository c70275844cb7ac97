#pragma once
// How a node names a filter to a shard's leader.

#include <cstdint>
#include <string_view>

namespace troupe::actors {

/// The positions of a filter's wildcards, and a hash of its other levels. It
/// matches every topic that the filter matches, and rarely another one.
using route_id = std::uint64_t;

/// @param seed  chosen by the subscriber's node, as clients choose filters.
route_id route_of(std::string_view filter, std::uint64_t seed) noexcept;

struct route_change {
  route_id route = 0;
  bool adds = true;
  /// No acknowledgement has to wait for the route's subscriptions.
  bool is_qos0 = false;
};

} // namespace troupe::actors
