// Counts the devices of a job's target, and names the first ones.

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/job_counter.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/node.hpp"
#include "admin/operations/device_lookups.hpp"
#include "admin/operations/device_search.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/job_definition.hpp"
#include "admin/operations/job_references.hpp"
#include "admin/operations/jobs.hpp"
#include "base/secrets.hpp"
#include "devices/events.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// The most matches that one call counts. They are all in memory.
constexpr std::size_t previewed_matches_max = 32'768;

struct target_preview {
  std::uint64_t count = 0;
  device_search::page found{};
};

base::result<devices::job> previewed_job(actors::shared_state& node,
                                         const preview_job& request) {
  if (!request.id.empty())
    return actors::find_job(node, request.id, request.tenant);
  auto subject = read_job_target(
    request.text, request.original.empty() ? request.text : request.original);
  if (!subject)
    return subject;
  if (const auto owned = set_job_owner(node, *subject, request.tenant); !owned)
    return owned.error();
  if (const auto resolved = resolve_job(node, *subject); !resolved)
    return resolved.error();
  return subject;
}

/// Finds the devices of the target's group, kind and condition.
base::result<device_search::page> search_target(actors::shared_state& node,
                                                const devices::job& subject,
                                                const preview_job& request,
                                                std::size_t limit) {
  const auto& target = subject.target;
  auto after = base::from_hex(request.cursor);
  if (!after || (!after->empty() && target.where.empty()))
    return invalid("the cursor is not valid; pass the meta.cursor of the "
                   "previous answer");
  if (target.group.empty() && target.kind.empty() && target.where.empty())
    return device_search::page{};
  const auto search =
    device_search::open(node, {.tenant = subject.tenant,
                               .group = target.group,
                               .kind = target.kind,
                               .enabled = true,
                               .where = target.where,
                               .sees_shadows = request.sees_shadows});
  if (!search)
    return search.error();
  return search->next(std::move(*after), limit);
}

base::result<target_preview> preview_target(actors::shared_state& node,
                                            const devices::job& subject,
                                            const preview_job& request) {
  const bool has_condition = !subject.target.where.empty();
  auto page =
    search_target(node, subject, request,
                  has_condition ? previewed_matches_max : request.limit);
  if (!page)
    return page.error();
  if (has_condition) {
    const auto count = page->rows.size();
    return target_preview{count, std::move(*page)};
  }
  const actors::device_store store{node};
  const auto count = actors::count_target(node, store, subject);
  if (!count)
    return count.error();
  auto names = subject.target.names;
  names.resize(std::min(names.size(), request.limit));
  auto listed = store.find_all(names);
  if (!listed)
    return listed.error();
  target_preview preview{*count};
  for (auto& row : *listed)
    if (row
        && (subject.tenant.empty() || row->settings.tenant == subject.tenant))
      preview.found.rows.push_back(std::move(*row));
  for (auto& row : page->rows)
    if (!std::binary_search(names.begin(), names.end(), row.name))
      preview.found.rows.push_back(std::move(row));
  return preview;
}

} // namespace

operation_result preview_job::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto refreshed = refresh_catalog(node); !refreshed)
    return refreshed.error();
  const auto subject = previewed_job(node, *this);
  if (!subject)
    return subject.error();
  const auto preview = preview_target(node, *subject, *this);
  if (!preview)
    return preview.error();
  json::array rows;
  for (const auto& one : preview->found.rows) {
    if (rows.size() == limit)
      break;
    json::object row;
    row["name"] = one.name;
    row["kind"] = one.settings.kind;
    row["group"] = node.devices->catalog.path_of(one.settings.group);
    row["status"] = devices::name_of(one.presence.status);
    rows.emplace_back(std::move(row));
  }
  json::object reply;
  reply["count"] = preview->count;
  reply["max_devices_without_approval"] =
    field_codec::encode(actors::approval_limit(node.records, subject->tenant));
  reply["data"] = std::move(rows);
  const auto& next = preview->found.next;
  auto& meta = reply["meta"].emplace_object();
  meta["limit"] = limit;
  meta["hasnext"] = !next.empty();
  if (!next.empty())
    meta["cursor"] = base::to_hex(next);
  return json::value(std::move(reply));
}

} // namespace troupe::admin::ops
