#pragma once
// The size limit of a cluster's messages. Only sources include this header.

#include <cstddef>

namespace troupe::base {

/// The largest packet that a cluster accepts, in bytes. A shard's log and feed
/// are ordered, so all clients of the shard wait while one message is
/// replicated. Stored messages may be larger, and are still delivered.
inline constexpr std::size_t cluster_packet_max = std::size_t{8} << 20;

} // namespace troupe::base
