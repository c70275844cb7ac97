#pragma once
// A shard's part in the node's limits on stored messages.

#include "actors/shards/shard_access.hpp"
#include "actors/shards/tenant_quota.hpp"

#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Reserves room for retained and delayed messages in the node's quotas, and
/// logs the resulting limits with the entry that needs them.
class shard_quota {
public:
  explicit shard_quota(shard_access& access)
    : reactor_(access.here()),
      access_(access) {}

  /// Puts a `limits_command` in front of `next` if a command there needs one.
  void put_limits(std::vector<shard::command>& next);
  /// Tells the node how many messages the shard keeps now.
  /// @param gives_room_back  also ends the reservation of `put_limits`.
  void count_kept(bool gives_room_back);
  /// In a cluster: the totals include all that this node has proposed.
  void note_settled() { tenants_.release(); }

private:
  struct kept_messages {
    std::int64_t retained = 0;
    std::int64_t delayed = 0;
  };

  /// The filters that this node or the leader finds over their quota.
  std::vector<std::uint32_t> full_filters() const;

  reactor& reactor_;
  shard_access& access_;
  tenant_quota tenants_{access_};
  kept_messages counted_; ///< as the node's quotas know them
  kept_messages room_;    ///< reserved for the pending entry
};

} // namespace troupe::actors
