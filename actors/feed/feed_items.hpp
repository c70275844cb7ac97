#pragma once
// What a shard's feed tells a node.

#include "actors/queries/shard_query.hpp"
#include "actors/queries/shard_totals.hpp"
#include "actors/routing/messages.hpp"
#include "base/outlined_variant.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/state/shared_records.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe::actors {

// ---- for the nodes with a matching route -----------------------------------

struct message_copy {
  shard::message_ptr message;
  shard::shard_position position;
};
/// A logged message that an earlier leader may have relayed without the log.
struct repeated_copy {
  message_copy copy;
  shard::node_life origin = shard::node_life::alone;
  std::uint64_t number = 0; ///< see `numbered_message`
};

/// A message that takes the path without a log.
struct numbered_message {
  /// Counts such messages of one node incarnation for one shard, from 1.
  std::uint64_t number = 0;
  shard::message_ptr message;
};
/// Messages of one node that no log has. They are in no window.
struct relayed_copies {
  shard::node_life origin = shard::node_life::alone;
  std::uint64_t floor = 0; ///< see `publication_batch`
  /// Ascending; not null. The leader keeps them until they are confirmed.
  std::shared_ptr<const std::vector<numbered_message>> messages;
  std::uint64_t repeated = 0; ///< see `publication_batch`
};

// ---- for one node ----------------------------------------------------------

/// Any event but a grant or a page. `who` may stand for the waiter of a
/// command; see `name_waiters`.
struct client_answer {
  client_ref who;
  client_event what;
};
struct session_grant {
  client_ref who;
  std::uint64_t client = 0; ///< `hash64` of the Client Identifier
  claim_granted_ptr grant;
};
/// A page, or `subscription_committed` for a `barrier_read`.
struct read_answer {
  std::uint32_t id = 0;
  client_event what;
  shard_answer_ptr of_query{}; ///< in place of `what`, for a `shard_query`
};
/// For one of the node's members of a shared group.
struct group_message {
  std::string share_name;
  std::string filter;
  shard::message_ptr message;     ///< null: the node has to read it
  shard::shard_position position; ///< nowhere at QoS 0
  std::uint32_t failures = 0;
  shard::lease_terms terms{}; ///< A recall has neither message nor position.
};
/// See `shard::shard_effects::group_unclaimed`.
struct unclaimed_message {
  shard::group_place place;
};
/// In the summary after a gap; see `held_leases`.
struct doubted_lease {
  shard::group_place place;
  shard::lease_terms terms{};
};
/// See `shard::fence_command`.
struct client_fenced {
  client_ref former;
};
/// The result of a `shard::put_record_command` in the node's pending entry.
struct metadata_answer {
  std::uint32_t command = 0; ///< its index in the entry
  bool done = false;
  std::uint64_t revision = 0;
};
/// The node's entry has applied the outbox of another shard up to there.
struct forward_applied {
  shard::cursor up_to;
};
/// The node's entry has ended the incarnation that had this connection, so the
/// node reports the connection's end.
struct lost_connection {
  std::uint32_t node = 0; ///< that had the connection
  std::string client_id;
  std::string user_name; ///< empty: none
};
/// The last item of each entry that the node has proposed.
struct entry_outcome {
  shard::log_index index = 0;
  std::uint64_t number = 0;
  std::uint16_t fences = 0;
  bool counted = false; ///< see `shard::shard_state_machine::begin_entry`
  bool is_over = false; ///< the node's incarnation has ended
  shard::time_point at{};
};
/// Begins a summary, which replaces the entries up to its index. Items that
/// describe the shard's state follow it.
struct feed_reset {
  std::uint64_t number = 0; ///< of the node's last entry that has counted
  std::uint16_t fences = 0;
  bool is_gap = false; ///< false: it is the first item of this incarnation
  bool is_over = false;
  /// The `connection_number`s of the latest of those fences, the oldest first.
  std::vector<std::uint64_t> fenced{};
  std::vector<shard::cursor> forwarded{}; ///< the ends of the shard's outbox
};
/// The node's unlogged messages up to `up_to` need no repetition. Each one has
/// reached all its receivers, unless it is listed.
struct publications_finished {
  std::uint64_t stream = 0; ///< in which they were sent
  std::uint64_t up_to = 0;
  std::vector<std::uint64_t> unmatched{}; ///< ascending; without a subscriber
  std::vector<std::uint64_t> returned{};  ///< ascending; they need the log
};
/// Unlogged messages have been finished without this node, and are gone.
struct copies_missed {};
/// The next acknowledgement waits until another node has delivered the messages
/// of the entries up to `index`. A later note says when that is done.
struct delivery_note {
  static constexpr std::uint32_t all_nodes = 0;

  std::uint32_t node = all_nodes;
  shard::log_index index = 0;
  bool is_done = false;
};
struct metadata_snapshot {
  shard::log_index index = 0;
  std::shared_ptr<const shard::shared_records::table> records;
  base::packed_map packed{};
};

// ---- for all nodes ---------------------------------------------------------

/// The earlier incarnations of that node are over in this shard.
struct incarnation_seen {
  shard::node_life life = shard::node_life::alone;
};
/// The shard has got its first retained message, or lost its last one.
struct retained_presence {
  bool any = false;
};
/// A command has entered the shard's outbox; see `connack_barrier`.
struct awaited_forward {
  std::uint64_t client = 0;
  shard::cursor place;
};
/// Another shard has applied this shard's outbox up to there.
struct outbox_confirmed {
  shard::cursor up_to;
};
struct metadata_change {
  shard::log_index index = 0;
  std::uint32_t number = 0; ///< counts the changes of that entry
  std::string key;
  std::optional<shard::shared_record> record; ///< nullopt: erased
};

using feed_item_variant = std::variant<
  message_copy, client_answer, session_grant, read_answer, group_message,
  unclaimed_message, client_fenced, metadata_answer, entry_outcome, feed_reset,
  metadata_snapshot, incarnation_seen, retained_presence, awaited_forward,
  outbox_confirmed, metadata_change, forward_applied, lost_connection,
  shard_totals_ptr, repeated_copy, relayed_copies, publications_finished,
  copies_missed, doubted_lease, delivery_note>;
using feed_item = base::outlined_variant<feed_item_variant>;

/// Ends a connection that may have missed a message or an answer in a gap.
inline constexpr kick lost_in_gap{protocol::reason_code::server_busy, false,
                                  "the node was behind the others"};

/// The same for all messages of one publisher on one topic or topic key, whose
/// order counts.
std::uint64_t order_key(const protocol::message& message,
                        const protocol::topic_keys& keys) noexcept;
/// The same for all messages of one publisher. With one shard, those above QoS
/// 0 are *chained*: they keep their order under this key too.
inline std::uint64_t chain_key(const protocol::message& message) noexcept {
  return ~message.publisher(); // The API's publisher is 0.
}

/// About as many bytes as the item takes in memory or in a frame.
std::size_t item_bytes(const feed_item& item);

} // namespace troupe::actors

extern template class troupe::base::outlined_variant<
  troupe::actors::feed_item_variant>;
