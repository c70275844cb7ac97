#pragma once
// What a node does, as programs poll it: read from counters, at no cost to
// reactors.

#include "actors/node.hpp"
#include "rules/sinks/figures.hpp"
#include "server/access/backend_set.hpp"

#include <boost/json/object.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <ratio>

namespace troupe::admin {

/// Sums over all reactors.
struct node_sums {
  std::int64_t connections = 0;
  std::int64_t sessions = 0; ///< live and away
  std::int64_t offline_sessions = 0;
  std::int64_t subscriptions = 0;
  std::int64_t topics = 0;
  std::int64_t retained = 0;
  std::int64_t delayed = 0;
  std::uint64_t received = 0; ///< messages
  std::uint64_t sent = 0;     ///< likewise
  std::uint64_t dropped = 0;  ///< likewise
};
node_sums sums_of(actors::node& of);

/// A key of a sample, with the hop whose 99th percentile it holds.
struct latency_key {
  const char* name;
  actors::hop hop;
};
inline constexpr auto latency_keys = std::to_array<latency_key>({
  {"acknowledged_us", actors::hop::acknowledged},
  {"whole_us", actors::hop::whole},
  {"gate_us", actors::hop::gate},
  {"proposal_us", actors::hop::proposal},
  {"replication_us", actors::hop::replication},
  {"sync_us", actors::hop::sync},
  {"queue_us", actors::hop::queue},
  {"written_us", actors::hop::written},
});

/// Samples of the last day. Thread-safe.
class monitor {
public:
  /// Between two samples: ten seconds.
  using step = std::chrono::duration<std::int64_t, std::ratio<10>>;
  static constexpr std::size_t samples_max = 8'640;

  explicit monitor(actors::node& of) : node_(of) {}

  /// @param wall_ms  since 1970
  void sample(std::int64_t wall_ms);
  /// Those since `from_ms`, as EMQX has them: `received`, `sent` and `dropped`
  /// are messages since the sample before.
  boost::json::array samples(std::int64_t from_ms) const;
  /// Gauges, and messages a second since the last sample but one.
  boost::json::object current(std::int64_t wall_ms) const;
  /// Adds `….max` for each `….count` of the node's `stats`: the highest that a
  /// sample or a question has seen.
  void add_peaks(boost::json::object& stats);
  /// Updates the rates of logins and ACL checks.
  void sample_access(const std::vector<server::backend_report>& backends);
  /// `rate`, `rate_max` and `rate_last5m`.
  /// @param id  of a back end, or empty for the whole chain
  boost::json::object access_rates(server::chain_kind kind,
                                   const std::string& id) const;

private:
  struct one {
    std::int64_t at_ms;
    node_sums sums;                   ///< messages: since the start
    actors::hop_percentiles p99_us{}; ///< since the previous sample
    std::int64_t cpu_ms = 0;          ///< of the process, since the start
  };

  actors::node& node_;
  mutable std::mutex mutex_;
  std::deque<one> all_;        ///< guarded by mutex_
  boost::json::object peaks_;  ///< likewise
  actors::hop_snapshots hops_; ///< at the last sample; guarded by mutex_
  using access_key = std::pair<server::chain_kind, std::string>;
  std::map<access_key, rules::sinks::rate> access_; ///< guarded by mutex_
  std::chrono::steady_clock::time_point access_at_ =
    std::chrono::steady_clock::now(); ///< guarded by mutex_
};

/// `{"counters":{"packets.received":7,…},"stats":{"connections.count":1,…},…}`
/// with all that `/nodes`, `/stats` and `/metrics` tell of a node.
boost::json::object figures_of(actors::node& of);

} // namespace troupe::admin
