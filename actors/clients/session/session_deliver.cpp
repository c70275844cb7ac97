// What goes to a client.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/copy_policy.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/devices/offer_check.hpp"
#include "actors/groups/group_exits.hpp"
#include "actors/groups/poison_watch.hpp"
#include "actors/groups/witness_choice.hpp"
#include "devices/topics.hpp"
#include "protocol/copy_bundle.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <cassert>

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

bool offers_withdrawn_job(reactor& on, const outbound& x) {
  return x.message && has_device_topic(*x.message)
         && is_withdrawn_offer(on.shared(), *x.message, on.message_now());
}

drop_reason withdrawal_of(session& owner, const outbound& x, bool is_resent) {
  return x.message && protocol::has_receipt_mark(*x.message)
           ? receipt_withdrawal(owner.view(), x, is_resent)
           : drop_reason::none;
}

/// Why a copy whose turn has come is not sent, if there is a reason.
[[gnu::always_inline]] inline drop_reason withholding_of(session& owner,
                                                         const outbound& x) {
  if (x.message->expired(owner.here().message_now())
      || offers_withdrawn_job(owner.here(), x))
    return drop_reason::expired; // [MQTT-3.3.2-5]
  if (owner.link().is_outside_tenant(x.message->topic()))
    return drop_reason::not_allowed;
  if (owner.link().packet_limit() != protocol::no_packet_limit
      && is_too_large(owner.link(), x))
    return drop_reason::too_large;
  return withdrawal_of(owner, x, false);
}

/// Whether the subscription excludes `message` as the client's own.
bool is_local(const session& to, const protocol::message& message,
              packed_options options) noexcept {
  return to.published(message)
         && ((options & 4U) != 0
             || (to.link().limits().ignore_loop_deliver
                 && to.link().version()
                      != protocol::protocol_version::mqtt_5_0));
}

/// Reads the setting only if it matters, because its memory may be cold.
qos qos_for(const client_link& to, const protocol::message& message,
            packed_options options) noexcept {
  return delivery_qos(message.qos(), options,
                      static_cast<qos>(options & 3U) > message.qos()
                        && to.limits().upgrade_qos);
}

/// The arguments of `session::deliver`, without the message.
[[gnu::always_inline]] inline outbound
outbound_for(shard_position position, qos level, bool retain,
             std::uint32_t identifier, const to_member* shared,
             std::span<const std::uint32_t> more_identifiers) {
  outbound x;
  x.position = position;
  if (shared != nullptr) {
    x.group = shared->group;
    x.search = shared->search;
  }
  x.qos = level;
  x.retain = retain;
  x.subscription_identifier = identifier;
  if (!more_identifiers.empty())
    x.more_identifiers = std::make_unique<std::vector<std::uint32_t>>(
      more_identifiers.begin(), more_identifiers.end());
  return x;
}

/// Whether the client would not take the message with an empty queue either.
bool is_member_refusal(drop_reason why) noexcept {
  return why == drop_reason::not_allowed || why == drop_reason::too_large
         || why == drop_reason::no_local;
}

void note_dequeued(const client_link& to, const outbound& x) noexcept {
  if (!x.retain)
    to.here().clock().dequeued(to.due_since(*x.message), x.position.shard);
}

/// Remembers a finished delivery if it took long.
void note_if_slow(reactor& on, const std::string& client_id,
                  const protocol::message& what) {
  const auto took = on.message_now() - what.received_at();
  if (!what.is_live() || !on.slow_subs().is_slow(took))
    return;
  count(on.numbers().slow_deliveries);
  on.slow_subs().note(client_id, what.topic(), took, on.now());
}

} // namespace

bool is_too_large(const client_link& to, const outbound& x) {
  if (to.packet_limit() == protocol::no_packet_limit || protocol::is_bundle(x))
    return false;
  protocol::delivery how;
  how.topic_prefix = to.prefix_of(x.message->topic());
  how.qos = x.qos;
  std::vector<std::uint32_t> ids;
  if (x.subscription_identifier != 0)
    ids.push_back(x.subscription_identifier);
  if (x.more_identifiers)
    ids.insert(ids.end(), x.more_identifiers->begin(),
               x.more_identifiers->end());
  how.subscription_identifiers = ids;
  return protocol::encoded_message_size(*x.message, how, to.version())
         > to.packet_limit();
}

