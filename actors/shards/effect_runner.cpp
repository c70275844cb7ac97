#include "actors/shards/effect_runner.hpp"

#include "actors/clients/events/event_reports.hpp"
#include "actors/clients/events/hook_events.hpp"
#include "actors/clients/groups/consumer_relief.hpp"
#include "actors/clients/groups/member_choice.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/shards/indexed_filters.hpp"
#include "protocol/hash.hpp"
#include "shard/sink_names.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

// ---- publications ----------------------------------------------------------

void effect_runner::acknowledge(client_ref publisher, std::uint32_t token,
                                protocol::reason_code reason) {
  if (publisher) // a Will has none, nor has what the node itself publishes
    output_.acknowledge(publisher, token, reason);
}

void effect_runner::retained_changed(int by) { output_.retained_changed(by); }

bool effect_runner::route(const message_ptr& message, shard_position position) {
  return output_.route(message, position);
}

void effect_runner::read(shard::disk_wants&& what) {
  // No replayed entry waits for a read, and cleaning begins later.
  if (!replica_.is_replaying()
      || std::holds_alternative<shard::retained_wants>(what))
    replica_.read(std::move(what));
}

void effect_runner::record_changed(const std::string& key,
                                   const shard::shared_record* now) {
  output_.record_changed(key, now);
}

void effect_runner::record_put(std::uint32_t token, bool changed,
                               std::uint64_t revision) {
  output_.record_put(token, changed, revision);
}

void effect_runner::propose_next(shard::command&& what) {
  if (replica_.acts())
    proposer_.add(std::move(what));
}

bool effect_runner::has_live_member(const std::string& share_name,
                                    const std::string& filter) {
  return output_.has_live_member(share_name, filter);
}

void effect_runner::hand_to_node(
  shard::node_life to, const std::string& share_name, const std::string& filter,
  const message_ptr& message, shard_position position, std::uint32_t failures,
  const shard::lease_terms& terms) {
  output_.hand_to_node(to, share_name, filter, message, position, failures,
                       terms);
}

void effect_runner::prompt_group_flow(std::size_t stored,
                                      std::size_t finished) {
  if (!replica_.is_replaying())
    reactor_.relief().note_flow(stored, finished);
}

shard::share_choice effect_runner::share_strategy() {
  return choice_of(reactor_.mqtt().shared_subscription_strategy);
}

void effect_runner::not_kept(const message_ptr& message, shard::no_room why) {
  if (!replica_.acts())
    return;
  using shard::no_room;
  auto& numbers = reactor_.numbers();
  if (why == no_room::over_share) { // the `sweeper` has logged it
    count(numbers.share_refused);
    return;
  }
  if (why == no_room::tenant_share) {
    count(numbers.share_refused);
    if (const auto tenant =
          reactor_.shared().tenants.find(shard::tenant_level(message->topic())))
      tenant->count(replica_.number(), tenant_counter::storage_refused);
    reactor_.log({.level = log_level::warning,
                  .cause = "storage.tenant",
                  .text =
                    "the topic's tenant has its share of the storage "
                    "(durable.tenant_share), so the message is not stored",
                  .topic = message->topic()});
    return;
  }
  const bool delayed = why == no_room::delayed_full;
  count(delayed ? numbers.delayed_refused : numbers.retained_refused);
  reactor_.log(
    {.level = log_level::warning,
     .cause = delayed ? "delayed.refused" : "retained.refused",
     .text =
       delayed
         ? "delayed.max_delayed_messages is reached, so the message is refused"
       : why == no_room::retained_full
         ? "retainer.max_retained_messages is reached, so the message is "
           "delivered but not retained"
         : "the payload is larger than retainer.max_payload_size: the "
           "message is delivered, and its topic has no retained message "
           "now",
     .topic = message->topic()});
}

void effect_runner::dropped(protocol::drop_reason why, std::size_t count_of) {
  if (!replica_.acts())
    return;
  // These deliveries began and ended here.
  count(reactor_.numbers().routed, static_cast<std::uint64_t>(count_of));
  count_drop(reactor_.numbers(), why, count_of);
}

void effect_runner::discarded(const shard::discard& what) {
  if (!replica_.acts())
    return;
  if (what.count > what.counted)
    dropped(what.why, what.count - what.counted);
  const auto& name = what.name;
  reactor_.shared().discards.add(shard::shown_holder(what.client_id),
                                 name.shared() ? "$share/" + name.share_name
                                                   + '/' + name.filter
                                               : name.filter,
                                 what.why, what.count);
}

// ---- other shards and the index --------------------------------------------

void effect_runner::forward(std::uint16_t to, shard::forward_command&& what) {
  output_.note_forward(to, what);
  forwarder_.forward(to, std::move(what), true);
}

void effect_runner::forwarded(std::uint16_t from, std::uint64_t sequence) {
  forwarder_.note_applied(from, sequence);
}

void effect_runner::filter_held(const std::string& share_name,
                                const std::string& filter, bool kept) {
  index_filter(reactor_.shared().index, share_name, filter, kept);
  // A cluster's nodes get this from the leader's feed.
  if (!replica_.clustered() && shard::is_client_event_topic(filter))
    reactor_.shared().event_groups[replica_.number()].store(
      kept || replica_.state().has_event_filter());
}

void effect_runner::exclusive_held(const std::string& client_id,
                                   const std::string& filter, bool kept) {
  const auto who = protocol::hash64(client_id);
  if (kept)
    reactor_.shared().exclusive.hold(filter, who);
  else
    reactor_.shared().exclusive.release(filter, who);
}

