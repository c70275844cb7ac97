#pragma once
// The batches that one reactor is filling for other reactors and for shards.

#include "actors/observation/metrics.hpp"
#include "actors/routing/batch.hpp"
#include "actors/runtime/pinned_actor.hpp"

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <vector>

namespace troupe::actors {

struct routing_shared;

/// Collects deliveries and commands during an event loop iteration, sends one
/// batch to each receiver, and charges it to the reactor's credit. Belongs to
/// its reactor's thread.
class outboxes {
public:
  /// @param index  of the sending reactor.
  outboxes(routing_shared& node, std::size_t index, metrics& numbers);
  /// Must be called once, when all reactors have their dispatchers.
  void connect_reactors();
  void grow(std::size_t shards) { commands_.resize(shards); }

  /// The batch for another reactor. The caller must add an item to it.
  batch& for_reactor(std::size_t to);
  /// The batch for a shard. The caller must add something to it.
  command_batch& for_shard(std::uint16_t shard);
  void to_shard(std::uint16_t shard, shard::command&& what);
  /// Sends all batches. It is called at the end of an iteration, and before an
  /// acknowledgement that leaves earlier.
  void send();
  /// Sends only the batches for reactors.
  void send_deliveries();
  /// Returns when the batches of the present `send` are all in their mailboxes.
  /// Any thread.
  void await_sent() { const std::lock_guard guard(sending_); }

  void begin_turn() noexcept { sent_in_turn_ = 0; }
  /// Items and commands that were sent since `begin_turn`.
  std::size_t sent_in_turn() const noexcept { return sent_in_turn_; }

  /// Whether every receiver can take more. If not, the reactor is woken when
  /// credit returns.
  bool check_credit(std::size_t limit);
  /// Whether the last `check_credit` failed, so that no socket is read.
  bool stalled() const noexcept { return stalled_; }

private:
  routing_shared& node_;
  metrics& numbers_;
  std::uint16_t index_;
  std::size_t filled_ = 0; ///< of `batches_`
  std::mutex sending_;
  bool stalled_ = false;
  std::size_t sent_in_turn_ = 0;
  std::vector<batch_ptr> batches_;          ///< by reactor; null if empty
  std::vector<command_batch_ptr> commands_; ///< by shard; null if empty
  std::vector<std::uint16_t> shards_to_send_;
  std::vector<actor_of<dispatcher_interface>> dispatchers_; ///< by reactor
};

} // namespace troupe::actors
