#pragma once
// A shard's part in the gauges of its reactor.

#include "actors/observation/metrics.hpp"
#include "actors/shards/shard_access.hpp"

#include <array>
#include <cstdint>
#include <utility>

namespace troupe::actors {

/// Shards share their reactor's gauges, so each adds only its own changes. The
/// counts are those of the whole shard. Bytes and resident rows are those of
/// this node's replica, and 0 without one.
class shard_gauges {
public:
  void update(const shard_access& access, metrics& numbers) {
    const auto counts = access.counts();
    const std::array<std::int64_t, 6> now{
      static_cast<std::int64_t>(counts.retained),
      static_cast<std::int64_t>(counts.delayed),
      static_cast<std::int64_t>(counts.stored),
      static_cast<std::int64_t>(counts.offline_sessions),
      static_cast<std::int64_t>(access.state().backlog_bytes()),
      static_cast<std::int64_t>(access.state().resident_count())};
    count(numbers.retained, now[0] - shown_[0]);
    count(numbers.delayed, now[1] - shown_[1]);
    count(numbers.stored, now[2] - shown_[2]);
    count(numbers.offline_sessions, now[3] - shown_[3]);
    count(numbers.backlog_bytes, now[4] - shown_[4]);
    count(numbers.resident_rows, now[5] - shown_[5]);
    shown_ = now;
  }

  /// Reports the shard's sessions to their tenants.
  void update(const shard_access& access, tenant_table& tenants) {
    // In a cluster, `feed_consumer` reports the leader's counts.
    const auto revision = access.state().sessions_revision();
    if (!access.clustered() && std::exchange(reported_, revision) != revision)
      tenants.set_stored_sessions(access.number(),
                                  access.state().tenant_sessions());
  }

private:
  std::pair<std::uint64_t, std::uint64_t> reported_{};
  std::array<std::int64_t, 6> shown_{};
};

} // namespace troupe::actors
