#include "shard/state/publish_handler.hpp"

#include "base/features/expiry.hpp"
#include "base/features/moves.hpp"
#include "base/replayed_features.hpp"
#include "protocol/origin.hpp"
#include "shard/inbound_probe.hpp"
#include "shard/rules.hpp"
#include "storage/keys.hpp"

#include <algorithm>

namespace troupe::shard {

using protocol::drop_reason;
using protocol::qos;
using protocol::reason_code;

namespace {

/// In a backlog, a delayed message has the place of its due time. Its expiry
/// and the time that rules see do not change.
message_ptr as_due_at(const message_ptr& delayed, time_point due,
                      bool notes_delay) {
  const auto waited =
    std::chrono::round<std::chrono::seconds>(due - delayed->received_at());
  if (waited.count() <= 0 || delayed->expired(delayed->received_at() + waited))
    return delayed;
  auto made = delayed->parts();
  made.received_at += waited;
  if (made.message_expiry_interval)
    made.message_expiry_interval = delayed->remaining_expiry(made.received_at);
  std::string origin;
  notes_delay = notes_delay && delayed->has_expiry();
  if (!made.origin.empty() || notes_delay) {
    auto from = protocol::decode_origin(made.origin);
    const auto waited_ms = std::chrono::milliseconds{waited}.count();
    from.clock_lead_ms -= made.origin.empty() ? 0 : waited_ms;
    if (notes_delay)
      from.delayed_ms = static_cast<std::uint64_t>(waited_ms);
    made.origin = origin = protocol::encode_origin(from);
  }
  return protocol::message::make(made);
}

} // namespace

// ---- publications ----------------------------------------------------------

void publish_handler::on(publish_command& x, time_point now) {
  if (x.inbound && is_inbound_survey(x)) {
    context_.effects.inbound_surveyed(x.publisher,
                                      inbound_.publications(*x.inbound));
    return;
  }
  const auto reason = accept(x, now);
  context_.effects.acknowledge(x.publisher, x.token, reason);
}

reason_code publish_handler::accept(publish_command& x, time_point now) {
  if (x.inbound && inbound_.seen_before(*x.inbound)) // [MQTT-4.3.3-10]
    return reason_code::success;
  if (x.inbound && is_inbound_probe(x)) {
    inbound_.forget(*x.inbound);
    return reason_code::packet_identifier_not_found;
  }
  if (x.is_seed)
    return seed(x.message, now);
  if (exceeds_tenant_share(x))
    return refuse(x, no_room::tenant_share);
  if (x.delay_seconds != 0)
    return delay(x, now);
  if (x.logged && !x.is_exempt && exceeds_receiver_share(*x.message))
    return refuse(x, no_room::over_share);
  const bool somebody = x.logged ? publish_now(x.message, now, x.is_exempt)
                                 : publish_unlogged(x.message);
  return somebody ? reason_code::success : reason_code::no_matching_subscribers;
}

reason_code publish_handler::refuse(const publish_command& x, no_room why) {
  context_.effects.not_kept(x.message, why);
  if (x.inbound) // its PUBREC says no: the identifier is free
    inbound_.forget(*x.inbound);
  return reason_code::quota_exceeded;
}

reason_code publish_handler::seed(const message_ptr& message, time_point now) {
  const bool deletes = message->payload().empty();
  const bool replaces =
    context_.has(base::features::replaced_seeds) && message->publisher() != 0
    && retained_.resident_publisher(message->topic()) == message->publisher();
  if (!message->retain()
      || (!replaces && (deletes || retained_.has_resident(message->topic()))))
    return reason_code::no_matching_subscribers;
  if (take_retained_room(message, false))
    retained_.retain(message, ++context_.applied.sequence, now);
  return deletes || retained_.has_resident(message->topic())
             || message->expired(now)
           ? reason_code::success
           : reason_code::quota_exceeded;
}

reason_code publish_handler::delay(const publish_command& x, time_point now) {
  if (context_.applied.delayed >= context_.limits.delayed_max)
    return refuse(x, no_room::delayed_full);
  const auto number = context_.applied.next_delayed++;
  context_.timers.add(
    delayed_key(now + std::chrono::seconds{x.delay_seconds}, number),
    x.message);
  ++context_.applied.delayed;
  tenants_.add_delayed(*x.message, number);
  if (auto* room = tenants_.room_of(x.message->topic())) {
    --room->delayed;
    room->retained -= asks_to_be_retained(*x.message) ? 1U : 0U;
  }
  return reason_code::success;
}

bool publish_handler::publish_now(const message_ptr& message, time_point now,
                                  bool is_exempt) {
  return store_and_route(
    message, message->retain() && take_retained_room(message, is_exempt),
    is_exempt, now);
}

bool publish_handler::store_and_route(const message_ptr& message, bool retains,
                                      bool is_exempt, time_point now) {
  const auto sequence = ++context_.applied.sequence;
  if (retains)
    retained_.retain(message, sequence, now);
  is_streamed_ = !streams_.empty() && streams_.append(message, now);
  bool somebody = is_streamed_;
  for (auto* row : filters_.match(message->topic())) {
    const bool kept =
      message->qos() != qos::at_most_once
      || (row->row.qos0_holders != 0 && takes_qos0(*row, *message));
    if (kept && !is_exempt && skips(*row)) { // others get it
      context_.effects.dropped(drop_reason::over_share,
                               row->shared() ? 1 : row->row.holders);
      continue;
    }
    if (kept)
      backlog_.store(*row, sequence, message);
    if (row->shared())
      somebody |= groups_.publish(*row, sequence, message, kept);
    somebody |= kept;
  }
  backlog_.make_room();
  return context_.effects.route(message, {context_.options.shard, sequence})
         || somebody;
}

bool publish_handler::publish_unlogged(const message_ptr& message) {
  is_streamed_ = false;
  bool somebody = false;
  for (const auto* row : filters_.match(message->topic()))
    if (row->shared())
      somebody |= groups_.publish_unlogged(*row, message);
  return context_.effects.route(message, {}) || somebody;
}

void publish_handler::publish_delayed(const timer_row& due, time_point now) {
  const auto& message = due.second;
  --context_.applied.delayed;
  // The message has had its room in the tenant's share since it was accepted.
  store_and_route(context_.has(base::features::acceptance_order)
                    ? as_due_at(message, due.first.due,
                                context_.has(base::features::noted_delays))
                    : message,
                  message->retain(), false, now);
  tenants_.remove_delayed(*message,
                          storage::get<std::uint64_t>(due.first.of, 0));
}

void publish_handler::on(remove_delayed_command& x, time_point) {
  if (const auto key = delayed_key(x.due, x.number);
      context_.timers.punctual.contains(key)) {
    tenants_.remove_delayed(
      *context_.timers.punctual.delayed_from(key, 1).front().second, x.number);
    context_.timers.remove(key);
    --context_.applied.delayed;
  }
}

void publish_handler::log_what_is_held(std::vector<command>& next,
                                       bool keeps_qos0) {
  bool holds = false; // something before it, whatever the filter
  for (auto& x : next) {
    const auto* forwarded = std::get_if<forward_command>(&x);
    const auto* hold = std::get_if<hold_command>(
      forwarded != nullptr ? &forwarded->what->what : &x);
    holds |= hold != nullptr && hold->holds;
    auto* const publish = std::get_if<publish_command>(&x);
    if (publish == nullptr || publish->logged)
      continue;
    const auto topic = publish->message->topic();
    if (publish->message->qos() != qos::at_most_once)
      publish->logged = holds || may_store(topic);
    else if (keeps_qos0)
      publish->logged = holds || filters_.may_keep_qos0(topic);
  }
}

void publish_handler::want(const protocol::message& x, row_wants& to) {
  filters_.want_matching(x.topic(), to);
  if (x.retain())
    retained_.want(x.topic(), to);
}

// ---- limits ----------------------------------------------------------------

/// In a cluster each entry has the limits of the node that it comes from, if it
/// needs any. Those of another one must not count: a replica that has started
/// since does not know them.
void publish_handler::forget_limits() {
  if (!holds(rule::limits_are_logged))
    return;
  context_.limits = {};
}

void publish_handler::on(limits_command& x, time_point) {
  if (!holds(rule::limits_are_logged))
    return;
  context_.limits = std::move(x);
  if (!context_.has(base::features::tenant_shares))
    context_.limits.tenants.clear();
}

bool publish_handler::adds_retained(const protocol::message& x) const {
  return context_.limits.retains && asks_to_be_retained(x)
         && !retained_.has_resident(x.topic());
}

bool publish_handler::exceeds_tenant_share(const publish_command& x) {
  const auto& message = *x.message;
  const auto* room = tenants_.room_of(message.topic());
  if (room == nullptr)
    return false;
  const bool fills_disk = room->fills_disk && !x.is_exempt;
  if (x.delay_seconds != 0)
    return fills_disk || room->delayed == 0
           || (room->retained == 0 && asks_to_be_retained(message));
  if (!x.logged)
    return false;
  const bool is_answered = message.qos() != qos::at_most_once;
  if (!fills_disk)
    return is_answered && room->retained == 0 && adds_retained(message);
  if (context_.limits.retains && asks_to_be_retained(message))
    return true;
  const bool frees_room =
    message.retain() && retained_.has_resident(message.topic());
  return is_answered && !frees_room && !filters_.match(message.topic()).empty();
}

bool publish_handler::take_retained_room(const message_ptr& message,
                                         bool is_exempt) {
  auto* room = tenants_.room_of(message->topic());
  if (room == nullptr || !adds_retained(*message))
    return true;
  // Only a Will or a QoS 0 message gets here without room.
  if ((room->fills_disk && !is_exempt) || room->retained == 0) {
    context_.effects.not_kept(message, no_room::tenant_share);
    return false;
  }
  --room->retained;
  return true;
}

bool publish_handler::is_full(const filter_state& x) const {
  return std::binary_search(context_.limits.full_filters.begin(),
                            context_.limits.full_filters.end(), x.row.id);
}

bool publish_handler::takes_qos0(const filter_state& filter,
                                 const protocol::message& message) {
  const auto* room = tenants_.room_of(message.topic());
  if (!is_full(filter) && (room == nullptr || !room->fills_disk))
    return true;
  context_.effects.dropped(drop_reason::over_share, filter.row.qos0_holders);
  return false;
}

bool publish_handler::skips(const filter_state& x) const {
  return !context_.limits.never_skips && is_full(x);
}

bool publish_handler::exceeds_receiver_share(const protocol::message& x) {
  if (context_.limits.full_filters.empty() || x.qos() == qos::at_most_once)
    return false;
  const auto& matched = filters_.match(x.topic());
  const auto full = [this](const auto* row) { return is_full(*row); };
  if (!context_.limits.never_skips)
    return !x.retain() && !streams_.matches(x.topic()) && !matched.empty()
           && std::all_of(matched.begin(), matched.end(), full);
  const bool frees_room =
    x.retain() && x.payload().empty() && retained_.has_resident(x.topic());
  return !frees_room && std::any_of(matched.begin(), matched.end(), full);
}

room_needed publish_handler::room_for(const std::vector<command>& next) const {
  room_needed made;
  for (const auto& x : next) {
    const auto* forwarded = std::get_if<forward_command>(&x);
    const auto& what = forwarded != nullptr ? forwarded->what->what : x;
    if (const auto* publish = std::get_if<publish_command>(&what)) {
      const auto& message = *publish->message;
      made.limited |= message.retain() || publish->delay_seconds != 0;
      made.stores |= publish->logged;
      if (publish->delay_seconds != 0) {
        ++made.delayed;
      } else if (message.retain() && !message.payload().empty()) {
        made.retained += retained_.has_resident(message.topic()) ? 0 : 1;
      }
    } else if (std::holds_alternative<device_command>(what)
               || std::holds_alternative<presence_command>(what)) {
      made.stores = true; // It may publish answers and events.
    } else if (std::holds_alternative<time_command>(what)
               && context_.applied.delayed != 0) {
      made.limited = true; // some are due, and may have RETAIN
      made.retained +=
        std::min<std::uint64_t>(context_.applied.delayed, timer_window::batch);
    }
  }
  return made;
}

} // namespace troupe::shard
