// Jobs, which wait for devices and record the outcome on each of them.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/jobs/job_view.hpp"
#include "admin/operations/jobs/jobs.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace job_routes {

api_result to_changed(operation_result&& reply, bool is_new = false) {
  if (!reply)
    return to_api(reply.error());
  auto audited = std::move(reply->at(audited_member).as_object());
  reply->as_object().erase(audited_member);
  api_result result{is_new ? 201U : 200U, std::move(*reply)};
  result.audited = std::move(audited["after"]);
  result.audited_before = std::move(audited["before"]);
  return result;
}

/// Status 202 tells a script that the job is not yet as it has asked.
api_result to_changed_or_proposed(operation_result&& reply) {
  const auto* approval = reply ? reply->at("approval").if_object() : nullptr;
  const bool waits = approval != nullptr && approval->contains("proposal");
  auto result = to_changed(std::move(reply));
  if (waits)
    result.status = 202;
  return result;
}

api_result create(api_server& api, const api_request& request) {
  return to_changed(
    api.run(request, ops::create_job{.text = json::serialize(request.body),
                                     .original = request.body_text,
                                     .tenant = request.who.tenant,
                                     .by = request.who.persons}),
    true);
}

api_result preview(api_server& api, const api_request& request,
                   const std::string& tenant) {
  return to_api(api.run(
    request,
    ops::preview_job{.id = request.parameter("id"),
                     .text = json::serialize(request.body),
                     .original = request.body_text,
                     .tenant = tenant,
                     .cursor = request.parameter("cursor"),
                     .limit = request.number("limit", 20),
                     .sees_shadows = request.who.sees_payloads,
                     .by_stage = request.parameter("by_stage") == "true"}));
}

api_result approve(api_server& api, const api_request& request,
                   const std::string& tenant) {
  const auto& body = request.body.as_object();
  ops::approve_job approval{.id = request.parameter("id"),
                            .tenant = tenant,
                            .code = server::text_in(body, "code"),
                            .by = request.who.persons};
  if (body.contains("max_devices"))
    approval.max_devices = server::number_in(body, "max_devices");
  return to_changed(api.run(request, approval));
}

api_result reject(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_changed(
    api.run(request, ops::reject_job_changes{request.parameter("id"), tenant}));
}

api_result list_roster(api_server& api, const api_request& request,
                       const std::string& tenant) {
  return to_api(api.run(
    request, ops::list_job_roster{.id = request.parameter("id"),
                                  .tenant = tenant,
                                  .added = request.parameter("added") == "true",
                                  .cursor = request.parameter("cursor"),
                                  .limit = request.limit()}));
}

api_result show_rule(api_server& api, const api_request& request,
                     const std::string& tenant) {
  return to_api(api.run(request, ops::show_approval_rule{tenant}));
}

api_result change_rule(api_server& api, const api_request& request,
                       const std::string& tenant) {
  const auto& limit = request.body.at("max_devices");
  const bool is_user = request.who.as == api_caller::kind::person;
  return to_api(api.run(
    request, ops::change_approval_rule{
               tenant, limit.is_null() ? "off" : json::serialize(limit),
               is_user ? request.who.persons : devices::person_list{}}));
}

api_result list(api_server& api, const api_request& request,
                const std::string& tenant) {
  return to_api(
    api.run(request, ops::list_jobs{.status = request.parameter("status"),
                                    .tenant = tenant,
                                    .page = request.page(),
                                    .limit = request.limit()}));
}

api_result show(api_server& api, const api_request& request,
                const std::string& tenant) {
  return to_api(api.run(request, ops::show_job{request.parameter("id"), tenant,
                                               request.who.sees_payloads}));
}

api_result change(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_changed_or_proposed(
    api.run(request, ops::change_job{.id = request.parameter("id"),
                                     .changes = json::serialize(request.body),
                                     .tenant = tenant,
                                     .by = request.who.persons}));
}

api_result remove(api_server& api, const api_request& request,
                  const std::string& tenant) {
  const auto reply =
    api.run(request, ops::delete_job{request.parameter("id"), tenant});
  if (!reply)
    return to_api(reply.error());
  auto result = api_result::nothing();
  result.audited_before = reply->at(audited_member).at("before");
  return result;
}

api_result pause(api_server& api, const api_request& request,
                 const std::string& tenant) {
  return to_changed(
    api.run(request, ops::pause_job{request.parameter("id"), tenant}));
}

