#pragma once
// What is done for the clients of a reactor once a second.

#include "actors/clients/stalled_requests.hpp"
#include "net/timing_wheel.hpp"
#include "shard/client_ref.hpp"

#include <vector>

namespace troupe::actors {

using shard::client_ref;
class reactor;

/// Has sessions tell their shards how far they are, and quiet connections give
/// memory back. Closes connections whose requests get no answer. For the
/// reactor's thread.
class housekeeper final : private net::timing_wheel::timer {
public:
  explicit housekeeper(reactor& on) : on_(on) {}

  void start();
  /// Asks for `session::checkpoint` within a second.
  void checkpoint_later(client_ref who) { to_checkpoint_.push_back(who); }
  /// Asks for `connection::release_buffers` until it is quiet.
  void release_later(client_ref who) { to_release_.push_back(who); }

private:
  void on_timer() override;
  void close_stalled();

  reactor& on_;
  std::vector<client_ref> to_checkpoint_;
  std::vector<client_ref> to_release_;
  stalled_requests stalled_;
};

} // namespace troupe::actors
