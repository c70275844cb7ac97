#pragma once
// How requests, timeouts and the job controller change a device's executions.
//
// Every replica calls these functions, also when it replays its log. They must
// not throw for any payload, and a change of a result needs a cluster version.
// Each returns the messages to publish, in their order.

#include "devices/execution.hpp"
#include "devices/shadow.hpp"
#include "devices/topics.hpp"

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The executions of one device that a command may change. The shard compares
/// `all` before and after, and updates rows, indexes, counts and timers.
struct device_executions {
  std::string_view device{};
  std::int64_t now_ms = 0;
  /// The open executions, the oldest first, and then the ended one that the
  /// request names, if there is one. The functions below may change, append and
  /// reorder elements, and remove none.
  std::vector<execution> all{};
  /// Returns the plan of a job in `all`, or null if the job was deleted.
  std::function<const job_plan*(std::string_view job)> plan_of{};
  bool retries_rejections = false; ///< for the replay of old logs
};

struct job_request {
  device_topic topic{};
  std::string_view payload{};
  bool throttled = false;
  bool device_exists = true;
};

/// The first message is `accepted` or `rejected`.
std::vector<answer> handle_job_request(device_executions& executions,
                                       const job_request& request);

/// Gives a stored execution the status that follows from its job.
void derive_status(execution& subject, const job_cancellation& of_job);

// The following functions return only `notify` and `notify_next`.

/// Appends a queued execution. The device has none of this job.
std::vector<answer> queue_execution(device_executions& executions,
                                    const job_plan& plan, std::uint16_t stage);
/// Cancels the job's execution if it is queued or, with `also_running`, open.
std::vector<answer> cancel_execution(device_executions& executions,
                                     std::string_view job, bool also_running);
/// Applies `derive_status` to all executions.
std::vector<answer> end_canceled_executions(
  device_executions& executions,
  const std::function<job_cancellation(std::string_view job)>& cancellation_of);
/// The `timeout_at_ms` of the job's execution has come.
std::vector<answer> time_out_execution(device_executions& executions,
                                       std::string_view job);
/// Notifies the device that the job's execution may start now, or is hidden.
std::vector<answer> announce_execution(device_executions& executions,
                                       std::string_view job);

// These two are for the jobs that set a desired state, which notify nobody.

/// Appends an execution, which has failed if the shadow has refused the update.
void start_desired_execution(device_executions& executions,
                             const job_plan& plan, std::uint16_t stage,
                             const shadow_result& update);
/// Ends the executions whose values are reported, or are no longer desired.
/// @param current  the classic shadow after a change; null: it is deleted.
void settle_desired_executions(device_executions& executions,
                               const shadow* current);

} // namespace troupe::devices
