#pragma once
// What stops a simulated node whose cluster a promotion has replaced.

#include "cluster/members/peer_gate.hpp"
#include "tests/cluster/members/cluster_shape.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::simulator {

/// This state lasts as long as the node's data.
struct fence_state {
  /// Another node was promoted, whether this one knows that or not.
  bool is_outdated = false;
  std::string superseded_by{}; ///< stands for the file `superseded`
  /// The outdated node is to start again with an empty disk.
  bool discards_data = false;
};

/// Connects the production `peer_gate` of one process to its links and its
/// node, as `members::member` does.
class fence {
public:
  /// @param number  of the node, from 1.
  /// @param stored, transport  outlive it.
  fence(const test::cluster_shape& shape, std::uint32_t number,
        fence_state& stored, cluster::members::post& transport);
  fence(const fence&) = delete;
  fence& operator=(const fence&) = delete;

  void node_runs(actors::shared_state& node);
  void link_up(const cluster::links::hello& theirs) {
    gate_.link_up(theirs.lane, theirs);
  }
  void on_recovery(const cluster::links::hello& own,
                   const cluster::links::hello& theirs) {
    gate_.on_recovery(own, theirs);
  }
  /// Returns false for a peer message that the replicas are to get.
  bool takes(std::uint16_t channel, cluster::links::bytes_view bytes);
  /// Removes the peer messages that must not leave.
  void filter(std::vector<cluster::links::letter>& letters) const;

private:
  cluster::members::member_options options_;
  cluster::members::node_roster roster_;
  cluster::members::replica_set shards_; ///< has only the node
  cluster::members::peer_gate gate_;
};

} // namespace troupe::simulator
