// The copies that arrive for a client, and what becomes of them in the end.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/session/copy_policy.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/session.hpp"
#include "shard/rules.hpp"

namespace troupe::actors {

using protocol::drop_reason;
using protocol::outbound;
using protocol::qos;

namespace {

/// Whether the subscription excludes `message` as the client's own.
bool is_local(const session& to, const protocol::message& message,
              packed_options options) noexcept {
  return message.publisher() == to.hash()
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

/// By the subscription's Retain As Published.
bool keeps_retain(const protocol::message& message,
                  packed_options options) noexcept {
  return (options & 8U) != 0 && message.retain();
}

/// @param last  may be taken, if it is not null.
[[gnu::always_inline]] inline message_ptr
own_reference(const message_ptr& message, message_ptr* last) {
  return last != nullptr && message->source() == nullptr ? std::move(*last)
                                                         : message.kept();
}

} // namespace

bool session::is_full() const noexcept {
  return extras_ ? rules_.queue_full(extras_->retained.held().size(),
                                     extras_->retained.held_bytes())
                 : rules_.queue_full();
}

std::size_t session::held_memory() const noexcept {
  auto bytes = rules_.queued_bytes() + queued() * queue_place_bytes;
  if (extras_)
    bytes += extras_->retained.held_bytes()
             + (extras_->merger ? extras_->merger->bytes() : 0);
  return bytes;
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
    && !(position && durable_ && has_backlog_for(options)) && sender_.is_idle()
    && !here().watchful() && connection_->writable() && !message->has_expiry()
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
  how.retain = keeps_retain(*message, options);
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
    const bool spares = rules_.queued() != 0 && spares_memory(*this);
    facts.is_full = spares || is_full();
    facts.is_behind = !backlog.is_level();
    facts.may_stage = !spares && extras_->merger && progress != nullptr
                      && !progress->has_unread() && extras_->requests.empty();
    return;
  }
  // On a single node, such a message precedes the SUBACK of its filter, and
  // only must not pass the backlog.
  facts.is_unlogged = !position && facts.qos != qos::at_most_once
                      && message.qos() != qos::at_most_once
                      && (here().shared().clustered() || !backlog.is_level());
  facts.owes_unlogged = facts.is_unlogged
                        && subscriptions_.matches_at_qos0(message.topic())
                        && !separates_copies(*connection_);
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
  if (facts.qos == qos::at_most_once && !sender_.is_idle())
    sender_.review(rules_, reads_retained_ || recovering()
                             || (extras_
                                 && (extras_->journal.holds_publishes()
                                     || extras_->resumed.is_waiting())));
  facts.is_local = is_local(*this, *message, options);
  const bool is_own = durable_ && shared == nullptr;
  if (is_own)
    add_durable_facts(facts, *message, position, options);
  const auto decided = decide_copy(facts);
  auto x = outbound_for(position, decided.qos, keeps_retain(*message, options),
                        identifier, shared, more_identifiers);
  x.is_stored = facts.has_cursor;
  if (reads_retained_ && position && shared == nullptr)
    extras_->retained.note_live(position);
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
    extras_->backlog.track(position.shard).fall_behind_at(position.sequence);
    count(here().numbers().catch_up_skipped);
    client_events::delivery_step(
      *connection_, "left to its shard", *message,
      trace_text_of(send_reasons{send_reason::backlog}), position);
    return;
  case copy_fate::take:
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
  if (reads_retained_ && extras_->retained.held().empty())
    here().slice().did(extras_->retained.scan_count());
  count(here().numbers().routed);
  here().may_fail("delivery", client_id_);
  x.message = own_reference(message, last);
  if (!durable_ && shared == nullptr && x.qos != qos::at_most_once)
    note_receipt(x.message, receipt_news::kept);
  send_or_queue(std::move(x), arrival::live);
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
