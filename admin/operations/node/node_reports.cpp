#include "admin/operations/node/node_reports.hpp"

#include "actors/observation/trace_event.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/operations.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node/troubles.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/time_text.hpp"
#include "base/version.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/monitoring/alarm_history.hpp"
#include "server/monitoring/emqx_metrics.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/monitoring/recent_refusals.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <cmath>
#include <unistd.h>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::array alarm_rows(const std::vector<actors::alarm>& all) {
  json::array rows;
  for (const auto& x : all) {
    json::object details;
    for (const auto& [name, value] : x.details)
      details[name] = value;
    rows.push_back(json::object{
      {"name", x.name},
      {"message", x.message},
      {"details", std::move(details)},
      {"activate_at", actors::utc_of(x.activated_ms)},
      {"deactivate_at", x.deactivated_ms == 0
                          ? json::value(nullptr)
                          : json::value(actors::utc_of(x.deactivated_ms))}});
    if (!x.node.empty())
      rows.back().as_object()["node"] = x.node;
  }
  return rows;
}

/// One digit behind the point.
json::value rate_of(double x) {
  return server::number_of(std::round(x * 10) / 10);
}

json::array
busy_client_rows(const std::vector<actors::operations::busy_client>& all) {
  json::array rows;
  for (const auto& x : all)
    rows.push_back(json::object{{"clientid", x.client_id},
                                {"listener", x.listener},
                                {"messages_per_second", rate_of(x.messages)},
                                {"bytes_per_second", rate_of(x.bytes)},
                                {"mqueue_len", x.queued},
                                {"blocked_ms", x.blocked_for.count()}});
  return rows;
}

std::string metrics_with_emqx_names(const control_context& context) {
  auto stats = figures_of(context.node).at("stats").as_object();
  if (auto& history = context.services.history)
    history->add_peaks(stats);
  const auto now = context.broker.look();
  return server::prometheus_text(now)
         + server::emqx_metrics_text(now, stats, context.broker.certificates());
}

