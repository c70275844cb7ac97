#include "server/monitoring/group_metrics.hpp"

#include "actors/tenants/group_names.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <map>

namespace troupe::server {

namespace {

using actors::group_summary;
using actors::member_lag;

const shard::filter_name& group_of(const group_summary& x) { return x.name; }
const shard::filter_name& group_of(const member_lag& x) { return x.group; }

std::string group_labels(const shard::filter_name& name) {
  const auto tenant = actors::tenant_of_group(name.share_name);
  const auto prefix = actors::tenant_group_prefix(tenant);
  return "namespace=" + label_value(tenant)
         + ",group=" + label_value(name.share_name.substr(prefix.size()))
         + ",topic=" + label_value(name.filter);
}

std::string series_labels(const group_summary& x) {
  return group_labels(x.name);
}

std::string series_labels(const member_lag& x) {
  return group_labels(x.group) + ",clientid=" + label_value(x.client_id);
}

/// @param rows  the most important first.
template <class Row>
std::vector<group_report::series<Row>> choose_series(std::vector<Row> rows,
                                                     std::size_t limit) {
  constexpr std::size_t label_bytes_max = 1'024;
  std::map<std::string, std::size_t> counts_by_tenant;
  std::multimap<std::size_t, Row*> by_turn;
  for (auto& row : rows) {
    const std::string tenant{actors::tenant_of_group(group_of(row).share_name)};
    by_turn.emplace(counts_by_tenant[tenant]++, &row);
  }
  std::vector<group_report::series<Row>> chosen;
  for (auto at = by_turn.begin(); at != by_turn.end() && chosen.size() < limit;
       ++at) {
    auto labels = series_labels(*at->second);
    // Prometheus rejects the whole page for one label that is not UTF-8.
    if (labels.size() <= label_bytes_max && protocol::is_valid_utf8(labels))
      chosen.push_back({std::move(labels), std::move(*at->second)});
  }
  return chosen;
}

template <class Row>
metric lag_metric(std::string name, std::string help,
                  std::vector<group_report::series<Row>> group_report::* rows,
                  double (*read)(const Row&)) {
  return {std::move(name), metric_type::gauge, std::move(help),
          std::is_same_v<Row, member_lag> ? "namespace, group, topic, clientid"
                                          : "namespace, group, topic",
          [rows, read](const observation& of, std::vector<sample>& out) {
            if (of.groups)
              for (const auto& one : (*of.groups).*rows)
                out.push_back({one.labels, read(one.row)});
          }};
}

} // namespace

group_report report_groups(std::vector<group_summary> groups,
                           std::vector<member_lag> members) {
  auto known = actors::with_unstored_groups(std::move(groups), members);
  std::stable_sort(known.begin(), known.end(),
                   [](const auto& a, const auto& b) {
                     return a.oldest_age_ms > b.oldest_age_ms;
                   });
  const auto all = known.size() + members.size();
  group_report report{
    choose_series(std::move(known), group_report::groups_max),
    choose_series(std::move(members), group_report::members_max)};
  report.omitted = all - report.groups.size() - report.members.size();
  return report;
}

void add_group_metrics(std::vector<metric>& to) {
  to.push_back(lag_metric<group_summary>(
    "troupe_group_backlog_messages",
    "A shared group's messages that no member has acknowledged, in the whole "
    "cluster",
    &group_report::groups,
    [](const group_summary& x) { return static_cast<double>(x.backlog); }));
  to.push_back(lag_metric<group_summary>(
    "troupe_group_lag_seconds",
    "The age of the oldest message in a shared group's backlog",
    &group_report::groups, [](const group_summary& x) {
      return static_cast<double>(x.oldest_age_ms) / 1e3;
    }));
  to.push_back(lag_metric<member_lag>(
    "troupe_group_member_unacknowledged",
    "Messages that a member on this node was sent and has not acknowledged",
    &group_report::members,
    [](const member_lag& x) { return static_cast<double>(x.unacknowledged); }));
  to.push_back(lag_metric<member_lag>(
    "troupe_group_member_rate",
    "Messages per second that a member on this node finishes, over up to four "
    "seconds",
    &group_report::members, [](const member_lag& x) { return x.rate; }));
  to.push_back(plain_metric(
    "troupe_group_omitted", metric_type::gauge,
    "Groups and members without series. A node shows the "
      + std::to_string(group_report::groups_max) + " groups and "
      + std::to_string(group_report::members_max)
      + " members that are furthest behind, shared evenly among the tenants",
    [](const observation& of) { return of.groups ? of.groups->omitted : 0; }));
}

} // namespace troupe::server
