#include "actors/shards/effect_runner.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/rules/rule_taps.hpp"
#include "actors/shards/indexed_filters.hpp"
#include "actors/shards/local_delivery.hpp"
#include "protocol/hash.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

void effect_runner::answer(client_ref who, client_event&& what) {
  if (!replica_.clustered())
    reactor_.router().to_client(who, std::move(what));
  else if (who)
    feed_.add(who.life, client_answer{who, std::move(what)});
}

void effect_runner::answer_read(client_ref who, client_event&& page) {
  if (replica_.clustered())
    feed_.answer_read(who, std::move(page));
  else
    reactor_.router().to_client(who, std::move(page));
}

// ---- publications ----------------------------------------------------------

void effect_runner::acknowledge(client_ref publisher, std::uint32_t token,
                                protocol::reason_code reason) {
  if (!publisher)
    return; // a will, or what the node itself publishes
  if (!replica_.clustered()) {
    acknowledge_publish(reactor_, publisher, {token, reason});
    return;
  }
  answer(publisher,
         publish_acked{token, reason, std::exchange(is_stored_, false)});
}

void effect_runner::retained_changed(int by) {
  if (replica_.clustered())
    feed_.retained_changed(by);
  else
    reactor_.shared().retained_in_shard[replica_.number()].fetch_add(by);
}

bool effect_runner::route(const message_ptr& message, shard_position position) {
  const bool clustered = replica_.clustered();
  if (clustered) {
    feed_.add_copy(message, position);
    is_stored_ = replica_.state().routes_what_is_held();
  }
  // Only the leader has routes, so the other replicas assume a subscriber.
  if (replica_.is_replaying())
    return clustered;
  if (reactor_.tracing())
    reactor_.trace_message("routed", *message, position);
  if (!replica_.acts())
    return true;
  const bool is_wanted =
    replica_.state().routes_what_is_held()
    || (clustered && feed_.relay().may_have_subscriber(message->topic()));
  const auto& to = reactor_.router().match(message->topic());
  if (to.ruled)
    reactor_.rules().published(reactor_, message, to, replica_.number(),
                               is_wanted || to.reactors != 0
                                 || !to.groups.empty());
  if (clustered)
    return is_wanted;
  if (to.groups.empty() && to.durable_groups.empty())
    return reactor_.router().route(message, position, to, nullptr);
  // While a group becomes durable, or ceases to be, index and shard differ for
  // a moment: it is served here if and only if no row of the shard serves it.
  auto others = to;
  const auto has_row = [&](const shared_group* x) {
    return replica_.state().keeps_for_group(x->share_name, x->filter->text());
  };
  std::erase_if(others.groups, has_row);
  for (auto* x : to.durable_groups)
    if (!has_row(x))
      others.groups.push_back(x);
  return reactor_.router().route(message, position, others, nullptr);
}

void effect_runner::read(shard::disk_wants&& what) {
  // Nobody waits for a read during the replay, and cleaning begins later.
  if (!replica_.is_replaying())
    replica_.read(std::move(what));
}

void effect_runner::record_changed(const std::string& key,
                                   const shard::shared_record* now) {
  if (replica_.clustered())
    consumer_.apply_metadata(feed_.add_metadata_change(key, now));
  else
    reactor_.shared().records.changed(key, now);
}

void effect_runner::record_put(std::uint32_t token, bool changed,
                               std::uint64_t revision) {
  if (replica_.clustered()) // see `name_waiters`
    feed_.add_for_proposer(metadata_answer{token - 1, changed, revision});
  else
    answer_metadata_put(reactor_, token, changed, revision);
}

void effect_runner::propose_next(shard::command&& what) {
  if (replica_.acts())
    proposer_.add(std::move(what));
}

bool effect_runner::has_live_member(const std::string& share_name,
                                    const std::string& filter) {
  if (replica_.is_replaying() || replica_.clustered())
    return false;
  const auto* group = reactor_.shared().index.find_group(share_name, filter);
  return group != nullptr
         && !group->members.load(std::memory_order_acquire)->empty();
}

void effect_runner::hand_to_node(
  shard::node_life to, const std::string& share_name, const std::string& filter,
  const message_ptr& message, shard_position position, std::uint32_t failures) {
  feed_.add(to, group_message{share_name, filter, message, position, failures});
}

