#pragma once
// Bounds the claims that a reactor has under way in a cluster.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <optional>
#include <unordered_map>

namespace troupe::actors {

/// Each shard has a number of slots for claims, and further clients wait here
/// in their order. A reconnect storm thus leaves the shards' queues short, and
/// a client that gives up while it waits costs no commit. Not thread-safe.
class connect_queue {
public:
  static constexpr std::size_t slots_max = 2'048; ///< of all shards
  /// A claim keeps its slot for this many calls of `tick` at most, because it
  /// may be lost, or wait for another shard or a silent node. While others are
  /// answered, it may just wait at the `claim_gate`, so only the oldest
  /// expires.
  static constexpr std::uint64_t slot_ticks_max = 10;

  /// Is told that a waiting client has got a slot. It must not call the queue.
  using admit_callback = std::function<void(shard::client_ref)>;
  connect_queue(std::size_t shards, admit_callback admit);
  void grow(std::size_t shards) { lines_.resize(shards); }

  /// @returns whether the client has a slot at once.
  bool enter(std::uint16_t number, shard::client_ref who);
  /// The client's claim is answered, or it stops waiting. It may be unknown.
  void leave(shard::client_ref who);
  /// The count of its shard's answered claims, until the client's slot expires.
  std::optional<std::uint32_t> progress_before(shard::client_ref who) const;
  /// Whether the client has no slot yet.
  bool is_waiting(shard::client_ref who) const;
  /// Call it once a second.
  void tick();

private:
  struct place {
    shard::client_ref who;
    std::uint16_t shard_number;
    std::uint64_t slot_until; ///< a tick; 0: the client waits
  };
  struct line {
    std::list<place> claiming;
    std::list<place> waiting;
    std::uint32_t answers = 0;
    std::uint64_t flows_until = 0; ///< a tick
  };

  std::size_t slots_per_shard() const noexcept;
  void fill_slots(line& clients);

  admit_callback admit_;
  std::deque<line> lines_; ///< by shard
  /// By connection.
  std::unordered_map<std::uint64_t, std::list<place>::iterator> places_;
  std::uint64_t ticks_ = 0;
};

} // namespace troupe::actors
