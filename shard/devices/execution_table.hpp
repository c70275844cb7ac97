#pragma once
// The rows of jobs and executions, with all that is derived from them.

#include "devices/changes.hpp"
#include "shard/devices/device_rows.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace troupe::shard {

/// Keeps the index, the job's counts and the timer in step with each
/// execution's row. A job has a row of progress exactly while it has a plan.
class execution_table {
public:
  execution_table(shard_context& context, device_rows& rows)
    : context_(context),
      rows_(rows) {}

  /// Wants a job's plan and progress.
  void want_job(std::string_view job, row_wants& to);
  void want(std::string_view device, std::string_view job, row_wants& to);
  void want(const devices::put_job& change, row_wants& to);
  /// Wants what `cancellation_of` needs.
  /// @returns whether the job is canceled, or the wanted commands may cancel
  /// it.
  bool want_cancellation(std::string_view job, row_wants& to);

  devices::job_cancellation cancellation_of(std::string_view job) const;
  /// Null if there is none. It is valid until the plan changes or `evict`.
  const devices::job_plan* plan_of(std::string_view job);
  devices::outcome put_plan(const devices::put_job& change, time_point now);
  /// See `devices::eager_roster`.
  void add_to_eager_roster(std::string_view job, const std::string& device);
  devices::outcome update_roster(const devices::update_roster& change);
  devices::outcome erase_job(std::string_view job);
  /// @returns false, and changes nothing, unless the job's cursor is `from`.
  bool move_cursor(std::string_view job, const std::string& from,
                   const std::string& to);

  /// See `device_rows::knows`.
  bool knows(std::string_view device, std::string_view job) const;
  std::optional<devices::execution> find(std::string_view device,
                                         std::string_view job) const;
  /// Creates or changes an execution, and sets its `timer_at_ms`.
  /// @param before  null: it is new.
  void store(const devices::execution* before, devices::execution& after);
  void erase(const devices::execution& ended);

  /// Changes with each row of progress, and is never 0. It is not stored, so
  /// replicas differ in it.
  std::uint64_t changes() const noexcept { return changes_; }

  /// Forgets the decoded plans.
  void evict() { plans_.clear(); }

private:
  void update_derived_rows(const devices::execution* before,
                           const devices::execution* after);
  void count_outcome(const devices::execution* before,
                     const devices::execution& after);
  void forget_plan(std::string_view job);
  void put_progress(const std::string& key,
                    const devices::job_progress& progress);

  shard_context& context_;
  device_rows& rows_;
  std::map<std::string, devices::job_plan, std::less<>> plans_;
  /// The jobs whose end was wanted and is not applied. They only add wants.
  std::set<std::string, std::less<>> ending_;
  std::uint64_t changes_ = 1;
};

/// The device and the job that a timer of the kind `execution` is for.
struct execution_name {
  std::string_view device;
  std::string_view job;
};
execution_name execution_of(const timer_key& timer) noexcept;

} // namespace troupe::shard
