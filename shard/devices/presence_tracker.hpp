#pragma once
// Decides whether each device of a shard is online, offline or missing.

#include "shard/devices/answer_publisher.hpp"
#include "shard/devices/device_table.hpp"
#include "shard/devices/kind_table.hpp"
#include "shard/devices/timeline_store.hpp"
#include "shard/state/node_incarnations.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::shard {

/// Owns `device::presence` and `device::certificate`.
class presence_tracker {
public:
  presence_tracker(shard_context& context, device_rows& rows,
                   device_table& table, timeline_store& timeline,
                   kind_table& kinds, answer_publisher& publisher,
                   const node_incarnations& nodes)
    : context_(context),
      rows_(rows),
      table_(table),
      timeline_(timeline),
      kinds_(kinds),
      publisher_(publisher),
      nodes_(nodes) {}

  /// Wants the rows for any of the next three functions.
  /// @returns the device, if it is known already and exists.
  std::optional<devices::device> want(const std::string& name, row_wants& to);
  void want_events(row_wants& to);

  // These return whether the device has changed.
  bool report(const devices::presence_change& change, time_point now);
  bool release_if_lost(const std::string& name, time_point now);
  void time_passed(const timer_key& due, time_point now);

  /// A single node has started, so the connections of all earlier runs are
  /// gone.
  void restart();
  /// The nodes that have ended, and on which devices are still online.
  std::vector<devices::node_run> lost_nodes() const;

private:
  bool is_lost(const devices::node_run& node) const;
  bool is_outdated(const devices::presence_change& change,
                   const devices::device_presence& known) const;
  void set_online(const devices::device& before,
                  const devices::presence_change& change, time_point now);
  /// Takes the connection's certificate, and settles a pending credential.
  void note_credentials(const devices::device& before, devices::device& after,
                        const devices::presence_change& change, time_point now);
  void set_offline(const devices::device& before,
                   const devices::presence_change& change, time_point now);

  shard_context& context_;
  device_rows& rows_;
  device_table& table_;
  timeline_store& timeline_;
  kind_table& kinds_;
  answer_publisher& publisher_;
  const node_incarnations& nodes_;
};

} // namespace troupe::shard
