#include "actors/shards/shared_state.hpp"

#include "actors/clients/groups/suspect_table.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/feed/late_nodes.hpp"
#include "actors/operations/idle_reaper.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/split/node_switch.hpp"
#include "actors/streams/stream_budget.hpp"

namespace troupe::actors {

shared_state::shared_state(caf::actor_system& actors,
                           const node_options& settings, log_sink sink)
  : system(actors),
    options(settings),
    log(std::move(sink)),
    graveyard(settings.actors.reactors,
              [this] {
                for (auto& x : reactors)
                  x->wake();
              }),
    index(settings.actors.reactors, graveyard, settings.world.random()),
    splitting(std::make_unique<node_switch>(*this)),
    credits(settings.actors.reactors),
    route_seed(clustered() ? settings.world.random() : 0),
    retained_in_shard(layout.capacity()),
    event_groups(layout.capacity()),
    late(std::make_unique<late_nodes>()),
    admission(settings.admission, this),
    tracer({settings.trace_directory},
           [this](const std::shared_ptr<const trace_set>& now) {
             for (auto& x : reactors)
               x->post([on = x.get(), now] { on->set_traces(now); });
           }),
    stream_memory(std::make_shared<stream_budget>(settings.stream_read_bytes)),
    suspects(std::make_unique<suspect_table>()),
    devices(std::make_unique<device_hub>(settings.device_limits)),
    reaper(std::make_unique<idle_reaper>(*this)) {
  commit_times = decltype(commit_times)(layout.capacity());
  shards.reserve(layout.capacity());
  shard_actors.reserve(layout.capacity());
  devices->explicit_head_office =
    settings.access && settings.access->explicit_head_office;
}

shared_state::~shared_state() = default;

void shared_state::stamp(protocol::message_options& made,
                         shard::time_point steady) const noexcept {
  const auto exact = message_clock.at(steady);
  made.received_at = as_stored(exact);
  if (made.received_part != 0)
    made.received_part = protocol::message::part_of(exact, made.received_at);
  made.received_fraction = std::chrono::duration_cast<protocol::time_fraction>(
    exact - made.received_at);
}

void shared_state::fail(std::string_view what) {
  if (options.on_failure)
    options.on_failure(what);
}

void shared_state::given_up() {
  // A withdrawn node is told again when it returns, and restarts then.
  if (withdrawn.load() || given_up_.exchange(true))
    return;
  if (options.on_given_up)
    options.on_given_up();
  else
    fail("the cluster declared this node dead because it was silent for too "
         "long, so it has to restart");
}

void shared_state::supersede() {
  superseded.store(true);
  // The next tick ends the lease, which disconnects the clients.
  withdrawn.store(true);
}

void shared_state::end_clients(const kick& by) {
  for (const auto& x : reactors)
    x->post([on = &*x, by] { on->clients().send_to_all(by); });
}

} // namespace troupe::actors
