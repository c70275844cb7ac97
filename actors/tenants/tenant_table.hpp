#pragma once
// The tenants that a node knows.

#include "actors/tenants/tenant_state.hpp"
#include "shard/tenant_counts.hpp"

#include <map>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// Thread-safe.
class tenant_table {
public:
  /// Null if the tenant does not exist, or if its deletion has begun.
  std::shared_ptr<tenant_state> find(std::string_view name) const;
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

private:
  tenant_state& find_or_add(const std::string& name);
  /// Forgets the deleted tenants that nothing refers to any more.
  void drop_unused();

  mutable std::mutex mutex_; ///< guards all members below
  std::map<std::string, std::shared_ptr<tenant_state>, std::less<>> tenants_;
  std::map<std::uint16_t, shard::tenant_counts> stored_; ///< by shard
};

} // namespace troupe::actors
