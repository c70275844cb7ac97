#pragma once
// Keeps a client that reconnects behind what its previous connection has left.

#include "actors/routing/messages.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

/// A Will and the removal of a filter go from the session's shard to a topic's
/// shard, and the leader that forwards them may be on another node than the
/// client's new connection. The grant of the session, and with it CONNACK, is
/// therefore held until they are committed. Clients are named by `hash64` of
/// their identifier; a collision only delays a CONNACK. Not thread-safe.
class connack_barrier {
public:
  struct held_grant {
    client_ref who;
    claim_granted_ptr grant;
    /// A takeover that came meanwhile. It must reach `who` after the grant.
    std::optional<eviction> evicted{};
  };

  /// Notes a command in the outbox, by its target shard and its sequence there.
  /// A command that is noted again is ignored.
  void add(std::uint64_t client, shard::cursor place);
  bool awaits(std::uint64_t client) const { return open_.contains(client); }
  /// Holds the grant for a client that `awaits`.
  void hold(std::uint64_t client, client_ref who, claim_granted_ptr grant);
  /// @returns false if no grant is held for `who`.
  bool hold_eviction(client_ref who, eviction what);
  /// Forgets the commands that are committed.
  /// @returns the grants that need not wait any longer, each client's in order.
  std::vector<held_grant>
  release(const std::function<bool(shard::cursor)>& is_committed);

  bool awaits_any() const noexcept { return !open_.empty(); }
  bool holds_grant(client_ref who) const;
  bool holds_grants() const noexcept { return !grants_.empty(); }

private:
  struct forward {
    std::uint64_t sequence = 0;
    std::uint64_t client = 0;
  };

  std::map<std::uint16_t, std::deque<forward>> forwards_; ///< by target shard
  std::unordered_map<std::uint64_t, std::size_t> open_;   ///< by client
  std::unordered_map<std::uint64_t, std::vector<held_grant>>
    grants_; ///< by client
  /// The client of each connection in `grants_`, by its reactor and slot.
  std::unordered_map<std::uint64_t, std::uint64_t> clients_;
};

} // namespace troupe::actors
