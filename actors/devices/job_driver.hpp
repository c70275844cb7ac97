#pragma once
// Carries out the decisions of the job controller.

#include "actors/devices/job_watch.hpp"
#include "devices/job.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace troupe::actors {

/// Belongs to one thread, which it blocks.
class job_driver {
public:
  explicit job_driver(device_shared& node);
  ~job_driver();
  job_driver(const job_driver&) = delete;
  job_driver& operator=(const job_driver&) = delete;

  /// Every node calls this once a second while there are kinds or jobs.
  /// @param leads  this node leads shard 0, so it queues, advances and aborts.
  /// @returns true if it should be called again at once.
  bool step(bool leads);

private:
  struct known_job {
    devices::job job{};
    std::unique_ptr<job_rollout> rollout; ///< only on the leader
  };

  void follow_records();
  void update_alarms();
  void watch_waiting_jobs();
  bool lead(known_job& known);
  /// Finds the plans that a late command has left behind after a deletion.
  void find_orphaned_plans();

  device_shared& node_;
  std::size_t shards_;                        ///< as of the last step
  std::map<std::string, known_job> jobs_;     ///< by the key of the record
  std::map<std::string, std::string> alarms_; ///< the raised ones' reasons
  job_watch watch_;
  /// The plans that had no record at the last search.
  std::set<std::string> suspects_;
  /// Stands in for the record of a plan that two searches have found.
  known_job orphan_;
  std::chrono::steady_clock::time_point next_search_;
};

/// What the jobs that can still queue or run executions refer to.
struct job_references {
  std::set<std::string, std::less<>> groups{};
  std::set<std::string, std::less<>> kinds{};
  std::set<std::string, std::less<>> file_ids{};
};
/// Reads only the cluster metadata.
job_references references_of_open_jobs(const device_shared& node);

} // namespace troupe::actors
