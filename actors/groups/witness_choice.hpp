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

/// Chooses the oldest unsent message of a topic other than the suspect's. If
/// there is none, it chooses the oldest one of another publisher. The suspect
/// is the first message that `delivery` would send.
/// @param group  the group that the witness must belong to; null: any or none.
/// @param failed  the origins of witnesses that the receiver has not taken,
///                oldest first. They come last, because they may be poison too.
std::optional<witness> choose_witness(protocol::client_session& delivery,
                                      const protocol::receiver_group* group,
                                      const protocol::topic_keys& keys,
                                      std::span<const std::uint64_t> failed);

} // namespace troupe::actors
