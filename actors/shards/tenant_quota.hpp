#pragma once
// A shard's part in the tenants' shares of the storage.

#include "actors/shards/shard_access.hpp"

#include <vector>

namespace troupe::actors {

/// The tenants that have their share of the space that quotas follow. There are
/// none if that space is full, because then all messages are refused.
shard::tenant_rooms full_tenants_of(const shared_state& node,
                                    const node_storage* disk);

/// Decides how much the tenants may add with the shard's next entry.
class tenant_quota {
public:
  explicit tenant_quota(shard_access& access)
    : access_(access),
      storage_(access.here().shared().tenants.storage()) {}

  /// Reserves room for the tenants' messages in `next`.
  /// @param wanted  is lowered by the messages that get no room.
  shard::tenant_rooms reserve(const std::vector<shard::command>& next,
                              shard::room_needed& wanted);
  /// On a single node, reports what the shard stores if that may have changed.
  void report(bool counts_changed, bool releases);
  /// Ends the reservation.
  void release();

private:
  shard::tenant_rooms full_tenants() const;

  shard_access& access_;
  tenant_storage& storage_;
  bool has_reserved_ = false;
};

} // namespace troupe::actors
