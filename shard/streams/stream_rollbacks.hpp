#pragma once
// The restores and recoveries in which streams have lost their last messages.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// After a rollback, new messages can get positions that a reader has passed
/// already, because the shards' time may be behind that of the lost messages.
/// A cursor therefore names the rollback after which it was given out.
class stream_rollbacks {
public:
  static constexpr std::string_view record_key = "stream-rollbacks";

  /// @param record  the value of the metadata record; empty if there is none.
  explicit stream_rollbacks(std::string_view record);
  std::string to_record() const;

  /// @param last_position  is at least that of each message that has survived,
  ///                       and below that of each later one.
  void add(std::uint64_t wall_ms, std::uint64_t last_position);

  /// The ID of the latest rollback, or 0 if there was none.
  std::uint64_t latest() const noexcept;
  /// The highest position that a cursor with this ID can keep. An unknown ID
  /// comes from another copy of the data, and is treated like 0.
  std::uint64_t position_max(std::uint64_t id) const noexcept;
  /// The `last_position` of each rollback, ascending.
  std::vector<std::uint64_t> positions() const;

private:
  struct rollback {
    std::uint64_t id = 0;
    std::uint64_t last_position = 0;
  };
  std::vector<rollback> all_; ///< the oldest first
};

} // namespace troupe::shard
