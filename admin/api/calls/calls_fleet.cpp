// What the dashboard's home page and its search show.

#include "actors/node.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/device_fields.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/devices/fleet_reports.hpp"
#include "admin/operations/messages/rule_status.hpp"

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace fleet_routes {

api_result summary(api_server& api, const api_request& request,
                   const std::string& tenant) {
  return to_api(api.run(request, ops::show_fleet{tenant}));
}

api_result search(api_server& api, const api_request& request,
                  const std::string& tenant) {
  return to_api(
    api.run(request, ops::search_fleet{tenant, request.parameter("text"),
                                       request.number("limit", 20)}));
}

// ---- backlogs --------------------------------------------------------------

constexpr std::size_t backlog_rows_max = 20;

json::array longest_first(std::vector<json::object> rows) {
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) {
    return server::number_in(a, "waiting") > server::number_in(b, "waiting");
  });
  json::array longest;
  for (std::size_t i = 0; i < std::min(rows.size(), backlog_rows_max); ++i)
    longest.emplace_back(std::move(rows[i]));
  return longest;
}

/// A tenant gets its own groups, with the names by which it knows them.
json::array group_backlogs(const std::vector<actors::group_summary>& groups,
                           const std::string& tenant) {
  const auto prefix = actors::tenant_group_prefix(tenant);
  std::vector<json::object> rows;
  for (const auto& group : groups) {
    if (!group.name.share_name.starts_with(prefix))
      continue;
    const auto name = actors::group_as_seen_by(tenant, group.name.share_name,
                                               group.name.filter);
    auto& row = rows.emplace_back();
    row["group"] = name.first;
    row["topic"] = name.second;
    row["waiting"] = group.backlog;
    row["lag_seconds"] =
      server::number_of(static_cast<double>(group.oldest_age_ms) / 1e3);
  }
  return longest_first(std::move(rows));
}

/// Adds up what each node reports about the shards that it leads.
json::array action_backlogs(const json::array& reports) {
  struct backlog {
    std::uint64_t waiting = 0;
    double lag_s = 0;
  };
  std::map<std::string, backlog> by_action;
  for (const auto& report : reports) {
    if (server::text_in(report.as_object(), "kind") != "action")
      continue;
    const auto& metrics = report.at("metrics").as_object();
    auto& sum = by_action[server::text_in(report.as_object(), "id")];
    sum.waiting += server::number_in(metrics, "queuing")
                   + server::number_in(metrics, "inflight");
    if (const auto* lag = metrics.if_contains("lag_seconds"))
      sum.lag_s = std::max(sum.lag_s, lag->to_number<double>());
  }
  std::vector<json::object> rows;
  for (const auto& [id, sum] : by_action) {
    auto& row = rows.emplace_back();
    row["id"] = id;
    row["waiting"] = sum.waiting;
    row["lag_seconds"] = server::number_of(sum.lag_s);
  }
  return longest_first(std::move(rows));
}

api_result backlogs(api_server& api, const api_request& request) {
  const auto groups = actors::find_groups(
    api.node().shared(), {actors::freshness::current_or_isolated}, true);
  if (!groups)
    return to_api(groups.error());
  auto reports = request.who.tenant.empty()
                   ? ask_all(api, request, ops::list_rules{})
                   : node_rows{};
  if (reports.failure)
    return to_api(*reports.failure);
  json::object reply;
  reply["groups"] = group_backlogs(*groups, request.who.tenant);
  reply["actions"] = action_backlogs(reports.rows);
  if (!reports.missing.empty())
    reply["missing"] = std::move(reports.missing);
  return json::value(std::move(reply));
}

// ---- declarations ----------------------------------------------------------

constexpr api_field summary_parameters[] = {
  text("namespace", "The name of a tenant")};
