#pragma once
// Which shard another node should lead, so that all nodes lead about as many.

#include "cluster/members/cluster_view.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::cluster::members {

struct spread_options {
  /// Nothing is wrong with any replica for so long before a lead is given away.
  std::chrono::milliseconds calm{5'000};
  std::chrono::milliseconds between{500}; ///< one lead and the next
  /// Until all reports tell of a lead that was given away: it is no trouble.
  std::chrono::milliseconds settles{4'000};
  /// A replica that is so late is behind; reports are a second old.
  std::chrono::milliseconds late{3'000};
};

/// Evens out the leaders among each shard's own voters. All nodes compute the
/// same next transfer, and the node that leads the shard makes it, so two nodes
/// never do it at once. Nothing is transferred while a node with replicas is
/// missing or behind. The class has no clock and is not thread-safe.
class leader_spread {
public:
  using time_point = std::chrono::steady_clock::time_point;

  struct transfer {
    std::uint16_t shard = 0;
    links::node_id to = links::node_id::none;
  };

  explicit leader_spread(const spread_options& how = {}) : how_(how) {}

  /// To be called about once a second.
  std::optional<transfer> look(const cluster_view& now, time_point at);
  /// The calm time begins again.
  void disturb() noexcept { calm_since_.reset(); }

private:
  bool is_calm(const cluster_view& now) const;

  spread_options how_;
  std::optional<time_point> calm_since_;
  std::optional<time_point> gave_at_; ///< the last lead
  /// Its shard: the others have their turn first, if it would not go.
  std::uint16_t gave_ = 0;
};

} // namespace troupe::cluster::members
