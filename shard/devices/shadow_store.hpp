#pragma once
// The shadows of a shard's devices.

#include "devices/shadow.hpp"
#include "shard/devices/device_table.hpp"
#include "shard/devices/kind_table.hpp"
#include "shard/devices/timeline_store.hpp"

#include <string_view>

namespace troupe::shard {

/// Owns the shadow rows, `device::shadows` and `device::shadow_version_floor`.
class shadow_store {
public:
  shadow_store(shard_context& context, device_rows& rows, device_table& table,
               timeline_store& timeline, kind_table& kinds)
    : context_(context),
      rows_(rows),
      table_(table),
      timeline_(timeline),
      kinds_(kinds) {}

  /// @returns whether the device is known, and has open job executions.
  bool want(const devices::device_topic& topic, row_wants& to);
  /// Applies a request. The caller publishes the answers.
  /// @param subject  null: the device does not exist.
  devices::shadow_result handle(devices::device* subject,
                                const devices::device_topic& topic,
                                std::string_view payload, bool throttled,
                                time_point now);
  /// Erases the shadows of a device that is being deleted.
  void erase_all(const devices::device& subject);

private:
  shard_context& context_;
  device_rows& rows_;
  device_table& table_;
  timeline_store& timeline_;
  kind_table& kinds_;
};

} // namespace troupe::shard
