#pragma once
// What a node asks a shard's leader about an early claim.

#include "shard/log/replicated_log.hpp"

#include <cstdint>
#include <string>

namespace troupe::actors {

/// Every step may be repeated. The answer is `claim_refused` if the claim is
/// not in the log and never will be. Otherwise it is a grant, whose epoch is 0
/// until the claim is committed.
struct claim_read {
  /// The values are those of `ClaimStep` in feed.capnp.
  enum class step : std::uint8_t {
    grant,    ///< if the Client Identifier is free
    log_now,  ///< Like `grant`, but something waits for the commit.
    withdraw, ///< The client has left, so the claim need not be logged.
    // These two concern logged claims after a gap; see `owner_audit`.
    verify, ///< whether the client still has its session
    recall, ///< the answer to the client's claim
  };
  step what = step::grant;
  /// Only its identifier, client, Clean Start flag, user and order count.
  shard::claim_command claim;
  /// The node's position in the feed when the client connected. A session that
  /// was granted after this entry has taken the Client Identifier over, even if
  /// it has ended since.
  shard::log_index since = 0;
  /// For `withdraw`: the topic of the client's `disconnected` event, if any.
  /// Only a logged claim orders that before the next connection's `connected`,
  /// so the claim stays while the topic has a subscriber.
  std::string event_topic{};
};

/// What a connection tells its session's shard about its early claim.
struct claim_note {
  std::uint64_t client = 0; ///< `hash64` of the Client Identifier
  shard::client_ref who;
  /// True: it has taken the epoch. False: a PUBLISH waits for the commit.
  bool is_confirmed = false;
};

} // namespace troupe::actors
