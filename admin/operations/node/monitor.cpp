#include "admin/operations/node/monitor.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "base/version.hpp"
#include "server/monitoring/process_figures.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <ctime>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

json::object stats_of(const node_sums& now) {
  return {
    {"connections.count", now.sessions},
    {"live_connections.count", now.connections},
    {"sessions.count", now.sessions},
    {"cluster_sessions.count", now.sessions},
    {"topics.count", now.topics},
    {"subscriptions.count", now.subscriptions},
    {"retained.count", now.retained},
    {"delayed.count", now.delayed},
  };
}

/// Adds nothing if the node stores no data, or if its disk cannot be measured.
void add_disk_space(json::object& to, const actors::node_storage* disk) {
  if (disk == nullptr || disk->total_bytes() == 0)
    return;
  const auto level = disk->space();
  to["disk_total"] = disk->total_bytes();
  to["disk_free"] = std::min(disk->free_bytes(), disk->total_bytes());
  to["disk_space"] = level == storage::space_level::full  ? "full"
                     : level == storage::space_level::low ? "low"
                                                          : "enough";
}

} // namespace

node_sums sums_of(actors::node& of) {
  node_sums all;
  const auto& shared = of.shared();
  for (const auto& on : shared.reactors) {
    const auto& x = on->numbers();
    const auto offline = x.offline_sessions.load();
    all.connections += x.connections.load();
    all.offline_sessions += offline;
    all.sessions += x.sessions.load() + offline;
    all.subscriptions += x.subscriptions.load();
    all.retained += x.retained.load();
    all.delayed += x.delayed.load();
    all.received += x.messages_received.load();
    all.sent += x.messages_delivered.load();
    all.dropped += x.accepted_unrouted.load() + x.drop_queue_full.load()
                   + x.drop_qos0.load() + x.drop_expired.load()
                   + x.drop_too_large.load() + x.drop_over_share.load()
                   + x.drop_session_ended.load() + x.drop_unsubscribed.load();
  }
  all.topics = static_cast<std::int64_t>(shared.index.size());
  return all;
}

void monitor::add_peaks(json::object& stats) {
  const std::lock_guard lock(mutex_);
  for (const auto& x : stats) {
    auto& peak =
      peaks_[std::string{x.key().substr(0, x.key().rfind('.'))} + ".max"];
    if (peak.is_null() || peak.as_int64() < x.value().as_int64())
      peak = x.value();
  }
  for (const auto& x : peaks_)
    stats[x.key()] = x.value();
}

void monitor::sample(std::int64_t wall_ms) {
  const auto now = sums_of(node_);
  auto stats = stats_of(now);
  add_peaks(stats);
  const std::lock_guard lock(mutex_);
  auto hops = node_.hops().total;
  const auto p99_us = actors::p99_of(actors::hops_since(hops_, hops));
  hops_ = std::move(hops);
  const std::int64_t cpu_ms = std::clock() / (CLOCKS_PER_SEC / 1'000);
  // The first is at the start; the others are at the same times everywhere.
  all_.push_back(
    {all_.empty() ? wall_ms : wall_ms / 10'000 * 10'000, now, p99_us, cpu_ms});
  if (all_.size() > samples_max)
    all_.pop_front();
}

json::array monitor::samples(std::int64_t from_ms) const {
  json::array rows;
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 1; i < all_.size(); ++i) {
    const auto& x = all_[i];
    const auto& before = all_[i - 1].sums;
    if (x.at_ms < from_ms)
      continue;
    rows.push_back(json::object{{"time_stamp", x.at_ms},
                                {"connections", x.sums.sessions},
                                {"live_connections", x.sums.connections},
                                {"subscriptions", x.sums.subscriptions},
                                {"topics", x.sums.topics},
                                {"received", x.sums.received - before.received},
                                {"sent", x.sums.sent - before.sent},
                                {"dropped", x.sums.dropped - before.dropped},
                                {"cpu_ms", x.cpu_ms - all_[i - 1].cpu_ms}});
    for (const auto& key : latency_keys)
      if (const auto us = x.p99_us[actors::index_of_hop(key.hop)]; us != 0)
        rows.back().as_object()[key.name] = us;
  }
  return rows;
}

