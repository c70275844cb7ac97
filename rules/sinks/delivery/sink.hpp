#pragma once
// One action of one rule at work: its lanes, from their start to their end.

#include "rules/sinks/delivery/lane.hpp"

namespace troupe::rules::sinks {

/// Shard *s* is carried by lane *s* mod *n*, on the threads of the action's
/// pool. The lanes divide the action's workers among them.
class sink {
public:
  /// A send that is under way at the end gets so long, since one that is cut
  /// off may double its records.
  static constexpr std::chrono::seconds grace{1};

  /// @param port, world  outlive this.
  sink(sink_plan plan, std::shared_ptr<sink_inbox> inbox, shard_port& port,
       sql::context& world);
  /// Waits until no lane runs.
  ~sink();
  sink(const sink&) = delete;
  sink& operator=(const sink&) = delete;

  const sink_plan& plan() const noexcept { return plan_; }
  /// Begins the end, so that several sinks have their `grace` together.
  void wind_down();
  /// Any thread.
  progress look() const;
  /// Hands the request to the failing worker whose first record is the oldest.
  /// @returns false if no worker is failing.
  bool skip(const std::shared_ptr<skip_request>& request);
  /// When that record was received; nullopt if no worker is failing.
  std::optional<std::int64_t> oldest_failing_ms() const;

private:
  worker_pool& workers() const { return plan_.action->pool->workers(); }

  /// Null if no worker is failing.
  sink_worker* oldest_failing() const;

  const sink_plan plan_;
  const std::shared_ptr<sink_inbox> inbox_;
  sink_history history_;
  std::stop_source stop_;
  clock::time_point ends_at_ = worker_pool::never;
  std::vector<std::unique_ptr<sink_worker>> lanes_;
};

} // namespace troupe::rules::sinks
