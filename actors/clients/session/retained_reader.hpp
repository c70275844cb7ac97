#pragma once
// The retained messages that are being read for one session's subscriptions.

#include "actors/clients/session/held_messages.hpp"
#include "actors/routing/shard_layout.hpp"
#include "actors/routing/subscriber_list.hpp"
#include "protocol/client_session.hpp"
#include "shard/command.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Tracks one scan of the shards for each filter, and holds back live messages
/// until no older retained message of their topic is still to come (ADR 76).
/// The session sends the reads and the messages. Not thread-safe.
class retained_reader {
public:
  /// The number of retained messages in each shard.
  using shard_counts = std::span<const std::atomic<std::int64_t>>;

  using part = shard::retained_cursor::part;
  using amount = held_messages::amount;
  static constexpr std::uint64_t no_cut = UINT64_MAX;

  /// Asks several shards at once for a small page, so that no shard waits for
  /// another. The shards that have more are then read one after the other.
  struct scan : shard::retained_cursor {
    std::uint32_t token = 0;
    std::size_t awaited = 0; ///< pages that were asked for
    bool has_asked = false;  ///< each of `parts` for its first page
    bool parked = false;     ///< waits for the queue to drain
    bool is_resumed = false; ///< from an earlier connection
    bool skips_page = false; ///< It awaits one from before `switch_shards`.
    bool overtakes_backlog = false; ///< which waits for this very scan
    /// Shards store the messages of its filter from the `cuts` on.
    bool has_cursors = false;
    /// For each shard, the first message that follows the SUBSCRIBE.
    std::vector<protocol::shard_position> cuts;
    /// A retained message that must not overtake the session's backlog.
    protocol::shard_position after_backlog{};

    /// The sequence of the shard's cut, or `no_cut`.
    std::uint64_t cut_in(std::uint16_t number) const noexcept;
    void set_cut(protocol::shard_position first);
    /// Null unless the shard is among `parts`.
    part* part_in(std::uint16_t number) noexcept;
    /// Whether a durable session's record has to keep the scan.
    bool is_owed() const noexcept { return (options & 3U) != 0; }
    bool has_to_read(std::uint16_t number) const noexcept;
    /// Unparks the scan and calls `send(shard, retained_read&&)` for its next
    /// pages, which share `limit` rows. Each page has at least one.
    template <class F>
    void ask(shard::client_ref who, std::size_t limit, F&& send) {
      parked = false;
      awaited = std::exchange(has_asked, true) ? 1 : parts.size();
      const auto each = std::max<std::size_t>(limit / awaited, 1);
      for (const auto& x : std::span{parts}.first(awaited))
        send(x.shard, shard::retained_read{filter, who, token, x.after, each});
    }
  };

  // ---- scans ---------------------------------------------------------------

  std::size_t scan_count() const noexcept { return scans_.size(); }
  /// @param token  greater than that of every earlier scan of the session.
  /// @returns null if no shard can have a retained message for `filter`.
  scan* begin(std::uint32_t token, shard_counts counts,
              const protocol::topic_keys& keys, std::string_view filter,
              packed_options options, std::uint32_t identifier);
  /// Begins a scan of one shard only.
  scan& begin_in(std::uint32_t token, std::uint16_t shard,
                 std::string_view filter, packed_options options,
                 std::uint32_t identifier);
  /// Adds a shard to a scan that has not asked for a page yet.
  static void extend(scan& unread, std::uint16_t shard);
  /// Continues the scan of an earlier connection. It is parked, and the next
  /// scan with its filter replaces it. Call it for each of the `cursors`.
  void resume(std::uint32_t token, shard_counts counts,
              const shard::retained_cursor& from);
  bool has_resumed() const noexcept { return resumed_ != nullptr; }
  /// The scans that a durable session is owed, oldest first.
  std::vector<shard::retained_cursor> cursors() const;
  bool is_oldest(const scan& x) const noexcept {
    return scans_.begin()->first == x.token;
  }
  /// Null if the scan has ended or was cancelled.
  scan* find(std::uint32_t token) noexcept;
  /// Notes that a page has been handled, and parks the scan if it awaits no
  /// other.
  /// @param is_last  nothing is left to read in that shard.
  /// @returns false if the scan is complete; it is then destroyed.
  bool finish_page(shard_counts counts, scan& current, std::uint16_t shard,
                   bool is_last);
  void cancel(std::string_view filter);
  /// Lets a scan of the only shard continue in the shards of its split.
  static void spread(shard::retained_cursor& reading, const shard_map& to);
  /// Does so with all scans.
  void switch_shards(const shard_map& to);
  template <class F>
  void for_each_parked(F&& f) {
    for (auto& entry : scans_)
      if (entry.second.parked)
        f(entry.second);
  }

