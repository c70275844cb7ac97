#pragma once
// `troupe ctl job`: its arguments and its output.

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/operations/jobs/jobs.hpp"

namespace troupe::admin {

inline constexpr ctl_argument job_id_argument{"ID", "id", "The ID of the job"};
inline constexpr ctl_argument job_namespace_option{
  "--namespace", "tenant", "The job's tenant; needed if several have this ID"};
inline constexpr ctl_argument job_place[] = {job_id_argument,
                                             job_namespace_option};
inline constexpr ctl_argument job_file_place[] = {
  {"FILE", "file", "A JSON file with the job, as POST /jobs takes it"},
  encoding_option,
};
inline constexpr ctl_argument job_sample_option{
  "--limit", "limit", "The most devices that are named; 20 by default"};
inline constexpr ctl_argument job_preview_arguments[] = {
  job_file_place[0], encoding_option, job_sample_option};
inline constexpr ctl_argument job_target_arguments[] = {
  job_id_argument, job_sample_option, job_namespace_option};
inline constexpr ctl_argument job_approve_arguments[] = {
  job_id_argument,
  {"CODE", "code", "The approval code that troupe ctl job show prints"},
  {"--max-devices", "max_devices",
   "The most devices that the job may reach if its target grows"},
  job_namespace_option,
};
inline constexpr ctl_argument job_roster_arguments[] = {
  job_id_argument,
  {"--added", "added",
   "Only the devices that the approval before did not cover",
   ctl_argument::kind::flag},
  {"--cursor", "cursor", "The meta.cursor that --json shows for the last page"},
  limit_option,
  job_namespace_option,
};
inline constexpr ctl_argument approval_namespace_option{
  "--namespace", "tenant", "A tenant's own rule; by default that for all jobs"};
inline constexpr ctl_argument approval_rule_place[] = {
  approval_namespace_option};
inline constexpr ctl_argument approval_rule_arguments[] = {
  {"DEVICES", "max_devices",
   "The most devices that one person's jobs reach without an approval, or off"},
  approval_namespace_option,
};
inline constexpr ctl_argument job_list_arguments[] = {
  {"--status", "status",
   "Only jobs that are running, paused, completed, aborted, canceled or "
   "awaiting_approval"},
  {"--namespace", "tenant", "Only the jobs of this tenant"},
  limit_option,
};
inline constexpr ctl_argument job_change_arguments[] = {
  job_id_argument,
  {"JSON", "changes",
   "An object with the new description, per_minute, window, advance_percent or "
   "abort; null clears one"},
  job_namespace_option,
};
inline constexpr ctl_argument job_advance_arguments[] = {
  job_id_argument,
  {"--stage", "stage", "Fail unless this is the current stage, counted from 1"},
  job_namespace_option,
};
inline constexpr ctl_argument job_cancel_arguments[] = {
  job_id_argument,
  {"--force", "force", "Also cancel the executions in progress",
   ctl_argument::kind::flag},
  job_namespace_option,
};
inline constexpr ctl_argument job_execution_arguments[] = {
  job_id_argument,
  {"--status", "status", "Only these statuses, such as FAILED,TIMED_OUT"},
  {"--cursor", "cursor", "The meta.cursor that --json shows for the last page"},
  limit_option,
  job_namespace_option,
};
inline constexpr ctl_argument device_job_arguments[] = {
  {"NAME", "name", "The name of the device"},
  limit_option,
};

std::optional<ctl_failure> prepare_job(boost::json::object& with);

/// Repeats a preview until the whole target is counted, and prints the sum.
int preview_to_end(const ctl_exchange& ask, const boost::json::object& with,
                   bool as_json);

std::string print_preview(const boost::json::value& answer);
std::string print_approval_rule(const boost::json::value& answer);
std::string print_job(const boost::json::value& answer);
std::string print_jobs(const boost::json::value& answer);
std::string print_job_roster(const boost::json::value& answer);
std::string print_executions(const boost::json::value& answer);
std::string print_deleted_job(const boost::json::value& answer);

} // namespace troupe::admin
