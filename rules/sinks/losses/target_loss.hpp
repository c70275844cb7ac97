#pragma once
// What a target has lost, and for how long delivered messages are kept.

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::rules::sinks {

/// When some messages were received, in milliseconds.
struct lost_period {
  std::int64_t from_ms = 0; ///< 0: since the sink began
  std::int64_t to_ms = 0;   ///< 0: there are no such messages

  void add(const lost_period& other);
  std::string text() const;
};

/// Of one sink in one shard, or the sum for a connector.
struct target_loss {
  std::string connector{};
  std::uint64_t found = 0; ///< the sequence in the target's cursor
  /// The sequence that the target had acknowledged; 0 once it is there again.
  std::uint64_t written = 0;
  lost_period lost{};         ///< empty once an operator has cleared the alarm
  lost_period unkept{};       ///< the part of it that cannot be sent again
  bool is_sent_again = false; ///< at least in part

  static target_loss from_record(const std::string& record);
  std::string to_record() const;

  /// Whether `later` only finds this loss again, as after a restart.
  bool covers(const target_loss& later) const {
    return later.written == written && later.found >= found;
  }
  bool is_cleared() const { return lost.to_ms == 0; }
  void add(const target_loss& other);
  /// The text of the alarm.
  std::string describe() const;
};

/// A few notes of how far a sink had delivered one shard's messages, and when.
class delivery_times {
public:
  /// @param record  may be empty.
  explicit delivery_times(const std::string& record);
  std::string to_record() const;

  /// Notes that all up to `sequence` is delivered, at most four times within
  /// `keep_ms`.
  void note(std::uint64_t sequence, std::int64_t now_ms, std::int64_t keep_ms);
  /// Returns the sequence that was delivered at least `keep_ms` ago, or 0.
  std::uint64_t take_expired(std::int64_t now_ms, std::int64_t keep_ms);

private:
  struct entry {
    std::uint64_t sequence = 0;
    std::int64_t at_ms = 0;
  };
  std::vector<entry> entries_; ///< ascending
};

} // namespace troupe::rules::sinks
