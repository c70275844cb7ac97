#pragma once
// The rows of devices, with all that is derived from them.

#include "shard/devices/device_rows.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::shard {

/// Keeps the indexes, the counts and the timer for `missing` in step with each
/// device's row.
class device_table {
public:
  explicit device_table(device_rows& rows) : rows_(rows) {}

  void want(std::string_view name, row_wants& to);
  /// Wants the device, and returns its outline if its row is known and exists;
  /// see `decode_device_outline`.
  std::optional<devices::device> want_and_peek(std::string_view name,
                                               row_wants& to);
  /// Wants the counts that a device with these settings is a part of.
  void want_counts(const devices::device_settings& settings, row_wants& to);

  std::optional<devices::device> find(std::string_view name) const;
  /// Stores a device whose settings and presence have not changed.
  void save(const devices::device& changed);
  /// Creates, changes or deletes a device. Null means that there is none.
  void replace(const devices::device* before, const devices::device* after);
  /// Stores the counts that `replace` has changed, at the end of a command.
  void save_counts();

private:
  void update_index(const std::string& from, const std::string& to);
  void adjust_counts(const devices::device_settings& settings,
                     const devices::device_counts& added,
                     const devices::device_counts& removed);
  void count_on_node(const devices::device* device, bool adds);

  device_rows& rows_;
  /// By row. The devices of a command share them, and they wrap below zero.
  std::map<std::string, devices::device_counts> count_changes_;
};

} // namespace troupe::shard
