#pragma once
// The tenants that a node knows.

#include "actors/tenants/tenant_state.hpp"
#include "shard/tenant_counts.hpp"

#include <atomic>
#include <map>
#include <set>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// Thread-safe.
class tenant_table {
public:
  /// Null if the tenant does not exist, or if its deletion has begun.
  std::shared_ptr<tenant_state> find(std::string_view name) const;
  /// Whether `find` returns any tenant.
  bool has_tenants() const;
  /// See `tenant_state::incarnation`.
  std::uint64_t incarnation(std::string_view name) const {
    const auto found = find(name);
    return found ? found->incarnation() : 0;
  }
  /// Creates or changes a tenant. With nullopt, it takes no more clients.
  void configure(const std::string& name,
                 const std::optional<tenant_limits>& limits,
                 tenant_state::time_point now);
  /// Replaces the numbers of sessions that one shard has rows for.
  void set_stored_sessions(std::uint16_t shard,
                           const shard::tenant_counts& counts);

  /// Also finds a tenant whose deletion has begun.
  tenant_stats stats(const std::string& name) const;
  /// Of the tenants that `find` returns, by name.
  std::vector<tenant_stats> all_stats() const;

  /// A name is retired once its device or its tenant's user has been deleted.
  /// A certificate with that name must not become a client of the head office.
  void set_retired(const std::string& name, bool is_retired);
  bool is_retired(std::string_view name) const;

  tenant_storage& storage() noexcept { return storage_; }
  const tenant_storage& storage() const noexcept { return storage_; }

private:
  tenant_state& find_or_add(const std::string& name);
  /// Forgets the deleted tenants that nothing refers to any more.
  void drop_unused();

  tenant_storage storage_;
  mutable std::mutex mutex_; ///< guards all members below
  std::map<std::string, std::shared_ptr<tenant_state>, std::less<>> tenants_;
  std::map<std::uint16_t, shard::tenant_counts> stored_; ///< by shard
  std::set<std::string, std::less<>> retired_;
};

} // namespace troupe::actors
