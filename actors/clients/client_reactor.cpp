#include "actors/clients/client_reactor.hpp"

#include "actors/clients/connection/publish_gate.hpp"
#include "actors/clients/groups/suspect_table.hpp"
#include "actors/quotas/disk_status.hpp"
#include "actors/rules/rule_taps.hpp"
#include "actors/streams/stream_budget.hpp"
#include "auth/hooks/hook_table.hpp"

namespace troupe::actors {

client_shared::client_shared(caf::actor_system& actors,
                             const node_options& settings, log_sink sink)
  : device_shared(actors, settings, std::move(sink)),
    admission(settings.admission, this),
    stream_memory(std::make_shared<stream_budget>(settings.stream_read_bytes)),
    suspects(std::make_unique<suspect_table>()) {}

client_shared::~client_shared() = default;

void client_shared::end_clients(const kick& by) {
  for (auto* on : reactors)
    on->post([on, by] { on->clients().send_to_all(by); });
}

client_reactor::client_reactor(client_shared& shared,
                               const net::reactor_options& options)
  : routing_reactor(shared, options),
    notes_slow_(shared.options.observation.slow_subs.enable),
    is_wary_(notes_slow_),
    openings_(shared.options.observation.max_handshakes),
    slow_subs_(shared.options.observation.slow_subs),
    reads_(shared.options.actors.read_buffer) {
  shared.reactors.push_back(this);
}

client_reactor::~client_reactor() { std::erase(shared().reactors, this); }

void client_reactor::set_mqtt(const mqtt_options& to) {
  mqtt_ = to;
  for (const auto& x : scopes_)
    x->change(x->options(), mqtt_);
}

void client_reactor::set_tuning(const actor_options& to) {
  tuning_ = to;
  limit_turns(to.sockets_per_turn, to.bytes_per_turn);
  router().set_limits(to.credit, to.match_cache);
}

void client_reactor::set_observation(const observation_options& to) {
  parts_.load->set_options(to.overload);
  gate().set_options(to.overload);
  slow_subs_.set_options(to.slow_subs);
  notes_slow_ = to.slow_subs.enable;
  is_wary_ = notes_slow_ || sheds_qos0_;
  openings_.limit(to.max_handshakes);
}

void client_reactor::follow_load() {
  sheds_qos0_ = overload().level >= overload_level::shedding;
  slows_publishers_ = overload().level >= overload_level::slowing;
  is_wary_ = notes_slow_ || sheds_qos0_;
}

void client_reactor::set_access(std::shared_ptr<const access_control> to) {
  access_ = std::move(to);
  follow_hooks();
  checks().check_rights();
}

void client_reactor::follow_hooks() {
  const auto& hooks = access().hooks;
  set_observers(by_hooks, hooks ? observers_of(hooks->points()) : 0);
  router().set_hooks(hooks.get());
  if (hooks && !rules_) // Hooks make messages `ruled`.
    rules_ = std::make_shared<rule_taps>();
}

void client_reactor::set_rules(std::shared_ptr<const rule_taps> to) {
  rules_ = std::move(to);
  set_observers(by_rules, rules_ ? rules_->events() : 0);
  router().set_rules(rules_.get());
  follow_hooks();
}

bool client_reactor::validates(std::string_view topic) const {
  return rules_ != nullptr && rules_->validates(topic);
}

void client_reactor::set_streams(std::shared_ptr<const stream_catalog> to) {
  streams_ = std::move(to);
  router().set_streams(streams_.get());
}

listener_state* client_reactor::find_scope(std::string_view id) noexcept {
  for (const auto& x : scopes_)
    if (x->id() == id)
      return x.get();
  return nullptr;
}

listener_state& client_reactor::scope(const listener_options& of) {
  if (auto* known = find_scope(of.id())) {
    known->change(of, mqtt_);
    return *known;
  }
  return *scopes_.emplace_back(std::make_unique<listener_state>(of, mqtt_));
}

bool client_reactor::is_storage_behind() const noexcept {
  const auto* disk = shared().disk;
  return disk != nullptr && overload_limits().enable
         && disk->is_behind(overload_limits().max_inflight_bytes, now());
}

activity& client_reactor::watch_activity() {
  if (!activity_)
    activity_ = std::make_unique<activity>();
  activity_->until = now() + activity::patience;
  return *activity_;
}

void client_reactor::give_memory_back() {
  reads_.trim();
  outputs_.trim();
  if (activity_ && now() > activity_->until)
    activity_.reset();
}

} // namespace troupe::actors