bool session::is_full() const noexcept {
  return extras_ ? rules_.queue_full(extras_->retained.held().size(),
                                     extras_->retained.held_bytes())
                 : rules_.queue_full();
}

// GCC takes the end of so many conditions for cold code unless it is told.
[[gnu::hot]] void
session::deliver(const message_ptr& message, message_ptr* last,
                 shard_position position, packed_options options,
                 std::uint32_t identifier, const to_member* shared,
                 std::span<const std::uint32_t> more_identifiers) {
  if (qos_for(*connection_, *message, options) != qos::at_most_once) {
    deliver_with_state(message, last, position, options, identifier, shared,
                       more_identifiers);
    return;
  }
  const bool direct =
    identifier == 0 && more_identifiers.empty() && shared == nullptr
    && !(position && durable_ && has_backlog_for(options)) && !reads_retained_
    && !behind_notes()
    && !(extras_ && (extras_->resumed.is_waiting() || rules_.has_unsent()))
    && rules_.queued() == 0 && !here().watchful() && connection_->writable()
    && !message->has_expiry()
    && connection_->packet_limit() == protocol::no_packet_limit
    && !is_local(*this, *message, options) && !message->topic().starts_with('$')
    && !connection_->is_outside_tenant(message->topic());
  if (!direct) [[unlikely]] {
    deliver_with_state(message, last, position, options, identifier, shared,
                       more_identifiers);
    return;
  }
  auto& numbers = here().numbers();
  count(numbers.routed);
  count(numbers.messages_delivered);
  count(numbers.qos0_sent);
  protocol::delivery how;
  how.retain = (options & 8U) != 0 && message->retain();
  connection_->send(*message, how);
}

inline void session::add_durable_facts(copy_facts& facts,
                                       const protocol::message& message,
                                       shard_position position,
                                       packed_options options) {
  auto& backlog = extras_->backlog;
  if (position && is_stored_for(message.qos(), options)) {
    const auto* progress = backlog.find(position.shard);
    facts.has_cursor = progress != nullptr;
    facts.is_full = is_full();
    facts.is_behind = !backlog.is_level();
    facts.may_stage = extras_->merger && progress != nullptr
                      && !progress->has_unread() && extras_->requests.empty();
    return;
  }
  // On a single node, such a message precedes the SUBACK of its filter, and
  // only must not pass the backlog.
  facts.is_unlogged = !position && facts.qos != qos::at_most_once
                      && message.qos() != qos::at_most_once
                      && (here().shared().clustered() || !backlog.is_level());
  facts.owes_unlogged =
    facts.is_unlogged
    && (extras_->requests.any_raises_qos()
        || (subscriptions_.matches_at_qos0(message.topic())
            && !here().router().separates_copies(*connection_, true)));
  facts.may_be_repeated =
    extras_->resumed.is_waiting()
    && (here().is_switching()
        || extras_->resumed.awaits(
          position ? position.shard : here().shard_of_topic(message.topic())));
}

