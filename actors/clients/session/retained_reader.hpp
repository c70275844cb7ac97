#pragma once
// The retained messages that are being read for one session's subscriptions.

#include "actors/clients/session/passed_topics.hpp"
#include "actors/routing/subscriber_list.hpp"
#include "actors/split/shard_layout.hpp"
#include "protocol/client_session.hpp"
#include "shard/command.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Tracks one scan of the shards for each filter, and holds back live messages
/// whose topic has an older retained message still to come. If too many wait,
/// they pass the scans, which then skip their topics. The session sends the
/// reads and the messages. Not thread-safe.
class retained_reader {
public:
  /// The number of retained messages in each shard.
  using shard_counts = std::span<const std::atomic<std::int64_t>>;

  using part = shard::retained_cursor::part;

  /// Asks several shards at once for a small page, so that no shard waits for
  /// another. The shards that have more are then read one after the other.
  struct scan : shard::retained_cursor {
    std::uint32_t token = 0;
    std::size_t awaited = 0; ///< pages that were asked for
    bool has_asked = false;  ///< each of `parts` for its first page
    bool parked = false;     ///< waits for the queue to drain
    bool in_order = false;   ///< newer messages wait for this scan
    bool is_resumed = false; ///< from an earlier connection
    bool skips_page = false; ///< It awaits one from before `switch_shards`.
    /// Retained messages that arrived as live copies during the scan.
    std::vector<protocol::shard_position> seen;
    /// A retained message that must not overtake the session's backlog.
    protocol::shard_position after_backlog{};

    /// The sequence numbers of `seen` in one shard, ascending.
    std::vector<std::uint64_t> seen_in(std::uint16_t number) const;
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
  /// Begins a scan for one topic, for which no live message waits.
  /// @returns null if that topic is being read with this identifier already.
  scan* begin_topic(std::uint32_t token, std::uint16_t shard,
                    std::string_view topic, packed_options options,
                    std::uint32_t identifier);
  /// Continues the scan of an earlier connection. It is parked, and the next
  /// scan with its filter replaces it. Call it for each of the `cursors`.
  void resume(std::uint32_t token, shard_counts counts,
              const shard::retained_cursor& from);
  bool has_resumed() const noexcept { return resumed_ != nullptr; }
  /// The scans that a durable session is owed, oldest first.
  std::vector<shard::retained_cursor> cursors() const;
  /// Appends the topics that these `cursors` have to skip.
  /// @param stored  the result for the record as it is, whose earlier topics
  ///                are not repeated; 0: all are written.
  std::uint64_t append_passed(std::vector<shard::retained_cursor>& cursors,
                              std::uint64_t stored = 0) const;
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
  /// Remembers the live copy of a retained message, so that scans skip it.
  /// @param is_backlog  The copy may precede a SUBSCRIBE of this connection, so
  ///                    only resumed scans skip it.
  void note_live(protocol::shard_position position, std::string_view topic,
                 const shard_layout& shards, bool is_backlog = false);

  // ---- live messages that wait ---------------------------------------------

  std::span<const protocol::outbound> held() const noexcept {
    return std::span{held_}.subspan(released_);
  }
  std::size_t held_bytes() const noexcept { return held_bytes_; }
  /// Whether an older, retained message of the same topic is still to come, or
  /// an earlier message waits.
  bool must_wait(shard_counts counts, const protocol::topic_keys& keys,
                 const protocol::outbound& x) const;
  /// @returns false if so much is held that it has to pass the scans.
  bool hold(protocol::outbound&& x);
  /// Takes an unsent message of the session's record if it has to wait for a
  /// resumed scan. @returns whether it has moved `x`.
  bool hold_restored(shard_counts counts, const protocol::topic_keys& keys,
                     protocol::outbound& x);
  /// Whether `reading` has to skip the message, because the session's record
  /// has its live copy.
  bool is_restored(const scan& reading, const protocol::message& row) const;
  /// No message waits for the current scans any longer.
  void let_messages_pass() noexcept;
  /// Call it for a live message that does not wait, before it is sent or
  /// queued.
  void note_passing(shard_counts counts, const protocol::topic_keys& keys,
                    protocol::outbound& x);
  /// The client does not get the message after all.
  void note_lost(const protocol::outbound& x) {
    if (x.has_passed_scan && passed_)
      passed_->remove(x.message->topic());
  }
  bool was_passed() const noexcept { return passed_ != nullptr; }
  /// Whether `reading` has to skip the row, because a newer message has passed.
  bool is_outdated(const scan& reading, std::string_view topic,
                   std::uint64_t sequence) const {
    return passed_ && passed_->has_newer(topic, {sequence, reading.token});
  }
  /// Frees the passed topics once no scan is left.
  void forget_passed(protocol::client_session& delivery) noexcept;
  std::vector<protocol::outbound> take_held() noexcept {
    forget_released();
    held_bytes_ = 0;
    return std::exchange(held_, {});
  }
  /// Calls `send(outbound&&)` for each held message that need not wait now.
  template <class F>
  void release(shard_counts counts, const protocol::topic_keys& keys,
               F&& send) {
    // `held` stays complete, because `send` may write a checkpoint.
    is_releasing_ = true;
    while (!held().empty() && !awaits_scan(counts, keys, held().front())) {
      auto x = std::move(held_[released_++]);
      held_bytes_ -= x.message->memory();
      note_passing(counts, keys, x);
      send(std::move(x));
    }
    forget_released();
    is_releasing_ = false;
  }
  /// Whether `release` is running.
  bool is_releasing() const noexcept { return is_releasing_; }
  /// Moves a retained message behind the held messages of its topic that are
  /// older than its `position`.
  /// @returns the message, or null if there are none and it was not moved.
  const protocol::message* hold_behind_older(protocol::shard_position position,
                                             protocol::outbound& retained,
                                             bool was_split = false);

private:
  scan& add(std::uint32_t token, std::string_view filter,
            packed_options options, std::uint32_t identifier);
  void resume_passed(std::uint32_t token, const shard::retained_cursor& from);
  /// Moves the next shards with retained messages from `later` into `parts`.
  void open_parts(shard_counts counts, scan& current) const;
  bool awaits_scan(shard_counts counts, const protocol::topic_keys& keys,
                   const protocol::outbound& x) const;
  /// Whether one of the next scans may still find the topic.
  bool has_scan_for(std::uint16_t shard, std::string_view topic,
                    bool only_in_order) const;
  void forget_released() noexcept {
    held_.erase(held_.begin(), held_.begin() + std::exchange(released_, 0));
  }

  std::map<std::uint32_t, scan> scans_; ///< by token
  struct resumption {
    std::map<std::string, std::uint32_t, std::less<>> tokens; ///< by filter
    /// See `is_restored`; the keys are the messages' own topics.
    std::multimap<std::string_view, protocol::message_ptr> live_copies;
  };
  std::unique_ptr<resumption> resumed_;   ///< null: no scan was resumed
  std::unique_ptr<passed_topics> passed_; ///< null: there are none
  std::vector<protocol::outbound> held_;
  std::size_t held_bytes_ = 0;
  std::uint32_t released_ = 0; ///< the first of `held_`, during `release`
  bool is_releasing_ = false;
};

} // namespace troupe::actors
