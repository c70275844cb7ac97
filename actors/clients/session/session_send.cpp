// Gathers the facts for a `session_sender`, and carries its steps out.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/groups/witness_choice.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/delivery_packets.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/clients/session/stream_subscription.hpp"
#include "actors/devices/offer_check.hpp"
#include "devices/topics.hpp"
#include "protocol/copy_bundle.hpp"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

namespace troupe::actors {

using protocol::drop_reason;
using protocol::outbound;
using protocol::qos;
using sent_message = protocol::client_session::in_flight;

namespace {

/// The first comparison is inlined, and decides for almost all messages.
[[gnu::always_inline]] inline bool
has_device_topic(const protocol::message& message) noexcept {
  const auto topic = message.topic();
  return topic.starts_with('$') && topic.starts_with(devices::things_prefix);
}

[[gnu::always_inline]] inline bool offers_withdrawn_job(client_reactor& on,
                                                        const outbound& x) {
  return x.message && has_device_topic(*x.message)
         && is_withdrawn_offer(on.shared(), *x.message, on.message_now());
}

[[gnu::always_inline]] inline drop_reason
withdrawal_of(session& owner, const outbound& x, bool is_resent) {
  return x.message && protocol::has_receipt_mark(*x.message)
           ? receipt_withdrawal(owner.view(), x, is_resent)
           : drop_reason::none;
}

[[gnu::always_inline]] inline bool
has_expired_for_receivers(client_reactor& on, const protocol::message& x) {
  return x.has_expiry()
         && x.expired(on.shared().downtime.for_expiry(x, on.message_now()));
}

/// Why a copy whose turn has come is not sent, if there is a reason.
[[gnu::always_inline]] inline drop_reason withholding_of(session& owner,
                                                         const outbound& x) {
  if (has_expired_for_receivers(owner.here(), *x.message)
      || offers_withdrawn_job(owner.here(), x))
    return drop_reason::expired; // [MQTT-3.3.2-5]
  if (owner.link().is_outside_tenant(x.message->topic()))
    return drop_reason::not_allowed;
  if (owner.link().packet_limit() != protocol::no_packet_limit
      && is_too_large(owner.link(), x))
    return drop_reason::too_large;
  return withdrawal_of(owner, x, false);
}

/// The same for a copy that the client may have already. Its delivery has
/// begun, so only `mqtt.retry_interval` gives it up when it has expired.
drop_reason withholding_of_open(session& owner, const outbound& x,
                                bool is_overdue) {
  if ((is_overdue && x.message->expired(owner.here().message_now()))
      || offers_withdrawn_job(owner.here(), x)
      || withdrawal_of(owner, x, true) != drop_reason::none)
    return drop_reason::expired;
  return !is_overdue && is_too_large(owner.link(), x) ? drop_reason::too_large
                                                      : drop_reason::none;
}

[[gnu::always_inline]] inline send_facts facts_about(session& owner,
                                                     copy_kind kind,
                                                     const outbound& x,
                                                     send_reasons reasons) {
  auto& on = owner.here();
  send_facts facts{.reasons = reasons};
  if (kind == copy_kind::repeated || kind == copy_kind::overdue)
    facts.defect = withholding_of_open(owner, x, kind == copy_kind::overdue);
  else if (kind != copy_kind::fresh || !owner.rules().has_unsent())
    facts.defect = withholding_of(owner, x); // Otherwise, its turn comes later.
  if (facts.defect == drop_reason::expired && kind != copy_kind::repeated
      && kind != copy_kind::overdue && on.poison().awaits_letter(owner, x))
    [[unlikely]]
    facts.reasons = facts.reasons | send_reasons{send_reason::trial};
  facts.has_suspects = on.poison().has_suspects();
  if (kind == copy_kind::fresh) {
    facts.is_restricted = has_device_topic(*x.message);
    facts.sheds_qos0 = on.watchful() && on.sheds_qos0();
    facts.is_blocked = facts.sheds_qos0 && owner.link().blocked();
  }
  return facts;
}

send_turn turn_of(const witness& chosen, bool is_durable) {
  const auto& x = *chosen.what;
  // A cursor cannot pass the messages before it, and would bring it again after
  // its acknowledgement. The checkpoint adopts those with it (ADR 62).
  return {copy_kind::witness, &x, chosen.packet_identifier, chosen.queue_index,
          is_durable && chosen.packet_identifier == 0 && x.position
            && x.group == nullptr && !chosen.follows_stored_qos0};
}

void note_dequeued(const client_link& to, const outbound& x) noexcept {
  if (!x.retain)
    to.here().clock().dequeued(to.due_since(*x.message), x.position.shard);
}

} // namespace

bool is_too_large(const client_link& to, const outbound& x) {
  if (to.packet_limit() == protocol::no_packet_limit || protocol::is_bundle(x))
    return false;
  std::vector<std::uint32_t> identifiers;
  auto how = delivery_of(x, identifiers);
  how.topic_prefix = to.prefix_of(x.message->topic());
  return protocol::encoded_message_size(*x.message, how, to.version())
         > to.packet_limit();
}

void pump_session(client_reactor& on, client_ref who) {
  if (auto* waiting = on.clients().session_of(who))
    on.clients().guarded(who, [&] { waiting->pump(); });
}

[[gnu::always_inline]] inline send_reasons
session::reasons_to_wait() const noexcept {
  send_reasons reasons;
  if (!connection_->writable())
    reasons = {send_reason::socket};
  if (!extras_)
    return reasons;
  if (extras_->journal.recovering())
    reasons = reasons | send_reasons{send_reason::recovery};
  if (!extras_->journal.has_room())
    reasons = reasons | send_reasons{send_reason::commit};
  if (!extras_->requests.empty() && extras_->requests.any_forgets())
    reasons = reasons | send_reasons{send_reason::unsubscribe};
  return reasons;
}

// Each caller gets the code for its own kind of copy.
[[gnu::always_inline]] inline send_step
session::carry_out(send_turn turn, outbound& copy, send_reasons further) {
  using enum send_action;
  const bool is_fresh = turn.kind == copy_kind::fresh;
  auto facts =
    facts_about(*this, turn.kind, *turn.copy, reasons_to_wait() | further);
  const auto send_witness =
    [this](const witness& chosen) __attribute__((noinline)) {
      outbound taken;
      if (const auto last = carry_out(turn_of(chosen, durable_), taken).action;
          last < drop)
        here().poison().withdraw_witness(self_, last == pass_over);
    };
  send_step step{};
  while ((step = sender_.step(rules_, turn, facts, copy)).action < wait) {
    if (step.action == ask_acl) {
      facts.acl = is_fresh ? connection_->may_receive(*copy.message, copy.qos)
                           : still_allowed(*turn.copy);
    } else if (is_fresh) { // The watch tries only what is in the queue.
      facts.trial = here().poison().delays(*this, copy) ? trial_verdict::wait
                                                        : trial_verdict::send;
    } else if (step.action == ask_watch) {
      std::optional<witness> ahead;
      facts.trial = here().poison().check(*this, rules_, *turn.copy,
                                          turn.packet_identifier, ahead);
      if (ahead) {
        send_witness(*ahead);
        return {wait, {send_reason::trial}};
      }
    } else {
      rules_.for_each_queued([adopted = turn.copy](outbound& x) {
        if (&x == adopted)
          x.position = {};
      });
      note_receipt(turn.copy->message, receipt_news::kept);
      send_notes(true);
    }
  }
  if (step.action < drop)
    return step;
  if (turn.packet_identifier != 0) {
    auto& open = *rules_.in_flight_with(turn.packet_identifier);
    if (step.action == drop) {
      give_up(open, step.why);
    } else if (open.is_new && turn.kind == copy_kind::repeated) {
      send_first(open);
    } else {
      count(here().numbers().messages_resent);
      send_in_flight(*connection_, rules_, open, true);
    }
  } else {
    if (!is_fresh)
      left_queue(here(), *copy.message);
    if (step.action == send) {
      if (!is_fresh || copy.group != nullptr
          || (copy.position && extras_ && extras_->merger))
        note_dequeued(*connection_, copy);
      else
        here().numbers().of(hop::queue).record({});
      send_now(std::move(copy));
    } else if (step.why == drop_reason::refused) {
      settle(copy, true);
    } else {
      if (step.why == drop_reason::qos0_slow)
        count(here().numbers().overload_shed);
      lose(copy, step.why);
    }
  }
  return step;
}

void session::send_or_queue(outbound&& x, arrival from) {
  send_reasons further;
  if (reads_retained_ && from == arrival::live
      && extras_->retained.must_wait(here().retained_counts(),
                                     here().dials().topic_keys, x))
    further = {send_reason::retained};
  const auto step = carry_out({copy_kind::fresh, &x}, x, further);
  if (step.action != send_action::wait)
    return;
  entered_queue(here(), *x.message);
  if (step.held_by.contains(send_reason::retained))
    return hold_for_retained(std::move(x));
  if (here().has_any(by_traces)) [[unlikely]]
    client_events::delivery_step(*connection_, "queued", *x.message,
                                 trace_text_of(step.held_by), x.position,
                                 rules_.queued());
  // Another member of a group may be as full and look for room here, so the
  // queue has to be whole again before a copy is given up.
  for (const auto& dropped : session_sender::enqueue(
         rules_, std::move(x), durable_, from == arrival::released)) {
    left_queue(here(), *dropped.copy.message);
    lose(dropped.copy, dropped.why);
  }
}

void session::send_waiting() {
  while (const auto turn = session_sender::next(rules_)) {
    outbound taken;
    const auto step =
      turn->kind == copy_kind::queued
        ? carry_out({copy_kind::queued, turn->copy}, taken)
        : carry_out({copy_kind::repeated, turn->copy, turn->packet_identifier},
                    taken);
    if (step.action < send_action::drop)
      return;
  }
}

void session::pump() {
  // A write may call this function while the copies of a bundle are sent.
  if (recovering()
      || sender_.waits_for({send_reason::acl, send_reason::bundle}))
    return;
  if (rules_.has_unsent())
    send_waiting();
  if (subscriptions_.has_groups())
    subscriptions_.report_queue(here(), rules_.queued(), rules_.queued_bytes(),
                                here().poison().seeks_witness(self_));
  if (!extras_ || sender_.waits_for({send_reason::acl}))
    return;
  if (reads_retained_ && room_for_page()) {
    extras_->retained.for_each_parked(
      [&](retained_reader::scan& scan) { read_retained(scan); });
    release_held();
  }
  fetch_what_was_missed(); // It may also bring a witness.
  if (reads_streams())
    deliver_streams();
}

void session::go_on(send_event event) {
  sender_.handle(event, rules_);
  if (event != send_event::acl_changed)
    pump();
}

void session::resend_overdue() {
  bool has_made_room = false;
  for (const auto identifier : rules_.overdue(here().now())) {
    // The first copy may still be waiting for the socket.
    if (connection_->blocked() || !connection_->writable())
      break;
    const auto* sent = rules_.in_flight_with(identifier);
    outbound unused;
    if (sent != nullptr && sent->now == sent_message::state::released)
      send_release(*connection_, rules_, identifier);
    else if (sent != nullptr)
      has_made_room |=
        carry_out({copy_kind::overdue, &sent->what, identifier}, unused).action
        == send_action::drop;
  }
  if (has_made_room)
    pump();
  if (rules_.keep_polling())
    here().housekeeping().resend_later(self_);
}

void session::deliver_streams() {
  // Sending may write to the socket, which calls `pump` again.
  if (std::exchange(extras_->delivers_streams, true))
    return;
  extras_->streams.deliver([this](stream_subscription& reader) {
    using demand = stream_subscription::demand;
    const auto* const next = reader.peek();
    const auto& granted = reader.granted();
    const auto level = granted.options.maximum_qos;
    // Messages wait in the stream rather than behind a blocked socket, where
    // they would take memory, and an overload would shed those at QoS 0.
    const bool awaits_acl = sender_.waits_for({send_reason::acl});
    const bool is_ready =
      !awaits_acl && !connection_->blocked()
      && sender_.held_by(rules_, copy_kind::fresh, level, reasons_to_wait())
           .empty();
    if (!awaits_acl)
      reader.set_demand(is_ready ? demand::ready : demand::blocked);
    if (next == nullptr || !is_ready)
      return false;
    if ((granted.options.no_local && next->publisher == client_id_)
        || protocol::hides_dollar_topic(reader.topics(), next->topic,
                                        connection_->mount_size())) {
      reader.pop(false);
      return true;
    }
    protocol::outbound x;
    x.message = reader.make_message();
    x.qos = level;
    x.subscription_identifier = granted.identifier;
    const auto allowed = still_allowed(x);
    if (allowed == auth::decision::later) {
      reader.set_demand(demand::awaits_acl);
      return false;
    }
    reader.pop(allowed == auth::decision::allow);
    count(here().numbers().routed);
    if (allowed == auth::decision::allow) {
      count(here().numbers().stream_delivered);
      send_or_queue(std::move(x), arrival::direct);
    } else { // The stream still has it, so it is not reported as discarded.
      count_drop(here().numbers(), protocol::drop_reason::not_allowed);
    }
    return true;
  });
  extras_->delivers_streams = false;
  if (durable_ && extras_->streams.has_progress())
    checkpoint_soon();
}

auth::decision session::still_allowed(const outbound& x) {
  using auth::decision;
  if (x.message && has_device_topic(*x.message)) {
    const auto verdict = connection_->may_receive(*x.message, x.qos);
    if (verdict == decision::later)
      sender_.begin(send_reason::acl);
    if (verdict != decision::ignore)
      return verdict;
  }
  if (!connection_->asks_rules()
      && !(x.message && x.message->topic().starts_with("$SYS/")))
    return decision::allow;
  // Rules may allow a filter and not each topic in it. The cheaper of the two
  // checks comes first.
  const auto topic = x.message->topic();
  const bool is_slow = connection_->rules_may_wait();
  if (is_slow && subscriptions_.matches(topic))
    return decision::allow;
  const auto answer = connection_->may_have(topic, x.qos);
  if (answer != decision::allow && !is_slow && subscriptions_.matches(topic))
    return decision::allow;
  if (answer == decision::later)
    sender_.begin(send_reason::acl);
  return answer;
}

void session::give_up(const protocol::client_session::in_flight& x,
                      drop_reason why) {
  const auto id = x.packet_identifier;
  auto& numbers = here().numbers();
  count_drop(numbers, why);
  if (x.what.qos != qos::exactly_once) {
    const auto settled = rules_.on_puback(id).settled;
    note_drop(settled.message, why, settled.position);
    done_for_group(here(), settled);
    checkpoint_soon();
    return;
  }
  // The client may have it of the earlier connection, and holds the Packet
  // Identifier then: that is completed, which the ledger takes for a delivery.
  count(numbers.routed);
  const auto answer = rules_.on_pubrec(id, false);
  note_drop(x.what.message, why, x.what.position);
  release(id, answer.settled.position);
}

// All copies take their Packet Identifiers at once, so that a connection that
// ends leaves either the whole message or none of it in flight.
void session::send_copies(const outbound& bundle) {
  assert(durable_);
  constexpr std::size_t copies_max = 256; // bounds the output of one step
  const auto unused = 65'535 - rules_.in_flight_count();
  auto copies = protocol::split_bundle(
    bundle, std::clamp<std::size_t>(unused, 1, copies_max));
  count(here().numbers().routed, std::uint64_t{copies.size() - 1});
  // After a crash, a position could not tell which of its copies are complete.
  const bool is_kept = bundle.qos == qos::exactly_once;
  for (auto& x : copies)
    if (x.qos != qos::at_most_once && !is_too_large(*connection_, x)) {
      auto& open = rules_.start_later(std::exchange(x, {}));
      if (is_kept)
        extras_->journal.keep(open);
    }
  if (is_kept) {
    note_receipt(bundle.message, receipt_news::kept);
    extras_->writer.note_change(); // The record may have the bundle as unsent.
  }
  sender_.begin(send_reason::bundle);
  for (auto& x : copies)
    if (x.message && is_too_large(*connection_, x))
      lose(x, drop_reason::too_large);
    else if (x.message && extras_->resumed.may_have_sent(*x.message))
      lose(x, drop_reason::session_ended); // It has QoS 0.
    else if (x.message)
      send_now(std::move(x));
  sender_.handle(send_event::bundle_sent, rules_);
  if (rules_.queued() == 0) // Otherwise, `send_waiting` is the caller.
    send_waiting();
}

void session::send_now(outbound&& x) {
  if (protocol::is_bundle(x)) [[unlikely]]
    return send_copies(x);
  const bool is_held = extras_ && extras_->journal.holds_publishes();
  if (x.qos == qos::exactly_once || (is_held && x.qos != qos::at_most_once))
    return send_first(*rules_.in_flight_with(rules_.start(std::move(x))));
  auto& numbers = here().numbers();
  std::vector<std::uint32_t> identifiers;
  auto how = delivery_of(x, identifiers); // Moving `x` leaves its numbers.
  const auto* message = x.message.get();
  count(numbers.messages_delivered);
  if (x.qos == qos::at_least_once) {
    count(numbers.qos1_sent);
    how.packet_identifier = rules_.start(std::move(x));
    await_ack(*connection_, rules_, how.packet_identifier);
    return connection_->send(*message, how);
  }
  count(numbers.qos0_sent);
  if (x.group != nullptr)
    subscriptions_.note_finished(*x.group, here().now());
  done_for_group(here(), x);
  if (here().notes_slow())
    note_if_slow(here(), client_id_, *message);
  if (is_held)
    extras_->journal.hold_back(0, std::move(x));
  else
    connection_->send(*message, how);
}

} // namespace troupe::actors
