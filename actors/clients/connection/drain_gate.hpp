#pragma once
// What connections and health checks need to know about a drain or rebalance,
// and about a node of the standby site.

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

namespace troupe::actors {

/// The service that runs a drain and `standby_role` write these values.
/// Thread-safe.
class drain_gate {
public:
  /// Load balancers should send no new clients to this node.
  std::atomic<bool> unready{false};
  /// A CONNECT is refused with the reason Use another server.
  std::atomic<bool> refuses_clients{false};
  /// The node was removed from its cluster, and its process is about to exit.
  std::atomic<bool> removed{false};
  /// How long the Will of a moved client is held back.
  std::atomic<std::uint16_t> will_hold_s{0};
  /// The number of clients that still have to move.
  std::atomic<std::uint64_t> remaining{0};

  /// The node is in the standby site, so load balancers should avoid it.
  std::atomic<bool> standby{false};
  /// The standby node refuses clients, and messages over the HTTP API.
  std::atomic<bool> standby_refuses{false};
  /// The standby node has no clients and leads no shard, so it runs no
  /// connectors.
  std::atomic<bool> standby_idle{false};

  /// Where MQTT 5.0 clients are told to connect. It may be empty.
  std::string server_reference() const {
    const std::lock_guard lock(mutex_);
    return server_reference_;
  }
  void set_server_reference(std::string text) {
    const std::lock_guard lock(mutex_);
    server_reference_ = std::move(text);
  }

private:
  mutable std::mutex mutex_;
  std::string server_reference_;
};

} // namespace troupe::actors
