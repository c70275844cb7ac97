#pragma once
// Agrees on the cluster's time with the other nodes.

#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/letters.hpp"

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>

namespace troupe::cluster::members {

/// Runs a `cluster_clock` over the bulk links: it passes on what peers send,
/// and tells them whenever its own state changes. Thread-safe.
class clock_sync {
public:
  /// @param voters     how many nodes voted when this node last ran; 0 on an
  /// edge node.
  /// @param transport  outlives this object.
  clock_sync(links::node_id self, std::size_t voters, post& transport);

  /// Offers this node's clock to the peers, and waits for the cluster's time
  /// for up to a second. @returns whether that time is known.
  bool agree(const shard::clock_at_start& own);
  bool is_known() const;
  /// The cluster's time in milliseconds since 1970, once it is known.
  std::int64_t now_ms() const;
  /// See `cluster_clock::disagreement`.
  std::map<std::uint32_t, std::int64_t> disagreement() const;

  void peer_connected(links::node_id peer);
  void peer_disconnected(links::node_id peer);
  /// Takes a peer message of the kind `time`.
  /// @throws shard::record_error  if the message is malformed.
  void receive(links::node_id from, links::bytes_view bytes);

private:
  /// Applies `change`, and tells the connected peers if it has an effect.
  /// @param repeats  tells them in any case, since a delayed message has made
  ///                 this node's clock look late.
  void update(const std::function<void(cluster_clock&)>& change,
              bool repeats = false);
  void send(const std::set<links::node_id>& peers,
            const cluster_clock::telling& time);

  post& transport_;
  mutable std::mutex mutex_; ///< guards the members below
  std::condition_variable known_;
  cluster_clock clock_;
  std::set<links::node_id> connected_;
};

} // namespace troupe::cluster::members
