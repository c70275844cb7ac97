#pragma once
// Knows when each entry was committed, to check recovery points (S2).

#include "shard/log/replicated_log.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace troupe::simulator {

class recovery_point_watch {
public:
  explicit recovery_point_watch(std::uint16_t shards) : times_(shards) {}

  /// Only the first report of an entry counts.
  void committed(std::uint16_t shard, shard::log_index index,
                 std::chrono::milliseconds now) {
    times_[shard].try_emplace(index, now);
  }
  /// Returns when the first entry that a log with `last` lacks was committed.
  std::optional<std::chrono::milliseconds>
  first_lacking(std::uint16_t shard, shard::log_index last) const {
    const auto next = times_[shard].upper_bound(last);
    if (next == times_[shard].end())
      return std::nullopt;
    return next->second;
  }

private:
  std::vector<std::map<shard::log_index, std::chrono::milliseconds>> times_;
};

} // namespace troupe::simulator
