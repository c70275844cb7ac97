#pragma once
// The part of a shard's state machine that keeps streams.

#include "shard/state/filter_set.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"
#include "shard/streams/stream_records.hpp"

#include <deque>
#include <optional>
#include <utility>

namespace troupe::shard {

/// One stream in one shard.
struct stream_state {
  struct entry {
    std::uint64_t position = 0;
    std::uint64_t segment = 0; ///< its first position
    message_ptr message;
  };

  stream_row row{};
  std::uint64_t bytes = 0; ///< of all segments
  /// All messages behind `evicted` and `row.floor`.
  std::deque<entry> tail{};
  std::uint64_t evicted = 0; ///< position
  // As of the last `take_changes`:
  std::uint64_t written_floor = 0;
  std::uint64_t written_last = 0;
  bool is_changed = false;
  /// The writes that are not durable yet: applied index and last position.
  std::deque<std::pair<std::uint64_t, std::uint64_t>> taken{};
};

stream_message to_stream_message(const stream_state::entry& entry);

/// Owns the rows of streams. No command needs a row from the disk, and all
/// replicas remove the same segments with the same entry.
class stream_store {
public:
  /// Writes the index rows of a message in the segment with this key.
  using indexer = void (*)(std::string_view segment,
                           const stream_message& message, row_writer& to);

  /// Its streams have indexes by topic and by publisher.
  explicit stream_store(shard_context& context);
  stream_store(shard_context& context, indexer add_to_indexes)
    : context_(context),
      add_to_indexes_(add_to_indexes) {}

  /// Replaces the definitions. A stream that is not among them is deleted.
  /// @param record  the value of `streams_record`, if there is one.
  void define(const std::optional<std::string>& record, time_point now);
  bool empty() const noexcept { return streams_.empty(); }
  /// Whether a stream's filter matches.
  bool matches(std::string_view topic);
  /// Adds a message to each stream that matches it.
  /// @returns whether there was one.
  bool append(const message_ptr& message, time_point now);
  /// Creates or changes one stream, in a store that uses no filters. The result
  /// is valid until the next call.
  stream_state& define_one(stream_definition&& definition, std::int64_t now_ms);
  /// Afterwards, the stream's last segment has the message.
  void append_to(stream_state& stream, const message_ptr& message,
                 std::int64_t now_ms);
  /// Removes the segments that are older than their stream's retention.
  void expire(time_point now);
  void raise_floor(const stream_floor& floor, time_point now);
  /// When `expire` has something to do next, or `never`.
  time_point next_due() const;
  /// No message has a higher position.
  std::uint64_t last_position(time_point now) const;

  /// Null if there is no such stream.
  const stream_state* find(std::uint64_t id) const noexcept;
  const std::vector<stream_state>& states() const noexcept { return streams_; }
  stream_usages usage(const stream_usage_query& query) const;

  void load(stream_row&& row);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored);
  std::size_t change_count() const noexcept { return changes_; }
  std::size_t resident_count() const noexcept;

private:
  bool has_common_limit(const stream_row& row) const noexcept;
  /// Whether the message at `row.last` begins a segment.
  bool needs_segment(const stream_state& stream) const noexcept;
  /// Applies the stream's retention, its limit and a `stream_floor`.
  void trim(stream_state& stream, std::int64_t now_ms, std::uint64_t floor = 0);
  void mark_changed(stream_state& stream) noexcept;
  void write(stream_state& stream, row_writer& to) const;

  shard_context& context_;
  indexer add_to_indexes_;
  std::vector<stream_state> streams_;
  filter_set filters_;                 ///< to places in `streams_`
  std::vector<std::uint32_t> matched_; ///< scratch
  std::vector<std::uint64_t> deleted_; ///< since the last `take_changes`
  std::size_t changes_ = 0;
};

} // namespace troupe::shard
