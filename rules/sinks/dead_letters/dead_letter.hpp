#pragma once
// A message that could not be delivered, and the form in which it is stored.

#include "protocol/message.hpp"
#include "shard/leader_term.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::rules::sinks {

/// What gave the message up. The numbers are stored.
enum class dead_letter_kind : std::uint8_t {
  action = 0,  ///< A replay evaluates the rule again, for this action only.
  source = 1,  ///< A replay publishes the message to its topic.
  group = 2,   ///< A replay returns the message to this group only.
  session = 3, ///< A replay returns the message to this session only.
};

/// Precedes an action's id in the name of the queue for failures of the SQL.
inline constexpr std::string_view sql_queue_prefix = "sql:";
/// Precedes a source's id in the name of the queue of its `held_messages`.
inline constexpr std::string_view held_queue_prefix = "held:";
/// All sessions share one queue, because a whole fleet may have the same fault.
inline constexpr std::string_view session_letter_queue = "sessions";

struct dead_letter {
  static constexpr std::uint32_t all_items = ~std::uint32_t{0};

  dead_letter_kind kind = dead_letter_kind::action;
  /// The id of the action or the source, the share name of the group, or the
  /// Client Identifier of the session.
  std::string name{};
  std::string reason{};
  protocol::message_ptr message{};
  /// The topic filter of a group.
  std::string filter{};

  // An action's letter names the outputs of the rule that were not delivered.
  std::string rule{};
  std::string sink{};
  std::uint32_t first_item = 0;
  std::uint32_t last_item = all_items;
  /// Is equal in letters that a crash has duplicated. It may be empty.
  std::string key{};

  /// As `shard_port::received_ms`. The store fills it in if it is 0.
  std::int64_t received_ms = 0;
  /// Unix time, set by the store.
  std::int64_t failed_ms = 0;
  /// Ascends within a queue, and is equal on all nodes. Set by the store.
  std::uint64_t id = 0;
  /// The rule's SQL has failed on the message. Only its queue's name stores
  /// this.
  bool is_sql_failure = false;
  /// Its source will publish it later. Only its queue's name stores this.
  bool is_held = false;
  /// Shards refuse the letter of a superseded source. This is not stored.
  shard::leader_term writer{};

  /// The name of its queue: `pgsql:alarms`, `source:mqtt:up`, `group:billing`.
  std::string queue() const;
  /// The message as a source, a group or a session gets it back.
  protocol::message_ptr replayed_message(protocol::time_point now) const;
};

/// Makes the message that a shard stores under `topic`. The format is described
/// in docs/formats/state.md.
protocol::message_ptr encode_dead_letter(const dead_letter& letter,
                                         std::string_view topic,
                                         protocol::time_point now);
/// A stored message whose description is unreadable gives a letter with its
/// payload, so that it can still be listed and purged.
dead_letter decode_dead_letter(const protocol::message& stored,
                               std::uint64_t id);

} // namespace troupe::rules::sinks
