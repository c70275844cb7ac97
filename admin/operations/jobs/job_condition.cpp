#include "admin/operations/jobs/job_condition.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/job_commands.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/devices/device_columns.hpp"
#include "admin/operations/devices/device_condition.hpp"
#include "admin/operations/devices/device_search.hpp"
#include "admin/operations/errors.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace troupe::admin {

namespace {

/// The CPU time for one page of devices. All jobs share one thread.
constexpr std::chrono::milliseconds job_condition_time_max{500};

base::result<std::vector<std::optional<devices::shadow>>>
shadows_for_condition(actors::device_shared& node, const std::string& where,
                      const std::vector<devices::device>& rows) {
  if (!may_read_shadow(where))
    return std::vector<std::optional<devices::shadow>>(rows.size());
  std::vector<std::string> names;
  names.reserve(rows.size());
  for (const auto& row : rows)
    names.push_back(row.name);
  return actors::device_store{node, actors::job_queries}.find_shadows(names,
                                                                      {});
}

} // namespace

base::result<void> check_job_condition(actors::shared_state& node,
                                       const std::string& where,
                                       const std::string& tenant) {
  const auto parsed = parse_device_condition(where);
  if (!parsed)
    return parsed.error();
  if (const auto search =
        device_search::open(node, {.tenant = tenant, .where = where});
      !search)
    return search.error();
  if (auto known = check_named_objects(node, *parsed, tenant); !known)
    return known;
  const auto columns = parsed->column_uses();
  if (columns.empty())
    return ops::invalid("where: the condition reads no field, so it selects "
                        "all devices or none; write fields without quotes, as "
                        "in reported.firmware != '2.4'");
  for (const auto& column : columns)
    if (column.is_negated
        && (column.name == "attributes" || column.name == "reported"
            || column.name == "desired"))
      return ops::invalid(
        "where: NOT would select every device that lacks a key of "
        + std::string{column.name}
        + ", also a misspelt one; write != or NOT IN, and add OR is_null(…) "
          "for the devices without the key");
  return {};
}

base::result<void> keep_matching_devices(actors::device_shared& node,
                                         const std::string& where,
                                         std::vector<devices::device>& rows) {
  const auto parsed = parse_device_condition(where);
  if (!parsed)
    return parsed.error();
  const auto shadows = shadows_for_condition(node, where, rows);
  if (!shadows)
    return shadows.error();
  device_condition condition{*parsed, node.devices->catalog, true};
  rules::sql::system_context clocks;
  const auto deadline = clocks.processor_time() + job_condition_time_max;
  auto candidates = std::exchange(rows, {});
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const auto& shadow = (*shadows)[i];
    const auto is_match =
      condition.matches(candidates[i], shadow ? &*shadow : nullptr);
    if (!is_match)
      return is_match.error();
    if (*is_match)
      rows.push_back(std::move(candidates[i]));
    if (clocks.processor_time() > deadline)
      return ops::invalid("where: the condition takes too long; simplify it");
  }
  return {};
}

} // namespace troupe::admin