json::object monitor::current(std::int64_t wall_ms) const {
  const auto now = sums_of(node_);
  json::object made{{"connections", now.sessions},
                    {"live_connections", now.connections},
                    {"subscriptions", now.subscriptions},
                    {"topics", now.topics},
                    {"retained_msg_count", now.retained}};
  one since{wall_ms, now};
  {
    const std::lock_guard lock(mutex_);
    if (!all_.empty())
      since = all_.size() > 1 ? all_[all_.size() - 2] : all_.back();
  }
  const auto ms = static_cast<std::uint64_t>(
    std::max<std::int64_t>(1'000, wall_ms - since.at_ms));
  const auto rate = [&](std::uint64_t x, std::uint64_t before) {
    return (x - before) * 1'000 / ms;
  };
  made["received_msg_rate"] = rate(now.received, since.sums.received);
  made["sent_msg_rate"] = rate(now.sent, since.sums.sent);
  made["dropped_msg_rate"] = rate(now.dropped, since.sums.dropped);
  return made;
}

void monitor::sample_access(
  const std::vector<server::backend_report>& backends) {
  std::map<access_key, std::uint64_t> totals;
  for (const auto& on : node_.shared().reactors) {
    const auto& x = on->numbers();
    totals[{server::chain_kind::authentication, ""}] +=
      x.authentication_success.load() + x.authentication_failure.load();
    totals[{server::chain_kind::authorization, ""}] +=
      x.authorization_cache_hit.load() + x.authorization_cache_miss.load();
  }
  for (const auto& backend : backends)
    totals[{backend.kind, backend.id}] = backend.stats.total;
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock(mutex_);
  if (now - access_at_ < std::chrono::seconds{1}) // It would inflate the peak.
    return;
  auto before = std::exchange(access_, {});
  for (const auto& total : totals)
    (access_[total.first] = before[total.first])
      .look(static_cast<double>(total.second), now - access_at_);
  access_at_ = now;
}

json::object monitor::access_rates(server::chain_kind kind,
                                   const std::string& id) const {
  const std::lock_guard lock(mutex_);
  const auto found = access_.find({kind, id});
  const auto rate =
    found == access_.end() ? rules::sinks::rate{} : found->second;
  const auto rounded = [](double x) {
    return server::number_of(std::round(100 * x) / 100);
  };
  return {{"rate", rounded(rate.now)},
          {"rate_max", rounded(rate.greatest)},
          {"rate_last5m", rounded(rate.of_five_minutes)}};
}

json::object figures_of(actors::node& of) {
  json::object counters;
  for (const auto& x : actors::counter_descriptions) {
    std::uint64_t sum = 0;
    for (const auto& on : of.shared().reactors)
      sum += (on->numbers().*x.member).load();
    counters[x.dotted] = sum;
  }
  const auto now = sums_of(of);
  // Names of EMQX for what has others here.
  counters["messages.sent"] = now.sent;
  counters["messages.publish"] = now.received;
  counters["messages.dropped"] = now.dropped;
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  double load[3] = {0, 0, 0};
  ::getloadavg(load, 3);
  struct sysinfo system{};
  ::sysinfo(&system);
  const auto total = std::uint64_t{system.totalram} * system.mem_unit;
  const auto free =
    std::uint64_t{system.freeram + system.bufferram} * system.mem_unit;
  json::object figures{{"node", of.options().name},
                       {"node_status", "running"},
                       {"version", TROUPE_VERSION},
                       {"edition", "Opensource"},
                       {"role", of.options().is_edge ? "replicant" : "core"},
                       {"uptime", of.uptime().count() * 1'000},
                       {"connections", now.sessions},
                       {"live_connections", now.connections},
                       {"cluster_sessions", now.sessions},
                       {"load1", load[0]},
                       {"load5", load[1]},
                       {"load15", load[2]},
                       {"max_fds", files.rlim_cur},
                       {"memory_total", total},
                       {"memory_used", total - free},
                       {"process_used", server::resident_bytes()},
                       {"counters", std::move(counters)},
                       {"stats", stats_of(now)}};
  add_disk_space(figures, of.storage());
  return figures;
}

} // namespace troupe::admin
