#pragma once
// Sends a batch to Redis Cluster, where a transaction cannot span slots.

#include "net/drivers/redis_router.hpp"
#include "rules/connectors/redis/redis_action.hpp"

namespace troupe::rules::connectors {

/// The records of each slot are one transaction, so those of a key keep their
/// order. Each primary gets all its transactions in one round trip.
class redis_cluster_batch {
public:
  /// Borrows both.
  redis_cluster_batch(const redis_action& command, std::span<const record> what)
    : command_{command},
      records_{what},
      written_(what.size()) {}

  /// Goes on with the other slots after one has failed.
  /// @throws failure  unless all records were written. It is `rejected` only if
  ///                  each record that was not written is at fault.
  void send(redis_router& router, const patience& limit);
  /// Sets `taken` and `culprits` in the outcome of `send`.
  void describe_progress(outcome& of) const;

private:
  using slot_records = std::vector<std::size_t>; ///< ascending indices

  /// @returns the slots whose transaction was aborted without any effect.
  std::vector<slot_records> transact(redis_client& client,
                                     const std::vector<slot_records>& slots,
                                     const patience& limit);
  void send_singly(redis_router& router, const slot_records& slot,
                   const patience& limit);
  /// @returns whether later records may follow this one.
  bool take_reply(std::size_t index, const redisReply& reply);
  void note_failure(const failure& failed);

  const redis_action& command_;
  std::span<const record> records_;
  std::vector<bool> written_;
  outcome worst_;
};

} // namespace troupe::rules::connectors