json::array report_rows(const control_context& context, report_kind kind,
                        std::uint64_t latest) {
  auto& broker = context.broker;
  auto& history = context.services.history;
  switch (kind) {
  case report_kind::troubles:
    return context.services.troubled_clients.find(context.node, broker.log(),
                                                  latest);
  case report_kind::prometheus:
    return {json::object{{"text", metrics_with_emqx_names(context)}}};
  case report_kind::settings: {
    auto state = broker.api_settings().state();
    if (latest != 0)
      state["recent"] = broker.api_settings().recent();
    return {std::move(state)};
  }
  case report_kind::samples:
    if (!history)
      return {};
    return history->samples(base::wall_ms()
                            - static_cast<std::int64_t>(latest) * 1'000);
  case report_kind::totals:
    return context.services.totals.totals(
      base::wall_ms() - static_cast<std::int64_t>(latest) * 1'000);
  case report_kind::current:
    if (history)
      return {history->current(base::wall_ms())};
    break;
  case report_kind::node:
    break;
  }
  auto figures = figures_of(context.node);
  if (history) {
    std::error_code no_directory;
    figures["log_path"] =
      std::filesystem::absolute(broker.settings().log.file, no_directory)
        .parent_path()
        .string();
    history->add_peaks(figures["stats"].as_object());
    auto& rates = figures["rates"].emplace_object();
    for (const auto chain : {server::chain_kind::authentication,
                             server::chain_kind::authorization})
      rates[server::chain_name(chain)] = history->access_rates(chain, {});
  }
  return {std::move(figures)};
}

json::value refusal_rows(
  const control_context& context, const server::recent_refusals& all,
  const std::string& client_id,
  json::object (*details_of)(const server::recent_refusals::refusal&)) {
  const auto now = std::chrono::steady_clock::now();
  const auto wanted =
    server::shortened(client_id, server::recent_refusals::text_max);
  json::array rows;
  for (const auto& refusal : all.latest(now)) {
    if (refusal.client_id != wanted)
      continue;
    const auto age =
      std::chrono::duration_cast<std::chrono::milliseconds>(now - refusal.at);
    auto row = details_of(refusal);
    row["node"] = context.node.options().name;
    row["refused_at"] = base::print_time(base::wall_ms() - age.count());
    row["username"] = text_or_null(refusal.user_name);
    row["peername"] = refusal.peer;
    row["reason"] = refusal.why;
    row["count"] = refusal.times;
    rows.push_back(std::move(row));
  }
  return rows;
}

} // namespace

operation_result node_status::run(const control_context& context) const {
  auto& by = context.broker;
  auto& of = by.node();
  const auto now = server::observe(of);
  json::array listeners;
  for (const auto& x : of.listeners())
    listeners.push_back(json::object{{"id", x.id}, {"address", x.address}});
  for (const auto& x : context.services.addresses())
    listeners.push_back(json::object{{"id", x.scheme}, {"address", x.text}});
  return json::value{{"node", of.options().name},
                     {"node_status", "running"},
                     {"version", TROUPE_VERSION},
                     {"pid", ::getpid()},
                     {"uptime", now.uptime.count()},
                     {"data_dir", by.settings().node.data_dir},
                     {"listeners", std::move(listeners)},
                     {"reactors", now.node.reactors.size()},
                     {"connections", now.node.connections},
                     {"sessions", now.node.sessions},
                     {"sessions_offline", now.node.offline_sessions},
                     {"subscriptions", now.node.subscriptions},
                     {"topics", now.node.filters},
                     {"retained", now.node.retained},
                     {"delayed", now.node.delayed},
                     {"messages_stored", now.node.stored},
                     {"messages_inflight", now.node.in_flight},
                     {"messages_queued", now.node.queued},
                     {"memory_resident", now.process.resident_bytes},
                     {"cpu_seconds", now.process.cpu_seconds}};
}

operation_result list_refusals::run(const control_context& context) const {
  return refusal_rows(context, context.broker.log().refusals(), id,
                      &refusal_details);
}

operation_result list_denials::run(const control_context& context) const {
  return refusal_rows(context, context.broker.log().denials(), id,
                      &denial_details);
}

operation_result list_metrics::run(const control_context& context) const {
  auto wanted = filter;
  // EMQX's names are found as well.
  std::replace(wanted.begin(), wanted.end(), '.', '_');
  const auto now = context.broker.look();
  json::array rows;
  std::vector<server::sample> samples;
  for (const auto& x : server::all_metrics()) {
    if (x.name.find(wanted) == std::string::npos)
      continue;
    samples.clear();
    x.read(now, samples);
    for (const auto& one : samples)
      rows.push_back(json::object{
        {"name", one.labels.empty() ? x.name : x.name + '{' + one.labels + '}'},
        {"type", to_string(x.type)},
        {"value", server::number_of(one.value)},
        {"help", x.help}});
  }
  return json::value(std::move(rows));
}

operation_result node_report::run(const control_context& context) const {
  return json::value(report_rows(context, kind, latest));
}

operation_result list_alarms::run(const control_context& context) const {
  auto& node = context.node.shared();
  return json::value(alarm_rows(history
                                  ? server::ended_alarms(node, base::wall_ms())
                                  : node.alarms.active()));
}

operation_result end_alarm::run(const control_context& context) const {
  json::array rows;
  rows.push_back(json::object{
    {"ended", context.node.alarms().clear(name, base::wall_ms())}});
  return json::value(std::move(rows));
}

std::string end_alarm::log_text() const { return log_word(name); }

operation_result list_hops::run(const operation_context& context) const {
  const auto statistics = [](const actors::hop_snapshot& x) {
    const auto us = [&](double part) { return x.percentile(part).count(); };
    return json::object{
      {"count", x.count()},
      {"mean_us", x.count() == 0
                    ? 0
                    : static_cast<std::uint64_t>(x.sum().count()) / x.count()},
      {"p50_us", us(0.5)},
      {"p99_us", us(0.99)},
      {"p999_us", us(0.999)},
      {"max_us", us(1)}};
  };
  const auto all = context.node.hops();
  const auto slowest = actors::slowest_stage(actors::p99_of(all.recent));
  json::array rows;
  for (std::size_t i = 0; i < all.total.size(); ++i) {
    auto row = statistics(all.total.at(i));
    row["hop"] = actors::hop_names.at(i);
    row["recent"] = statistics(all.recent.at(i));
    row["slowest"] = slowest == static_cast<actors::hop>(i);
    rows.push_back(std::move(row));
  }
  return json::value(std::move(rows));
}

operation_result
list_slow_subscribers::run(const operation_context& context) const {
  if (!context.node.slow_subs().enable)
    return conflict("slow subscribers are not recorded: set "
                    "slow_subs.enable = true and reload");
  json::array rows;
  for (const auto& x : context.node.slow_subscribers())
    rows.push_back(json::object{{"clientid", x.client_id},
                                {"topic", x.topic},
                                {"timespan", x.took.count()}});
  return json::value(std::move(rows));
}

operation_result show_top::run(const operation_context& context) const {
  constexpr std::size_t rows_max = 1'000;
  const auto x =
    actors::operations(context.node).look(std::min(limit, rows_max));
  json::array topics;
  for (const auto& one : x.topics)
    topics.push_back(
      json::object{{"topic", one.name},
                   {"messages_per_second", rate_of(one.messages)},
                   {"bytes_per_second", rate_of(one.bytes)}});
  return json::value{{"interval_ms", x.over.count()},
                     {"clients_by_messages", busy_client_rows(x.busiest)},
                     {"clients_by_bytes", busy_client_rows(x.largest)},
                     {"longest_queues", busy_client_rows(x.longest)},
                     {"slowest_subscribers", busy_client_rows(x.slowest)},
                     {"topics", std::move(topics)},
                     {"topics_are_lower_bounds", x.topics_are_lower_bounds}};
}

operation_result list_backlog::run(const operation_context& context) const {
  const auto backlogs = actors::find_backlogs(
    context.node.shared(), {actors::freshness::current_or_isolated});
  if (backlogs.missing)
    return *backlogs.missing;
  json::array rows;
  for (const auto& x : backlogs.rows)
    rows.push_back(json::object{
      {"clientid", x.client_id.empty()
                     ? json::value(nullptr)
                     : json::value(shard::shown_holder(x.client_id))},
      {"group", text_or_null(x.group)},
      {"shard", x.shard},
      {"filter", x.filter},
      {"messages", x.messages},
      {"bytes", x.bytes},
      {"refused", x.refused}});
  return json::value(std::move(rows));
}

operation_list node_report_operations() {
  return entries_of<node_status, list_metrics, node_report, list_refusals,
                    list_denials, list_alarms, end_alarm, list_hops,
                    list_slow_subscribers, show_top, list_backlog>;
}

} // namespace troupe::admin::ops
