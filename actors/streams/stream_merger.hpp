#pragma once
// Joins the pages of a stream's shards into one sequence of messages.

#include "actors/streams/stream_cursor.hpp"
#include "protocol/topic_keys.hpp"
#include "shard/streams/stream_records.hpp"

namespace troupe::actors {

/// Keeps at most one page of each shard. Its owner asks the shards.
class stream_merger {
public:
  /// @param cursor  has a position for each shard.
  /// @param key_changes  the positions after which topics may have moved to
  /// other shards, ascending. All shards are read up to each of them before any
  /// is read further, which keeps the order of a moved topic.
  /// @param split  the same for `shard_layout::position`, up to which all
  /// topics are in shard 0.
  stream_merger(shard::stream_selection selection, stream_cursor cursor,
                const protocol::topic_keys& keys,
                std::vector<std::uint64_t> key_changes,
                std::uint64_t split = 0);

  const shard::stream_selection& selection() const noexcept {
    return selection_;
  }
  /// It has passed the messages that `pop` has returned, and no others.
  const stream_cursor& cursor() const noexcept { return cursor_; }
  /// Returns whether the cursor has changed since the last call.
  bool take_progress() noexcept;
  bool has_progress() const noexcept { return has_progress_; }
  /// The reader has been told of `stream_cursor::has_gap`.
  void forget_gap() noexcept;
  /// Moves a shard's position while it has no page.
  void begin_after(std::uint16_t shard, std::uint64_t position);
  /// The same for a reader that begins with the shard's oldest message.
  void begin_after_floor(std::uint16_t shard, std::uint64_t floor);

  struct request {
    std::uint16_t shard = 0;
    std::uint64_t after = 0;
    bool was_at_end = false; ///< Its last page had the shard's newest message.
  };
  /// The shards that may have selected messages.
  std::vector<std::uint16_t> shards() const;
  /// The shards whose page is used up. Each is named once until `add`.
  /// @param follows  also names those that were at their end.
  std::vector<request> take_requests(bool follows);
  /// @returns whether retention has removed messages behind the position.
  bool add(std::uint16_t shard, shard::stream_page&& page);
  /// The memory of the messages that have arrived and are not taken.
  std::size_t bytes() const noexcept { return bytes_; }
  /// Forgets these messages and the open requests, whose pages must not be
  /// added any more. `take_requests` asks for them again.
  void drop_pages();

  /// The oldest message that has arrived, or null.
  const shard::stream_message* peek() const noexcept;
  /// The same, but null while a shard may still have an older message.
  const shard::stream_message* peek_in_order() const noexcept;
  /// Removes the message of `peek`.
  shard::stream_message pop();
  /// Whether every shard was at its end, and all messages are taken.
  bool is_exhausted() const noexcept;

private:
  struct part {
    std::uint16_t shard = 0;
    std::vector<shard::stream_message> messages{}; ///< the oldest one last
    std::uint64_t examined = 0;
    bool at_end = false;
    bool is_requested = false;
    /// A floor behind a key change. It becomes a gap if the reader gets a
    /// message from before that change, so the cursor stays at 0 for now.
    std::uint64_t first_floor = 0;
  };
  /// The place of the part with the oldest message, or the number of parts.
  std::size_t oldest() const noexcept;
  void advance(std::uint16_t shard, std::uint64_t position) noexcept;
  part& part_of(std::uint16_t shard) noexcept;
  /// The shard has no further message up to this position.
  std::uint64_t reached(const part& one) const noexcept;

  /// The position up to which the shards are read for now.
  std::uint64_t horizon() const noexcept;

  shard::stream_selection selection_;
  stream_cursor cursor_;
  std::vector<std::uint64_t> key_changes_;
  std::vector<part> parts_;
  std::size_t bytes_ = 0;
  bool has_progress_ = false;
};

} // namespace troupe::actors
