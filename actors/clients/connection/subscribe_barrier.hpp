#pragma once
// A subscription begins when the earlier messages have been delivered.

#include "actors/clients/client_view.hpp"
#include "protocol/auto_subscription.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace troupe::actors {

class session;

/// Makes a client's SUBSCRIBE packets wait for the feeds of their shards. One
/// that lags would deliver older messages to the new subscription, and a leader
/// without its route would leave newer ones out. On a single node, they wait
/// for the reactor's inbox instead. For the reactor's thread.
class subscribe_barrier {
public:
  /// Prepares the routes of a SUBSCRIBE.
  /// @param answered  is called for each shard, and calls `count_answer`.
  /// @returns whether the packet has to wait.
  bool holds(const client_view& client, session& subscriber,
             const protocol::frame& in, protocol::protocol_version version,
             const std::function<void()>& answered);
  /// @returns whether this was the last answer that the packet waited for.
  bool count_answer() noexcept { return round_ && --round_->pending == 0; }
  /// Packets that are read from now on need another catch-up.
  void expire() {
    if (round_)
      round_->asked.assign(round_->asked.size(), false);
  }
  /// No packet waits for the feeds any more.
  void reset() noexcept { round_.reset(); }

private:
  /// The shards that catch up for the SUBSCRIBE packets that have been read.
  struct round {
    std::vector<bool> asked; ///< by shard
    std::size_t pending = 0;
    bool has_waited = false; ///< The first of these packets needs no more.
  };

  std::unique_ptr<round> round_;
};

/// Calls `done` when the leaders have a resumed session's routes and the feeds
/// have caught up, so that a message which is published after CONNACK reaches
/// the session.
/// @returns false, and calls nothing, if there is nothing to wait for.
bool await_routes(session& subscriber, const shard::session_record& resumed,
                  const std::function<void()>& done);

/// Calls `done` when the subscriptions are in force, or the connection ends.
void subscribe_automatically(session& subscriber,
                             std::vector<protocol::auto_subscription>&& wanted,
                             std::function<void()> done);

} // namespace troupe::actors