void session::deliver_with_state(
  const message_ptr& message, message_ptr* last, shard_position position,
  packed_options options, std::uint32_t identifier, const to_member* shared,
  std::span<const std::uint32_t> more_identifiers) {
  copy_facts facts;
  facts.qos = qos_for(*connection_, *message, options);
  facts.is_local = is_local(*this, *message, options);
  const bool is_own = durable_ && shared == nullptr;
  if (is_own)
    add_durable_facts(facts, *message, position, options);
  const auto decided = decide_copy(facts);
  auto x = outbound_for(position, decided.qos,
                        (options & 8U) != 0 && message->retain(), identifier,
                        shared, more_identifiers);
  switch (decided.fate) {
  case copy_fate::ignore:
    return;
  case copy_fate::drop_local:
    count(here().numbers().routed);
    x.message = shared != nullptr ? message.kept() : message;
    return lose(x, drop_reason::no_local);
  case copy_fate::stage:
    x.message = message.kept();
    if (extras_->merger->add_live(std::move(x)))
      return;
    [[fallthrough]];
  case copy_fate::leave_to_shard:
    extras_->backlog.track(position.shard).fall_behind();
    count(here().numbers().catch_up_skipped);
    client_events::delivery_step(
      *connection_, "left to its shard", *message,
      "the queue is full, or earlier messages are still being read from "
      "storage",
      position);
    if (message->retain() && !extras_->requests.empty())
      read_retained_of(message->topic(), options, identifier, more_identifiers);
    return;
  default:
    break;
  }
  if (facts.has_cursor) {
    auto& progress = *extras_->backlog.find(position.shard);
    progress.accept(position.sequence);
    // This node may be behind the one that had the session before.
    if (extras_->journal.delivered_before(position))
      return;
    if (!extras_->requests.empty())
      progress.mark_uncertain(position.sequence);
    checkpoint_soon();
  } else if (is_own && position && here().mqtt().offline_qos0
             && extras_->backlog.pass(position)) {
    checkpoint_soon(); // The filter may store it until all cursors pass it.
  }
  if (reads_retained_) {
    if (position && message->retain())
      extras_->retained.note_live(position, message->topic(),
                                  here().shared().layout);
    here().slice().did(extras_->retained.scan_count());
  }
  count(here().numbers().routed);
  here().may_fail("delivery", client_id_);
  x.message = last != nullptr && message->source() == nullptr ? std::move(*last)
                                                              : message.kept();
  if (!durable_ && shared == nullptr && x.qos != qos::at_most_once)
    note_receipt(x.message, receipt_news::kept);
  send_in_order(std::move(x));
}

void session::delivery_failed(shard_position position, bool has_another,
                              std::string_view what) {
  if (position && extras_)
    if (auto* progress = extras_->backlog.find(position.shard);
        progress != nullptr && progress->rewind(position.sequence))
      has_another = true;
  if (has_another)
    count(here().numbers().handed_over);
  else
    count_drop(here().numbers(), drop_reason::session_ended);
  here().clients().fail(self_, what);
}

void session::put_in_queue(outbound&& x, bool had_room) {
  // `mqtt.upgrade_qos` must not let a QoS 0 message displace a stored one.
  if (durable_ && x.qos != qos::at_most_once && !had_room
      && x.message->qos() == qos::at_most_once && rules_.queue_full())
    return lose(x, drop_reason::qos0_slow);
  entered_queue(here(), *x.message);
  // The sender of a group's message has decided that there is room.
  if ((had_room && durable_ && x.qos != qos::at_most_once)
      || (x.group != nullptr && rules_.queue_full())) {
    rules_.enqueue_accepted(std::move(x));
    return;
  }
  // Another member of a group may be as full and look for room here, so the
  // queue has to be whole again by then.
  std::vector<std::pair<outbound, drop_reason>> given_up;
  rules_.enqueue(std::move(x), [&](outbound&& lost, drop_reason why) {
    left_queue(here(), *lost.message);
    given_up.emplace_back(std::move(lost), why);
  });
  for (auto& [lost, why] : given_up)
    lose(lost, why);
}

void session::send_or_queue(outbound&& x, bool had_room) {
  if (has_device_topic(*x.message) && !passes_device_check(x, had_room))
    return;
  copy_facts facts;
  facts.qos = x.qos;
  facts.sheds_qos0 = here().watchful() && here().sheds_qos0();
  facts.is_blocked = facts.sheds_qos0 && connection_->blocked();
  facts.has_unsent = rules_.has_unsent();
  facts.may_start = may_start();
  facts.has_quota = rules_.may_send() && !recovering() && !may_regain_filter();
  const auto fate = decide_copy(facts).fate;
  if (fate == copy_fate::shed) {
    count(here().numbers().overload_shed);
    return lose(x, drop_reason::qos0_slow);
  }
  if (fate == copy_fate::send && !here().poison().delays(*this, x)) {
    if (const auto why = withholding_of(*this, x); why != drop_reason::none)
      return lose(x, why);
    if (x.group != nullptr || (x.position && extras_ && extras_->merger))
      note_dequeued(*connection_, x);
    else
      here().numbers().of(hop::queue).record({});
    return send_now(std::move(x));
  }
  client_events::delivery_step(
    *connection_, "queued", *x.message,
    facts.has_unsent           ? "earlier messages are queued"
    : !connection_->writable() ? "the socket's buffer is full"
    : may_regain_filter()      ? "an UNSUBSCRIBE is not committed yet"
                               : "the send quota is used up",
    x.position, rules_.queued());
  put_in_queue(std::move(x), had_room);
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
  if (durable_)
    note(id, answer.settled.position, shard::outbound_state::state::released);
  else
    send_release(id);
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
  sends_copies_ = true;
  for (auto& x : copies)
    if (x.message && is_too_large(*connection_, x))
      lose(x, drop_reason::too_large);
    else if (x.message && extras_->resumed.may_have_sent(*x.message))
      lose(x, drop_reason::session_ended); // It has QoS 0.
    else if (x.message)
      send_now(std::move(x));
  sends_copies_ = false;
  send_waiting();
}

