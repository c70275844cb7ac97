#pragma once
// The node's shared data, as far as the registry and the jobs need it.

#include "actors/routing/routing_shared.hpp"

namespace troupe::actors {

class device_hub;

struct device_shared : routing_shared {
  device_shared(caf::actor_system& actors, const node_options& settings,
                log_sink sink);
  ~device_shared();

  const std::unique_ptr<device_hub> devices;
  /// There is a kind of device. Otherwise, clients never reach the registry.
  std::atomic<bool> has_devices{false};
};

} // namespace troupe::actors
