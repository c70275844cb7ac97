#pragma once
// The background pass that verifies a node's files.

#include "base/background_task.hpp"
#include "server/damage/damage_files.hpp"

#include <atomic>

namespace troupe::actors {
class node;
}

namespace troupe::server {

class membership;
class operator_interfaces;

/// Reads the databases at `storage.verify_rate`, has damage repaired, raises
/// `disk_damaged`, and deletes damaged data that the cluster no longer needs.
/// It has a thread of its own, and must end before the node stops.
class damage_watch {
public:
  /// @param serves  becomes true when the node's start is complete.
  damage_watch(actors::node& node, const membership& cluster,
               operator_interfaces& operators, const config::settings& settings,
               const std::atomic<bool>& serves, log_writer& log);

private:
  using clock = std::chrono::steady_clock;

  void verify_files();
  /// Waits as long as reading `bytes` may take. @returns false: it is stopping.
  bool pace(std::uint64_t bytes);
  void look();
  void tell(health_rules::finding alarm);
  void try_repair();
  void discard_damaged_data();

  actors::node& node_;
  const membership& cluster_;
  operator_interfaces& operators_;
  const config::settings settings_;
  const std::atomic<bool>& serves_;
  log_writer& log_;
  std::vector<damage_note> repairs_;
  std::string found_;    ///< damage that is not repaired yet
  std::string obstacle_; ///< to the last attempt to repair it
  std::string told_;     ///< the message of the alarm
  clock::time_point look_at_{};
  clock::time_point repair_at_{};
  base::background_task task_;
};

} // namespace troupe::server
