#pragma once
// The batches that reactors send each other: one per pair and turn.

#include "actors/routing/claim_read.hpp"
#include "actors/routing/messages.hpp"
#include "actors/routing/route_id.hpp"
#include "actors/routing/subscription_index.hpp"

#include <atomic>
#include <memory>
#include <variant>
#include <vector>

namespace troupe::actors {

using shard::message_ptr;
using shard::shard_position;

/// For one client, by `router::to_client`.
struct addressed_event {
  client_ref who;
  client_event what;
};

// ---- for the subscribers of a reactor --------------------------------------

/// Which of the matching subscriptions get a message.
enum class audience : std::uint8_t {
  all,
  /// Only those for which the shard stores it. The others have had it without
  /// the log.
  durable,
  /// An earlier leader may have relayed it to another node, so a session that
  /// may have been there does not get it at QoS 0.
  not_moved,
};

/// A message and the matching filter nodes that have subscribers there.
struct to_subscribers {
  message_ptr message;
  shard_position position;
  std::uint32_t first_node = 0; ///< in `batch::nodes`
  std::uint32_t node_count = 0;
  audience only = audience::all;
};

/// A message of a shared group for the member that was picked.
struct to_member {
  message_ptr message;
  shard_position position; ///< where the group's shard keeps it; or nowhere
  shared_group* group = nullptr;
  group_member member;
  protocol::member_search search{};
  std::uint32_t failures = 0; ///< see `shard::group_failure_command`
  bool has_room = false; ///< The sender has found room, so the member takes it.
  bool is_reserved = false; ///< see `member_load::reserve`
};

/// A member for which `group_lines` waits has room, or its group has changed.
struct member_ready {};

/// In the order in which they were put in, which is the order that
/// subscribers see.
struct batch {
  std::uint16_t from = 0; ///< reactor whose credit it uses
  bool has_acks = false;  ///< of messages that other batches may carry
  std::uint32_t credit = 0;
  using item =
    std::variant<to_subscribers, to_member, addressed_event, member_ready>;
  std::vector<item> items;
  std::vector<filter_node*> nodes;
};

/// See `client_reactor::after_catch_up`.
struct feed_barrier {
  client_ref who;
  bool catches_up = true;
};

/// A connection has closed, and the shard has received all of its commands.
struct departure {
  client_ref who;
  /// The shards that may still have its publishes. The last one tells
  /// `session_shard`. Null: that shard need not know.
  std::shared_ptr<std::atomic<std::size_t>> shards_left{};
  std::uint16_t session_shard = 0;
};

/// For a topic shard: commands of one reactor and turn.
struct command_batch {
  std::uint16_t from = 0;
  bool is_for_only_shard = false; ///< in the map by which it was addressed
  std::vector<shard::command> commands;
  // In a cluster. They take effect in this order, and wait for no command.
  std::vector<route_change> routes;
  std::vector<feed_barrier> barriers;
  bool hurries =
    false; ///< a client waits until its QoS 0 messages are finished
  std::vector<claim_note> claim_notes;
  std::vector<departure> departures;
};

} // namespace troupe::actors