void effect_runner::route_to_group(const std::string& share_name,
                                   const std::string& filter,
                                   const message_ptr& message,
                                   shard_position position) {
  deliver_to_group(reactor_, replica_.number(), share_name, filter, message,
                   position, replica_.state().routed_failures());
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

// ---- other shards and the index --------------------------------------------

void effect_runner::forward(std::uint16_t to, shard::forward_command&& what) {
  if (replica_.clustered())
    feed_.note_forward(to, what);
  forwarder_.forward(to, std::move(what));
}

void effect_runner::forwarded(std::uint16_t from, std::uint64_t sequence) {
  forwarder_.note_applied(from, sequence);
}

void effect_runner::filter_held(const std::string& share_name,
                                const std::string& filter, bool kept) {
  index_filter(reactor_.shared().index, share_name, filter, kept);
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
  answer(who, actors::exclusive_decided{token, filter, has_it});
}

// ---- owners of sessions ----------------------------------------------------

void effect_runner::granted(client_ref who, const std::string& client_id,
                            const shard::claim_granted& what) {
  if (replica_.clustered())
    feed_.add_grant(who, client_id, what);
  else
    claims_.granted(who, client_id, what);
}

void effect_runner::not_granted(client_ref who, const std::string& client_id) {
  if (replica_.clustered())
    answer(who, claim_refused{true});
  else
    claims_.not_granted(who, client_id);
}

void effect_runner::released(const std::string& client_id) {
  claims_.released(client_id);
}

void effect_runner::superseded(client_ref who) {
  answer(who, claim_superseded{});
}

void effect_runner::evict(client_ref owner, bool discard) {
  answer(owner, eviction{discard});
}

void effect_runner::no_room_for(client_ref who, const std::string& client_id) {
  if (replica_.clustered())
    answer(who, claim_refused{});
  else
    claims_.no_room_for(who, client_id);
}

void effect_runner::claim_again(client_ref who) { answer(who, claim_late{}); }

void effect_runner::fenced(client_ref former) {
  feed_.add(former.life, client_fenced{former});
}

void effect_runner::owner_lost(const std::string& client_id,
                               const shard::session_row& row,
                               shard::time_point now) {
  failures_.owner_lost(client_id, row, now);
}

void effect_runner::session_ended(const std::string&,
                                  const shard::session_record& record) {
  if (!replica_.acts())
    return;
  auto& numbers = reactor_.numbers();
  count(numbers.session_terminated);
  count_drop(numbers, protocol::drop_reason::session_ended, record.kept.size());
  count(numbers.resumed, static_cast<std::uint64_t>(record.kept.size()));
}

// ---- devices ---------------------------------------------------------------

void effect_runner::device_replied(client_ref who, devices::reply&& reply) {
  if (who)
    answer(who, std::make_shared<devices::reply>(std::move(reply)));
}

void effect_runner::revoke(client_ref who) {
  // The connections of an earlier run have other addresses now.
  if (!who || (!replica_.clustered() && replica_.is_replaying()))
    return;
  count_for_devices(devices::counter::disconnected);
  answer(who, device_revoked);
}

void effect_runner::revoke_owner(const std::string& client_id,
                                 const std::string& tenant) {
  revoke(claims_.owner_in_tenant(client_id, tenant));
}

void effect_runner::count_for_devices(devices::counter which) {
  if (replica_.acts())
    reactor_.shared().devices->count(which);
}

// ---- answers to sessions ---------------------------------------------------

void effect_runner::subscribed(client_ref who, std::uint32_t token) {
  answer(who, subscription_committed{token});
}

void effect_runner::held(client_ref who, std::uint32_t token,
                         std::uint64_t start) {
  answer(who, hold_committed{replica_.number(), token, start});
}

void effect_runner::inbound_begun(client_ref who, std::uint16_t identifier) {
  answer(who, inbound_noted{identifier, true});
}

void effect_runner::inbound_ended(client_ref who, std::uint16_t identifier) {
  answer(who, inbound_noted{identifier, false});
}

void effect_runner::group_taken(client_ref who, std::uint16_t identifier) {
  answer(who, actors::group_taken{identifier});
}

void effect_runner::outbound_noted(client_ref who) {
  answer(who, actors::outbound_noted{});
}

void effect_runner::group_unclaimed(shard::node_life at,
                                    const shard::group_place& what) {
  feed_.add(at, unclaimed_message{what});
}

void effect_runner::fetched(client_ref who, shard::fetched_page&& page) {
  answer_read(who, std::make_shared<shard::fetched_page>(std::move(page)));
}

void effect_runner::retained(client_ref who, shard::retained_page&& page) {
  answer_read(who, std::make_shared<shard::retained_page>(std::move(page)));
}

} // namespace troupe::actors
