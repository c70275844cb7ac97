#pragma once
// The changes of a shard's device rows, and their replies.

#include "devices/execution.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe::devices {

/// The most items or names in one change. All must belong to its shard.
inline constexpr std::size_t change_items_max = 512;

/// The sender of a request over MQTT. The shard serves the device itself, its
/// gateway, and a sender with `has_rule` whose tenant can see the device.
struct requester {
  std::string device{};   ///< empty: the client has not logged in as a device
  std::string tenant{};   ///< empty: none
  bool has_rule = false;  ///< An explicit ACL rule allows the topic.
  bool throttled = false; ///< The request exceeds the device's rate limit.

  friend bool operator==(const requester&, const requester&) = default;
};

struct device_write {
  std::string name{};
  /// The `device::id` and `device::version` that the caller has read. Both are
  /// 0 to create the device.
  std::uint64_t expected_id = 0;
  std::uint64_t expected_version = 0;
  device_settings settings{}; ///< The caller has checked them.
};
/// Disconnects a device if it is disabled, if its kind, group or tenant
/// changes, or if it loses a credential.
struct put_devices {
  std::vector<device_write> items{};
};

struct device_deletion {
  std::string name{};
  std::uint64_t expected_id = 0;      ///< 0: any
  std::uint64_t expected_version = 0; ///< 0: any
};
/// Also disconnects the devices, deletes their shadows, and sets their open
/// executions to `removed`.
struct delete_devices {
  std::vector<device_deletion> items{};
};

struct put_kind {
  kind_policy policy{};
};

struct presence_change {
  std::string name{};
  bool online = true;
  /// The session's epoch in a cluster. A change with a lower one than the row
  /// has is ignored. A single node passes 0, and reports in the true order.
  std::uint64_t order = 0;
  /// The `device::login_version` at the login. If it is outdated, the shard
  /// closes the connection instead of noting it.
  std::uint64_t login_version = 0;
  std::uint64_t connection = 0; ///< see `shard::connection_number`
  std::int64_t at_ms = 0;
  std::string detail{}; ///< the address if `online`, and otherwise the reason
};
/// Must be proposed by the node that has the connections.
struct report_presence {
  std::vector<presence_change> items{};
};

/// Sets these devices offline if they are online on a node that has ended.
struct release_lost {
  std::vector<std::string> names{};
};

/// A shadow request of the HTTP API. The answers to an accepted update or
/// deletion are also published.
struct call_shadow {
  std::string topic{}; ///< see `shadow_topic`
  std::string payload{};
  std::string tenant{}; ///< The devices of other tenants are not found.
  bool throttled = false;
};

struct put_job {
  job_plan plan{};
};

/// Has no effect, and the outcome `conflict`, unless the job is running and its
/// cursor is `expected_cursor`. It skips the names that are not devices of the
/// job's tenant, and those that have an execution of the job.
struct queue_executions {
  static constexpr std::uint16_t stages_max = 100;
  std::string job{};
  std::uint16_t stage = 0;
  std::string expected_cursor{};
  std::string next_cursor{};
  std::vector<std::string> names{};
};

enum class execution_action : std::uint8_t {
  cancel_queued,
  cancel_open,
  announce,
  erase, ///< An open execution is canceled first.
};
struct update_executions {
  std::string job{};
  execution_action action = execution_action::cancel_queued;
  std::vector<std::string> names{};
};

/// Has the outcome `conflict` while the shard has executions of the job.
struct erase_job {
  std::string job{};
};

struct put_file_part {
  std::string file{}; ///< a `file_link::id`
  std::uint32_t index = 0;
  std::optional<std::string> bytes{}; ///< nullopt: the part is erased
};

/// A durable subscription in the shard of its filter.
struct held_filter {
  std::string client_id{};
  std::string share_name{};
  std::string filter{};
};
/// Copies subscriptions from before the feature `devices` to the shards that
/// publish their answers (ADR 34).
struct mirror_holds {
  std::vector<held_filter> items{};
};

struct change {
  std::variant<put_devices, delete_devices, put_kind, report_presence,
               release_lost, call_shadow, put_job, queue_executions,
               update_executions, erase_job, put_file_part, mirror_holds>
    what;
};

enum class outcome : std::uint8_t {
  done,
  unchanged,
  not_found,
  exists,
  conflict, ///< The row is not as the change expects it.
};

struct reply {
  /// One for each item of `put_devices` and `delete_devices`. All other changes
  /// have exactly one.
  std::vector<outcome> outcomes{};
  /// The devices or executions that the change has created or changed.
  std::uint32_t changed = 0;
  // For `call_shadow`:
  std::uint16_t code = 0;
  std::string document{}; ///< the payload of `accepted` or `rejected`
};

} // namespace troupe::devices
