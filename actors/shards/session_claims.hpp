#pragma once
// The claims on the sessions of one shard, and their answers.

#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_replica.hpp"
#include "actors/shards/will_barrier.hpp"
#include "shard/state/session_registry.hpp"

#include <string>
#include <vector>

namespace troupe::actors {

/// On a single node, orders claims and releases in a `session_registry` and
/// logs only those that need it. In a cluster the state machine orders them,
/// and this class holds a grant until the previous Will is committed.
class session_claims final : private shard::session_registry::actions {
public:
  session_claims(shard_replica& replica, proposer& proposals)
    : reactor_(replica.here()),
      replica_(replica),
      proposer_(proposals),
      registry_(*this) {}

  /// Sees each command of a reactor before the proposer gathers it.
  /// @returns true if the command is consumed and must not be gathered.
  bool intercept(shard::command& x);
  /// Reads the session rows that waiting claims need.
  void read_rows();
  /// The disk has answered the read with `row_token::claims`.
  void rows_arrived();

  /// The client of this node that owns the session, or an empty reference.
  client_ref owner_of(const std::string& client_id) const;
  /// Whether a claim waits for its row or for a Will.
  bool has_waiting() const noexcept {
    return !awaiting_rows_.empty() || barrier_.holds_grants();
  }

  // These carry out the `shard::shard_effects` of the same names.
  void granted(client_ref who, const std::string& client_id,
               const shard::claim_granted& what);
  void not_granted(client_ref who, const std::string& client_id);
  void released(const std::string& client_id);
  void superseded(client_ref who) override;
  void evict(client_ref owner, bool discard) override;

  /// If the forwarded command is a Will, holds later grants for its client.
  void note_will(std::uint16_t to, const shard::forward_command& x);
  /// Calls `note_will` for the outbox of a state that was just loaded.
  void note_wills_in_outbox();
  bool has_open_wills() const noexcept { return barrier_.has_wills(); }
  /// Sends the grants whose Wills are committed by now.
  void release_grants();

private:
  void admit(shard::claim_command&& x) override;
  void refuse(client_ref who) override;
  void send_grant(client_ref who, const std::string& client_id,
                  claim_granted_ptr grant);

  reactor& reactor_;
  shard_replica& replica_;
  proposer& proposer_;
  shard::session_registry registry_;
  will_barrier barrier_;
  /// Claims for which it is not known whether a session exists.
  std::vector<shard::claim_command> awaiting_rows_;
  bool is_reading_ = false;
};

} // namespace troupe::actors