api_result resume(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_changed(
    api.run(request, ops::resume_job{request.parameter("id"), tenant}));
}

api_result advance(api_server& api, const api_request& request,
                   const std::string& tenant) {
  const auto stage = static_cast<std::uint16_t>(request.number("stage", 0));
  return to_changed_or_proposed(
    api.run(request, ops::advance_job{request.parameter("id"), tenant, stage,
                                      request.who.persons}));
}

api_result cancel(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_changed(
    api.run(request, ops::cancel_job{request.parameter("id"), tenant,
                                     request.parameter("force") == "true"}));
}

api_result list_executions(api_server& api, const api_request& request,
                           const std::string& tenant) {
  ops::list_job_executions query{.id = request.parameter("id"),
                                 .tenant = tenant,
                                 .cursor = request.parameter("cursor"),
                                 .limit = request.limit(),
                                 .with_details = request.who.sees_payloads};
  for (const auto& status : request.all("status"))
    query.status += status + ',';
  return to_api(api.run(request, query));
}

api_result list_of_device(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::list_device_executions{
                                   .name = request.parameter("name"),
                                   .tenant = request.who.tenant,
                                   .cursor = request.parameter("cursor"),
                                   .limit = request.limit(),
                                   .with_details = request.who.sees_payloads}));
}

constexpr std::string_view job_statuses =
  "running|paused|completed|aborted|canceled|awaiting_approval";
constexpr std::string_view execution_statuses =
  "QUEUED|IN_PROGRESS|SUCCEEDED|FAILED|REJECTED|TIMED_OUT|CANCELED|REMOVED";

constexpr api_field cursor_parameter =
  text("cursor", "The meta.cursor of the previous page");
constexpr api_field namespace_parameter = text(
  "namespace", "The job's tenant; needed if several have a job of this ID");
constexpr api_field job_parameters[] = {namespace_parameter};
constexpr api_field list_parameters[] = {
  text("namespace", "Lists only the jobs of this tenant"),
  text("status", "Only jobs with this status; awaiting_approval includes those "
                 "with a proposal")
    .one_of(job_statuses),
  page_parameter, limit_parameter};
constexpr api_field advance_parameters[] = {
  integer("stage", "Fails unless this is the current stage, counted from 1")
    .in(1, 100),
  namespace_parameter};
constexpr api_field cancel_parameters[] = {
  boolean("force", "Also cancels the executions in progress"),
  namespace_parameter};
constexpr api_field execution_parameters[] = {
  text("status", "Only executions with these statuses")
    .one_of(execution_statuses)
    .many(),
  namespace_parameter, cursor_parameter, limit_parameter};
constexpr api_field roster_parameters[] = {
  boolean("added", "Only the devices that the approval before did not cover"),
  namespace_parameter, cursor_parameter, limit_parameter};
