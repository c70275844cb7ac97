#pragma once
// Finds a message that may pass a suspect, to see whether the receiver takes
// it.

#include "protocol/client_session.hpp"
#include "protocol/topic_keys.hpp"

#include <optional>
#include <span>

namespace troupe::actors {

/// It is valid until the session's messages change.
struct witness {
  protocol::outbound* what = nullptr;
  std::uint16_t packet_identifier = 0; ///< 0: it is in the queue
  std::size_t queue_index = 0;
  /// A hash of its publisher and topic key, whose messages keep their order.
  std::uint64_t origin = 0;
  /// A stored QoS 0 message is queued before it, which no record can adopt.
  bool follows_stored_qos0 = false;
};

/// `choose_witness` chooses among this many messages at most.
inline constexpr std::size_t witnesses_max = 32;

/// Which messages may pass a suspect.
struct witness_scope {
  /// The group that the witness must belong to, if that is known.
  const protocol::receiver_group* group = nullptr;
  bool needs_group = false;       ///< The session's own messages are excluded.
  bool hashes_publishers = false; ///< Groups keep each publisher's order.
  bool gets_properties = true;    ///< The client uses MQTT 5.0.
};

/// Chooses the oldest unsent message that passes no message of its topic key,
/// or of its group's hash key. A session's own message passes only those of its
/// own that have odd text. The suspect is the first message that `delivery`
/// would send.
/// @param failed  the origins of witnesses that the receiver has not taken,
///                oldest first. They come last, because they may be poison too.
std::optional<witness> choose_witness(protocol::client_session& delivery,
                                      const witness_scope& scope,
                                      const protocol::topic_keys& keys,
                                      std::span<const std::uint64_t> failed);

} // namespace troupe::actors
