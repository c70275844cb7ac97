#pragma once
// The background work of device management.

#include "actors/options/listener_options.hpp"
#include "base/background_task.hpp"
#include "base/result.hpp"
#include "devices/device.hpp"
#include "net/revocation_lists.hpp"
#include "server/devices/kind_sync.hpp"

#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace troupe::server {

class log_writer;

/// Borrowed for one call.
struct certificate_settings {
  std::chrono::milliseconds warning_time; ///< `alarms.certificate_expiry`
  const std::vector<actors::listener_options>& listeners;
};

/// Runs each of its tasks once a second. Jobs and files have their own threads,
/// so that a large cleanup delays no abort. Apart from the gauges, the alarms
/// and the revocation lists, only the leader of shard 0 has work.
class device_service {
public:
  /// @param node  has started. It and `log` outlive this object.
  device_service(actors::shared_state& node, log_writer& log,
                 const certificate_settings& certificates);
  ~device_service() { stop(); }
  device_service(const device_service&) = delete;
  device_service& operator=(const device_service&) = delete;

  void change(const certificate_settings& certificates);
  /// Call it after `no_more_questions` is set, and before the node stops.
  void stop();

private:
  /// @param task  returns true if it should run again at once.
  void start_task(const char* name, std::function<bool()> task);
  bool leads() const;
  void maintain_shards();
  /// Updates the gauges, and lets the leader correct the shards' wall clocks.
  void read_shard_status();
  void report(std::string_view task, const base::result<void>& outcome);

  actors::shared_state& node_;
  log_writer& log_;
  // For the thread of `maintain_shards`:
  kind_follower kinds_;
  std::vector<devices::device_counts> counts_; ///< the last known, by shard

  std::mutex mutex_;
  std::chrono::milliseconds warning_time_{0}; ///< guarded by `mutex_`
  std::shared_ptr<const net::revocation_lists>
    revoked_; ///< guarded by `mutex_`
  std::list<base::background_task> tasks_;
};

} // namespace troupe::server
