#include "admin/operations/jobs/jobs.hpp"

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/job_definition.hpp"
#include "admin/operations/jobs/job_references.hpp"
#include "admin/operations/jobs/job_view.hpp"
#include "admin/operations/operation_table.hpp"
#include "devices/job_approval.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_proposal.hpp"

#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

operation_result job_reply(const operation_context& context,
                           const base::result<devices::job>& subject,
                           job_detail detail) {
  if (!subject)
    return subject.error();
  return json::value(job_viewer{context.node.shared()}.view(*subject, detail));
}

/// It has no counts, because the shards know only those after the change.
json::object audited_earlier_job(job_viewer& viewer,
                                 const devices::job& earlier) {
  auto shown = audited_job(viewer.view(earlier, job_detail::whole), false);
  shown.erase("counts");
  shown.erase("counts_incomplete");
  for (auto& stage : shown.at("stages").as_array())
    stage.as_object().erase("counts");
  return shown;
}

template <class Request>
operation_result edit_job(const operation_context& context,
                          const Request& request,
                          const actors::job_edit& edit) {
  auto& node = context.node.shared();
  refresh_catalog(node);
  devices::job earlier;
  const auto changed = actors::change_job(node, request.id, request.tenant,
                                          [&](devices::job& subject) {
                                            earlier = subject;
                                            return edit(subject);
                                          });
  if (!changed)
    return changed.error();
  job_viewer viewer{node};
  auto reply = viewer.view(*changed, job_detail::whole);
  json::object audited;
  audited["before"] = audited_earlier_job(viewer, earlier);
  audited["after"] = audited_job(reply, false);
  reply[audited_member] = std::move(audited);
  return json::value(std::move(reply));
}

/// Returns when the job's driver has done its part, or after three seconds.
template <class Condition>
void wait_for_job_driver(const actors::shared_state& node,
                         const Condition& is_done) {
  const auto deadline =
    std::chrono::steady_clock::now() + std::chrono::seconds{3};
  while (!is_done() && std::chrono::steady_clock::now() < deadline
         && !node.no_more_questions.load())
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
}

base::result<void> advance_under_approval(actors::shared_state& node,
                                          devices::job& subject,
                                          std::uint16_t from,
                                          const devices::person_list& by) {
  // The counts of a shard hold even if its plan is older than the record.
  auto any_revision = subject;
  any_revision.revision = 0;
  devices::job_survey survey{any_revision};
  for (const auto& progress : actors::device_store{node}.progress(subject.id)) {
    if (!progress)
      return progress.error();
    survey.add(*progress);
  }
  return devices::advance_or_propose(subject, from, survey, by);
}

base::result<void> check_job_status(const std::string& status) {
  if (status == "awaiting_approval" || devices::read_job_state(status))
    return {};
  return invalid("the status " + in_quotes(server::shortened(status, 64))
                 + " has to be running, paused, completed, aborted, canceled "
                   "or awaiting_approval");
}

} // namespace

operation_result create_job::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  auto subject =
    read_job_definition(text, original.empty() ? text : original,
                        tenant.empty() && node.tenants.has_tenants());
  if (!subject)
    return subject.error();
  if (const auto owned = set_job_owner(node, *subject, tenant); !owned)
    return owned.error();
  if (const auto resolved = resolve_job(node, *subject); !resolved)
    return resolved.error();
  subject->approval.requesters = by;
  subject->approval.requester_tenant = tenant;
  auto created = actors::create_job(node, std::move(*subject));
  if (!created)
    return created.error();
  wait_for_job_driver(node, [&] {
    if (auto now = actors::find_job(node, created->name(), created->tenant);
        now && created->approval.status == devices::approval_status::counting)
      *created = std::move(*now);
    return created->approval.status != devices::approval_status::counting;
  });
  auto reply = job_viewer{node}.view(*created, job_detail::whole);
  auto after = audited_job(reply, true);
  reply[audited_member].emplace_object()["after"] = std::move(after);
  return json::value(std::move(reply));
}