constexpr api_field search_parameters[] = {
  text("text", "A part of a name, in upper or lower case").in(1, 1'024).must(),
  integer("limit", "The most rows of each list; 20 by default").in(1, 100),
  summary_parameters[0]};

constexpr api_field group_id = integer("id", "The ID of the group").must();
constexpr api_field group_name = text("name", "Its name").must();
constexpr api_field group_path =
  text("path", "The names from the root down to it").must();
constexpr api_field branch_fields[] = {
  group_id, group_name, group_path, device_counts_field,
  integer("dark_outlets", "The dark outlets in it").must()};
constexpr api_field outlet_fields[] = {
  group_id,
  group_name,
  group_path,
  device_counts_field,
  text("since", "When its last device disconnected. Only 1,000 devices of all "
                "these outlets are read, so it can be absent"),
  integer("together", "The devices that disconnected within five minutes "
                      "before that time")};
constexpr api_field summary_fields[] = {
  device_counts_field,
  integer("branch_count", "The groups with devices on the highest level of the "
                          "tree that has several")
    .must(),
  object("branches", "Up to 50 of them, the most missing devices first",
         branch_fields)
    .many()
    .must(),
  integer("dark_outlet_count", "The groups without subgroups in which several "
                               "devices are offline and none is online")
    .must(),
  object("dark_outlets", "Up to 8 of them, the largest first", outlet_fields)
    .many()
    .must(),
  object("missing", "Up to 8 examples of missing devices outside dark outlets",
         device_view_fields)
    .many()
    .must()};

constexpr api_field found_group_fields[] = {group_id, group_path};
constexpr api_field found_job_fields[] = {
  text("id", "The ID of the job").must(),
  text("namespace", "Its tenant; empty for the head office").must(),
  text("description", "Its description").must(),
  text("status", "Its status").must()};
constexpr api_field search_fields[] = {
  object("devices", "Names that begin with the text come first",
         device_view_fields)
    .many()
    .must(),
  boolean("devices_complete",
          "false: the fleet is too large to look inside every name, so give "
          "the exact beginning of the name")
    .must(),
  object("groups", "By name, or by path if the text has a slash",
         found_group_fields)
    .many()
    .must(),
  object("jobs", "By ID or description, the newest first", found_job_fields)
    .many()
    .must()};

constexpr api_field group_backlog_fields[] = {
  text("group", "Share Name").must(), text("topic", "Topic filter").must(),
  integer("waiting", "Messages that no member has acknowledged").must(),
  number("lag_seconds", "The age of the oldest of them").must()};
constexpr api_field action_backlog_fields[] = {
  text("id", "The ID of the action").must(),
  integer("waiting", "Messages that are queued or in flight").must(),
  number("lag_seconds", "The age of the oldest of them").must()};
constexpr api_field backlog_fields[] = {
  object("groups", "Up to 20 durable shared groups, the longest backlog first",
         group_backlog_fields)
    .many()
    .must(),
  object("actions", "Up to 20 actions in that order; none for a tenant",
         action_backlog_fields)
    .many()
    .must(),
  missing_nodes_field};

constexpr api_outcome no_tenant{404, "The tenant does not exist"};
constexpr api_outcome summarized[] = {
  {200, "The counts of a large fleet can be ten seconds old",
   object(summary_fields)},
  no_tenant};
constexpr api_outcome searched[] = {{200, "The matches", object(search_fields)},
                                    no_tenant};
constexpr api_outcome measured[] = {
  {200, "The backlogs", object(backlog_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/fleet/summary",
   .summary = "Show the branches, dark outlets and missing devices",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<summary>,
   .parameters = summary_parameters,
   .outcomes = summarized,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/fleet/search",
   .summary = "Find devices, groups and jobs by a part of their names",
   .access = api_access::read,
   .answer = &registry_input::in_namespace<search>,
   .parameters = search_parameters,
   .outcomes = searched,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/fleet/backlogs",
   .summary = "Show how far shared groups and actions lag",
   .access = api_access::read,
   .answer = &backlogs,
   .outcomes = measured,
   .tenants = api_tenancy::by_owner,
   .scope = route_scope::monitoring},
};

} // namespace fleet_routes
} // namespace

std::span<const api_call> fleet_calls() { return fleet_routes::calls; }

} // namespace troupe::admin
