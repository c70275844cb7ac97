#pragma once
// All metrics in one table: served, listed and documented from it.

#include "actors/node.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/site_status.hpp"
#include "devices/counters.hpp"
#include "devices/device.hpp"
#include "server/backup/backup_stats.hpp"
#include "server/monitoring/process_figures.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::rules::sinks {
struct figures;
} // namespace troupe::rules::sinks

namespace troupe::server {

struct backend_report;
struct group_report;

/// Everything that metrics are read from, at one moment.
struct observation {
  actors::node::numbers node;
  process_figures process;
  std::chrono::seconds uptime{0};
  actors::hop_report hops;
  actors::node::waiting waiting;
  std::vector<std::string> alarms; ///< active ones, by name
  std::optional<cluster::members::cluster_view>
    cluster{};                                          ///< if it is a member
  std::shared_ptr<const rules::sinks::figures> rules{}; ///< null: not asked
  backup_stats backups{};
  bool draining = false;             ///< or rebalancing
  std::uint64_t drain_remaining = 0; ///< clients
  std::uint64_t stream_read_bytes = 0;
  struct upgrade_stats {
    std::uint64_t version = 0;
    std::uint64_t max_version = 0;
    std::uint64_t verified_s = 0; ///< Unix time; 0: never
    std::uint64_t differing_shards = 0;
  };
  upgrade_stats upgrade{};
  std::shared_ptr<const std::vector<backend_report>>
    backends{}; ///< may be null
  std::vector<actors::tenant_stats> tenants{};
  devices::device_counts device_totals{};
  std::array<std::uint64_t, devices::counter_descriptions.size()>
    device_counters{};
  cluster::members::site_status sites{};
  std::shared_ptr<const group_report> groups{}; ///< null: not known
};

/// Asks the reactors and the system. Not on a reactor's thread: it waits.
observation observe(actors::node& of);

enum class metric_type : std::uint8_t { counter, gauge, histogram };
std::string_view to_string(metric_type x);

struct sample {
  std::string labels; ///< as in `reactor="0"`; empty for most
  double value = 0;
  std::string_view suffix{}; ///< of a histogram: `_bucket`, `_sum`, `_count`
};

struct metric {
  std::string name; ///< for Prometheus
  metric_type type;
  std::string help;
  std::string label; ///< its name, if the samples have one
  std::function<void(const observation&, std::vector<sample>&)> read;
};

/// A metric with one sample and no label, whose value `read` returns.
template <class Read>
metric plain_metric(std::string name, metric_type type, std::string_view help,
                    Read read) {
  return {std::move(name), type, std::string{help}, "",
          [read](const observation& of, std::vector<sample>& out) {
            out.push_back({{}, static_cast<double>(read(of))});
          }};
}

/// In the order of the reference page. Made once; any thread.
const std::vector<metric>& all_metrics();

/// Quotes and escapes any text as the value of a label.
std::string label_value(std::string_view text);

/// A value without needless digits: whole numbers as such.
std::string print(double value);

/// The text exposition format of Prometheus, version 0.0.4.
std::string prometheus_text(const observation& of);

/// The reference page, `docs/reference/metrics.md`.
std::string metrics_markdown();

} // namespace troupe::server
