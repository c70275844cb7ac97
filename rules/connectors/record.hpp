#pragma once
// One output of a rule on its way to a target.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::protocol {
class message;
} // namespace troupe::protocol

namespace troupe::rules::connectors {

inline std::span<const std::uint8_t> bytes_in(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}
inline std::string_view text_in(std::span<const std::uint8_t> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

/// Where a record comes from: the same each time that it is sent.
struct position {
  std::uint16_t shard = 0;
  std::uint32_t item = 0; ///< among the outputs of one message (FOREACH)
  /// Of the message in its shard; 0: it was not stored, and has no position.
  std::uint64_t sequence = 0;
  /// When the message was received, in milliseconds of the shard's time. After
  /// a backup was restored sequences are given again, but later.
  std::int64_t received_ms = 0;
  std::int64_t clock_lead_ms = 0; ///< as `protocol::origin` has it
  /// The Raft term in which this node has read the message as the shard's
  /// leader, or 0. Unlike the other members, it differs when that is repeated.
  std::uint64_t leader_term = 0;

  /// The same moment by the wall clock.
  std::int64_t timestamp_ms() const { return received_ms + clock_lead_ms; }
  /// By the clock that is ahead. The shard's time is behind after an old backup
  /// was restored, the wall clock after it was put back.
  std::int64_t later_ms() const {
    return std::max(received_ms, timestamp_ms());
  }
  /// Compares two positions in the same shard.
  bool is_before(const position& other) const {
    return sequence != other.sequence ? sequence < other.sequence
                                      : item < other.item;
  }
};

/// How far a target's cursor has to be in one shard, unless it has lost data.
struct expected_cursor {
  position at{};
  /// The cursor of any of these writers will do. See `record::writers`.
  std::span<const std::string> writers{};
  /// The connection sets this to the cursor if it is not that far.
  std::optional<position> found_behind{};
};

struct record {
  position at;
  /// Of the message; records of one topic keep their order. Borrowed for as
  /// long as the record lives.
  std::string_view topic;
  /// What the action has made of the output; nullopt: missing, NULL.
  std::vector<std::optional<std::string>> parts;
  /// The greatest `later_ms` of this message and of those that were read before
  /// it in its shard, also of those that have led to no record.
  std::int64_t latest_ms = 0;
  /// The message that the rule has read; may be null. Borrowed like `topic`.
  const protocol::message* message = nullptr;
  /// The clusters that have had the message, as `writer_lineage::writers_of`
  /// returns them. Borrowed like `topic`.
  std::span<const std::string> writers{};
  /// Of its shard; may be null. The sender attaches it for each call.
  mutable expected_cursor* expected = nullptr;
  /// The parked queue that it comes from, whose records have a cursor of their
  /// own; mostly empty. It is equal within a send. Borrowed like `topic`.
  std::string_view parked_in{};
  /// A connection that fails sets this to 1 if the record's destination is at
  /// fault, or to the number of partitions if only its partition is. With
  /// cursors, it is set only if the target is known to lack the record.
  mutable std::uint32_t blocked_among = 0;
  /// Records of one shard with the same key keep their order. With cursors, it
  /// is the same each time that the record is sent.
  std::uint32_t order_key = 0;
  /// It overtakes records of other slots, so its shard's cursor stays. It is
  /// equal within a send; see `action::overtaking`.
  bool is_ahead = false;
  /// It was written ahead, and only waits for its shard's cursor to pass it.
  bool awaits_cursor = false;
  /// With `is_ahead`: it also overtakes the records of its own slot that have
  /// this `order_key`, so its slot's cursor stays too.
  std::optional<std::uint32_t> passes{};
  /// When the Message Expiry Interval of `message` ends, if it has one.
  std::optional<std::chrono::steady_clock::time_point> expires_at{};
  /// A connection sets this if it has left the record out because of that.
  mutable bool has_expired = false;

  /// The seconds until `expires_at`, which must be set. If there are none left,
  /// it sets `has_expired` and returns nullopt [MQTT-3.3.2-5].
  std::optional<std::uint32_t> take_remaining_expiry() const;
  std::size_t bytes() const {
    std::size_t sum = 0;
    for (const auto& part : parts)
      sum += part ? part->size() : 0;
    return sum;
  }
  /// Targets store cursors by slot, so this number never changes.
  static constexpr std::uint32_t slots = 16;
  std::uint32_t slot() const { return order_key % slots; }
};

/// What a target knows a repeated record by:
/// `SINK-SHARD-SEQUENCE-ITEM-RECEIVED_MS`. Empty for one without a position.
std::string record_id(std::string_view sink, const position& at);
/// Of the header or property that carries it.
inline constexpr std::string_view record_id_name = "troupe-id";

} // namespace troupe::rules::connectors
