#pragma once
// The changes of a shard's device rows, and their replies.

#include "devices/execution.hpp"
#include "devices/receipt.hpp"
#include "devices/timeline.hpp"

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
  bool throttled = false; ///< Only releases before 0.12 set it.

  friend bool operator==(const requester&, const requester&) = default;
};

struct device_write {
  std::string name{};
  /// The `device::id` and `device::version` that the caller has read. Both are
  /// 0 to create the device.
  std::uint64_t expected_id = 0;
  std::uint64_t expected_version = 0;
  device_settings settings{}; ///< The caller has checked them.

  friend bool operator==(const device_write&, const device_write&) = default;
};
/// Disconnects a device if it is disabled, if its kind, group or tenant
/// changes, or if it loses a credential. In another tenant, it gets a new `id`
/// and loses its executions.
struct put_devices {
  std::vector<device_write> items{};

  friend bool operator==(const put_devices&, const put_devices&) = default;
};

struct device_deletion {
  std::string name{};
  std::uint64_t expected_id = 0;      ///< 0: any
  std::uint64_t expected_version = 0; ///< 0: any

  friend bool operator==(const device_deletion&,
                         const device_deletion&) = default;
};
/// Also disconnects the devices, deletes their shadows, and sets their open
/// executions to `removed`.
struct delete_devices {
  std::vector<device_deletion> items{};

  friend bool operator==(const delete_devices&,
                         const delete_devices&) = default;
};

struct put_kind {
  kind_policy policy{};

  friend bool operator==(const put_kind&, const put_kind&) = default;
};

struct presence_change {
  std::string name{};
  bool online = true;
  /// The session's epoch in a cluster. A change with a lower one than the row
  /// has is ignored. A single node passes 0, and reports in the true order.
  std::uint64_t order = 0;
  /// The `login_version_for` of the login. If it is outdated, the shard
  /// closes the connection instead of noting it.
  std::uint64_t login_version = 0;
  std::uint64_t connection = 0; ///< see `shard::connection_number`
  std::int64_t at_ms = 0;
  std::string detail{}; ///< the address if `online`, and otherwise the reason
  /// Only in the first report of a connection.
  std::optional<net::certificate_facts> certificate{};

  friend bool operator==(const presence_change&,
                         const presence_change&) = default;
};
/// Must be proposed by the node that has the connections.
struct report_presence {
  std::vector<presence_change> items{};

  friend bool operator==(const report_presence&,
                         const report_presence&) = default;
};

/// Sets these devices offline if they are online on a node that has ended.
struct release_lost {
  std::vector<std::string> names{};

  friend bool operator==(const release_lost&, const release_lost&) = default;
};

/// A shadow request of the HTTP API. The answers to an accepted update or
/// deletion are also published.
struct call_shadow {
  std::string topic{}; ///< see `shadow_topic`
  std::string payload{};
  std::string tenant{}; ///< The devices of other tenants are not found.
  bool throttled = false;

  friend bool operator==(const call_shadow&, const call_shadow&) = default;
};

/// The plan of an aborted or canceled job sets its `job_cancellation`.
struct put_job {
  job_plan plan{};
  bool cancels_running = false;

  friend bool operator==(const put_job&, const put_job&) = default;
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
  /// Has to be that of the plan. It tells the shard to read the shadows.
  bool sets_desired = false;

  friend bool operator==(const queue_executions&,
                         const queue_executions&) = default;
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

  friend bool operator==(const update_executions&,
                         const update_executions&) = default;
};

/// Has no effect, and the outcome `conflict`, without the job's plan.
struct update_roster {
  std::string job{};
  std::vector<roster_entry> entries{};
  bool erases = false;

  friend bool operator==(const update_roster&, const update_roster&) = default;
};

/// Has the outcome `conflict` while the shard has executions of the job.
struct erase_job {
  std::string job{};

  friend bool operator==(const erase_job&, const erase_job&) = default;
};

struct put_file_part {
  std::string file{}; ///< a `file_link::id`
  std::uint32_t index = 0;
  std::optional<std::string> bytes{}; ///< nullopt: the part is erased

  friend bool operator==(const put_file_part&, const put_file_part&) = default;
};

/// A durable subscription in the shard of its filter.
struct held_filter {
  std::string client_id{};
  std::string share_name{};
  std::string filter{};

  friend bool operator==(const held_filter&, const held_filter&) = default;
};
/// Copies subscriptions from before the feature `devices` to the shards that
/// publish their answers (ADR 34).
struct mirror_holds {
  std::vector<held_filter> items{};

  friend bool operator==(const mirror_holds&, const mirror_holds&) = default;
};

/// The shard's time does not follow corrections of the wall clock, or a long
/// downtime. Timestamps and time windows add this difference to it.
struct set_clock_lead {
  /// A thousand years; it keeps sums of times from overflowing.
  static constexpr std::int64_t lead_max_ms = 31'557'600'000'000;
  std::int64_t lead_ms = 0;

  friend bool operator==(const set_clock_lead&,
                         const set_clock_lead&) = default;
};

struct timeline_note {
  std::string name{};
  timeline_event event{};
  std::string tenant{}; ///< If set, a device of another tenant is skipped.

  friend bool operator==(const timeline_note&, const timeline_note&) = default;
};
/// Adds events that happened outside the shard to the timelines of its devices,
/// and skips other names.
struct note_events {
  std::vector<timeline_note> items{};

  friend bool operator==(const note_events&, const note_events&) = default;
};

/// What the session of a client has done with messages that have receipts. The
/// session's shard passes each report on to the shard of its receipt.
struct report_receipts {
  std::string client_id{};
  std::vector<receipt_report> items{};

  friend bool operator==(const report_receipts&,
                         const report_receipts&) = default;
};

/// Erases receipts before their retention ends, without an event.
struct erase_receipts {
  std::vector<receipt_id> ids{};

  friend bool operator==(const erase_receipts&,
                         const erase_receipts&) = default;
};

struct change {
  std::variant<put_devices, delete_devices, put_kind, report_presence,
               release_lost, call_shadow, put_job, queue_executions,
               update_executions, erase_job, put_file_part, mirror_holds,
               set_clock_lead, note_events, report_receipts, erase_receipts,
               update_roster>
    what;

  friend bool operator==(const change&, const change&) = default;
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
  // For `call_shadow`, and for the sender of a request over MQTT:
  std::uint16_t code = 0;
  std::string document{}; ///< the payload of `accepted` or `rejected`
  /// If set, the sender may get `document` on this topic without a
  /// subscription.
  std::string topic{};

  friend bool operator==(const reply&, const reply&) = default;
};

} // namespace troupe::devices
