#pragma once
// Decides how much of the disk a stream may reserve.

#include "shard/streams/stream_records.hpp"

#include <span>
#include <vector>

namespace troupe::admin::ops {

/// All definitions have to fit into one metadata record.
inline constexpr std::uint64_t streams_max = 256;

struct stream_shares {
  std::uint64_t of_disk_percent = 0; ///< for all streams together
  /// Of what the streams of others leave; 100 for the head office.
  std::uint64_t of_owner_percent = 0;
};

struct stream_allowance {
  std::uint64_t bytes = 0; ///< the highest limit in each shard
  bool has_place = false;  ///< whether the owner may have this many streams
};

/// @param all  may include `stream` itself.
/// @param usage  by shard.
stream_allowance allowance_of(const shard::stream_definition& stream,
                              std::span<const shard::stream_definition> all,
                              std::span<const shard::stream_usages> usage,
                              stream_shares shares);

/// The highest limit under which the sizes fit into `budget` together, so that
/// only the largest are cut. It is `unlimited` if they fit as they are.
std::uint64_t fair_limit(std::vector<std::uint64_t> sizes,
                         std::uint64_t budget);

/// The position up to which all shards have to remove segments, so that the
/// rest fits into `max_bytes`, or 0. The newest segment always stays.
/// @param segments  of one stream, from all shards.
std::uint64_t common_floor(std::vector<shard::stream_segment> segments,
                           std::uint64_t max_bytes);

} // namespace troupe::admin::ops
