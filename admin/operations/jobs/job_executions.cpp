// Lists the executions of a job or of a device, and the roster of a job.

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/execution_index.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/node.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/job_view.hpp"
#include "admin/operations/jobs/jobs.hpp"
#include "base/secrets.hpp"
#include "config/text.hpp"
#include "devices/job_approval.hpp"
#include "devices/job_payload.hpp"
#include "devices/row_keys.hpp"

#include <set>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using execution_page = actors::device_page<devices::execution>;
/// Reads at most `limit` executions behind a position.
using execution_reader = std::function<base::result<execution_page>(
  const std::string& after, std::size_t limit)>;

/// Appends at most `limit` rows behind a position, and returns the next one.
using job_row_reader = std::function<base::result<std::string>(
  const std::string& after, std::size_t limit, json::array& rows)>;

/// Fills a page, although a shard may answer with fewer rows than it has.
operation_result job_row_list(const std::string& cursor, std::size_t limit,
                              const job_row_reader& read) {
  constexpr std::size_t reads_max = 64;
  auto after = base::from_hex(cursor);
  if (!after)
    return invalid("the cursor is not valid; pass the meta.cursor of the "
                   "previous page");
  json::array rows;
  for (std::size_t i = 0; i < reads_max && rows.size() < limit; ++i) {
    const auto next = read(
      *after, std::min(limit - rows.size(), devices::change_items_max), rows);
    if (!next)
      return next.error();
    after = *next;
    if (after->empty())
      break;
  }
  json::object reply;
  reply["data"] = std::move(rows);
  auto& meta = reply["meta"].emplace_object();
  meta["limit"] = limit;
  meta["hasnext"] = !after->empty();
  if (!after->empty())
    meta["cursor"] = base::to_hex(*after);
  return json::value(std::move(reply));
}

operation_result execution_list(const std::string& cursor, std::size_t limit,
                                bool with_details,
                                const execution_reader& read) {
  const auto append = [&](const std::string& after, std::size_t most,
                          json::array& rows) -> base::result<std::string> {
    const auto page = read(after, most);
    if (!page)
      return page.error();
    for (const auto& row : page->rows)
      rows.emplace_back(execution_view(row, with_details));
    return page->next;
  };
  return job_row_list(cursor, limit, append);
}

base::result<std::set<devices::execution_status>>
read_execution_statuses(const std::string& list) {
  std::set<devices::execution_status> statuses;
  for (const auto& name : config::read_text_list(list).texts) {
    const auto status = devices::read_execution_status(name);
    if (!status)
      return invalid("the status " + in_quotes(server::shortened(name, 64))
                     + " has to be QUEUED, IN_PROGRESS, SUCCEEDED, FAILED, "
                       "REJECTED, TIMED_OUT, CANCELED or REMOVED");
    statuses.insert(*status);
  }
  return statuses;
}

} // namespace

operation_result
list_job_executions::run(const operation_context& context) const {
  const auto statuses = read_execution_statuses(status);
  if (!statuses)
    return statuses.error();
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto subject = actors::find_job(node, id, tenant);
  if (!subject)
    return subject.error();
  const auto& key = subject->id;
  const actors::device_store store{node};
  const auto read = [&](const std::string& after,
                        std::size_t most) -> base::result<execution_page> {
    const auto names =
      actors::scan_by_status(node, key, *statuses, after, most);
    if (!names)
      return names.error();
    auto found = store.find_executions(names->rows, key);
    if (!found)
      return found.error();
    execution_page page{.next = names->next};
    // An execution may have changed since the index was read.
    for (auto& row : *found)
      if (row && (statuses->empty() || statuses->contains(row->status)))
        page.rows.push_back(std::move(*row));
    return page;
  };
  return execution_list(cursor, limit, with_details, read);
}

operation_result
list_device_executions::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto found = require_device(node, name, tenant);
  if (!found)
    return found.error();
  const actors::device_store store{node};
  return execution_list(cursor, limit, with_details,
                        [&](const std::string& after, std::size_t most) {
                          return store.scan_executions(*found, after, most);
                        });
}

operation_result list_job_roster::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
  const auto subject = actors::find_job(node, id, tenant);
  if (!subject)
    return subject.error();
  const auto& roster = subject->approval.roster;
  if (roster.empty())
    return conflict("the job " + subject->name()
                    + " has no roster, because no approval has listed its "
                      "devices; use its preview instead");
  const auto prefix =
    devices::row_prefix(devices::row_kind::roster_entry, subject->id,
                        added ? devices::additions_to(roster) : roster);
  if (const auto position = base::from_hex(cursor);
      position && !position->empty() && !position->starts_with(prefix))
    return conflict(
      "the cursor belongs to another roster; begin again without it");
  const actors::device_store store{node};
  const auto append = [&](const std::string& after, std::size_t most,
                          json::array& rows) -> base::result<std::string> {
    const auto page =
      store.scan_rosters({.prefixes = {prefix}, .after = after, .limit = most});
    if (!page)
      return page.error();
    std::vector<std::string> names;
    names.reserve(page->rows.size());
    for (const auto& entry : page->rows)
      names.push_back(entry.device);
    const auto found = store.find_all(names);
    if (!found)
      return found.error();
    for (std::size_t i = 0; i < names.size(); ++i) {
      json::object row;
      row["name"] = names[i];
      row["stage"] = page->rows[i].stage + 1;
      if (const auto& one = (*found)[i];
          one && (tenant.empty() || one->settings.tenant == tenant)) {
        row["kind"] = one->settings.kind;
        row["group"] = node.devices->catalog.path_of(one->settings.group);
      }
      rows.emplace_back(std::move(row));
    }
    return page->next;
  };
  return job_row_list(cursor, limit, append);
}

} // namespace troupe::admin::ops
