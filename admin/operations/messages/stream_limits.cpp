#include "admin/operations/messages/stream_limits.hpp"

#include "actors/tenants/tenant_storage.hpp"

#include <algorithm>
#include <functional>

namespace troupe::admin::ops {

stream_allowance allowance_of(const shard::stream_definition& stream,
                              std::span<const shard::stream_definition> all,
                              std::span<const shard::stream_usages> usage,
                              stream_shares shares) {
  // What streams store already is part of the room that their limits divide.
  auto room = usage.empty() ? 0 : ~std::uint64_t{0};
  for (const auto& of_shard : usage) {
    auto bytes = of_shard.free_bytes;
    for (const auto& row : of_shard.rows)
      bytes += row.total.bytes;
    room = std::min(room, bytes);
  }
  struct reservation {
    std::uint64_t bytes = 0;
    std::uint64_t streams = 0;
  };
  reservation own;
  reservation others;
  for (const auto& other : all)
    if (other.id != stream.id) {
      auto& sum = other.tenant == stream.tenant ? own : others;
      sum.bytes += other.has_limit() ? other.max_bytes : 0;
      ++sum.streams;
    }
  const auto bytes = actors::share_of(
    shares.of_owner_percent, actors::share_of(shares.of_disk_percent, room, 0),
    others.bytes);
  return {bytes - std::min(bytes, own.bytes),
          own.streams < actors::share_of(shares.of_owner_percent, streams_max,
                                         others.streams)};
}

std::uint64_t fair_limit(std::vector<std::uint64_t> sizes,
                         std::uint64_t budget) {
  std::ranges::sort(sizes);
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    if (const auto part = budget / (sizes.size() - i); sizes[i] > part)
      return part;
    budget -= sizes[i];
  }
  return shard::stream_definition::unlimited;
}

std::uint64_t common_floor(std::vector<shard::stream_segment> segments,
                           std::uint64_t max_bytes) {
  std::ranges::sort(segments, std::greater{}, &shard::stream_segment::last);
  std::uint64_t bytes = 0;
  for (const auto& segment : segments) {
    bytes += segment.bytes;
    if (bytes > max_bytes && segment.last != segments.front().last)
      return segment.last;
  }
  return 0;
}

} // namespace troupe::admin::ops
