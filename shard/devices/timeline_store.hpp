#pragma once
// The timelines of a shard's devices.

#include "devices/changes.hpp"
#include "shard/devices/device_table.hpp"

namespace troupe::shard {

class shard_outbox;

/// Owns the timeline rows and `device::timeline`. It writes rows without
/// reading them, so a command wants only the device. Before the feature
/// `timelines`, it adds nothing.
class timeline_store {
public:
  timeline_store(const shard_context& context, device_rows& rows,
                 device_table& table)
    : context_(context),
      rows_(rows),
      table_(table) {}

  /// Adds an event, and counts it in `subject`, which the caller stores.
  /// @returns whether `subject` has changed.
  bool add(devices::device& subject, devices::timeline_event event,
           time_point now);

  void want(const devices::timeline_note& note, row_wants& to);
  /// Adds an event, and stores the device. The caller must not store a copy of
  /// the device that it has read earlier.
  /// @returns whether the event was added.
  bool apply(const devices::timeline_note& note, time_point now);

  /// Erases all events. The caller stores or deletes `subject`.
  void erase_all(devices::device& subject);

private:
  const shard_context& context_;
  device_rows& rows_;
  device_table& table_;
};

/// Adds an event from any command of any shard, without wanting a row. The
/// device's shard applies it exactly once, in a later entry.
void forward_to_timeline(const shard_context& context, shard_outbox& outbox,
                         devices::timeline_note note);

} // namespace troupe::shard
