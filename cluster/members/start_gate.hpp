#pragma once
// Checks the start number of a connecting peer against the replicated state.

#include "cluster/links/hello.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

namespace troupe::cluster::members {

/// Refuses a peer that runs on an old data directory, and tells a peer without
/// data which start number it may take. It has no clock and is not thread-safe.
class start_gate {
public:
  /// What this node's replica of shard 0 knows about the peer.
  struct knowledge {
    /// The replica has its state and a leader, so `last_start` is reliable.
    bool current = false;
    std::optional<std::uint64_t> last_start;
  };

  /// @param voters  how many nodes voted when this node last ran.
  explicit start_gate(std::size_t voters) : voters_(voters) {}

  /// Returns why the peer must not connect with this start number, or nothing.
  std::optional<links::ending> check(const links::hello& own,
                                     const links::hello& theirs,
                                     const knowledge& known);

private:
  std::size_t voters_;
  /// The peers that asked without data since the replica was last current.
  std::set<links::node_id> without_data_;
};

} // namespace troupe::cluster::members
