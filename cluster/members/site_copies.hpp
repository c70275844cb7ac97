#pragma once
// How much the nodes of a site have of its data, so that the one with the most
// is promoted (ADR 45).

#include "cluster/links/hello.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <numeric>
#include <optional>
#include <vector>

namespace troupe::cluster::members {

/// What a promotion of this node would keep.
struct copy_position {
  /// The disk has all that was acknowledged before this time, in milliseconds
  /// since 1970 by this node's clock.
  std::int64_t recovery_point_ms = 0;
  std::vector<std::uint64_t> applied{}; ///< the last entry of each shard

  std::uint64_t entries() const {
    return std::accumulate(applied.begin(), applied.end(), std::uint64_t{0});
  }
  friend bool operator==(const copy_position&, const copy_position&) = default;
};

/// `hello::copy_entries` of the peers that run.
using peer_copies = std::map<links::node_id, std::uint64_t>;

/// Collects the copies from handshakes, also refused ones, because a node that
/// is starting or rejoining sends no reports. Thread-safe.
class copy_watch {
public:
  /// A running peer dials at least once within this time.
  static constexpr std::chrono::seconds dial_period{3};

  void heard(links::node_id node, std::uint64_t entries);
  void link_up(links::node_id node);
  void link_down(links::node_id node);
  /// Returns nothing during the first `dial_period`.
  std::optional<peer_copies> running() const;

private:
  using clock = std::chrono::steady_clock;
  struct peer {
    std::uint64_t entries = 0;
    clock::time_point heard_at{};
    bool is_linked = false;
  };

  const clock::time_point began_at_ = clock::now();
  mutable std::mutex mutex_;
  std::map<links::node_id, peer> peers_;
};

} // namespace troupe::cluster::members
