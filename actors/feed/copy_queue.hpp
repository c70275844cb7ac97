#pragma once
// The unlogged copies that a shard's leader owes one node.

#include "actors/feed/feed_stream.hpp"

#include <chrono>
#include <deque>
#include <optional>

namespace troupe::actors {

/// Keeps copies until their node has confirmed them, across its attachments. It
/// also decides when the leader stops waiting for a silent node, which the log
/// must know first, because the next leader will lack these copies. The caller
/// supplies the time. Not thread-safe.
class copy_queue {
public:
  static constexpr std::chrono::seconds silence_max{1};
  /// A node that is far behind counts as silent beyond either of these.
  static constexpr std::chrono::milliseconds delay_max{250};
  static constexpr std::size_t delayed_bytes_max = 32'768;
  /// A leader has stalled if this much time lies between two calls of `review`.
  /// Confirmations may then wait unread, so it blames no node until it has run
  /// for `silence_max`, or a copy has waited for `stalled_delay_max`.
  /// The ticks of a resting replica are up to 400 ms apart.
  static constexpr std::chrono::milliseconds stall_min{450};
  static constexpr std::chrono::seconds stalled_delay_max{5};

  /// @param behind_term  the node's mark when the leader's term began. If there
  ///                     is one, the node has missed copies.
  copy_queue(shard::node_life life, std::uint64_t behind_term,
             shard::time_point now);

  shard::node_life life() const noexcept { return life_; }
  /// @returns the item's serial.
  std::uint64_t add(feed_place place, feed_item&& what, shard::time_point now);
  /// Whether a message need not wait for the item with that serial any more.
  bool is_settled(std::uint64_t serial) const noexcept {
    return serial <= confirmed_ || is_skipped_;
  }
  /// Takes the stream's confirmations, and gives it the items that it lacks.
  /// @param stream  null if the node is not attached.
  void serve(feed_stream* stream, shard::time_point now);
  /// Replaces the items by `copies_missed` if the node is not waited for and
  /// they exceed the limit.
  /// @returns whether it did, so that the node's stream must be closed.
  bool overflows(std::size_t bytes_max, shard::time_point now);

  /// The state has this mark for the node now.
  void set_mark(std::uint64_t behind_term) noexcept { mark_ = behind_term; }
  /// The node refuses connections, so it need not be given time to answer.
  void set_refusing(bool refuses) noexcept { is_refusing_ = refuses; }
  void set_far_behind(bool is_so) noexcept { is_far_behind_ = is_so; }
  /// Returns the command that sets or clears the mark, if one is due. The
  /// caller has to propose it. Call it at least at each tick.
  std::optional<shard::node_behind_command> review(term_proof& proof,
                                                   shard::time_point now);

private:
  struct kept_item {
    feed_place place;
    feed_item what;
    std::size_t bytes = 0;
    shard::time_point added_at{};
  };
  enum class proposal : std::uint8_t { none, mark, clear };

  std::uint64_t last() const noexcept { return dropped_ + items_.size(); }
  void confirm(std::uint64_t serial, shard::time_point now);
  bool is_overdue(shard::time_point now) const;
  /// Whether a majority answers the leader well before this node does.
  bool do_others_answer(term_proof& proof, shard::time_point now);

  shard::node_life life_;
  std::deque<kept_item> items_; ///< with the serials after `dropped_`
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t stream_ = 0; ///< the attachment that has had items
  std::uint64_t given_ = 0;  ///< the last serial that it has had
  /// The last serial that any stream has had.
  std::uint64_t given_ever_ = 0;
  shard::time_point waits_since_;
  shard::time_point reviewed_at_;
  shard::time_point excused_until_; ///< because the leader has stalled

  std::uint64_t mark_;
  proposal proposed_ = proposal::none;
  bool is_refusing_ = false;
  bool is_far_behind_ = false;
  bool is_skipped_ = false;
  /// The mark stays until the node has confirmed this serial.
  std::uint64_t owed_ = 0;
  std::uint64_t round_ = 0; ///< begun when the node fell silent; 0: none
  shard::time_point round_began_at_{};
  std::optional<shard::time_point> mark_at_; ///< set when `round_` is proven
};

} // namespace troupe::actors
