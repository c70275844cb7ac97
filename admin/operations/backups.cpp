#include "admin/operations/backups.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/time_text.hpp"
#include "server/backup/backup_service.hpp"
#include "server/backup/encrypted_nodes.hpp"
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
  const auto time_or_null = [](std::int64_t ms) {
    return ms == 0 ? boost::json::value(nullptr)
                   : boost::json::value(base::print_time(ms));
  };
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

operation_result delete_backup::run(const operation_context& context) const {
  if (const auto removed = backups_of(context).remove(name); !removed)
    return removed.error();
  return boost::json::value(boost::json::object{{"deleted", name}});
}

operation_list backup_operations() {
  return entries_of<back_up, start_backup, list_backups, delete_backup>;
}

} // namespace troupe::admin::ops