  // ---- rows that arrive another way ----------------------------------------

  /// A logged message has arrived, even if the session leaves it to its shard.
  /// It is the cut of the scans that have none in its shard.
  void note_live(protocol::shard_position position);
  /// The shard has stored a message that only this filter matches, so it also
  /// stores the later rows of the filter's resumed scan.
  void note_stored_for(std::string_view filter,
                       protocol::shard_position position);
  /// Resumed scans skip the row of this retained message, which waits for them.
  void note_held_copy(const protocol::message_ptr& message);
  /// Whether `reading` has to skip the row, because the client gets its copy.
  /// @param is_stored  a shard with a cursor of the filter keeps that copy.
  /// @param split  up to this sequence, copies have positions in shard 0.
  bool comes_live(const scan& reading, const protocol::message& row,
                  protocol::shard_position position, bool is_stored,
                  std::uint64_t split) const;

  // ---- live messages that wait ---------------------------------------------

  std::span<const protocol::outbound> held() const noexcept {
    return held_ ? held_->all() : std::span<const protocol::outbound>{};
  }
  std::size_t held_bytes() const noexcept { return held_ ? held_->bytes() : 0; }
  /// Whether the backlog stays in its shards until fewer messages are held.
  bool holds_many(amount many) const noexcept {
    return held_ && held_->ordered().reaches(many);
  }
  /// Null if no message waits.
  held_messages* waiting() noexcept { return held_.get(); }
  /// Whether an older, retained message of the same topic is still to come, or
  /// an earlier message waits.
  bool must_wait(shard_counts counts, const protocol::topic_keys& keys,
                 const protocol::outbound& x) const;
  held_messages& hold(protocol::outbound&& x);
  /// Takes an unsent message of the session's record if it has to wait for a
  /// resumed scan. @returns whether it has moved `x`.
  bool hold_restored(shard_counts counts, const protocol::topic_keys& keys,
                     protocol::outbound& x);
  /// The messages that precede a SUBSCRIBE no longer wait for its scan.
  /// @returns whether the first held message is free to go now.
  bool let_older_pass(shard_counts counts, const protocol::topic_keys& keys);
  /// Calls `send(outbound&&)` for the held messages that need not wait any
  /// longer, while `has_room()`.
  template <class Room, class F>
  void release(shard_counts counts, const protocol::topic_keys& keys,
               Room&& has_room, F&& send) {
    if (std::exchange(is_releasing_, true)) // Sending may call this again.
      return;
    while (!held().empty() && has_room()
           && !awaits_scan(counts, keys, held().front()))
      send(held_->take_first());
    is_releasing_ = false;
    free_unused();
  }
  /// Whether `release` is running.
  bool is_releasing() const noexcept { return is_releasing_; }
  /// Whether no scan is left, and no message waits.
  bool is_idle() const noexcept { return scans_.empty() && held().empty(); }

private:
  scan& add(std::uint32_t token, std::string_view filter,
            packed_options options, std::uint32_t identifier);
  /// Moves the next shards with retained messages from `later` into `parts`.
  void open_parts(shard_counts counts, scan& current) const;
  bool awaits_scan(shard_counts counts, const protocol::topic_keys& keys,
                   const protocol::outbound& x) const;
  void free_unused() noexcept;

  std::map<std::uint32_t, scan> scans_; ///< by token
  struct resumption {
    std::map<std::string, std::uint32_t, std::less<>> tokens; ///< by filter
    /// See `note_held_copy`; the keys are the messages' own topics.
    std::multimap<std::string_view, protocol::message_ptr> live_copies;
  };
  std::unique_ptr<resumption> resumed_; ///< null: no scan was resumed
  std::unique_ptr<held_messages> held_;
  /// By shard: `note_live` has seen the scans up to this token.
  std::vector<std::uint32_t> noted_;
  std::uint32_t older_pass_ = 0; ///< `let_older_pass` has, up to this token.
  bool is_releasing_ = false;
};

} // namespace troupe::actors
