#pragma once
// Follows storing nodes whose DNS records change while this node runs.

#include "server/membership/node_discovery.hpp"

#include <memory>

namespace troupe::server {

class log_writer;

/// Repeats the lookup of `cluster.discovery` on a thread of its own, because a
/// resolver blocks. The thread runs only while `nodes` is being called, so a
/// node that reaches all its peers sends no queries. Thread-safe.
class discovery_follower {
public:
  /// @param settings  with `cluster.discovery`, after `with_found_nodes` has
  ///                  saved the nodes in their data directory.
  /// @param log       outlives this object.
  /// @throws std::runtime_error  the saved nodes cannot be read.
  discovery_follower(const config::settings& settings, log_writer& log);
  /// Does not wait for a lookup; its result is dropped.
  ~discovery_follower();
  discovery_follower(const discovery_follower&) = delete;
  discovery_follower& operator=(const discovery_follower&) = delete;

  /// Returns the latest result at once, and has the DNS asked once a second for
  /// the next ten seconds. Reactors must not call it, because the thread would
  /// inherit their CPU and file table.
  found_nodes nodes();

private:
  struct state;
  std::shared_ptr<state> state_; ///< shared with the thread
};

} // namespace troupe::server