void session::send_now(outbound&& x) {
  if (protocol::is_bundle(x)) [[unlikely]]
    return send_copies(x);
  auto& numbers = here().numbers();
  protocol::delivery how;
  how.qos = x.qos;
  how.retain = x.retain;
  std::uint32_t one = x.subscription_identifier;
  std::vector<std::uint32_t> many;
  if (x.more_identifiers) {
    many.push_back(one);
    many.insert(many.end(), x.more_identifiers->begin(),
                x.more_identifiers->end());
    how.subscription_identifiers = many;
  } else if (one != 0) {
    how.subscription_identifiers = {&one, 1};
  }
  count(numbers.messages_delivered);
  if (x.qos == qos::at_most_once) {
    count(numbers.qos0_sent);
    if (x.group != nullptr)
      subscriptions_.note_finished(*x.group, here().now());
    done_for_group(here(), x);
    if (here().notes_slow())
      note_if_slow(here(), client_id_, *x.message);
    if (behind_notes())
      extras_->journal.hold_back(0, std::move(x));
    else
      connection_->send(*x.message, how);
    return;
  }
  count(x.qos == qos::at_least_once ? numbers.qos1_sent : numbers.qos2_sent);
  const auto* message = x.message.get(); // kept in flight from here on
  const bool noted = x.qos == qos::exactly_once && durable_;
  const bool binds =
    x.qos == qos::exactly_once && x.group != nullptr && x.position;
  how.packet_identifier = rules_.start(std::move(x));
  if (noted) // a crash must not give it another Packet Identifier
    note_sent(*rules_.in_flight_with(how.packet_identifier));
  else if (binds)
    bind_to_member(view(), *rules_.in_flight_with(how.packet_identifier));
  else if (behind_notes())
    extras_->journal.hold_back(how.packet_identifier, {});
  else {
    await_ack(how.packet_identifier);
    connection_->send(*message, how);
  }
}

auth::decision session::still_allowed(const outbound& x) {
  using auth::decision;
  if (x.message && has_device_topic(*x.message)) {
    const auto verdict = connection_->may_receive(*x.message, x.qos);
    if (verdict == decision::later)
      awaits_acl_ = true;
    if (verdict != decision::ignore)
      return verdict;
  }
  if (!connection_->asks_rules())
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
    awaits_acl_ = true;
  return answer;
}

bool session::send_waiting() {
  using auth::decision;
  auto& numbers = here().numbers();
  while (connection_->writable()) {
    const auto* next = rules_.next_resend();
    if (next == nullptr)
      break;
    if (offers_withdrawn_job(here(), next->what)
        || withdrawal_of(*this, next->what, true) != drop_reason::none) {
      rules_.take_resend();
      give_up(*next, drop_reason::expired);
      continue;
    }
    const bool too_large = is_too_large(*connection_, next->what);
    const auto allowed = too_large ? decision::deny : still_allowed(next->what);
    if (allowed == decision::later)
      return false;
    const auto step = allowed == decision::allow ? here().poison().check(
                        *this, rules_, next->what, next->packet_identifier)
                                                 : delivery_step::send;
    if (step == delivery_step::wait)
      return false;
    auto& x = *rules_.in_flight_with(rules_.take_resend()->packet_identifier);
    if (step == delivery_step::skip) {
      give_up(x, drop_reason::refused);
    } else if (allowed != decision::allow) {
      give_up(x, too_large ? drop_reason::too_large : drop_reason::not_allowed);
    } else if (!x.is_new) {
      count(numbers.messages_resent);
      send_in_flight(x, true);
    } else if (x.what.qos == qos::exactly_once) {
      count(numbers.messages_delivered);
      count(numbers.qos2_sent);
      note_sent(x);
    } else {
      count(numbers.messages_delivered);
      count(numbers.qos1_sent);
      if (behind_notes())
        extras_->journal.hold_back(x.packet_identifier, {});
      else
        send_in_flight(x, false);
    }
  }
  return true;
}

