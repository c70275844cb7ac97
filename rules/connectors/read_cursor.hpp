#pragma once
// A source's place in one partition or queue, whose log can lose its end and
// grow again (ADR 53). This needs no client.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::rules::connectors {

/// The offsets that a log has: `first` and above, but not `end`.
struct offset_range {
  std::int64_t first = 0;
  std::int64_t end = 0;
};

/// Tells a record from another one that has the same offset later.
struct record_mark {
  std::int64_t offset = -1; ///< -1: there is no record
  std::uint32_t hash = 0;   ///< 0: it was not read yet
  std::int32_t epoch = -1;  ///< Kafka's leader epoch; -1: unknown
  std::int64_t written_ms = 0;
};

/// The result is stored, and is never 0.
std::uint32_t hash_of_record(std::string_view value, std::int64_t written_ms);

/// The stored part of a cursor.
struct read_position {
  std::int64_t next = -1; ///< -1: the beginning of the log, wherever that is
  /// The last record before `next`, with the newest time of all that were read.
  record_mark last{};
  /// `next` has yet to move back over the records that are newer than `last`.
  bool is_locating = false;

  /// Continues at an offset that the source has not reached by reading.
  static read_position at(std::int64_t offset, std::int64_t now_ms) {
    return {offset, {.offset = offset - 1, .written_ms = now_ms}};
  }
  /// Begins with the records that were written after a time.
  static read_position since(std::int64_t time_ms, std::int64_t end) {
    return {end, {.written_ms = time_ms}, true};
  }
};

/// Reads the last record again before it goes on. If that record is gone or
/// differs, the cursor searches backwards for the cut. It never takes a record
/// before its position unless a later epoch or time shows that it is new.
class read_cursor {
public:
  explicit read_cursor(const read_position& from = {}) : at_{from} { check(); }

  /// Call it for each new connection, which may lead to another log.
  void check();
  /// @returns whether to publish the record.
  bool on_record(const record_mark& record);
  /// All records before `end` have come, and the log has no further ones.
  void on_end(std::int64_t end);
  /// The server has refused the offset.
  /// @returns false if the range gives no reason for that.
  bool on_refusal(offset_range range);

  /// Ask after each of the calls above. If it returns an offset, drop the
  /// fetched records and fetch from there; -1 is the beginning.
  std::optional<std::int64_t> take_seek() { return std::exchange(seek_, {}); }
  /// Describes a loss once, for operators; mostly empty.
  std::string take_gap() { return std::exchange(gap_, {}); }

  const read_position& position() const { return at_; }
  bool is_following() const { return phase_ == phase::following; }
  /// The offset for the consumer group, once it is known.
  std::optional<std::int64_t> committable() const;
  /// The number of offsets that are not read yet.
  std::uint64_t behind(offset_range range) const;

private:
  enum class phase : std::uint8_t {
    checking,   ///< The last record is awaited.
    confirming, ///< It has come, and no other may come before `next`.
    searching,
    following,
  };
  /// One pass over the offsets from `from` to before `top`.
  struct search {
    std::int64_t from = 0;
    std::int64_t top = 0;
    record_mark last_old{};
    std::optional<std::int64_t> first_new{}; ///< behind `last_old`
    bool has_replaced_record = false;
  };

  void follow();
  void compare(const record_mark& record);
  void miss_last_record(std::int64_t end);
  void begin_search(std::int64_t top, std::int64_t count);
  void examine(const record_mark& record);
  void end_search(std::int64_t end);
  void move_back(std::int64_t cut);
  void set_last(record_mark record);

  read_position at_;
  phase phase_ = phase::following;
  search search_;
  std::int64_t log_start_ = 0;      ///< as far as it is known
  std::int32_t checked_epoch_ = -1; ///< A check has followed its first record.
  std::optional<std::int64_t> seek_;
  std::string gap_;
};

} // namespace troupe::rules::connectors
