#pragma once
// The peer messages of a feed.

#include "actors/feed/feed_items.hpp"
#include "actors/feed/routes.hpp"
#include "actors/routing/claim_read.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace troupe::actors {

/// Its answer follows the node's earlier route changes.
struct barrier_read {
  /// The answer also follows every entry that is committed by now.
  bool catches_up = true;
};
/// The `who` of a page read does not leave its node.
using feed_query = std::variant<barrier_read, shard::fetch_read,
                                shard::retained_read, shard_query, claim_read>;
struct feed_read {
  std::uint32_t id = 0;
  feed_query query;
  /// For the leader only: its request has proved the leader's term.
  bool is_proven = false;
};

struct feed_attach {
  /// The incarnation has had no frame yet, so it needs a summary in any case.
  bool is_first = false;
  std::uint64_t route_seed = 0;
};

/// From a node to a shard's leader. Its parts take effect in this order.
struct feed_request {
  shard::node_life life = shard::node_life::alone; ///< of the sender
  std::uint64_t stream = 0; ///< counts the attachments of that incarnation
  std::uint64_t number = 0; ///< from 1 in each stream
  std::optional<feed_attach> attach{}; ///< in the first one
  shard::log_index position = 0; ///< the node has all entries up to this one
  std::uint64_t delivered = 0;   ///< the last frame that it has delivered
  std::vector<route_change> routes{};
  bool routes_complete = false; ///< the leader may filter from here on
  std::vector<feed_read> reads{};
  bool wants_frame = false; ///< even an empty one
  std::uint64_t round = 0;  ///< the latest that a frame had; see `term_proof`
  std::uint64_t term = 0;   ///< of the sender's replica now; 0: it has none
  /// The sender's `message_clock` as a stored time; 0: unknown.
  std::int64_t time_us = 0;
};

/// From a node to a shard's leader: messages that need no log by themselves.
struct publication_batch {
  shard::node_life life = shard::node_life::alone; ///< of the sender
  std::uint64_t stream = 0;
  std::uint64_t sequence = 0; ///< from 1 in each stream
  std::uint64_t term = 0;     ///< as in `feed_request`
  std::uint16_t fences = 0;   ///< see `shard::log_entry::fences`
  /// Somebody waits for a message of this batch or of an earlier one.
  bool is_urgent = false;
  /// The sender has had `publications_finished` up to this number.
  std::uint64_t heard = 0;
  /// No message up to this number will be repeated, not even in the log.
  std::uint64_t floor = 0;
  /// Messages up to this number were sent in an earlier stream too.
  std::uint64_t repeated = 0;
  std::vector<numbered_message> messages{}; ///< ascending
  /// Empty, or one for each message; see `shard::log_entry::publishers`.
  std::vector<std::uint64_t> publishers{};
  bool is_bulk = false; ///< for the sender only: it takes the bulk channel
};

/// From a shard's leader to a node.
struct feed_frame {
  /// `is_congested` holds until the next frame, and at most this long.
  static constexpr std::chrono::milliseconds congestion_duration{500};

  shard::node_life life = shard::node_life::alone; ///< of the receiver
  std::uint64_t stream = 0;
  bool closed = false;      ///< the sender has no such stream; nothing follows
  std::uint64_t number = 0; ///< from 1 in each stream
  /// The last frame on the same channel. If it is missing, it was lost.
  std::uint64_t previous = 0;
  std::uint64_t requests = 0; ///< the last request that has arrived
  /// The items count only with the next frame that is not partial.
  bool partial = false;
  bool wants_confirmation = false; ///< as soon as it is delivered
  shard::log_index position = 0;   ///< of the node, after this frame
  shard::log_index confirmed = 0;  ///< all nodes have the entries up to here
  std::vector<feed_item> items{};
  std::uint64_t round = 0; ///< see `term_proof`
  /// The leader's disk or another node's feed is behind, so publishers wait.
  bool is_congested = false;
  std::int64_t time_us = 0; ///< as in `feed_request`
  /// Until the next frame, QoS 1 and 2 messages should take the log, because a
  /// relayed one would wait for a distant node.
  bool prefers_log = false;
  /// The most uncommitted claims that the node should have; 0: no limit.
  std::uint16_t claim_share = 0;
  // For the sender only:
  bool is_bulk = false;  ///< it takes the bulk channel
  std::size_t bytes = 0; ///< see `item_bytes`
};

} // namespace troupe::actors
