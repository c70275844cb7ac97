// Counts the devices that a job would reach, and names the first ones.

#include "actors/devices/approval_rules.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/job_counter.hpp"
#include "actors/devices/job_store.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_search.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/job_definition.hpp"
#include "admin/operations/jobs/job_references.hpp"
#include "admin/operations/jobs/jobs.hpp"
#include "base/secrets.hpp"
#include "devices/events.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_selection.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// The most matches that one call counts. They are all in memory.
constexpr std::size_t previewed_matches_max = 32'768;

struct target_preview {
  std::uint64_t count = 0;
  std::uint64_t outside_stages = 0;
  device_search::page found{};
  std::vector<std::uint64_t> stage_sizes{}; ///< only for `by_stage`
};

base::result<devices::job> previewed_job(actors::shared_state& node,
                                         const preview_job& request) {
  if (!request.id.empty())
    return actors::find_job(node, request.id, request.tenant);
  auto subject = read_job_target(
    request.text, request.original.empty() ? request.text : request.original,
    request.tenant.empty() && node.tenants.has_tenants());
  if (!subject)
    return subject;
  if (const auto owned = set_job_owner(node, *subject, request.tenant); !owned)
    return owned.error();
  if (const auto resolved = resolve_job(node, *subject); !resolved)
    return resolved.error();
  // A percentage selects its devices by the ID under which the job is stored.
  subject->id = devices::scoped_name(subject->id, subject->tenant);
  return subject;
}

/// Finds the devices of the target's group, kind and condition.
/// @param reads_all  the caller counts the rows, and so needs all pages.
base::result<device_search::page> search_target(actors::shared_state& node,
                                                const devices::job& subject,
                                                const preview_job& request,
                                                bool reads_all) {
  const auto& target = subject.target;
  auto after = base::from_hex(request.cursor);
  if (!after || (!after->empty() && !reads_all))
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
  return search->next(std::move(*after),
                      reads_all ? previewed_matches_max : request.limit);
}

/// The executions that a stored job has, by stage.
base::result<std::vector<std::uint64_t>>
count_executions(const actors::device_store& store,
                 const devices::job& subject) {
  devices::job_survey survey{subject};
  for (const auto& progress : store.progress(subject.id)) {
    if (!progress)
      return progress.error();
    survey.add(*progress);
  }
  std::vector<std::uint64_t> sizes;
  for (const auto& stage : survey.stages())
    sizes.push_back(stage.total());
  return sizes;
}

/// Adds each of the found devices to its stage, unless it has an execution.
base::result<void> count_unqueued(const actors::device_store& store,
                                  const devices::job& subject, bool is_stored,
                                  const devices::stage_finder& stages,
                                  target_preview& preview) {
  constexpr std::size_t names_max = 1'000;
  for (const auto part : preview.found.rows | std::views::chunk(names_max)) {
    std::vector<std::string> names;
    for (const auto& row : part)
      names.push_back(row.name);
    using executions = std::vector<std::optional<devices::execution>>;
    const auto existing =
      is_stored ? store.find_executions(names, subject.id)
                : base::result<executions>{executions(names.size())};
    if (!existing)
      return existing.error();
    for (const auto& [row, execution] : std::views::zip(part, *existing))
      if (const auto stage = stages.find(row.name, row.settings.group);
          stage && !execution)
        ++preview.stage_sizes.at(*stage);
  }
  return {};
}

/// The smallest percentage that selects one of the devices.
json::value least_percent(const devices::job& subject,
                          const std::vector<devices::device>& rows) {
  auto share = devices::whole_share;
  for (const auto& row : rows)
    share = std::min(share, devices::rollout_rank(subject.id, row.name) + 1);
  return server::number_of(share / 100.0);
}

base::result<target_preview> preview_target(actors::shared_state& node,
                                            const devices::job& subject,
                                            const preview_job& request) {
  const devices::stage_finder stages{subject, [&node](const std::string& id) {
                                       return node.devices->catalog.subtree(id);
                                     }};
  const bool reads_all = request.by_stage || !subject.target.where.empty()
                         || !stages.covers_target();
  const actors::device_store store{node};
  const bool is_stored = !request.id.empty();
  target_preview preview{.stage_sizes =
                           std::vector<std::uint64_t>(subject.stages.size())};
  // A device that is queued during the search is then not counted twice.
  if (request.by_stage && is_stored && request.cursor.empty()) {
    auto queued = count_executions(store, subject);
    if (!queued)
      return queued.error();
    preview.stage_sizes = std::move(*queued);
  }
  auto page = search_target(node, subject, request, reads_all);
  if (!page)
    return page.error();
  const auto& names = subject.target.names;
  auto& rows = preview.found.rows;
  if (request.cursor.empty() && !names.empty()) {
    auto asked = names;
    if (!reads_all)
      asked.resize(std::min(asked.size(), request.limit));
    auto listed = store.find_all(asked);
    if (!listed)
      return listed.error();
    for (auto& row : *listed)
      if (row
          && (subject.tenant.empty() || row->settings.tenant == subject.tenant))
        rows.push_back(std::move(*row));
  }
  for (auto& row : page->rows)
    if (!std::binary_search(names.begin(), names.end(), row.name))
      rows.push_back(std::move(row));
  if (reads_all) {
    preview.outside_stages =
      std::erase_if(rows, [&stages](const devices::device& row) {
        return !stages.find(row.name, row.settings.group);
      });
    preview.count = rows.size();
    preview.found.next = std::move(page->next);
    if (request.by_stage)
      if (const auto counted =
            count_unqueued(store, subject, is_stored, stages, preview);
          !counted)
        return counted.error();
    return preview;
  }
  const auto count = actors::count_target(node, store, subject);
  if (!count)
    return count.error();
  preview.count = *count;
  return preview;
}

} // namespace

operation_result preview_job::run(const operation_context& context) const {
  auto& node = context.node.shared();
  refresh_catalog(node);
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
  reply["outside_stages"] = preview->outside_stages;
  if (by_stage) {
    reply["stage_sizes"] = json::value_from(preview->stage_sizes);
    reply["least_percent"] = least_percent(*subject, preview->found.rows);
  }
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
