#pragma once
// The monitor's samples of all nodes, added up. Every node keeps these totals,
// so that the past does not change when a node dies or restarts.

#include "actors/observation/hop_window.hpp"

#include <boost/json/array.hpp>

#include <array>
#include <cstdint>
#include <map>
#include <mutex>

namespace troupe::admin {

/// Of several totals for one time it keeps the one that covers the most nodes.
/// Thread-safe.
class cluster_history {
public:
  /// @param samples  rows of `monitor::samples`, from any number of nodes.
  void add_samples(const boost::json::array& samples);
  /// @param totals  rows of `totals`, from any number of nodes.
  void add_totals(const boost::json::array& totals);
  /// Returns the totals since `from_ms`, the oldest first. A row has the keys
  /// of a sample, `slowest_stage`, and `nodes` with the number of nodes that it
  /// covers.
  boost::json::array totals(std::int64_t from_ms) const;

private:
  static constexpr std::array keys{
    "nodes",    "connections", "live_connections", "subscriptions", "topics",
    "received", "sent",        "dropped",          "cpu_ms"};
  struct total {
    std::array<std::int64_t, keys.size()> sums{}; ///< the values of `keys`
    actors::hop_percentiles p99_us{};             ///< the highest of any node
  };

  static total total_of(const boost::json::object& row);
  void keep(std::int64_t at_ms, const total& candidate);

  mutable std::mutex mutex_;
  std::map<std::int64_t, total> by_time_; ///< guarded by mutex_
};

} // namespace troupe::admin
