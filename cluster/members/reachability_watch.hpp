#pragma once
// Exchanges heartbeats with the other nodes.

#include "cluster/members/reachability.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace troupe::cluster::members {

/// Ticks a `reachability` on a thread of its own, because the thread that sends
/// the status reports is blocked for as long as the node's start waits for the
/// shards' leaders.
class reachability_watch {
public:
  /// Carries out one decision, on the watch's thread.
  using handler = std::function<void(const reachability::decision&)>;

  reachability_watch(links::node_id self,
                     std::chrono::milliseconds node_timeout)
    : state_(self, node_timeout) {}

  void start(handler on_tick);
  /// The handler is not called any more when this returns.
  void stop();

  /// Takes a peer's heartbeat, on any thread.
  /// @throws shard::record_error  if the message is malformed.
  void receive(links::node_id from, std::span<const std::uint8_t> bytes);

private:
  void run(const std::stop_token& stop, const handler& on_tick);

  std::mutex mutex_; ///< guards `state_`
  reachability state_;
  std::condition_variable_any stopped_;
  std::jthread thread_;
};

} // namespace troupe::cluster::members
