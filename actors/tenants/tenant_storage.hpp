#pragma once
// The tenants' shares of the disk and of the limits on stored messages.

#include "shard/tenant_counts.hpp"
#include "shard/tenant_usage.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {

/// A tenant with this share has no limit of its own.
inline constexpr std::uint64_t whole_share = 100;

/// How much of `total` a tenant may use: its percentage of what the others
/// leave. So there is always something left, however many tenants are greedy.
inline std::uint64_t share_of(std::uint64_t percent, std::uint64_t total,
                              std::uint64_t of_others) noexcept {
  const auto left = total > of_others ? total - of_others : 0;
  return left / whole_share * percent
         + (left % whole_share * percent + whole_share - 1) / whole_share;
}

/// Numbers of retained and delayed messages.
struct kept_counts {
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
};

struct tenant_storage_stats {
  std::uint64_t percent = whole_share;
  // In the whole cluster:
  kept_counts own{};
  kept_counts of_others{};
  std::uint64_t bytes = 0;
  bool fills_disk = false; ///< of this node
};

/// Thread-safe.
class tenant_storage {
public:
  /// Sets a tenant's share, or removes the tenant with nullopt.
  void configure(const std::string& name, std::optional<std::uint64_t> percent);
  bool has_tenants() const noexcept { return has_tenants_.load(); }
  /// The names of all tenants, each with 0.
  shard::tenant_counts names() const;
  tenant_storage_stats stats(std::string_view name) const;

  // ---- the limits on retained and delayed messages, in the whole cluster ----

  /// Replaces what one shard stores.
  /// @param all  includes the messages of the head office.
  /// @param releases  also ends the shard's reservation.
  void set_usage(std::uint16_t shard, kept_counts all,
                 shard::tenant_usages usage, bool releases = false);
  using wanted_counts = std::map<std::string_view, kept_counts>;
  /// Replaces the shard's reservation with one for its next entry.
  /// @param wanted  by `shard::tenant_level`; other names are ignored.
  /// @param limits  of all messages together; 0: there is none.
  /// @returns for each tenant, the room if it is less than what is wanted.
  shard::tenant_rooms reserve(std::uint16_t shard, const wanted_counts& wanted,
                              kept_counts limits);
  void release(std::uint16_t shard);

  // ---- the disk of this node ------------------------------------------------

  /// Replaces what the local replica of a shard stores, and decides anew.
  /// @param free_bytes  see `node_storage::quota_bytes`.
  void set_disk_usage(std::uint16_t shard, shard::tenant_usages usage,
                      std::uint64_t free_bytes);
  bool has_full_tenant() const noexcept { return has_full_tenant_.load(); }
  /// The tenants that have their share of the disk.
  shard::tenant_rooms full_tenants() const;
  /// The bytes of the tenants that have nine tenths of their share, or more.
  shard::tenant_counts nearly_full_tenants() const;

  // ---- the disks of the shards' leaders -------------------------------------

  void set_full_at_leader(std::uint16_t shard, shard::tenant_rooms full);
  /// Whether the tenant has its share of this node's disk or of the leader's,
  /// so that the shard refuses to store its messages from this node.
  bool is_full_in(std::uint16_t shard, std::string_view name) const;
  /// Whether `is_full_in` holds for any shard and tenant. It takes no lock.
  bool may_refuse() const noexcept {
    return has_full_tenant() || shards_full_at_leader_.load() != 0;
  }

private:
  struct shard_part {
    kept_counts all{};
    shard::tenant_usages usage{};
    std::map<std::string, kept_counts, std::less<>> reserved{};
    shard::tenant_usages on_disk{};
    shard::tenant_rooms full_at_leader{};
  };

  // These need the lock.
  tenant_storage_stats sum_up(std::string_view name) const;
  kept_counts reserved_for(std::string_view name) const;
  void find_full_tenants();

  std::atomic<bool> has_tenants_{false};
  std::atomic<bool> has_full_tenant_{false};
  std::atomic<int> shards_full_at_leader_{0};
  mutable std::mutex mutex_; ///< guards all members below
  shard::tenant_counts percents_;
  std::map<std::uint16_t, shard_part> shards_;
  std::uint64_t free_bytes_ = 0;
  shard::tenant_rooms full_;
  shard::tenant_counts nearly_full_;
};

} // namespace troupe::actors
