#pragma once
// Applies the requests, changes and timers that concern job executions.

#include "devices/execution_policy.hpp"
#include "shard/devices/answer_publisher.hpp"
#include "shard/devices/device_table.hpp"
#include "shard/devices/execution_table.hpp"
#include "shard/devices/shadow_store.hpp"
#include "shard/devices/timeline_store.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// Passes a device's executions to devices/execution_policy, stores what that
/// changes, and publishes the notifications. It owns `device::open_jobs`.
class execution_handler {
public:
  execution_handler(const shard_context& context, device_rows& rows,
                    device_table& table, timeline_store& timeline,
                    execution_table& executions, shadow_store& shadows,
                    answer_publisher& publisher)
    : context_(context),
      rows_(rows),
      table_(table),
      timeline_(timeline),
      executions_(executions),
      shadows_(shadows),
      publisher_(publisher) {}

  /// Wants a device, its open executions, and that of `job` unless it is empty.
  void want(std::string_view device, std::string_view job, row_wants& to);
  /// Wants what a job needs beyond `want` to set a device's desired state.
  void want_desired(std::string_view device, row_wants& to);
  /// Wants what `end_canceled` needs, which is little unless a job is canceled.
  void want_canceled(const devices::device& subject, row_wants& to);
  /// Returns the job that a request names; empty: none.
  static std::string_view job_of(const devices::device_topic& topic) noexcept;

  /// Applies a request. The caller publishes the answers.
  /// @param subject  null: the device does not exist.
  std::vector<devices::answer> handle(devices::device* subject,
                                      const devices::job_request& request,
                                      time_point now);
  devices::reply apply(const devices::queue_executions& change, time_point now);
  devices::reply apply(const devices::update_executions& change,
                       time_point now);
  /// Ends the executions that wait for the shadow which a request has changed.
  /// It needs the rows of `want` if the device has open executions.
  void follow_shadow(devices::device& subject,
                     const devices::device_topic& topic,
                     const devices::shadow_result& result, time_point now);
  void time_passed(const timer_key& due, time_point now);
  /// Stores and notifies the cancellations that follow from the device's jobs.
  /// All other changes of its executions begin with this.
  void end_canceled(devices::device& subject, time_point now);
  /// For a device that has got a gateway. It needs the rows of `want`.
  void follow_gateway(devices::device& subject, time_point now);
  /// Ends the open executions of a device that is deleted or changes its
  /// tenant. The caller stores `subject`.
  void remove_all(devices::device& subject, time_point now);

private:
  using decision =
    std::function<std::vector<devices::answer>(devices::device_executions&)>;

  /// Returns the device's execution of the job that a request names, unless it
  /// is open.
  std::optional<devices::execution> find_ended(const devices::device& subject,
                                               std::string_view job) const;
  /// @param job  an execution of it is included even if it has ended.
  std::vector<devices::answer> decide(devices::device& subject,
                                      std::string_view job, time_point now,
                                      const decision& policy);
  /// As `decide`, but on the executions as they are stored.
  std::vector<devices::answer> rewrite(devices::device& subject,
                                       std::string_view job, time_point now,
                                       const decision& policy);
  /// Decides, and publishes the notifications.
  void notify(devices::device& subject, time_point now, const decision& policy);
  /// Updates the shadow, publishes its answers, and creates the execution.
  void set_desired(devices::device& subject, const devices::job_plan& plan,
                   std::uint16_t stage, time_point now);
  /// @returns whether the execution has changed.
  bool update(const devices::update_executions& change, const std::string& name,
              time_point now);

  const shard_context& context_;
  device_rows& rows_;
  device_table& table_;
  timeline_store& timeline_;
  execution_table& executions_;
  shadow_store& shadows_;
  answer_publisher& publisher_;
};

} // namespace troupe::shard