auth::decision session::send_ahead(const witness& chosen) {
  using auth::decision;
  auto& x = *chosen.what;
  const bool is_resent = chosen.packet_identifier != 0;
  // Such a message meets its fate when its turn comes.
  if (withholding_of(*this, x) != drop_reason::none)
    return decision::deny;
  if (is_resent || checks_queue_)
    if (const auto allowed = still_allowed(x); allowed != decision::allow)
      return allowed;
  if (is_resent) {
    count(here().numbers().messages_resent);
    send_in_flight(rules_.take_resend(chosen.packet_identifier), true);
    return decision::allow;
  }
  // A cursor cannot pass the messages before it, and would bring it again after
  // its acknowledgement. The checkpoint adopts those with it (ADR 62).
  if (durable_ && x.position && x.group == nullptr
      && !chosen.follows_stored_qos0) {
    x.position = {};
    note_receipt(x.message, receipt_news::kept);
    send_notes(true);
  }
  auto taken = rules_.take_queued_at(chosen.queue_index);
  left_queue(here(), *taken.message);
  note_dequeued(*connection_, taken);
  send_now(std::move(taken));
  return decision::allow;
}

void session::pump() {
  using auth::decision;
  // Nothing goes before what was sent already. A write may call this function.
  if (recovering() || awaits_acl_ || sends_copies_)
    return;
  const auto report_queue = [this] {
    if (subscriptions_.has_groups())
      subscriptions_.report_queue(here(), rules_.queued(),
                                  rules_.queued_bytes(),
                                  here().poison().seeks_witness(*this));
  };
  if (rules_.has_unsent() && !send_waiting()) {
    report_queue();
    return fetch_what_was_missed(); // A witness may be in the backlog.
  }
  outbound x;
  while (may_start() && !may_regain_filter()) {
    const auto* next = rules_.next_queued();
    if (next == nullptr)
      break;
    const auto allowed = checks_queue_ ? still_allowed(*next) : decision::allow;
    if (allowed == decision::later)
      return;
    const auto step = here().poison().check(*this, rules_, *next, 0);
    if (step == delivery_step::wait || !rules_.take_queued(x))
      break;
    left_queue(here(), *x.message);
    if (step == delivery_step::skip)
      settle(x, true);
    else if (allowed != decision::allow)
      lose(x, drop_reason::not_allowed);
    else if (const auto why = withholding_of(*this, x);
             why != drop_reason::none)
      lose(x, why);
    else {
      note_dequeued(*connection_, x);
      send_now(std::move(x));
    }
    x = {};
  }
  report_queue();
  checks_queue_ = checks_queue_ && rules_.queued() != 0;
  if (extras_ && room_for_page())
    extras_->retained.for_each_parked(
      [&](retained_reader::scan& scan) { read_retained(scan); });
  fetch_what_was_missed();
  if (reads_streams())
    deliver_streams();
}

void session::resend_overdue() {
  bool has_made_room = false;
  for (const auto identifier : rules_.overdue(here().now())) {
    // The first copy may still be waiting for the socket.
    if (connection_->blocked() || !connection_->writable())
      break;
    const auto* sent = rules_.in_flight_with(identifier);
    if (sent == nullptr)
      continue;
    if (sent->now == sent_message::state::released) {
      send_release(identifier);
    } else if (sent->what.message->expired(here().message_now())
               || offers_withdrawn_job(here(), sent->what)
               || withdrawal_of(*this, sent->what, true) != drop_reason::none) {
      give_up(*sent, drop_reason::expired);
      has_made_room = true;
    } else {
      count(here().numbers().messages_resent);
      send_in_flight(*sent, true);
    }
  }
  if (has_made_room)
    pump();
  if (rules_.keep_polling())
    here().resend_later(self_);
}

