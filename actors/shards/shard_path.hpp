#pragma once
// What a shard does differently on a single node and in a cluster.

#include "actors/routing/messages.hpp"
#include "shard/log/replicated_log.hpp"

#include <memory>
#include <span>
#include <string>

namespace troupe::actors {

class applier;
class effect_output;
class query_runner;
class shard_replica;
struct split_share;

/// Connects this node's clients with a shard. A `shard_actor` chooses the
/// `direct_path` or the `feed_path` when it is created, and keeps it. Belongs
/// to the actor's reactor.
class shard_path {
public:
  virtual ~shard_path() = default;

  /// Makes the output of a new replica. The arguments and this path must
  /// outlive the output.
  virtual std::unique_ptr<effect_output> make_output(shard_replica& replica,
                                                     applier& entries,
                                                     query_runner& queries) = 0;
  /// The log is open, and the replica, if there is one, has loaded the entries
  /// up to `applied`.
  virtual void recovered(shard::log_index applied) = 0;
  /// Puts the commands that tell the shard of this node's start before all
  /// others.
  virtual void add_start() = 0;

  /// Moves the commands out of a reactor's batch.
  /// @returns whether the caller has to propose them.
  virtual bool receive(command_batch& batch) = 0;
  /// Must be called before each attempt to propose.
  /// @param is_paused  a backup of the cluster holds new entries back.
  /// @returns whether the next entry may be proposed.
  virtual bool prepare_proposal(bool is_paused) = 0;
  /// Has the proposer make its next entry.
  /// @returns whether the replica has to look at that entry before its commit.
  virtual bool propose() = 0;

  /// Whether claims, publishes or answers wait in this path.
  virtual bool is_busy() const noexcept = 0;
  /// The client of this node that owns the session, or an empty reference.
  virtual client_ref owner_of(const std::string& client_id) const = 0;

  /// Whether no command or read that the path has received is unfinished,
  /// apart from those that the proposer has.
  virtual bool is_drained() const noexcept = 0;
  /// After the cut of a split, fills in the share of each shard.
  virtual void divide(std::span<split_share> to) = 0;
  virtual void adopt(split_share& share) = 0;
};

} // namespace troupe::actors
