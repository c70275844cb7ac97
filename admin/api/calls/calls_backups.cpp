// Backups in `storage.backup_dir`, and their schedule. No call takes a path.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_errors.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/cluster/backups.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin {

namespace {
namespace backup_routes {

operation_result run_on_node(api_server& api, const api_request& request,
                             const std::string& node, const operation& what) {
  return node.empty() ? api.run(request, what)
                      : api.run_on(node, request, what);
}

api_result list_backups(api_server& api, const api_request& request) {
  auto all = ask_all(api, request, ops::list_backups{});
  if (all.failure)
    return to_api(*all.failure);
  std::stable_sort(all.rows.begin(), all.rows.end(),
                   [](const auto& a, const auto& b) {
                     return server::text_in(a.as_object(), "started_at")
                            > server::text_in(b.as_object(), "started_at");
                   });
  boost::json::object reply;
  reply["data"] = std::move(all.rows);
  return naming_missing(boost::json::value(std::move(reply)), all);
}

api_result start_backup(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return as_accepted(run_on_node(
    api, request, server::text_in(body, "node"),
    ops::start_backup{server::text_in(body, "name"),
                      server::text_in(body, "allow_unencrypted") == "true"}));
}

api_result delete_backup(api_server& api, const api_request& request) {
  return no_content(run_on_node(api, request, request.parameter("node"),
                                ops::delete_backup{request.parameter("name")}));
}

constexpr api_field backup_fields[] = {
  text("node", "The node whose disk has the backup").must(),
  text("name", "The name of its directory").must(),
  text("backup", "The path of its directory on that node").must(),
  text("state", "Only a backup that is done can be restored")
    .one_of("running|done|failed")
    .must(),
  text("phase", "pausing or copying while it runs, and otherwise empty").must(),
  text("started_at", "When it started, in RFC 3339").must(),
  text("finished_at", "When it finished, in RFC 3339").or_null().must(),
  integer("bytes_done", "The bytes that have been copied").must(),
  integer("bytes_total", "Its size; an estimate while it runs").must(),
  integer("percent", "Its progress, from 0 to 100").must(),
  integer("pause_ms", "The longest pause of the cluster's writes, once it is "
                      "done")
    .must(),
  integer("attempts", "The attempts that capturing the shards took, once it is "
                      "done")
    .must(),
  text("error", "Why it failed").or_null().must(),
  boolean("deletable",
          "Only in the list: whether the backup is in storage.backup_dir, so "
          "that DELETE with its name deletes it"),
};
constexpr api_field list_fields[] = {
  object("data", "The backups, newest first", backup_fields).many().must(),
};
constexpr api_field start_fields[] = {
  text("name", "Up to 64 letters, digits, dots, hyphens and underscores; by "
               "default backup-DATE-TIME"),
  text("node", "The node that writes the backup; by default the one that "
               "answers"),
  boolean("allow_unencrypted",
          "Whether a node without a key may write a readable backup although "
          "other nodes encrypt their data; false by default"),
};
constexpr api_field start_body = object(start_fields);
constexpr api_field delete_parameters[] = {
  text("node", "The node that has the backup; by default the one that answers"),
};
constexpr api_field scheduled_fields[] = {
  text("name", "The name of the backup").must(),
  text("backup", "Its directory or its S3 address, for troupe restore").must(),
  text("node", "The node that made it, and whose key encrypts it").must(),
  text("started_at", "When it started, in RFC 3339").must(),
  integer("bytes", "Its size, or the uploaded bytes while it runs").must(),
};
constexpr api_field schedule_fields[] = {
  text("schedule", "The setting backup.schedule; empty if there is none")
    .must(),
  integer("keep", "The setting backup.keep").must(),
  text("target", "The directory or S3 address to which this node would write")
    .must(),
  text("state", "With blocked and failing, error has the reason")
    .one_of("off|blocked|idle|running|failing")
    .must(),
  boolean("overdue", "Whether two runs were missed").must(),
  text("next_at", "When the next run is due, in RFC 3339; in the past until "
                  "that run has succeeded")
    .or_null()
    .must(),
  integer("failures", "The failed attempts since the last success").must(),
  text("error", "Why the schedule is blocked, or why the last attempt failed")
    .or_null()
    .must(),
  object("running", "The backup that is being made", scheduled_fields)
    .or_null()
    .must(),
  object("backups", "The backups that are kept, newest first", scheduled_fields)
    .many()
    .must(),
  integer("pending_deletions",
          "The old or unfinished backups that are not deleted yet")
    .must(),
};

constexpr api_outcome scheduled[] = {
  {200, "The state of the schedule", object(schedule_fields)}};
constexpr api_outcome listed[] = {
  {200, "The backups of all nodes that answer", object(list_fields)}};
constexpr api_outcome started[] = {
  {202, "The backup has started", object(backup_fields)},
  {400, "The name is not valid, or there is no such node"},
  {409, "The name exists, another backup is running, there is no room, or the "
        "backup would be a readable copy of encrypted data"},
  {503, "The node does not answer, or does not reach a majority"}};
constexpr api_outcome deleted[] = {
  {204, "The backup was deleted or cancelled"},
  {400, "The name is not valid, or there is no such node"},
  {404, "The node has no such backup"},
  {503, "The node does not answer"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/backups",
   .summary = "List the backups of all nodes, with their progress",
   .access = api_access::read,
   .answer = &list_backups,
   .outcomes = listed,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/backups",
   .summary = "Start a backup in storage.backup_dir",
   .access = api_access::change,
   .answer = &start_backup,
   .outcomes = started,
   .body = &start_body,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/backups/{name}",
   .summary = "Delete a backup, or cancel it while it runs",
   .access = api_access::change,
   .answer = &delete_backup,
   .parameters = delete_parameters,
   .outcomes = deleted},
  {.method = api_method::get,
   .path = "/backup_schedule",
   .summary = "Show the backup schedule, its backups and its last failure",
   .access = api_access::read,
   .answer = &run_plain<ops::show_backup_schedule>,
   .outcomes = scheduled},
};

} // namespace backup_routes
} // namespace

std::span<const api_call> backup_calls() { return backup_routes::calls; }

} // namespace troupe::admin
