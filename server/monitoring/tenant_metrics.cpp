#include "server/monitoring/tenant_metrics.hpp"

#include <set>

namespace troupe::server {

void add_tenant_metrics(std::vector<metric>& to) {
  using actors::tenant_stats;
  using value = std::optional<std::uint64_t>;
  const auto add = [&](std::string_view name, metric_type type,
                       std::string_view help,
                       const std::function<value(const tenant_stats&)>& read) {
    to.push_back({"troupe_namespace_" + std::string{name}, type,
                  std::string{help}, "namespace",
                  [read](const observation& of, std::vector<sample>& out) {
                    for (const auto& tenant : of.tenants)
                      if (const auto number = read(tenant))
                        out.push_back({"namespace=" + label_value(tenant.name),
                                       static_cast<double>(*number)});
                  }});
  };
  add("sessions", metric_type::gauge,
      "The tenant's sessions in the whole cluster, connected or not",
      [](const tenant_stats& x) { return value{x.sessions}; });
  add("max_sessions", metric_type::gauge,
      "The tenant's limit of sessions, if it has one",
      [](const tenant_stats& x) { return x.max_sessions; });
  add("connections", metric_type::gauge,
      "The tenant's clients that are connected to this node",
      [](const tenant_stats& x) { return value{x.connections}; });
  add("stored_bytes", metric_type::gauge,
      "The bytes of the tenant's waiting, retained and delayed messages in the "
      "whole cluster, without replicas",
      [](const tenant_stats& x) { return value{x.storage.bytes}; });
  add("retained_messages", metric_type::gauge,
      "The tenant's retained messages in the whole cluster",
      [](const tenant_stats& x) { return value{x.storage.own.retained}; });
  add("delayed_messages", metric_type::gauge,
      "The tenant's delayed messages in the whole cluster",
      [](const tenant_stats& x) { return value{x.storage.own.delayed}; });
  add("disk_share_reached", metric_type::gauge,
      "1 if the tenant has its share of this node's disk",
      [](const tenant_stats& x) {
        return value{x.storage.fills_disk ? 1U : 0U};
      });
  constexpr std::array<std::string_view, actors::tenant_counter_names.size()>
    helps{"Messages that the tenant's clients and API keys have published",
          "Messages sent to the tenant's clients",
          "Payload bytes that the tenant has published",
          "Payload bytes sent to the tenant's clients",
          "Connections refused because the tenant has max_sessions sessions",
          "Times that a publisher had to wait for the tenant's rates",
          "Messages that were not stored because the tenant has its share"};
  for (std::size_t i = 0; i < helps.size(); ++i)
    add(actors::tenant_counter_names[i], metric_type::counter, helps[i],
        [i](const tenant_stats& x) { return value{x.counters[i]}; });
}

void update_tenant_alarms(actors::alarm_board& alarms,
                          const std::vector<actors::tenant_stats>& tenants,
                          actors::kept_counts limits, std::int64_t wall_ms) {
  constexpr std::string_view prefix = "tenant_storage:";
  std::set<std::string> raised;
  for (const auto& tenant : tenants) {
    const auto& stored = tenant.storage;
    const auto is_reached = [&](std::uint64_t actors::kept_counts::*kind) {
      return limits.*kind != 0 && stored.own.*kind != 0
             && stored.percent < actors::whole_share
             && stored.own.*kind >= actors::share_of(
                  stored.percent, limits.*kind, stored.of_others.*kind);
    };
    std::string resource;
    if (stored.fills_disk)
      resource = "the disk space";
    else if (is_reached(&actors::kept_counts::retained))
      resource = "retainer.max_retained_messages";
    else if (is_reached(&actors::kept_counts::delayed))
      resource = "delayed.max_delayed_messages";
    else
      continue;
    const auto name = std::string{prefix} + tenant.name;
    alarms.raise(name,
                 "the tenant " + tenant.name + " has its share of " + resource
                   + ", so its further messages that need it are refused. "
                     "Have its messages read or deleted, or raise its share "
                     "with troupe ctl tenant set --storage-percent",
                 {{"namespace", tenant.name},
                  {"storage_percent", std::to_string(stored.percent)},
                  {"stored_bytes", std::to_string(stored.bytes)},
                  {"retained_messages", std::to_string(stored.own.retained)},
                  {"delayed_messages", std::to_string(stored.own.delayed)}},
                 wall_ms);
    raised.insert(name);
  }
  for (const auto& alarm : alarms.active())
    if (alarm.name.starts_with(prefix) && !raised.contains(alarm.name))
      alarms.clear(alarm.name, wall_ms);
}

} // namespace troupe::server
