#pragma once
// A replica's part in early claims.

#include "actors/claims/early_claim_table.hpp"
#include "actors/feed/feed_server.hpp"
#include "actors/shards/relay_source.hpp"
#include "actors/shards/shard_replica.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

/// On the leader, reads the session rows that early claims need, answers the
/// claims, and logs them. Belongs to its reactor.
class early_claim_granter {
public:
  early_claim_granter(shard_replica& replica, feed_server& server,
                      relay_source& relay)
    : replica_(replica),
      server_(server),
      relay_(relay) {}

  // On every replica:
  /// The replica has a state from its disk or from a snapshot.
  void state_loaded();
  /// The current entry has granted a session.
  void note_grant(std::uint64_t client) {
    table_.note_grant(client, replica_.applied());
  }

  /// Takes a `claim_read`, for `answer_claims`. The term must have been proven
  /// since it arrived, and the term's first entry must be applied.
  void add(node_read&& read);
  void answer_claims();
  /// The disk has answered the read with `row_token::claims`.
  void rows_arrived();

  /// Logs the claims that are due, or has the reactor come back for them.
  void log_if_due();
  /// To be called before the leader logs any node's entry.
  void before_logging(const shard::entry_ptr& entry);

private:
  void check_term();
  /// Nullopt: the session's row has to be read first.
  std::optional<client_event> decide(const claim_read& read);

  shard_replica& replica_;
  feed_server& server_;
  relay_source& relay_;
  early_claim_table table_;
  std::uint64_t term_ = 0; ///< of `table_` and `waiting_`
  std::vector<node_read> waiting_;
  bool is_reading_ = false;
  shard::time_point wake_at_ = shard::never; ///< as the pacer was told last
};

} // namespace troupe::actors
