#pragma once
// Creates, changes and deletes the devices of a shard.

#include "shard/devices/execution_handler.hpp"
#include "shard/devices/shadow_store.hpp"
#include "shard/state/session_store.hpp"

#include <string>

namespace troupe::shard {

/// Owns `device::settings` with the versions, and disconnects a device whose
/// login is no longer valid.
class device_registry {
public:
  device_registry(shard_context& context, device_rows& rows,
                  device_table& table, timeline_store& timeline,
                  kind_table& kinds, shadow_store& shadows,
                  execution_handler& executions, answer_publisher& publisher,
                  session_store& sessions)
    : context_(context),
      rows_(rows),
      table_(table),
      timeline_(timeline),
      kinds_(kinds),
      shadows_(shadows),
      executions_(executions),
      publisher_(publisher),
      sessions_(sessions) {}

  void want(const devices::put_devices& change, row_wants& to);
  void want(const devices::delete_devices& change, row_wants& to);
  devices::outcome apply(const devices::device_write& write, time_point now);
  devices::outcome apply(const devices::device_deletion& deletion,
                         time_point now);

private:
  /// Wants what changing or deleting the device needs.
  void want_existing(const std::string& name, row_wants& to);
  void create(const devices::device_write& write, time_point now);
  void update(const devices::device& before,
              const devices::device_settings& settings, time_point now);
  /// A disabled device is not missing. Once it is enabled, its time begins
  /// anew.
  void reset_missing(devices::device& subject, time_point now) const;
  void disconnect(const devices::device& subject);

  shard_context& context_;
  device_rows& rows_;
  device_table& table_;
  timeline_store& timeline_;
  kind_table& kinds_;
  shadow_store& shadows_;
  execution_handler& executions_;
  answer_publisher& publisher_;
  session_store& sessions_;
};

} // namespace troupe::shard