operation_result list_jobs::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  if (const auto known = require_tenant(node, tenant); !known)
    return known.error();
  auto jobs = actors::list_jobs(node, tenant);
  if (!status.empty()) {
    if (const auto valid = check_job_status(status); !valid)
      return valid.error();
    std::erase_if(jobs, [this](const devices::job& one) {
      return status == "awaiting_approval"
               ? !devices::needs_approver(one)
               : devices::shown_status(one) != status;
    });
  }
  const auto first = std::min(jobs.size(), (page - 1) * limit);
  const auto end = std::min(jobs.size(), first + limit);
  job_viewer viewer{node};
  json::object reply;
  auto& rows = reply["data"].emplace_array();
  for (auto i = first; i < end; ++i)
    rows.emplace_back(viewer.view(jobs[i], job_detail::row));
  auto& meta = reply["meta"].emplace_object();
  meta["page"] = page;
  meta["limit"] = limit;
  meta["count"] = jobs.size();
  meta["hasnext"] = end < jobs.size();
  return json::value(std::move(reply));
}

operation_result show_job::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  return job_reply(context, actors::find_job(node, id, tenant),
                   with_document ? job_detail::whole : job_detail::no_document);
}

operation_result change_job::run(const operation_context& context) const {
  return edit_job(context, *this, [&](devices::job& subject) {
    const auto before = subject;
    const auto done = apply_job_changes(subject, changes);
    return done ? devices::hold_looser_settings(before, subject, by) : done;
  });
}

operation_result pause_job::run(const operation_context& context) const {
  return edit_job(context, *this, &devices::pause_job);
}

operation_result resume_job::run(const operation_context& context) const {
  return edit_job(context, *this, &devices::resume_job);
}

operation_result advance_job::run(const operation_context& context) const {
  // If the job advances by itself meanwhile, this must not skip a stage.
  std::optional<std::uint16_t> from;
  if (stage != 0)
    from = static_cast<std::uint16_t>(stage - 1);
  return edit_job(context, *this, [&](devices::job& subject) {
    from = from.value_or(subject.stage);
    if (devices::is_subject_to_approval(subject))
      return advance_under_approval(context.node.shared(), subject, *from, by);
    return devices::advance_job(subject, *from);
  });
}

operation_result approve_job::run(const operation_context& context) const {
  const devices::approval_request request{
    code, by, max_devices, context.node.shared().options.world.wall_ms()};
  return edit_job(context, *this, [&request](devices::job& subject) {
    return devices::approve_job(subject, request);
  });
}

operation_result
reject_job_changes::run(const operation_context& context) const {
  return edit_job(context, *this, &devices::reject_changes);
}

operation_result cancel_job::run(const operation_context& context) const {
  const auto now_ms = context.node.shared().options.world.wall_ms();
  return edit_job(context, *this, [&](devices::job& subject) {
    return devices::cancel_job(subject, force, now_ms);
  });
}

operation_result delete_job::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto now_ms = node.options.world.wall_ms();
  devices::job earlier;
  const auto deleted = actors::change_job(
    node, id, tenant, [&](devices::job& subject) -> base::result<void> {
      const auto limit = actors::approval_limit(node.records, subject.tenant);
      if (subject.has_ended()
          && devices::counts_toward_limit(subject, limit, now_ms))
        return conflict("the job " + subject.name()
                        + " ran without an approval, so it counts toward its "
                          "creator's limit; delete it 24 hours after its end");
      earlier = subject;
      return devices::delete_job(subject);
    });
  if (!deleted)
    return deleted.error();
  const actors::text_table jobs{node.records, devices::job_records};
  wait_for_job_driver(node, [&] { return !jobs.contains(deleted->id); });
  json::object reply;
  reply["id"] = id;
  reply["deleted"] = true;
  job_viewer viewer{node};
  reply[audited_member].emplace_object()["before"] =
    audited_earlier_job(viewer, earlier);
  return json::value(std::move(reply));
}

std::string change_job::log_text() const { return log_name(id, tenant); }
std::string pause_job::log_text() const { return log_name(id, tenant); }
std::string resume_job::log_text() const { return log_name(id, tenant); }
std::string advance_job::log_text() const { return log_name(id, tenant); }
std::string approve_job::log_text() const { return log_name(id, tenant); }
std::string delete_job::log_text() const { return log_name(id, tenant); }

std::string reject_job_changes::log_text() const {
  return log_name(id, tenant);
}

std::string change_approval_rule::log_text() const {
  return log_name(max_devices, tenant);
}

std::string cancel_job::log_text() const {
  return log_name(id, tenant) + (force ? " --force" : "");
}

operation_list job_operations() {
  return entries_of<create_job, list_jobs, show_job, change_job, pause_job,
                    resume_job, advance_job, cancel_job, delete_job,
                    list_job_executions, list_device_executions, preview_job,
                    approve_job, reject_job_changes, list_job_roster,
                    show_approval_rule, change_approval_rule>;
}

} // namespace troupe::admin::ops
