#pragma once
// Decides when a node may raise data from before the oldest cluster version at
// which it serves. No I/O and no clock.

#include "base/cluster_version.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace troupe::server {

/// Another storing node, as a starting node sees it.
struct raise_peer {
  enum class program : std::uint8_t {
    unknown, ///< The node is not reached.
    earlier, ///< The node was refused because of its versions.
    current, ///< The node is connected.
  };
  std::string name;
  program runs = program::unknown;
  bool is_in_own_site = true;
};

/// Raising the file `format` rules out the previous program. A node does that
/// only when that program can have no majority any more.
class raise_policy {
public:
  enum class role : std::uint8_t {
    voter,
    standby, ///< Its site alone is no majority of the cluster.
    edge,    ///< It cannot tell which storing nodes vote.
  };

  /// @param format  the cluster version in the node's file `format`.
  /// @param voters  the nodes that counted for majorities when it ran last.
  raise_policy(base::cluster_version format, role own, std::size_t voters)
    : format_(format),
      role_(own),
      voters_(voters) {}

  /// Whether the node may raise its format and open its databases.
  /// @param has_started_peer  some peer has found a majority already.
  bool may_open(std::span<const raise_peer> peers, bool has_started_peer) const;
  /// Says why the node does not serve yet, and names both ways on if a peer
  /// runs an earlier program.
  std::string explain(std::span<const raise_peer> peers) const;

private:
  base::cluster_version format_;
  role role_;
  std::size_t voters_;
};

} // namespace troupe::server
