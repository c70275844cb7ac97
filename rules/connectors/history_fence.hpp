#pragma once
// Keeps a cluster that a recovery has replaced out of exactly-once targets.

#include "base/cluster_history.hpp"

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::rules::connectors {

/// A target stores one *fence* for each lineage of clusters, with the newest
/// beginning that has reached it. This class decides what a stored fence means
/// for this node, and the connectors read and write it (ADR 20). Thread-safe.
class history_fence {
public:
  /// A fence as decimal numbers. Empty: the target has none.
  using numbers = std::vector<std::string>;

  /// @param history  of a cluster's node.
  /// @param connector_id  names the connector in the node's alarm.
  /// @param is_descendant  whether a restore or recovery has made the cluster.
  history_fence(base::cluster_history history, std::string connector_id,
                bool is_descendant);

  /// 16 hexadecimal digits, which recoveries do not change.
  const std::string& name() const { return name_; }
  /// The fence that this cluster stores.
  const numbers& own() const { return own_; }
  bool has_ancestors() const { return has_ancestors_; }

  /// Whether `own` has to replace the stored fence before a record is written,
  /// because that is missing, damaged or superseded by this cluster.
  /// @throws failure  the stored fence supersedes this cluster. The node stops.
  bool needs_update(std::span<const std::string> stored);
  /// @throws failure  `needs_update` has thrown before.
  void demand_current() const;

private:
  numbers numbers_of(std::uint64_t beginning) const;
  /// Returns 0 unless `stored` is an intact fence of this lineage.
  std::uint64_t beginning_in(std::span<const std::string> stored) const;

  const base::cluster_history history_;
  const std::string connector_id_;
  const bool has_ancestors_;
  const std::string name_;
  const numbers own_;
  std::atomic<bool> is_superseded_{false};
};

} // namespace troupe::rules::connectors