void effect_runner::exclusive_decided(client_ref who, std::uint32_t token,
                                      const std::string& filter, bool has_it) {
  output_.answer(who, actors::exclusive_decided{token, filter, has_it});
}

// ---- owners of sessions ----------------------------------------------------

void effect_runner::granted(client_ref who, const std::string& client_id,
                            const shard::claim_granted& what) {
  output_.granted(who, client_id, what);
}

void effect_runner::not_granted(client_ref who, const std::string& client_id) {
  output_.not_granted(who, client_id);
}

void effect_runner::released(const std::string& client_id) {
  output_.released(client_id);
}

void effect_runner::superseded(client_ref who) {
  output_.answer(who, claim_superseded{});
}

void effect_runner::evict(client_ref owner, bool discard) {
  output_.answer(owner, eviction{discard});
}

void effect_runner::no_room_for(client_ref who, const std::string& client_id) {
  output_.no_room_for(who, client_id);
}

void effect_runner::claim_again(client_ref who) {
  output_.answer(who, claim_late{});
}

void effect_runner::fenced(client_ref former) { output_.fenced(former); }

void effect_runner::connection_ended(const shard::presence_command& end) {
  if (replica_.acts())
    notify_lost(reactor_, output_.name_of_node(end.connection.node), end);
}

void effect_runner::session_ended(const std::string& client_id,
                                  const shard::session_row& row,
                                  bool has_expired) {
  if (!replica_.acts())
    return;
  auto& numbers = reactor_.numbers();
  const auto& record = *row.record;
  count(numbers.session_terminated);
  if (has_expired && row.expiry_interval == shard::open_ended) {
    count(numbers.session_reclaimed);
    reactor_.log({.level = log_level::warning,
                  .cause = "session.reclaimed",
                  .text = "this MQTT 3 session was offline for over two hours, "
                          "and is ended with its messages, because the disk is "
                          "low or a tenant is at its limit",
                  .client = client_id,
                  .user = row.user ? row.user->name : std::string_view{}});
  }
  count_drop(numbers, protocol::drop_reason::session_ended, record.kept.size());
  count(numbers.resumed, static_cast<std::uint64_t>(record.kept.size()));
  reactor_.shared().discards.add(
    client_id, {}, protocol::drop_reason::session_ended, record.kept.size());
  if (!reactor_.rules_want(rule_event::session_terminated)
      && !reactor_.access().hooks)
    return;
  const auto* const reason = has_expired                ? "expired"
                             : row.expiry_interval == 0 ? "node_down"
                                                        : "discarded";
  // The event is a command for this shard, which is applying an entry now.
  reactor_.post([on = &reactor_, client_id, user = row.user, reason] {
    auth::identity who;
    who.client_id = client_id;
    if (user && !user->name.empty())
      who.user_name = user->name;
    if (on->rules_want(rule_event::session_terminated))
      report_terminated(*on, who, reason);
    notify_offline_end(*on, who, reason);
  });
}

// ---- devices ---------------------------------------------------------------

void effect_runner::device_replied(client_ref who, devices::reply&& reply) {
  if (who)
    output_.answer(who, std::make_shared<devices::reply>(std::move(reply)));
}

void effect_runner::revoke(client_ref who) {
  if (!who || !output_.reaches_clients())
    return;
  count_for_devices(devices::counter::disconnected);
  output_.answer(who, device_revoked);
}

void effect_runner::revoke_owner(const std::string& client_id,
                                 const std::string& tenant) {
  revoke(output_.owner_in_tenant(client_id, tenant));
}

void effect_runner::count_for_devices(devices::counter which) {
  if (replica_.acts())
    reactor_.shared().devices->count(which);
}

// ---- answers to sessions ---------------------------------------------------

void effect_runner::subscribed(client_ref who, std::uint32_t token) {
  output_.answer(who, subscription_committed{token});
}

void effect_runner::held(client_ref who, std::uint32_t token,
                         std::uint64_t start) {
  output_.answer(who, hold_committed{replica_.number(), token, start});
}

void effect_runner::inbound_begun(client_ref who, std::uint16_t identifier) {
  output_.answer(who, inbound_noted{identifier, true});
}

void effect_runner::inbound_ended(client_ref who, std::uint16_t identifier) {
  output_.answer(who, inbound_noted{identifier, false});
}

void effect_runner::inbound_surveyed(client_ref who,
                                     std::vector<shard::inbound_place> found) {
  output_.answer(who,
                 actors::inbound_surveyed{replica_.number(), std::move(found)});
}

void effect_runner::group_taken(client_ref who, std::uint16_t identifier) {
  output_.answer(who, actors::group_taken{identifier});
}

void effect_runner::outbound_noted(client_ref who) {
  output_.answer(who, actors::outbound_noted{});
}

void effect_runner::group_unclaimed(shard::node_life at,
                                    const shard::group_place& what) {
  output_.group_unclaimed(at, what);
}

void effect_runner::fetched(client_ref who, shard::fetched_page&& page) {
  output_.answer_read(who,
                      std::make_shared<shard::fetched_page>(std::move(page)));
}

void effect_runner::retained(client_ref who, shard::retained_page&& page) {
  output_.answer_read(who,
                      std::make_shared<shard::retained_page>(std::move(page)));
}

} // namespace troupe::actors
