#pragma once
// Notices the progress of the jobs that wait for devices.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::actors {

class job_rollout;
struct device_shared;

/// It asks each shard one question, however many jobs wait, and reads their
/// rows only where the progress of some job has changed. It blocks.
class job_watch {
public:
  explicit job_watch(device_shared& node) : node_(node) {}

  /// Does nothing until about a second after the last time.
  /// @param rollouts  one for each of `jobs`.
  void poll(const std::vector<std::string>& jobs,
            const std::vector<job_rollout*>& rollouts);

private:
  device_shared& node_;
  /// The `device_status::job_changes` up to which each shard was compared.
  std::vector<std::uint64_t> compared_;
  std::chrono::steady_clock::time_point next_poll_{};
  std::chrono::steady_clock::time_point next_full_read_{};
};

} // namespace troupe::actors