constexpr api_field sample_parameter =
  integer("limit", "The most devices that are named; 20 by default")
    .in(1, 10'000);
constexpr api_field by_stage_parameter = boolean(
  "by_stage", "Also counts each stage, which reads every device of the target");
constexpr api_field preview_parameters[] = {cursor_parameter, sample_parameter,
                                            by_stage_parameter};
constexpr api_field job_preview_parameters[] = {
  namespace_parameter, cursor_parameter, sample_parameter, by_stage_parameter};
constexpr api_field rule_parameters[] = {
  text("namespace", "The tenant whose rule it is; by default the caller's")};
constexpr api_field device_parameters[] = {cursor_parameter, limit_parameter};

// ---- fields of both requests and responses ---------------------------------

constexpr api_field id_field =
  text("id", "1 to 64 letters, digits and the characters : _ -").must();
constexpr api_field description_field = text("description", "A note");
constexpr api_field document_field =
  any("document",
      "An object of up to 32 KB for the devices. Each ${file:NAME} becomes a "
      "signed URL. Viewers see it only with the scope payloads");
constexpr api_field desired_field = any(
  "desired",
  "In place of document: an object that is merged into the desired state of "
  "each device. Viewers see it only with the scope payloads");
constexpr api_field advance_field =
  number("advance_percent", "The next stage begins when this percentage of a "
                            "stage has succeeded; 100 by "
                            "default. With null, stages begin only by hand")
    .or_null();
constexpr api_field rate_field =
  integer("per_minute",
          "The most executions queued in a minute; null: no limit")
    .in(1, 100'000'000)
    .or_null();
constexpr api_field window_field =
  text("window", "The time of day in which executions are queued and started, "
                 "such as 22:00-05:00+08:00; null: always")
    .or_null();
constexpr api_field abort_fields[] = {
  number("failed_percent",
         "The part of the ended executions that have failed, were rejected or "
         "timed out. A device that waits for its retry counts as failed")
    .must(),
  integer("min_ended", "The executions that must have ended; 1 by default")
    .in(1, 100'000'000)};
constexpr api_field abort_field =
  object("abort", "When the job is aborted; null: never", abort_fields)
    .or_null();
constexpr api_field timeout_field =
  text("timeout", "How long an execution may be in progress, such as 30m")
    .or_null();
constexpr api_field retries_field =
  integer("retries", "How often an execution is repeated after FAILED or "
                     "TIMED_OUT; 0 by default")
    .in(0, 10);
constexpr api_field group_field =
  text("group", "The path or ID of a group; it includes the groups below it");
constexpr api_field kind_field = text("kind", "Only devices of this kind");
constexpr api_field devices_field =
  text("devices", "Devices in addition to those of group and kind").many();
constexpr api_field where_field =
  text("where", "Only devices that meet this SQL condition, as for GET "
                "/devices; not together with devices");
constexpr api_field max_devices_field =
  integer("max_devices", "The most devices that one person's jobs reach "
                         "without an approval; null: any number")
    .in(0, 1'000'000'000)
    .or_null()
    .must();
constexpr api_field groups_field =
  text("groups", "The IDs, paths or unique names of groups within the target")
    .many()
    .at_most(1'000);
constexpr api_field percent_field =
  number("percent", "The part of the target, including earlier percentages");

// ---- requests --------------------------------------------------------------

constexpr api_field target_fields[] = {group_field, kind_field, where_field,
                                       devices_field};
constexpr api_field owner_field =
  text("namespace", "The tenant that owns the job; by default the caller's");
constexpr api_field target_field =
  object("target", "The devices; a disabled one has to be listed",
         target_fields)
    .must();
constexpr api_field stage_fields[] = {groups_field, percent_field};
constexpr api_field stages_field =
  object("stages", "Each has groups or percent; by default one stage of 100 %",
         stage_fields)
    .many()
    .at_most(100);
constexpr api_field definition_fields[] = {
  id_field,      owner_field,   description_field, target_field, document_field,
  desired_field, stages_field,  advance_field,     rate_field,   window_field,
  abort_field,   timeout_field, retries_field};
constexpr api_field definition = object(definition_fields).with_text();

constexpr api_field reach_fields[] = {
  text("id", "The job's ID, which decides the devices of a percentage"),
  owner_field, target_field, stages_field};
constexpr api_field reach = object(reach_fields).with_text();

constexpr api_field consent_fields[] = {
  text("code", "The approval.code of the job that you have reviewed").must(),
  integer("max_devices",
          "What this exceeds approval.devices by may join the job without "
          "another approval; by default no device may")
    .in(0, 1'000'000'000)};
constexpr api_field consent = object(consent_fields);

constexpr api_field rule_change_fields[] = {max_devices_field};
constexpr api_field rule_change = object(rule_change_fields);

constexpr api_field change_fields[] = {
  integer("version", "Fails unless the job has this version"),
  description_field.or_null(),
  advance_field,
  rate_field,
  window_field,
  abort_field};
constexpr api_field changes = object(change_fields);

// ---- responses -------------------------------------------------------------

constexpr api_field count_fields[] = {
  integer("total", "Devices that have an execution").must(),
  integer("queued", "Executions that have not started").must(),
  integer("in_progress", "Executions that have started").must(),
  integer("succeeded", "Executions that have succeeded").must(),
  integer("failed", "Executions that have failed").must(),
  integer("rejected", "Executions that their devices have rejected").must(),
  integer("timed_out", "Executions that have timed out").must(),
  integer("canceled", "Executions that were canceled").must(),
  integer("removed", "Executions whose devices were deleted").must(),
  integer("retrying", "The retries among queued and in_progress").must()};
constexpr api_field counts_field =
  object("counts", "Devices by their latest execution", count_fields).must();
constexpr api_field shown_target_fields[] = {
  group_field,   integer("group_id", "The ID of the group"),
  kind_field,    where_field,
  devices_field, integer("device_count", "In lists, in place of devices")};
constexpr api_field shown_stage_fields[] = {
  groups_field, percent_field, counts_field,
  integer("devices", "The stage's devices in the roster of an approval")};
constexpr api_field difference_fields[] = {
  text("setting", "The setting, a field of abort, or the current stage")
    .one_of("window|per_minute|advance_percent|failed_percent|min_ended|stage")
    .must(),
  text("from", "The value in force; null: none").or_null().must(),
  text("to", "The proposed value; null: none").or_null().must()};
constexpr api_field loosening_fields[] = {
  text("by", "Who has asked for the changes").many().must(),
  object("changes", "What an approval would change", difference_fields)
    .many()
    .must()};
constexpr api_field linked_file_fields[] = {
  text("name", "The name of the file").must(),
  text("sha256", "Its digest, unless it was removed after the job's end")};
constexpr api_field approval_fields[] = {
  text("status", "An exempt job is small enough to need no approval")
    .one_of("counting|exempt|waiting|approved")
    .must(),
  integer("devices", "The most devices that the job reaches before it is "
                     "counted again; missing while it is counted"),
  text("roster", "Identifies the list of GET /jobs/{id}/roster"),
  integer("spare_devices",
          "The devices that may still join the roster without an approval"),
  integer("added_devices",
          "The devices that the last approval lacks, or has in a later stage"),
  integer("earlier_devices",
          "The devices of the approval to which a rejection returns"),
  boolean(
    "leaves_out_others",
    "Present if the job skips devices outside its roster, after a rejection"),
  object("proposal", "Looser safeguards that wait for an approval",
         loosening_fields),
  text("code", "While the job or its proposal waits: the code that an approval "
               "has to repeat"),
  boolean(
    "due_to_other_jobs",
    "Present if the job waits only because its creator's other jobs count too"),
  text("requested_by", "Who has created the job or its API key; empty: unknown")
    .many()
    .must(),
  text("first_approved_by", "The first of two approvers, which a job of an "
                            "unknown creator needs"),
  text("approved_by", "Who has approved the job"),
  text("approved_at", "When the job was approved")};
constexpr api_field shown_job_fields[] = {
  id_field,
  text("namespace", "The tenant; empty for the head office").must(),
  description_field.must(),
  text("status", "The state of the job").one_of(job_statuses).must(),
  boolean("paused", "Whether it is paused, also while it awaits approval")
    .must(),
  text("reason",
       "Why the job was aborted or reached no device, or what it waits for")
    .or_null(),
  object("approval", "Null unless a rule for approvals has applied to the job",
         approval_fields)
    .or_null(),
  boolean("sets_desired", "Whether it has desired in place of document").must(),
  boolean("alarm", "Whether its alarm job_aborted:ID is active").must(),
  integer("version", "Counts the changes by PUT, from 1").must(),
  object("target", "The devices", shown_target_fields).must(),
  document_field,
  desired_field,
  object("files", "The files of the document, shown with it",
         linked_file_fields)
    .many(),
  integer("stage", "The last stage that has begun, counted from 1").must(),
  object("stages", "The stages", shown_stage_fields).many().must(),
  counts_field,
  boolean("counts_incomplete", "Present if a shard has not answered"),
  advance_field,
  rate_field,
  window_field,
  abort_field,
  timeout_field,
  retries_field,
  text("created_at", "When the job was created").must(),
  text("ended_at", "When it completed, or was aborted or canceled").or_null()};

constexpr api_field details_field =
  map("status_details",
      "What the device has reported; viewers need the scope payloads");
constexpr api_field attempt_fields[] = {
  text("status", "FAILED, REJECTED or TIMED_OUT").must(), details_field,
  text("ended_at", "When the attempt failed").must()};
constexpr api_field execution_fields[] = {
  text("job_id", "The ID of the job").must(),
  text("job_namespace", "The job's tenant, if the execution records one"),
  text("device", "The name of the device").must(),
  text("status", "The status").one_of(execution_statuses).must(),
  integer("stage", "The stage that has queued it, counted from 1").must(),
  integer("execution_number", "1, plus the retries so far").must(),
  integer("version", "The versionNumber that the device sees").must(),
  details_field,
  text("queued_at", "When it was queued").must(),
  text("started_at", "When the device first reported on it").or_null(),
  text("updated_at", "When it last changed").must(),
  object("failed_attempts", "The attempts that were retried", attempt_fields)
    .many()
    .must()};
constexpr api_field meta_fields[] = {
  integer("limit", "The most rows on a page").must(),
  boolean("hasnext", "Whether more rows may follow").must(),
  text("cursor", "The cursor of the next page")};
constexpr api_field execution_page_fields[] = {
  object("data", "The executions", execution_fields).many().must(),
  object("meta", "The position in the list", meta_fields).must()};

constexpr api_field roster_fields[] = {
  text("name", "The name of the device").must(),
  integer("stage", "The first stage that may queue it, counted from 1").must(),
  text("kind", "Its present kind, unless the device is gone"),
  text("group", "The path of its present group")};
constexpr api_field roster_page_fields[] = {
  object("data", "The devices", roster_fields).many().must(),
  object("meta", "The position in the list", meta_fields).must()};

constexpr api_field sample_fields[] = {
  text("name", "The name of the device").must(),
  text("kind", "Its kind").must(),
  text("group", "The path of its group").must(),
  text("status", "Its presence").one_of("never|online|offline").must()};
constexpr api_field preview_fields[] = {
  integer("count", "The devices that this call has found. Repeat the call with "
                   "meta.cursor while there is one, and add up the counts")
    .must(),
  integer("outside_stages",
          "Further devices of the target that are in no stage; add them up "
          "too. The job leaves them out, but its approval counts them")
    .must(),
  integer("stage_sizes", "With by_stage: the devices of each stage that have "
                         "an execution or would get one; add them up too")
    .many(),
  number("least_percent", "With by_stage: the smallest percentage that selects "
                          "a device of this call"),
  integer("max_devices_without_approval", "The limit that applies; null: none")
    .or_null()
    .must(),
  object("data", "The first of these devices", sample_fields).many().must(),
  object("meta", "The position in the search", meta_fields).must()};

constexpr api_field proposal_fields[] = {
  max_devices_field, text("by", "Who has asked for it").must()};
constexpr api_field rule_fields[] = {
  text("namespace", "The tenant; empty for the head office").must(),
  max_devices_field,
  integer("effective_max_devices",
          "The lower of this limit and that of the head office; null: none")
    .or_null()
    .must(),
  object("proposal", "A looser limit that waits for a second person",
         proposal_fields)};

constexpr api_outcome job_shown{200, "The job", object(shown_job_fields)};
constexpr api_outcome job_proposed{
  202, "The job, whose approval.proposal waits for a second person",
  object(shown_job_fields)};
constexpr api_outcome no_proposer{
  403, "The change needs an approval, and the key has no known creator"};
constexpr api_outcome no_job{404, "The job does not exist"};
constexpr api_outcome executions_shown{200, "A page of executions",
                                       object(execution_page_fields)};
constexpr api_outcome created[] = {
  {201, "The job, which begins at once unless it needs an approval",
   object(shown_job_fields)},
  {400, "The job is invalid, names something unknown, or exceeds a limit"},
  {409, "The ID is taken, or files have no URL"}};
constexpr api_outcome listed[] = {
  {200, "The jobs without their documents, the newest first",
   page_of(shown_job_fields)}};
constexpr api_outcome shown[] = {job_shown, no_job};
constexpr api_outcome changed[] = {
  job_shown,
  job_proposed,
  no_proposer,
  no_job,
  {409, "The job has ended, or has another version"}};
constexpr api_outcome deleted[] = {
  {204, "The job is gone, and its executions are being erased"},
  no_job,
  {409,
   "The job has not ended, or still counts toward the limit for approvals"}};
constexpr api_outcome controlled[] = {
  job_shown,
  no_job,
  {409, "The job has ended, or cannot resume before its approval"}};
constexpr api_outcome preview_shown{
  200, "The devices of the target and stages now", object(preview_fields)};
constexpr api_outcome previewed[] = {
  preview_shown, {400, "The target is invalid, or names something unknown"}};
constexpr api_outcome job_previewed[] = {preview_shown, no_job};
constexpr api_outcome approved[] = {
  job_shown,
  {403, "The caller counts as the person who has created the job or asked for "
        "its change"},
  no_job,
  {409, "The job does not wait for an approval, or has another code"}};
constexpr api_outcome rejected[] = {
  job_shown, no_job, {409, "The job has no proposal and no added devices"}};
constexpr api_outcome roster_listed[] = {
  {200, "A page of devices, by name", object(roster_page_fields)},
  no_job,
  {409, "The job has no roster, or another one than the cursor"}};
constexpr api_outcome no_rule_owner{404, "The tenant does not exist"};
constexpr api_outcome rule_shown[] = {{200, "The rule", object(rule_fields)},
                                      no_rule_owner};
constexpr api_outcome rule_changed[] = {
  {200, "The rule. A looser limit is a proposal until a second person sends it",
   object(rule_fields)},
  {403, "An API key has asked for a looser limit"},
  no_rule_owner};
constexpr api_outcome advanced[] = {
  job_shown,
  job_proposed,
  no_proposer,
  no_job,
  {409, "The job has ended, or is in its last stage or in another one"}};
constexpr api_outcome canceled[] = {
  job_shown, no_job, {409, "The job has completed"}};
constexpr api_outcome executions_listed[] = {executions_shown, no_job};
constexpr api_outcome device_listed[] = {executions_shown,
                                         {404, "The device does not exist"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/jobs",
   .summary = "List the jobs",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<list>,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs",
   .summary =
     "Create a job for a group, a kind, a condition or a list of devices",
   .access = api_access::change,
   .answer = &create,
   .outcomes = created,
   .body = &definition,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/jobs/{id}",
   .summary = "Show a job with its progress by stage",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<show>,
   .parameters = job_parameters,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   // The answer can have thousands of names.
   .audit = api_auditing::without_data},
  {.method = api_method::put,
   .path = "/jobs/{id}",
   .summary = "Change the given settings of a running or paused job",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<change>,
   .parameters = job_parameters,
   .outcomes = changed,
   .body = &changes,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/jobs/{id}",
   .summary = "Delete an ended job with its executions",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<remove>,
   .parameters = job_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/pause",
   .summary = "Stop queueing and starting the executions of a job",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<pause>,
   .parameters = job_parameters,
   .outcomes = controlled,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/resume",
   .summary = "Continue a paused job",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<resume>,
   .parameters = job_parameters,
   .outcomes = controlled,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/advance",
   .summary = "Begin the next stage of a job",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<advance>,
   .parameters = advance_parameters,
   .outcomes = advanced,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/cancel",
   .summary =
     "Cancel a job's queued executions, or clear an aborted job's alarm",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<cancel>,
   .parameters = cancel_parameters,
   .outcomes = canceled,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/approve",
   .summary = "Approve another person's job, or a change of it",
   .access = api_access::people,
   .answer = &registry_input::in_namespace<approve>,
   .parameters = job_parameters,
   .outcomes = approved,
   .body = &consent,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/jobs/{id}/reject",
   .summary = "Continue a job as it was approved, without the waiting changes",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<reject>,
   .parameters = job_parameters,
   .outcomes = rejected,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/jobs/{id}/roster",
   .summary = "List the devices that a job's approval covers",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<list_roster>,
   .parameters = roster_parameters,
   .outcomes = roster_listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/jobs/{id}/preview",
   .summary = "Count and name the devices that a job's target has now",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<preview>,
   .parameters = job_preview_parameters,
   .outcomes = job_previewed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/job_preview",
   .summary = "Count and name the devices of a target, without creating a job",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<preview>,
   .parameters = preview_parameters,
   .outcomes = previewed,
   .body = &reach,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lists,
   .audit = api_auditing::none},
  {.method = api_method::get,
   .path = "/job_approval",
   .summary = "Show above how many devices a job needs a second person",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<show_rule>,
   .parameters = rule_parameters,
   .outcomes = rule_shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/job_approval",
   .summary = "Set above how many devices a job needs a second person",
   .access = api_access::change,
   .answer = &registry_input::in_namespace<change_rule>,
   .parameters = rule_parameters,
   .outcomes = rule_changed,
   .body = &rule_change,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/jobs/{id}/executions",
   .summary = "List the executions of a job, by status and device",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<list_executions>,
   .parameters = execution_parameters,
   .outcomes = executions_listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::get,
   .path = "/devices/{name}/jobs",
   .summary = "List the job executions of a device",
   .access = api_access::read,
   .answer = &list_of_device,
   .parameters = device_parameters,
   .outcomes = device_listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
};

} // namespace job_routes
} // namespace

std::span<const api_call> job_calls() { return job_routes::calls; }

} // namespace troupe::admin
