#include "actors/devices/device_shared.hpp"

#include "actors/devices/device_hub.hpp"

namespace troupe::actors {

device_shared::device_shared(caf::actor_system& actors,
                             const node_options& settings, log_sink sink)
  : routing_shared(actors, settings, std::move(sink)),
    devices(std::make_unique<device_hub>(settings.device_limits)) {
  devices->explicit_head_office =
    settings.access && settings.access->explicit_head_office;
}

device_shared::~device_shared() = default;

} // namespace troupe::actors
