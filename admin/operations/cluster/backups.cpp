#include "admin/operations/cluster/backups.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/time_text.hpp"
#include "server/backup/backup_scheduler.hpp"
#include "server/backup/backup_service.hpp"
#include "server/backup/encrypted_nodes.hpp"
#include "server/backup/schedule_worker.hpp"
#include "server/broker.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace {

server::backup_service& backups_of(const operation_context& context) {
  return *context.services.runner->on_control(
    [](server::broker& broker) { return &broker.backups(); });
}

base::result<void> check_encryption(const operation_context& context,
                                    bool allow_unencrypted) {
  if (allow_unencrypted)
    return {};
  return server::check_backup_encryption(context.node,
                                         context.services.runner->node_names());
}

boost::json::value describe_backup(const server::backup_status& status,
                                   const operation_context& context) {
  using stage = server::backup_status::stage;
  const auto& path = status.directory;
  const auto percent =
    status.at == stage::done
      ? 100
      : std::min<std::uint64_t>(
          99, 100 * status.bytes_done
                / std::max<std::uint64_t>(1, status.bytes_total));
  boost::json::object out;
  out["node"] = context.node.options().name;
  out["name"] =
    (path.has_filename() ? path : path.parent_path()).filename().string();
  out["backup"] = path.string();
  out["state"] = status.at == stage::done     ? "done"
                 : status.at == stage::failed ? "failed"
                                              : "running";
  out["phase"] = status.at == stage::pausing   ? "pausing"
                 : status.at == stage::copying ? "copying"
                                               : "";
  out["started_at"] = base::print_time(status.started_ms);
  out["finished_at"] = time_or_null(status.finished_ms);
  out["bytes_done"] = status.bytes_done;
  out["bytes_total"] = status.bytes_total;
  out["percent"] = percent;
  out["pause_ms"] = status.pause_ms;
  out["attempts"] = status.attempts;
  out["error"] = nullptr;
  if (!status.error.empty())
    out["error"] = status.error;
  return boost::json::value(std::move(out));
}

boost::json::object describe_scheduled(const server::scheduled_backup& backup,
                                       std::uint64_t bytes) {
  boost::json::object out;
  out["name"] = backup.name;
  out["backup"] = backup.location();
  out["node"] = backup.node;
  out["started_at"] = base::print_time(backup.started_ms);
  out["bytes"] = bytes;
  return out;
}

const char* schedule_state_of(const server::schedule_status& status) {
  if (status.history.running)
    return "running";
  if (status.schedule.empty())
    return "off";
  if (!status.obstacle.empty())
    return "blocked";
  return status.history.failures == 0 ? "idle" : "failing";
}

} // namespace

operation_result back_up::run(const operation_context& context) const {
  if (!std::filesystem::path{directory}.is_absolute())
    return invalid("DIR must be an absolute path, because the broker may run "
                   "in another directory");
  if (const auto safe = check_encryption(context, allow_unencrypted); !safe)
    return safe.error();
  const auto status = backups_of(context).run(directory);
  if (status)
    return describe_backup(*status, context);
  // Scripts rely on one exit code for every backup that may work later.
  return context.node.storage() == nullptr
           ? status.error()
           : unavailable(status.error().message);
}

operation_result start_backup::run(const operation_context& context) const {
  if (const auto safe = check_encryption(context, allow_unencrypted); !safe)
    return safe.error();
  const auto status = backups_of(context).start(name);
  if (!status)
    return status.error();
  return describe_backup(*status, context);
}

operation_result list_backups::run(const operation_context& context) const {
  boost::json::array rows;
  const auto& backups = backups_of(context);
  for (const auto& status : backups.list()) {
    auto row = describe_backup(status, context);
    row.as_object()["deletable"] = backups.is_below_root(status.directory);
    rows.push_back(std::move(row));
  }
  return boost::json::value(std::move(rows));
}

operation_result
show_backup_schedule::run(const control_context& context) const {
  const auto status = context.broker.scheduled_backups().status();
  const auto& history = status.history;
  boost::json::object out;
  out["schedule"] = status.schedule;
  out["keep"] = status.keep;
  out["target"] = status.target;
  out["state"] = schedule_state_of(status);
  out["overdue"] = status.is_overdue;
  out["next_at"] = nullptr;
  if (status.next_ms != 0)
    out["next_at"] = base::print_time(status.next_ms);
  out["failures"] = history.failures;
  out["error"] = nullptr;
  if (!status.obstacle.empty())
    out["error"] = status.obstacle;
  else if (history.failures != 0)
    out["error"] = history.error;
  out["running"] = nullptr;
  if (history.running)
    out["running"] =
      describe_scheduled(*history.running, status.uploaded_bytes);
  boost::json::array rows;
  for (auto at = history.kept.rbegin(); at != history.kept.rend(); ++at)
    rows.push_back(describe_scheduled(*at, at->bytes));
  out["backups"] = std::move(rows);
  out["pending_deletions"] = history.discarded.size();
  return boost::json::value(std::move(out));
}

operation_result delete_backup::run(const operation_context& context) const {
  const auto removed =
    server::delete_named_backup(context.node, backups_of(context), name);
  if (!removed)
    return removed.error();
  return boost::json::value(boost::json::object{{"deleted", name}});
}

operation_list backup_operations() {
  return entries_of<back_up, start_backup, list_backups, delete_backup,
                    show_backup_schedule>;
}

} // namespace troupe::admin::ops
