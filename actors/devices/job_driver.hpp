#pragma once
// Carries out the decisions of the job controller.

#include <set>
#include <string>

namespace troupe::actors {

struct shared_state;

/// Belongs to one thread, which it blocks.
class job_driver {
public:
  explicit job_driver(shared_state& node);

  /// Every node calls this once a second while there are kinds or jobs.
  /// @param leads  this node leads shard 0, so it queues, advances and aborts.
  /// @returns true if it should be called again at once.
  bool step(bool leads);
};

/// What the jobs that can still queue or run executions refer to.
struct job_references {
  std::set<std::string, std::less<>> groups{};
  std::set<std::string, std::less<>> kinds{};
  std::set<std::string, std::less<>> file_ids{};
};
/// Reads only the cluster metadata.
job_references references_of_open_jobs(const shared_state& node);

} // namespace troupe::actors
