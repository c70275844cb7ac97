#pragma once
// Takes the steps of one job on the leader of shard 0.

#include "actors/devices/job_queuer.hpp"
#include "actors/devices/job_sweep.hpp"

#include <chrono>
#include <string>

namespace troupe::actors {

/// Every step begins with the job's record and the shards' progress, so two
/// nodes that both believe that they lead only repeat each other's work. It
/// blocks.
class job_rollout {
public:
  explicit job_rollout(shared_state& node);
  job_rollout(const job_rollout&) = delete;
  job_rollout& operator=(const job_rollout&) = delete;

  /// Does nothing if the job has not changed since a recent step that left
  /// nothing to do.
  /// @param subject  has the revision 0 if it is deleted and has no record.
  /// @param open_jobs  see `job_batch_size`.
  /// @returns true if it should be called again at once.
  bool step(const devices::job& subject, std::size_t open_jobs);

private:
  void run(const devices::job& subject, job_step& result);
  void cancel(const devices::job& subject,
              const std::vector<job_in_shard>& shards, job_step& result);
  /// @returns whether all devices with a queued execution have been notified.
  bool announce(const devices::job& subject,
                const std::vector<job_in_shard>& shards, job_step& result);
  void erase(const devices::job& subject, job_step& result);
  /// @returns whether the record has changed.
  bool store(devices::job next, job_step& result);
  void log(const devices::job& subject, bool is_warning,
           const std::string& text) const;

  shared_state& node_;
  device_store store_;
  job_queuer queuer_;
  job_sweep sweep_;
  std::uint64_t revision_ = 0; ///< of the job in the last step
  std::chrono::steady_clock::time_point idle_until_{};
  bool was_hidden_ = false; ///< paused or outside its window in the last step
  bool has_logged_failure_ = false;
};

} // namespace troupe::actors
