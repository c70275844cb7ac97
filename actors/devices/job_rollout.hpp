#pragma once
// Takes the steps of one job on the leader of shard 0.

#include "actors/devices/job_counter.hpp"
#include "actors/devices/job_queuer.hpp"
#include "actors/devices/job_sweep.hpp"
#include "devices/job_stall.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

/// Every step begins with the job's record and the shards' progress, so two
/// nodes that both believe that they lead only repeat each other's work. It
/// blocks.
class job_rollout {
public:
  explicit job_rollout(device_shared& node);
  job_rollout(const job_rollout&) = delete;
  job_rollout& operator=(const job_rollout&) = delete;

  /// Does nothing if the job has not changed since a recent step that left
  /// nothing to do, or while the job waits.
  /// @param subject  has the revision 0 if it is deleted and has no record.
  /// @returns true if it should be called again at once.
  bool step(const devices::job& subject);

  /// Whether the job asks no shard until its record changes, its window opens
  /// or closes, it stalls, or `compare` shows other progress.
  bool is_waiting() const noexcept { return is_waiting_; }
  /// Ends the waiting if a shard's progress differs from that of the last step.
  void compare(std::uint16_t shard,
               const std::optional<devices::job_progress>& progress);

private:
  bool is_due(const devices::job& subject) const;
  void run(const devices::job& subject, job_step& result);
  /// Takes a step in counting the devices for an approval.
  void count(const devices::job& subject, const devices::job_survey& survey,
             job_step& result);
  /// Queues only the executions that the job's approval allows.
  /// @returns whether nothing is left to queue for now.
  bool queue(const devices::job& subject, const devices::job_survey& survey,
             const std::vector<job_in_shard>& shards, job_step& result);
  /// Adds devices to the roster, for which the approver has left room.
  void admit(const devices::job& subject, const roster_entries& entries,
             job_step& result);
  /// Aborts the job if the step has failed to evaluate its condition.
  void check_condition(const devices::job& subject, job_step& result);
  /// Returns the first devices that the job waits for.
  base::result<std::vector<devices::device>>
  find_awaited(const devices::job& subject) const;
  /// @returns whether no cancellation is left to store or to notify.
  bool cancel(const devices::job& subject,
              const std::vector<job_in_shard>& shards, job_step& result);
  /// @returns whether all devices with a queued execution have been notified.
  bool announce(const devices::job& subject,
                const std::vector<job_in_shard>& shards, job_step& result);
  void erase(const devices::job& subject, job_step& result);
  /// @returns whether the record has changed.
  bool store(devices::job next, job_step& result);
  void log(const devices::job& subject, bool is_warning,
           const std::string& text) const;

  device_shared& node_;
  device_store store_;
  job_queuer queuer_;
  std::optional<job_counter> counter_; ///< while it reads the devices
  bool must_read_devices_ = false; ///< The registry's counts do not suffice.
  std::map<std::uint16_t, std::string> erased_rosters_; ///< positions by shard
  job_sweep sweep_;
  devices::job_stall stall_;
  std::size_t batch_size_ = devices::change_items_max;
  std::vector<job_in_shard> progress_; ///< of all shards while it waits
  bool is_waiting_ = false;
  std::uint64_t revision_ = 0; ///< of the job in the last step
  std::chrono::steady_clock::time_point idle_until_{};
  bool was_hidden_ = false;   ///< paused or outside its window in the last step
  bool has_canceled_ = false; ///< `cancel` is done with this revision.
  bool has_logged_failure_ = false;
};

} // namespace troupe::actors
