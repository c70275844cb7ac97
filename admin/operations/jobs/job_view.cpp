#include "admin/operations/jobs/job_view.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/devices/shadow_values.hpp"
#include "admin/operations/field_codec.hpp"
#include "admin/operations/operation.hpp"
#include "base/time_text.hpp"
#include "config/text.hpp"
#include "devices/job_approval.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_payload.hpp"
#include "devices/job_proposal.hpp"
#include "devices/job_window.hpp"
#include "devices/shadow_node.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace job_output {

constexpr std::string_view count_names[devices::execution_status_count] = {
  "queued",   "in_progress", "succeeded", "failed",
  "rejected", "timed_out",   "canceled",  "removed"};
/// A list of 10,000 names would displace many entries of the audit log.
constexpr std::size_t audited_names_max = 100;

json::value percent(std::uint32_t share) {
  return server::number_of(share / 100.0);
}

json::object counts(const devices::execution_totals& totals) {
  json::object fields;
  fields["total"] = totals.total();
  for (std::size_t i = 0; i < devices::execution_status_count; ++i)
    fields[count_names[i]] = totals.by_status[i];
  fields["retrying"] = totals.retrying;
  return fields;
}

json::object details(const devices::text_map& entries) {
  json::object fields;
  for (const auto& entry : entries)
    fields[entry.first] = entry.second;
  return fields;
}

/// A group that was deleted after the job has ended is shown by its ID.
json::value group_path(const actors::device_catalog& catalog,
                       const std::string& id) {
  const auto path = catalog.path_of(id);
  return json::value(path.empty() ? id : path);
}

json::object target(const actors::device_catalog& catalog,
                    const devices::job_target& given, job_detail detail) {
  json::object fields;
  if (!given.group.empty()) {
    fields["group"] = group_path(catalog, given.group);
    fields["group_id"] = group_id_view(given.group);
  }
  if (!given.kind.empty())
    fields["kind"] = given.kind;
  if (!given.where.empty())
    fields["where"] = given.where;
  if (given.names.empty())
    return fields;
  if (detail == job_detail::row)
    fields["device_count"] = given.names.size();
  else
    fields["devices"] = json::value_from(given.names);
  return fields;
}

json::array stages(const actors::device_catalog& catalog,
                   const devices::job& subject,
                   const devices::job_survey& survey) {
  json::array items;
  for (std::size_t i = 0; i < subject.stages.size(); ++i) {
    const auto& stage = subject.stages[i];
    json::object fields;
    if (stage.groups.empty()) {
      fields["percent"] = percent(stage.share);
    } else {
      auto& paths = fields["groups"].emplace_array();
      for (const auto& id : stage.groups)
        paths.push_back(group_path(catalog, id));
    }
    fields["counts"] = counts(survey.stages()[i]);
    if (i < subject.approval.stage_sizes.size())
      fields["devices"] = subject.approval.stage_sizes[i];
    items.emplace_back(std::move(fields));
  }
  return items;
}

/// A file that was deleted or replaced after the job's end has only its name.
json::array files(const actors::shared_state& node,
                  const devices::job& subject) {
  json::array items;
  for (const auto& linked : subject.files) {
    json::object fields;
    fields["name"] = linked.name;
    for (const auto& file : actors::files_named(node, linked.name))
      if (file.link == linked)
        fields["sha256"] = file.sha256;
    items.emplace_back(std::move(fields));
  }
  return items;
}

json::object proposal(const devices::job& subject) {
  json::object fields;
  fields["by"] = json::value_from(subject.approval.proposal->proposers);
  auto& items = fields["changes"].emplace_array();
  for (const auto& one : devices::proposed_changes(subject)) {
    json::object item;
    item["setting"] = one.setting;
    item["from"] = field_codec::encode(one.from);
    item["to"] = field_codec::encode(one.to);
    items.emplace_back(std::move(item));
  }
  return fields;
}

json::value approval(const devices::job& subject) {
  const auto& given = subject.approval;
  if (given.status == devices::approval_status::none)
    return nullptr;
  json::object fields;
  fields["status"] = devices::name_of(given.status);
  if (given.status != devices::approval_status::counting)
    fields["devices"] = given.devices;
  if (!given.roster.empty())
    fields["roster"] = given.roster;
  if (given.spare_devices != 0)
    fields["spare_devices"] = given.spare_devices;
  if (given.leaves_out_others)
    fields["leaves_out_others"] = true;
  if (subject.awaits_approval() && given.added_devices != 0)
    fields["added_devices"] = given.added_devices;
  if (subject.awaits_approval() && given.earlier)
    fields["earlier_devices"] = given.earlier->devices;
  if (devices::has_proposal(subject))
    fields["proposal"] = proposal(subject);
  if (devices::needs_approver(subject))
    fields["code"] = devices::approval_code(subject);
  if (subject.awaits_approval() && given.due_to_other_jobs)
    fields["due_to_other_jobs"] = true;
  fields["requested_by"] = json::value_from(given.requesters);
  if (!given.first_approvers.empty())
    fields["first_approved_by"] = given.first_approvers.front();
  if (!given.approved_by.empty()) {
    fields["approved_by"] = given.approved_by;
    fields["approved_at"] = time_or_null(given.approved_at_ms);
  }
  return json::value(std::move(fields));
}

