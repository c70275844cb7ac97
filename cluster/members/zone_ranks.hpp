#pragma once
// The zones in which shards should be led (ADR 43).

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// A record of the cluster metadata, such as `A,B;C`. Commas join the zones of
/// one rank, and a semicolon begins a lower rank. In a cluster without the
/// record, all zones have rank 0.
struct zone_ranks {
  static constexpr std::string_view key = "cluster/leader-zones";

  /// The zones of each rank, beginning with the best rank.
  std::vector<std::vector<std::string>> ranks{};

  /// Splits the text, and ignores spaces around the names. It keeps empty and
  /// repeated names, so that the caller can refuse them.
  static zone_ranks parse(std::string_view record);
  std::string text() const;

  /// 0 is the best rank. Zones that are not listed come after all others.
  std::uint32_t rank_of(std::string_view zone) const noexcept;
};

} // namespace troupe::cluster::members
