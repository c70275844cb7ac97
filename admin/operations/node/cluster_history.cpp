#include "admin/operations/node/cluster_history.hpp"

#include "admin/operations/node/monitor.hpp"

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

// Places in `cluster_history::keys`.
constexpr std::size_t nodes_column = 0;
constexpr std::size_t sessions_column = 1;
constexpr std::size_t connected_column = 2;

std::int64_t time_of_sample(const json::value& row) {
  return row.at("time_stamp").to_number<std::int64_t>();
}

} // namespace

cluster_history::total cluster_history::total_of(const json::object& row) {
  total values{};
  for (std::size_t i = 0; i < keys.size(); ++i)
    if (const auto* value = row.if_contains(keys[i]))
      values.sums[i] = value->to_number<std::int64_t>();
  for (const auto& key : latency_keys)
    if (const auto* value = row.if_contains(key.name))
      values.p99_us[actors::index_of_hop(key.hop)] =
        value->to_number<std::int64_t>();
  return values;
}

void cluster_history::add_samples(const json::array& samples) {
  std::map<std::int64_t, total> sums;
  for (const auto& row : samples) {
    auto& sum = sums[time_of_sample(row)];
    auto values = total_of(row.as_object());
    values.sums[nodes_column] = 1;
    // Every node counts the offline sessions of the whole cluster.
    if (sum.sums[nodes_column] != 0)
      values.sums[sessions_column] = values.sums[connected_column];
    for (std::size_t i = 0; i < keys.size(); ++i)
      sum.sums[i] += values.sums[i];
    for (std::size_t i = 0; i < sum.p99_us.size(); ++i)
      sum.p99_us[i] = std::max(sum.p99_us[i], values.p99_us[i]);
  }
  for (const auto& [at_ms, sum] : sums)
    keep(at_ms, sum);
}

void cluster_history::add_totals(const json::array& totals) {
  for (const auto& row : totals)
    keep(time_of_sample(row), total_of(row.as_object()));
}

void cluster_history::keep(std::int64_t at_ms, const total& candidate) {
  const std::lock_guard lock(mutex_);
  auto& kept = by_time_[at_ms];
  if (candidate.sums[nodes_column] > kept.sums[nodes_column])
    kept = candidate;
  if (by_time_.size() > monitor::samples_max)
    by_time_.erase(by_time_.begin());
}

json::array cluster_history::totals(std::int64_t from_ms) const {
  json::array rows;
  const std::lock_guard lock(mutex_);
  for (auto at = by_time_.lower_bound(from_ms); at != by_time_.end(); ++at) {
    json::object row{{"time_stamp", at->first}};
    for (std::size_t i = 0; i < keys.size(); ++i)
      row[keys[i]] = at->second.sums[i];
    const auto& p99_us = at->second.p99_us;
    for (const auto& key : latency_keys)
      if (const auto us = p99_us[actors::index_of_hop(key.hop)]; us != 0)
        row[key.name] = us;
    if (const auto stage = actors::slowest_stage(p99_us))
      row["slowest_stage"] = actors::hop_names.at(actors::index_of_hop(*stage));
    rows.push_back(std::move(row));
  }
  return rows;
}

} // namespace troupe::admin
