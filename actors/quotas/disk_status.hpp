#pragma once
// What the layers below the shards know of the node's disk.

#include "actors/quotas/backlog_shares.hpp"
#include "actors/quotas/reply_reserve.hpp"

namespace troupe::actors {

/// `node_storage` implements it. Any thread may call it.
class disk_status {
public:
  const storage_options& options() const noexcept { return options_; }
  /// Who has too much of a disk that is getting full.
  backlog_shares& shares() noexcept { return shares_; }
  reply_reserve& replies() noexcept { return replies_; }
  /// Whether this node finds a filter over its quota. Publishers ask this, so
  /// it makes no virtual call while all filters are within their quotas.
  bool has_full_filters() const noexcept {
    return shares_.has_full() && enforces_quotas();
  }
  /// The free bytes of the disk that will stop the writes first.
  virtual std::uint64_t limiting_free_bytes() const noexcept = 0;
  /// Whether `limit` bytes of rows wait for the state database. In a cluster, a
  /// disk that hangs does not count, because the other nodes go on without it.
  virtual bool is_behind(std::uint64_t limit,
                         shard::time_point now) const noexcept = 0;
  /// The working time of the thread that reads the shard's rows.
  virtual std::uint64_t reading_ns(std::uint16_t shard) const noexcept = 0;

protected:
  disk_status(const storage_options& options, std::size_t shards)
    : options_(options),
      shares_(shards, options.shares) {}
  ~disk_status() = default;
  virtual bool enforces_quotas() const noexcept = 0;

  storage_options options_;
  backlog_shares shares_;
  reply_reserve replies_{options_.shares.reply_reserve_bytes};
};

} // namespace troupe::actors