void session::note_drop(const message_ptr& what, drop_reason why,
                        shard_position position) {
  if (!what)
    return;
  if (!has_other_copy(view(), rules_, *what, why))
    note_receipt(what, receipt_news::dropped, why);
  client_events::delivery_dropped(*connection_, *what, why, position,
                                  client_id_);
  if (durable_ && what->qos() != qos::at_most_once
      && why != drop_reason::no_local && why != drop_reason::qos0_slow
      && !is_inside(connection_->scope()))
    here().shared().discards.add(client_id_, what->topic(), why, 1);
}

void session::lose(const outbound& x, drop_reason why) {
  if (x.group != nullptr && x.message->expired(here().message_now()))
    why = drop_reason::expired;
  const bool refuses = is_member_refusal(why);
  if (x.group != nullptr && why != drop_reason::expired
      && ((!refuses && x.qos != qos::at_most_once)
          || shard::holds(shard::rule::refusals_return_to_group))) {
    auto search = x.search;
    search.found_busy = search.found_busy || !refuses;
    if (refuses && why != drop_reason::no_local)
      here().log(
        {.level = log_level::info,
         .cause = "share.refused",
         .text = why == drop_reason::too_large
                   ? "a shared group's message exceeds this member's Maximum "
                     "Packet Size"
                   : "this member may not receive a shared group's message",
         .client = client_id_,
         .topic = x.message->topic()});
    client_events::delivery_step(*connection_, "handed over", *x.message,
                                 name_of(why), x.position);
    if (here().router().pass_on(x.message, x.position,
                                *static_cast<shared_group*>(x.group), self_,
                                search)) {
      count(here().numbers().handed_over);
      return;
    }
  }
  note_drop(x.message, why, x.position);
  done_for_group(here(), x);
  count_drop(here().numbers(), why);
}

void session::return_to_group(outbound x) {
  if (x.position) {
    const auto& group = *static_cast<const shared_group*>(x.group);
    here().outboxes().to_shard(
      x.position.shard, shard::group_failure_command{
                          group.share_name, std::string{group.filter->text()},
                          x.position.sequence});
  }
  x.search = {};
  lose(x, drop_reason::refused);
}

void session::settle(outbound& x, bool refused) {
  count(refused ? here().numbers().drop_refused
                : here().numbers().messages_acked);
  if (!refused)
    here().poison().note_taken(*this, x);
  if (here().watchful() && x.message) {
    if (here().notes_slow())
      note_if_slow(here(), client_id_, *x.message);
    client_events::delivery_step(
      *connection_, refused ? "dropped" : "acknowledged", *x.message,
      refused ? name_of(drop_reason::refused) : std::string_view{}, x.position);
  }
  if (refused && x.message
      && !has_other_copy(view(), rules_, *x.message, drop_reason::refused))
    note_receipt(x.message, receipt_news::dropped, drop_reason::refused);
  if (!refused && x.qos == qos::at_least_once) // At QoS 2, PUBREC has told it.
    note_receipt(x.message, receipt_news::acknowledged);
  if (x.group != nullptr)
    subscriptions_.note_finished(*x.group, here().now());
  done_for_group(here(), x);
  if (extras_)
    extras_->replies.refund();
  if ((x.position || durable_) && x.message && connection_->waits())
    more().replies.keep(x.message->received_at(), here().message_now());
  if (!durable_)
    return;
  // Shards keep, and write, what is not reported as done. A report looks at all
  // that is in flight or waits: with more of that it is made more rarely.
  // It may also pass the session's shard. But that shard searches
  // the QoS 2 states since the last report for each new one, so those stay few.
  const std::size_t many =
    (here().shared().clustered() || more().writer.uses_record())
        && !more().journal.used()
      ? 1'024
      : 256;
  if (++more().settled >= many + rules_.in_flight_count() + rules_.queued())
    checkpoint();
  else
    checkpoint_soon();
}

} // namespace troupe::actors
