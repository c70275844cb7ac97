#pragma once
// The device rows of a shard that are in memory.

#include "devices/row_keys.hpp"
#include "shard/devices/cached_map.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/resident_table.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::shard {

/// Owns all rows of device management, as encoded values under the keys of
/// devices/row_keys.hpp. Only the totals are always in memory.
class device_rows {
public:
  using table = resident_table<std::string, cached_map>;

  explicit device_rows(shard_context& context)
    : context_(context),
      rows_(context.options.has_disk) {}

  /// Wants a row. @returns whether it is known already.
  bool want(const std::string& key, row_wants& to);
  /// Whether `find` can be called. Replicas differ in it for unwanted rows.
  bool knows(const std::string& key) const {
    return !context_.options.has_disk || rows_.is_here(key);
  }
  /// Wants a row, and returns it if it is known and exists.
  template <class Row>
  std::optional<Row> want_and_peek(const std::string& key, row_wants& to) {
    return want(key, to) ? find<Row>(key) : std::nullopt;
  }

  // These need a row that was wanted.
  template <class Row>
  std::optional<Row> find(const std::string& key) const {
    const auto* value = value_of(key);
    if (value == nullptr)
      return std::nullopt;
    return decode_device_row<Row>(*value);
  }
  bool contains(const std::string& key) const {
    return value_of(key) != nullptr;
  }
  /// The encoded row; null if there is none.
  const std::string* value_of(const std::string& key) const;
  template <class Row>
  void put(const std::string& key, const Row& row) {
    rows_.change(key) = encode_device_row(row);
  }
  void erase(const std::string& key) { rows_.erase(key); }

  // These do not need the earlier row.
  void overwrite(const std::string& key, std::string&& value = {});
  void erase_unread(const std::string& key) { rows_.set_blindly(key, false); }

  const devices::device_totals& totals() const noexcept { return totals_; }
  devices::device_totals& change_totals() noexcept;

  /// The shard's time as it is stored, in which timers are kept.
  std::int64_t stored_ms(time_point now) const noexcept {
    return context_.options.times.to_stored(now);
  }
  /// The wall clock as all replicas know it.
  std::int64_t wall_ms(time_point now) const noexcept {
    return stored_ms(now) + totals_.clock_lead_ms;
  }
  /// Moves a timer between two stored times, of which 0 means none.
  void move_timer(timer_kind kind, const std::string& subject,
                  std::int64_t from_ms, std::int64_t to_ms);

  /// They are newer than the rows on the disk, also where they have no value.
  const table::map& resident() const noexcept { return rows_.rows(); }

  void load_totals(std::string_view value);
  void supply(row_finds& found);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored) { rows_.evict(stored); }
  /// See `session_store::forget_rows`.
  void forget_rows() { rows_ = table{true}; }
  std::size_t change_count() const noexcept {
    return rows_.change_count() + (totals_changed_ ? 1 : 0);
  }

private:
  shard_context& context_;
  table rows_;
  devices::device_totals totals_;
  bool totals_changed_ = false;
};

} // namespace troupe::shard
