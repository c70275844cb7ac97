#pragma once
// A node's part in the early claims of one shard.

#include "actors/claims/early_claimant.hpp"
#include "actors/feed/feed_client.hpp"
#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_access.hpp"

#include <utility>

namespace troupe::actors {

/// Chooses the claims that are sent to the leader instead of the log, and
/// carries out what the `early_claimant` decides. It needs no replica. Belongs
/// to its reactor.
class early_claim_sender final : private early_claimant::actions {
public:
  early_claim_sender(shard_access& access, proposer& proposals,
                     feed_client& client)
    : reactor_(access.here()),
      proposer_(proposals),
      client_(client),
      claimant_(*this) {}

  /// Sees each command of a reactor before the proposer gathers it.
  /// @returns true if the command is consumed and must not be gathered.
  bool intercept(shard::command& command);
  /// Whether a read has been added to the feed client since the last call.
  bool take_asked() noexcept { return std::exchange(has_asked_, false); }
  /// See `early_claimant::answered`.
  void answered(const claim_read& asked, const client_event& answer,
                bool may_tell) {
    const auto* grant = std::get_if<claim_granted_ptr>(&answer);
    claimant_.answered(asked, grant == nullptr ? nullptr : *grant, may_tell);
  }
  early_claimant& claimant() noexcept { return claimant_; }
  const early_claimant& claimant() const noexcept { return claimant_; }
  bool is_busy() const noexcept { return !claimant_.empty(); }

private:
  bool may_claim_early(const shard::claim_command& claim);
  void ask(claim_read&& what) override;
  void propose(shard::command&& what) override;
  void tell(client_ref who, client_event&& what) override;

  reactor& reactor_;
  proposer& proposer_;
  feed_client& client_;
  early_claimant claimant_;
  bool has_asked_ = false;
};

} // namespace troupe::actors
