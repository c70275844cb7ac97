#pragma once
// Makes up for the part of a shard's feed that this node has missed.

#include "actors/claims/owner_audit.hpp"
#include "actors/clients/login/gap_visit.hpp"
#include "actors/feed/doubted_takes.hpp"
#include "actors/feed/feed_client.hpp"
#include "actors/shards/connack_barrier.hpp"
#include "actors/shards/shard_access.hpp"

#include <deque>
#include <string>
#include <vector>

namespace troupe::actors {

/// Rebuilds the missed items for the `feed_consumer`, from the node's own entry
/// and from the leader's state (ADR 25). Belongs to the shard's reactor.
class gap_repair {
public:
  gap_repair(shard_access& access, feed_client& client,
             const connack_barrier& connacks)
    : access_(access),
      client_(client),
      connacks_(connacks) {}

  owner_audit& owners() noexcept { return owners_; }
  doubted_takes& takes() noexcept { return takes_; }

  /// @param known_fences  the count that this node has heard of.
  bool can_repair(const feed_reset& gap, std::uint16_t known_fences) const;
  /// @param missed  the node's entry in the gap; may be null.
  void repair(const feed_reset& gap, const shard::log_entry* missed);
  /// Tells the connections. A session that took a later message meanwhile would
  /// move its cursor past the gap, so the feed waits while `is_visiting`.
  void visit(gap_kind kind);
  bool is_visiting() const noexcept { return is_visiting_; }
  /// Takes the answer to a read of the `owner_audit`.
  void answered(const claim_read& asked, client_event&& answer);
  /// Repeats the checks for which the device registry was unavailable.
  void tick();

  /// The rebuilt items precede the rest of the feed.
  bool has_items() const noexcept { return !items_.empty(); }
  feed_item next_item();

private:
  void ask();
  void check_device(client_ref who, const std::string& client_id);

  shard_access& access_;
  feed_client& client_;
  const connack_barrier& connacks_;
  owner_audit owners_;
  doubted_takes takes_;
  std::deque<feed_item> items_;
  std::vector<visited_client> unchecked_; ///< in the device registry
  bool is_visiting_ = false;
};

} // namespace troupe::actors