/// A setting that is not in use is `null`.
void add_settings(json::object& fields, const devices::job& subject) {
  for (const auto* name :
       {"advance_percent", "per_minute", "window", "abort", "timeout"})
    fields[name] = nullptr;
  if (subject.advance_share)
    fields["advance_percent"] = percent(*subject.advance_share);
  if (subject.per_minute != 0)
    fields["per_minute"] = subject.per_minute;
  if (subject.window)
    fields["window"] = devices::print_window(*subject.window);
  if (subject.abort_at) {
    auto& rule = fields["abort"].emplace_object();
    rule["failed_percent"] = percent(subject.abort_at->failed_share);
    rule["min_ended"] = subject.abort_at->min_ended;
  }
  if (subject.timeout_s != 0)
    fields["timeout"] = config::print(
      std::chrono::milliseconds{std::chrono::seconds{subject.timeout_s}});
  fields["retries"] = subject.retries;
}

} // namespace job_output
} // namespace

json::object job_viewer::view(const devices::job& subject, job_detail detail) {
  devices::job_survey survey{subject};
  if (subject.final_counts)
    survey.add(devices::job_progress{.stages = *subject.final_counts});
  else if (!has_silent_shard_)
    for (const auto& progress :
         actors::device_store{node_}.progress(subject.id)) {
      if (progress)
        survey.add(*progress);
      else
        has_silent_shard_ = true;
    }

  const auto& catalog = node_.devices->catalog;
  json::object fields;
  fields["id"] = subject.name();
  fields["namespace"] = subject.tenant;
  fields["description"] = subject.description;
  fields["status"] = devices::shown_status(subject);
  fields["paused"] = subject.state == devices::job_state::paused;
  fields["reason"] = nullptr;
  if (const auto reason = devices::shown_reason(subject); !reason.empty())
    fields["reason"] = reason;
  fields["approval"] = job_output::approval(subject);
  fields["sets_desired"] = subject.sets_desired;
  fields["alarm"] = subject.has_alarm;
  fields["version"] = subject.version;
  fields["target"] = job_output::target(catalog, subject.target, detail);
  if (devices::shadow_node document;
      detail == job_detail::whole
      && devices::parse_shadow_json(subject.document, document)
           == devices::parse_outcome::parsed)
    fields[subject.sets_desired ? "desired" : "document"] =
      exact_value(document);
  if (detail == job_detail::whole && !subject.files.empty())
    fields["files"] = job_output::files(node_, subject);
  fields["stage"] = subject.stage + 1;
  fields["stages"] = job_output::stages(catalog, subject, survey);
  fields["counts"] = job_output::counts(survey.totals());
  if (has_silent_shard_ && !subject.final_counts)
    fields["counts_incomplete"] = true;
  job_output::add_settings(fields, subject);
  fields["created_at"] = time_or_null(subject.created_at_ms);
  fields["ended_at"] = time_or_null(subject.ended_at_ms);
  return fields;
}

json::object audited_job(json::object shown, bool is_new) {
  if (!is_new) {
    shown.erase("document");
    shown.erase("desired");
  }
  auto& target = shown["target"].as_object();
  if (!target.contains("devices"))
    return shown;
  auto& names = target.at("devices").as_array();
  const auto count = names.size();
  if (!is_new)
    target.erase("devices");
  else if (count > job_output::audited_names_max)
    names.resize(job_output::audited_names_max);
  target["device_count"] = count;
  return shown;
}

json::object execution_view(const devices::execution& subject,
                            bool with_details) {
  json::object fields;
  const auto name = devices::plain_name(subject.job);
  fields["job_id"] = name;
  if (name != subject.job)
    fields["job_namespace"] = subject.job.substr(name.size() + 1);
  fields["device"] = subject.device;
  fields["status"] = devices::name_of(subject.status);
  fields["stage"] = subject.stage + 1;
  fields["execution_number"] = subject.number;
  fields["version"] = subject.version;
  if (with_details)
    fields["status_details"] = job_output::details(subject.details);
  fields["queued_at"] = time_or_null(subject.queued_at_ms);
  fields["started_at"] = time_or_null(subject.started_at_ms);
  fields["updated_at"] = time_or_null(subject.updated_at_ms);
  auto& attempts = fields["failed_attempts"].emplace_array();
  for (const auto& earlier : subject.earlier) {
    json::object attempt;
    attempt["status"] = devices::name_of(earlier.status);
    if (with_details)
      attempt["status_details"] = job_output::details(earlier.details);
    attempt["ended_at"] = time_or_null(earlier.ended_at_ms);
    attempts.emplace_back(std::move(attempt));
  }
  return fields;
}

} // namespace troupe::admin
