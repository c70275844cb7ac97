#pragma once
// Operations on jobs and their executions.

#include "admin/operations/operation.hpp"
#include "devices/persons.hpp"

namespace troupe::admin::ops {

// A `tenant` reaches only its own jobs and devices, and an empty one reaches
// all. Unless said otherwise, the reply is the job as `job_viewer` shows it.

/// Under a rule for approvals, it waits a few seconds for the count of devices.
/// Like each change of a job, it replies with the `audited_member`.
struct create_job {
  static constexpr operation_traits traits{.name = "job create",
                                           .changes = true};
  std::string text{}; ///< the definition as JSON
  /// The caller's JSON, if `text` was converted. It has the exact `document`.
  std::string original{};
  std::string tenant{};
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(create_job, (), (text, original, tenant, by))

/// Replies with the `count` of a target's devices, the first ones as `data`,
/// and `meta`. A condition is searched for about a second, so the caller adds
/// up the counts while `meta` has a `cursor`.
struct preview_job {
  static constexpr operation_traits traits{.name = "job preview",
                                           .scope = operation_scope::shared};
  std::string id{};   ///< of a stored job; empty: `text` has a definition
  std::string text{}; ///< as in `create_job`
  std::string original{};
  std::string tenant{};
  std::string cursor{};
  std::size_t limit = 20;
  bool sees_shadows = true;
  bool by_stage = false; ///< also counts each stage, which reads every device
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(preview_job, (),
                      (id, text, original, tenant, cursor, limit, sees_shadows,
                       by_stage))

struct approve_job {
  static constexpr operation_traits traits{
    .name = "job approve", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  std::string code{}; ///< see `devices::approval_code`
  std::optional<std::uint64_t> max_devices{};
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(approve_job, (), (id, tenant, code, max_devices, by))

/// See `devices::reject_changes`.
struct reject_job_changes {
  static constexpr operation_traits traits{
    .name = "job reject", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(reject_job_changes, (), (id, tenant))

/// Lists the devices of a job's approval by name, as `data` with `meta`.
struct list_job_roster {
  static constexpr operation_traits traits{
    .name = "job roster", .scope = operation_scope::shared, .replicated = true};
  std::string id{};
  std::string tenant{};
  bool added = false; ///< only those that the approval before did not cover
  std::string cursor{};
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_job_roster, (), (id, tenant, added, cursor, limit))

// These two reply with the rule of a tenant, or of the head office.

struct show_approval_rule {
  static constexpr operation_traits traits{.name = "job approval",
                                           .scope = operation_scope::shared};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_approval_rule, (), (tenant))

struct change_approval_rule {
  static constexpr operation_traits traits{
    .name = "job require-approval", .changes = true, .replicated = true};
  std::string tenant{};
  std::string max_devices{};                        ///< a number, or `off`
  devices::person_list by = devices::ctl_persons(); ///< empty for an API key
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_approval_rule, (), (tenant, max_devices, by))

/// Replies with `data` and `meta`.
struct list_jobs {
  static constexpr operation_traits traits{.name = "job list",
                                           .scope = operation_scope::shared};
  std::string status{}; ///< empty: any
  std::string tenant{};
  std::size_t page = 1;
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_jobs, (), (status, tenant, page, limit))

struct show_job {
  static constexpr operation_traits traits{
    .name = "job show", .scope = operation_scope::shared, .replicated = true};
  std::string id{};
  std::string tenant{};
  bool with_document = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_job, (), (id, tenant, with_document))

struct change_job {
  static constexpr operation_traits traits{
    .name = "job set", .changes = true, .replicated = true};
  std::string id{};
  std::string changes{}; ///< see `apply_job_changes`
  std::string tenant{};
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_job, (), (id, changes, tenant, by))

struct pause_job {
  static constexpr operation_traits traits{
    .name = "job pause", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(pause_job, (), (id, tenant))

struct resume_job {
  static constexpr operation_traits traits{
    .name = "job resume", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(resume_job, (), (id, tenant))

struct advance_job {
  static constexpr operation_traits traits{
    .name = "job advance", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  std::uint16_t stage = 0; ///< has to be the current one, from 1; 0: any
  devices::person_list by = devices::ctl_persons();
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(advance_job, (), (id, tenant, stage, by))

struct cancel_job {
  static constexpr operation_traits traits{
    .name = "job cancel", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  bool force = false; ///< also cancels the executions in progress
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(cancel_job, (), (id, tenant, force))

/// Waits a few seconds for the executions to be erased, so that the ID of a
/// small job is free on return. Replies with `id` and `deleted`.
struct delete_job {
  static constexpr operation_traits traits{
    .name = "job delete", .changes = true, .replicated = true};
  std::string id{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_job, (), (id, tenant))

// The lists of executions reply with `data`, and with a `meta` that has the
// `cursor` of the next page.

/// Lists by status, and then by device.
struct list_job_executions {
  static constexpr operation_traits traits{.name = "job executions",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string id{};
  std::string tenant{};
  std::string status{}; ///< separated by commas; empty: any
  std::string cursor{};
  std::size_t limit = 100;
  bool with_details = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_job_executions, (),
                      (id, tenant, status, cursor, limit, with_details))

/// Lists by the ID of the job.
struct list_device_executions {
  static constexpr operation_traits traits{.name = "device jobs",
                                           .scope = operation_scope::shared};
  std::string name{};
  std::string tenant{};
  std::string cursor{};
  std::size_t limit = 100;
  bool with_details = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_device_executions, (),
                      (name, tenant, cursor, limit, with_details))

} // namespace troupe::admin::ops
