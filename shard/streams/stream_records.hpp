#pragma once
// Streams as values (ADR 39). A message's *position* is the shard's time in
// microseconds since 1970. It is unique and ascends within a stream and shard.

#include "protocol/types.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// The key of the metadata record that defines all streams. Shard 0 forwards
/// each change of it to the other shards.
inline constexpr std::string_view streams_record = "streams";

struct stream_definition {
  /// As `max_bytes`: only a low disk or a tenant's share cuts the stream.
  static constexpr std::uint64_t unlimited = ~std::uint64_t{0};

  /// It is random, so a later stream of the same name has another one.
  std::uint64_t id = 0;
  std::string name{};
  std::string tenant{}; ///< empty: the head office
  std::string filter{}; ///< with the tenant's prefix
  std::int64_t retention_ms = 0;
  /// In each shard; see also `split_record::has_common_limit`.
  std::uint64_t max_bytes = 0;

  bool has_limit() const noexcept { return max_bytes != unlimited; }
  friend bool operator==(const stream_definition&,
                         const stream_definition&) = default;
};

/// Consecutive messages, which retention removes together.
struct stream_segment {
  std::uint64_t first = 0; ///< position
  std::uint64_t last = 0;  ///< position
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0; ///< including the indexes
  // Only in the audit log, the range of the entries' own times:
  std::int64_t oldest_ms = 0;
  std::int64_t newest_ms = 0;
};

/// A stream's state in one shard.
struct stream_row {
  stream_definition definition{};
  std::uint64_t floor = 0; ///< the last position that retention has removed
  std::uint64_t last = 0;  ///< the last position that was given out
  std::vector<stream_segment> segments{}; ///< ascending
  // Only in the audit log, of the last entry:
  std::uint64_t sequence = 0;
  std::string hash{};

  bool is_audit_chain() const noexcept { return sequence != 0; }
};

/// Removes a stream's segments that end at or before a position. It is the
/// value of a `put_record_command` to any shard, which stores no record.
struct stream_floor {
  static constexpr std::string_view key = "stream-floor";
  std::uint64_t stream = 0;
  std::uint64_t position = 0;
};

struct stream_message {
  std::uint64_t position = 0;
  protocol::qos qos = protocol::qos::at_least_once;
  std::string topic{};
  std::string payload{};
  std::string properties{}; ///< as on the wire
  std::string publisher{};  ///< Client Identifier; empty: not known

  std::size_t memory() const noexcept {
    return sizeof *this + topic.size() + payload.size() + properties.size()
           + publisher.size();
  }
};

/// The messages of one stream that a reader wants.
struct stream_selection {
  std::uint64_t stream = 0;
  std::string filter = "#";
  std::string publisher{};                 ///< empty: all
  std::uint64_t up_to = ~std::uint64_t{0}; ///< the last position
};

inline constexpr std::uint32_t stream_page_bytes_max = 256U << 10U;

/// A page ends at the first limit that it reaches, so it may be empty although
/// more messages follow.
struct stream_page {
  bool exists = false; ///< whether the shard has the stream
  /// No selected message follows `examined` at present.
  bool at_end = false;
  std::uint64_t floor = 0; ///< as in `stream_row`
  std::uint64_t last = 0;  ///< as in `stream_row`
  /// The page has all selected messages up to this position.
  std::uint64_t examined = 0;
  std::uint64_t examined_bytes = 0;
  std::vector<stream_message> messages{}; ///< ascending
};
struct stream_read_query {
  using answer = stream_page;
  stream_selection selection{};
  std::uint64_t after = 0; ///< position
  std::uint32_t limit = 0; ///< messages; with 0, none is examined
  /// The page ends with the message that reaches it; 0:
  /// `stream_page_bytes_max`.
  std::uint32_t max_bytes = 0;
  bool only_topics = false; ///< The messages have only position and topic.
};

struct stream_usage {
  std::uint64_t stream = 0;
  /// All segments together. Its `last` is that of the `stream_row`.
  stream_segment total{};
  std::vector<stream_segment> segments{}; ///< only `with_segments`
};
struct stream_usages {
  std::vector<stream_usage> rows{};
  /// The free space of the replica's disk, divided by the replicas on it.
  std::uint64_t free_bytes = 0;
};
struct stream_usage_query {
  using answer = stream_usages;
  std::vector<std::uint64_t> streams{}; ///< ascending; empty: all
  bool with_segments = false;           ///< needs `features::lossless_split`
};

} // namespace troupe::shard
