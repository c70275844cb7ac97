#pragma once
// The whole reactor, as shards and all code above them see it.

#include "actors/clients/client_reactor.hpp"
#include "actors/shards/shared_state.hpp"

namespace troupe::actors {

class consumer_relief;
class proposal_pacer;

/// `make_reactor` makes one, with its parts.
class reactor : public client_reactor {
public:
  using shared_type = shared_state;

  consumer_relief& relief() noexcept { return *relief_; }
  /// In a cluster, decides when the shards of this reactor propose.
  proposal_pacer& pacer() noexcept { return *pacer_; }

  // ---- a split; see `node_switch` ------------------------------------------

  /// The map has changed. No reactor may run meanwhile.
  void begin_switch();
  /// All messages from before the cut are delivered.
  void end_switch() noexcept { switched_until_ = now(); }
  /// The keys by which the path without a log keeps its order.
  const protocol::topic_keys& order_keys() const noexcept {
    return is_switching() ? shared().layout.first_map().keys
                          : dials().topic_keys;
  }
  /// Whether that path still orders messages as for one shard.
  bool has_one_log() const noexcept {
    return dials().shards == 1 || is_switching();
  }

protected:
  reactor(shared_state& shared, const net::reactor_options& options)
    : client_reactor(shared, options) {}

  // The assembly owns these two parts.
  consumer_relief* relief_ = nullptr;
  proposal_pacer* pacer_ = nullptr;
};

} // namespace troupe::actors
