#pragma once
// Joins the queue of a session at the other broker with what this broker has
// for the same client (ADR 83). No I/O.

#include "shard/records.hpp"

#include <span>

namespace troupe::admin::move {

using message_list = std::vector<shard::kept_message>;

std::size_t bytes_of(const message_list& messages);

/// A PUBLISH of the other broker, or its PUBREL if there is no `message`.
struct remote_packet {
  protocol::message_ptr message{};
  std::uint16_t packet_identifier = 0;
  bool dup = false;
  std::string id{}; ///< from the link, or the `returned_id` from `back`
};

/// With its topic, it tells a message of this broker from equal ones.
std::string returned_id(const protocol::message& message);

/// Appends packets to the messages of a session's record. They are *staged*,
/// which means that the session's backlog may have them too. A packet that was
/// staged before its acknowledgement got lost is left out.
void stage(message_list& kept, std::span<const remote_packet> packets);
bool is_staged(const shard::kept_message& one);

/// Removes the staged messages that this broker has anyway, and ends the
/// staging of the others. Equal messages are counted, so in doubt one stays.
/// @param backlog  messages that the other broker's session had got as well
///                 before its last message was staged.
/// @param late_from  the index of the first message that came to the other
///                   session after this broker had the subscriptions.
/// @param later_backlog  was read after the link had delivered all of `kept`.
void settle(message_list& kept, const message_list& backlog,
            std::size_t late_from, const message_list& later_backlog);

/// The properties of a message, without the user properties of the link.
std::vector<std::string> own_properties(protocol::bytes_view encoded);

} // namespace troupe::admin::move
