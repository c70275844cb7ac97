#include "actors/routing/routing_reactor.hpp"

namespace troupe::actors {

routing_shared::routing_shared(caf::actor_system& actors,
                               const node_options& settings, log_sink sink)
  : runtime_shared(actors,
                   {.loops = settings.actors.reactors,
                    .is_simulated = static_cast<bool>(settings.world.drive),
                    .wall_ms = settings.world.wall_ms,
                    .trace_directory = settings.trace_directory,
                    .on_failure = settings.on_failure},
                   std::move(sink)),
    options(settings),
    graveyard(settings.actors.reactors,
              [this] {
                for (auto* on : reactors)
                  on->wake();
              }),
    index(settings.actors.reactors, graveyard, settings.world.random()),
    route_seed(clustered() ? settings.world.random() : 0),
    retained_in_shard(layout.capacity()),
    event_groups(layout.capacity()) {
  commit_times = decltype(commit_times)(layout.capacity());
  shards.reserve(layout.capacity());
}

routing_reactor::routing_reactor(routing_shared& shared,
                                 const net::reactor_options& options)
  : event_loop(shared, options, shared.options.actors.slice,
               shared.options.world.random()),
    mqtt_(shared.options.mqtt),
    tuning_(shared.options.actors),
    access_(shared.options.access) {
  shared.reactors.push_back(this);
}

routing_reactor::~routing_reactor() { std::erase(shared().reactors, this); }

void routing_reactor::change_route(std::string_view filter, bool adds,
                                   bool is_qos0) {
  const route_change change{route_of(filter, shared().route_seed), adds,
                            is_qos0};
  for_each_feed_of(filter, [&](std::uint16_t shard) {
    outboxes().for_shard(shard).routes.push_back(change);
  });
}

void routing_reactor::move_route(std::string_view filter, bool is_qos0) {
  if (!shared().clustered())
    return;
  add_route(filter, is_qos0);
  // Shard 0 holds this change back until the cut.
  outboxes().for_shard(0).routes.push_back(
    {route_of(filter, shared().route_seed), false, is_qos0});
}

} // namespace troupe::actors
