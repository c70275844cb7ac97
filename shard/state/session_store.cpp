#include "shard/state/session_store.hpp"

#include "base/features/background.hpp"
#include "base/replayed_features.hpp"
#include "devices/changes.hpp"
#include "devices/topics.hpp"
#include "protocol/origin.hpp"
#include "protocol/requested_will.hpp"
#include "protocol/topic.hpp"
#include "shard/passed_cursors.hpp"
#include "shard/rules.hpp"
#include "shard/state/record_cursors.hpp"
#include "shard/will_queue.hpp"

#include <algorithm>
#include <cassert>
#include <map>
#include <span>
#include <utility>

namespace troupe::shard {

namespace {

/// Null unless the Will is a shadow or job request.
std::shared_ptr<const devices::requester>
requester_of_will(const protocol::message& will) {
  using right = protocol::origin::request_right;
  const auto from = protocol::decode_origin(will.origin());
  if (from.will_request == right::none)
    return nullptr;
  auto sender = std::make_shared<devices::requester>();
  if (from.will_request == right::as_device)
    sender->device = from.client_id;
  sender->tenant = from.device_tenant.value_or("");
  sender->has_rule = from.will_request == right::by_rule;
  return sender;
}

/// The messages in `kept` are kept by the record itself now. What is finished
/// had the same identifier before, and stays known. One pass, since there may
/// be tens of thousands of both.
void forget_open(session_record& of, const std::vector<kept_message>& kept) {
  if (kept.empty() || of.outbound.empty())
    return;
  std::vector<bool> is_kept(0x1'0000); // by Packet Identifier
  for (const auto& x : kept)
    is_kept[x.packet_identifier] = true;
  std::erase_if(of.outbound, [&](const outbound_state& y) {
    return is_kept[y.packet_identifier]
           && y.now != outbound_state::state::finished;
  });
}

/// Notes the states of the messages that topic shards keep, also in one pass.
void note_stored(session_record& of,
                 const std::vector<outbound_state>& states) {
  using place = std::pair<std::uint16_t, std::uint64_t>;
  std::map<place, const outbound_state*> newest;
  for (const auto& x : states)
    if (x.position)
      newest[{x.position.shard, x.position.sequence}] = &x;
  const auto take = [&](const outbound_state& x) -> const outbound_state* {
    const auto found = newest.extract({x.position.shard, x.position.sequence});
    return found ? found.mapped() : nullptr;
  };
  for (auto& known : of.outbound)
    if (const auto* fresh = take(known))
      known = *fresh;
  for (const auto& x : states)
    if (const auto* fresh = take(x))
      of.outbound.push_back(*fresh);
}

/// Of a message that the record itself keeps.
void note_kept(session_record& of, const outbound_state& fresh) {
  const auto kept =
    std::find_if(of.kept.begin(), of.kept.end(), [&](const kept_message& y) {
      return y.packet_identifier == fresh.packet_identifier
             && y.what.qos == protocol::qos::exactly_once;
    });
  if (kept == of.kept.end())
    return;
  if (fresh.now == outbound_state::state::finished)
    of.kept.erase(kept);
  else
    kept->released = fresh.now == outbound_state::state::released;
}

/// Replaces the record's messages, except for those that `x` refers to.
void replace_kept(session_record& of, const checkpoint_command& x) {
  auto before = std::exchange(of.kept, {});
  std::map<std::uint16_t, const kept_message*> by_identifier;
  std::vector<const kept_message*> unsent;
  for (const auto& one : before)
    if (one.packet_identifier != 0)
      by_identifier[one.packet_identifier] = &one;
    else
      unsent.push_back(&one);
  for (const auto& one : x.kept)
    if (one.packet_identifier != 0 && x.open.empty())
      of.kept.push_back(one);
    else if (one.packet_identifier != 0)
      by_identifier[one.packet_identifier] = &one;
  for (const auto identifier : x.open)
    if (const auto found = by_identifier.extract(identifier))
      of.kept.push_back(*found.mapped());
  for (const auto* one : std::span{unsent}.last(
         std::min<std::size_t>(x.still_unsent, unsent.size())))
    of.kept.push_back(*one);
  for (const auto& one : x.kept)
    if (one.packet_identifier == 0)
      of.kept.push_back(one);
}

/// Whether a topic shard may still take the Packet Identifier for one in use.
bool is_ending(const shard_outbox& outbox, const inbound_command& release) {
  bool found = false;
  outbox.for_each([&](std::uint16_t, const forward_command& waiting) {
    const auto* end = std::get_if<inbound_end_command>(&waiting.what->what);
    found = found
            || (end != nullptr
                && end->what.packet_identifier == release.packet_identifier
                && end->what.client_id == release.client_id);
  });
  return found;
}

/// Whether the session has an owner, whose checkpoints have nothing to replace.
bool has_only_cursors(const session_row& row) {
  const auto& record = *row.record;
  return row.owned && record.kept.empty() && record.retained.empty()
         && record.outbound.empty() && record.former_backlogs.empty();
}

/// The timer row of a Will with a shorter delay is soon due anyway.
constexpr std::chrono::minutes lasting_will_delay{10};

time_point will_timer(const session_row& row) {
  return row.will_due == never ? never
                               : std::min(row.will_due, row.early_timer);
}

/// A Will's timer row outlasts a return only at the time of the expiry's row,
/// so that `early_timer` names both. A session thus has at most one stale row
/// of each kind.
/// @param may_stay  lets earlier timer rows stay in place.
void set_deadlines(shard_context& context, const std::string& client_id,
                   session_row& row, time_point expires, time_point will_due,
                   bool may_stay) {
  const auto remove = [&](time_point at, timer_kind kind) {
    if (at != never)
      context.timers.remove({at, kind, client_id});
  };
  const auto add = [&](time_point at, timer_kind kind) {
    if (at != never)
      context.timers.add({at, kind, client_id});
  };
  const auto expiry_was = row.expiry_timer();
  const auto will_was = will_timer(row);
  const auto stale_at =
    context.has(base::features::lasting_timers) ? expiry_was : never;
  auto expiry_at = may_stay ? std::min(expiry_was, expires) : expires;
  if (may_stay && row.will != nullptr && row.will->delay >= lasting_will_delay)
    expiry_at = std::min(expiry_at, will_due);
  row.expires = expires;
  row.will_due = will_due;
  row.early_timer = expiry_at < expires ? expiry_at : never;
  assert(row.expiry_timer() == expiry_at);
  const auto will_at = will_timer(row);
  if (expiry_at != expiry_was) {
    remove(expiry_was, timer_kind::session);
    add(expiry_at, timer_kind::session);
    if (stale_at != will_at)
      remove(stale_at, timer_kind::will);
  }
  if (will_at == will_was)
    return;
  if (will_was != stale_at)
    remove(will_was, timer_kind::will);
  if (will_at == stale_at) // `add` takes a row for new unless it was removed.
    remove(will_at, timer_kind::will);
  add(will_at, timer_kind::will);
}

} // namespace

// ---- for the owners --------------------------------------------------------

session_row* session_store::owned_row(const std::string& client_id,
                                      std::uint64_t epoch) {
  const auto* row = rows_.find(client_id);
  if (row == nullptr || (row->epoch != epoch && holds(rule::epochs_end))
      || !row->owned)
    return nullptr;
  return &rows_.change(client_id);
}

bool session_store::moves_only_cursor(const checkpoint_command& x) const {
  if (!context_.has(base::features::bare_cursors)
      || context_.options.shards != 1 || x.cursors.size() != 1
      || x.cursors.front().shard != context_.options.shard || !x.kept.empty()
      || !x.retained.empty())
    return false;
  const auto* row = rows_.peek(x.client_id);
  assert(row == nullptr || !evicted_epochs_.contains(row->epoch));
  return row == nullptr ? evicted_epochs_.contains(x.epoch)
                        : row->epoch == x.epoch && has_only_cursors(*row);
}

void session_store::take_over(const std::string& client_id, session_row& row,
                              session_record& from) {
  // What was in flight is in the record now, below its cursors.
  forget_open(*row.record, from.kept);
  row.record->kept = std::move(from.kept);
  row.record->retained = std::move(from.retained);
  row.record->next_packet_identifier = from.next_packet_identifier;
  row.record->knows_all_inbound = from.knows_all_inbound;
  move_cursors(client_id, *row.record, from.cursors);
}

void session_store::arm(const std::string& client_id, session_row& row,
                        time_point session_row::* of, time_point due) {
  if (row.*of == due)
    return;
  if (of != &session_row::claim_due)
    return set_deadlines(context_, client_id, row,
                         of == &session_row::expires ? due : row.expires,
                         of == &session_row::will_due ? due : row.will_due,
                         context_.has(base::features::lasting_timers));
  if (row.claim_due != never)
    context_.timers.remove({row.claim_due, timer_kind::claim, client_id});
  row.claim_due = due;
  if (due != never)
    context_.timers.add({due, timer_kind::claim, client_id});
}

void session_store::set_expiry(const std::string& client_id, session_row& row,
                               time_point due, bool may_stay) {
  set_deadlines(context_, client_id, row, due, row.will_due, may_stay);
}

/// @param row  to be changed.
void session_store::publish_will(const std::string& client_id, session_row& row,
                                 time_point now) {
  arm(client_id, row, &session_row::will_due, never);
  const auto will = std::exchange(row.will, nullptr);
  if (will == nullptr)
    return;
  publish_command publish;
  publish.message = will->message;
  auto topic = will->message->topic();
  if (const auto delayed = protocol::parse_delayed_topic(topic);
      delayed && delayed.value()) {
    publish.delay_seconds = delayed.value()->delay_seconds;
    topic = delayed.value()->topic;
  }
  // Its expiry begins when it is published, and rules are told that time.
  const bool is_ordered = context_.has(base::features::acceptance_order);
  if (is_ordered || will->message->has_expiry() || publish.delay_seconds != 0
      || !will->message->origin().empty()) {
    auto made = will->message->parts();
    made.topic = topic;
    made.received_at = now;
    if (is_ordered) // It follows the client's messages of this millisecond.
      made.received_fraction = std::chrono::milliseconds{1};
    publish.message = protocol::message::make(made);
  }
  if (context_.has(base::features::device_requests))
    publish.requester = requester_of_will(*will->message);
  // No ACL rule has allowed a device's own request, so none can deny it now.
  if (will->author != nullptr
      && (!publish.requester || publish.requester->has_rule))
    publish.will = std::make_shared<publish_command::will_source>(
      publish_command::will_source{client_id, row.user, will->author});
  const auto to = protocol::hook_mark_of(*will->message)
                    ? will_queue
                    : shard_of_will(publish, context_);
  outbox_.forward(to, std::move(publish));
}

void session_store::end(const std::string& client_id, time_point now,
                        const std::vector<cursor>* unread) {
  auto& row = rows_.change(client_id);
  const bool has_ended = row.only_holds_will();
  const bool keeps_will = !has_ended && row.holds_will(now);
  const auto will_due = row.will_due;
  const bool has_expired = row.expiry_interval != 0 && row.expires <= now;
  auto cause = hold_command::removal::unsubscribed;
  if (context_.has(base::features::receipts))
    cause = has_expired ? hold_command::removal::session_expired
                        : hold_command::removal::session_ended;
  if (keeps_will)
    arm(client_id, row, &session_row::will_due, never);
  else
    publish_will(client_id, row, now);
  set_expiry(client_id, row, never, false);
  if (row.record->published_qos2)
    for (std::size_t i = 0; i < context_.options.shards; ++i)
      outbox_.forward(static_cast<std::uint16_t>(i),
                      inbound_forget_command{client_id, row.incarnation});
  const auto loss = loss_of(unread);
  for (const auto& x : row.record->subscriptions) {
    if (x.held())
      forward_holds(client_id, x, false, {}, 0, loss, cause);
    for (const auto& former : row.record->former_backlogs)
      leave_former_shard(client_id, x, former.shard, loss, cause);
    if (x.exclusive)
      exclusive_.keep(client_id, x.filter, false);
  }
  exclusive_.give_back(client_id, {});
  --context_.applied.sessions;
  if (!row.owned) {
    --context_.applied.offline;
    if (!has_ended)
      context_.effects.session_ended(client_id, row, has_expired);
  }
  if (!keeps_will) {
    auto& counts = context_.applied.tenant_sessions;
    if (const auto at = row.user ? counts.find(row.user->tenant) : counts.end();
        at != counts.end() && --at->second == 0)
      counts.erase(at);
    rows_.erase(client_id);
    return;
  }
  // An empty session that nobody can resume publishes the Will when it expires.
  row.record = std::make_shared<session_record>();
  row.owned = false;
  row.owner = {};
  row.expiry_interval = 0;
  arm(client_id, row, &session_row::expires, will_due);
  ++context_.applied.sessions;
  ++context_.applied.offline;
}

// ---- what an owner changes -------------------------------------------------

void session_store::on(subscribe_command& x, time_point) {
  auto* row = owned_row(x.client_id, x.epoch);
  if (row == nullptr)
    return; // nobody waits for it any more
  auto& all = row->record->subscriptions;
  const auto& wanted = x.subscription;
  const auto old = places_.find(row->incarnation, all, wanted);
  const bool was_held = old != all.end() && old->held();
  const auto loss = loss_of(&x.unread);
  if (was_held && !(x.subscribes && wanted.held()))
    for (const auto& former : row->record->former_backlogs)
      leave_former_shard(x.client_id, *old, former.shard, loss);
  if (x.subscribes) {
    const bool was_exclusive = old != all.end() && old->exclusive;
    if (wanted.exclusive != was_exclusive)
      exclusive_.keep(x.client_id, wanted.filter, wanted.exclusive);
    if (old == all.end())
      places_.add(row->incarnation, all, wanted);
    else
      *old = wanted; // [MQTT-3.8.4-3]
    if (wanted.held() || was_held)
      forward_holds(x.client_id, wanted, wanted.held(), x.who, x.token, loss);
  } else if (old != all.end()) {
    if (old->exclusive)
      exclusive_.keep(x.client_id, old->filter, false);
    places_.erase(row->incarnation, all, old);
    if (was_held)
      forward_holds(x.client_id, wanted, false, x.who, x.token, loss);
  }
  auto& reads = row->record->retained;
  if (!x.subscribes && wanted.share_name.empty())
    std::erase_if(reads,
                  [&](const auto& one) { return one.filter == wanted.filter; });
  reads.insert(reads.end(), x.retained.begin(), x.retained.end());
  context_.effects.subscribed(x.who, x.token);
}

void session_store::forward_holds(const std::string& client_id,
                                  const subscription_record& what, bool holds,
                                  client_ref who, std::uint32_t token,
                                  const hold_loss& loss,
                                  hold_command::removal cause) {
  for_each_shard_of(what.filter, context_.options.shards,
                    context_.options.topic_keys, [&](std::uint16_t shard) {
                      outbox_.forward(shard,
                                      hold_command{client_id, what, holds, who,
                                                   token, cause, loss});
                    });
}

hold_loss session_store::loss_of(const std::vector<cursor>* unread) const {
  if (!context_.has(base::features::counted_discards)
      || (unread != nullptr && unread->empty()))
    return {};
  return {true, unread != nullptr ? *unread : std::vector<cursor>{}};
}

void session_store::on(exclusive_command& x, time_point) {
  if (x.epoch == 0)
    exclusive_.decide(x);
  else if (owned_row(x.client_id, x.epoch) != nullptr) // else nobody waits
    exclusive_.request(x);
}

void session_store::on(checkpoint_command& x, time_point) {
  if (auto* row = owned_row(x.client_id, x.epoch))
    store(x.client_id, *row->record, x);
}

void session_store::store(const std::string& client_id, session_record& to,
                          const checkpoint_command& x) {
  if (x.open.empty() && x.still_unsent == 0)
    to.kept = x.kept;
  else
    replace_kept(to, x);
  auto former = std::exchange(to.retained, x.retained);
  for (auto& entry : to.retained)
    if (is_passed(entry, earlier_passed) && entry.parts.empty())
      for (auto& stored : former)
        if (is_passed(stored, earlier_passed))
          entry.parts = std::move(stored.parts);
  move_cursors(client_id, to, x.cursors);
}

void session_store::move_cursors(const std::string& client_id,
                                 session_record& of,
                                 const std::vector<cursor>& to) {
  for (const auto& x : to)
    if (move_cursor(of, x))
      outbox_.forward(x.shard, advance_command{client_id, x.sequence});
  end_former_backlogs(client_id, of);
}

void session_store::end_former_backlogs(const std::string& client_id,
                                        session_record& of) {
  if (!of.kept.empty()) // Their receipts would be discarded with the holds.
    return;
  std::erase_if(of.former_backlogs, [&](const cursor& former) {
    if (sequence_of(of.cursors, former.shard) < former.sequence)
      return false;
    for (const auto& subscription : of.subscriptions)
      leave_former_shard(client_id, subscription, former.shard, {});
    return true;
  });
}

void session_store::leave_former_shard(const std::string& client_id,
                                       const subscription_record& what,
                                       std::uint16_t shard,
                                       const hold_loss& loss,
                                       hold_command::removal cause) {
  const auto only = only_shard_of(what.filter, context_.options.shards,
                                  context_.options.topic_keys);
  // Only a split moves a `$` filter.
  if (context_.split && shard == 0
        ? leaves_shard_0(what, context_.options.shards,
                         context_.options.topic_keys)
        : what.held() && only.value_or(shard) != shard
            && !what.filter.starts_with('$'))
    outbox_.forward(shard,
                    hold_command{client_id, what, false, {}, 0, cause, loss});
}

// ---- QoS 2 -----------------------------------------------------------------

void session_store::on(inbound_command& x, time_point) {
  auto* row = owned_row(x.client_id, x.epoch);
  if (row == nullptr)
    return;
  auto& open = row->record->awaiting_release;
  const auto at = std::find_if(open.begin(), open.end(), [&](const auto& y) {
    return y.packet_identifier == x.packet_identifier;
  });
  if (x.begins) {
    row->record->published_qos2 = true;
    if (at == open.end())
      open.push_back({x.packet_identifier, x.shard, x.digest});
    context_.effects.inbound_begun(x.who, x.packet_identifier);
    return;
  }
  if (at == open.end()) {
    // After PUBCOMP the client reuses the identifier, and the topic's shard
    // would drop that message as a duplicate. The session asks again.
    if (is_ending(outbox_, x))
      context_.effects.inbound_begun(x.who, x.packet_identifier);
    else
      context_.effects.inbound_ended(x.who, x.packet_identifier);
    return;
  }
  const auto place = *at;
  open.erase(at);
  outbox_.forward(place.shard,
                  inbound_end_command{{x.client_id, row->incarnation,
                                       x.packet_identifier, place.digest},
                                      x.who});
}

void session_store::on(outbound_command& x, time_point) {
  auto* row = owned_row(x.client_id, x.epoch);
  if (row == nullptr && context_.proposer != node_life::alone) {
    // A former owner must not send it, and its groups would wait for ever for
    // what they gave to its node.
    for (const auto& place : x.taken)
      context_.effects.group_unclaimed(context_.proposer, place);
    return;
  }
  if (row != nullptr) {
    auto& record = *row->record;
    // First, since states of the same command may go on from there.
    for (auto& fresh : x.kept) {
      // A checkpoint may have brought it already; or it is what an earlier
      // message with this identifier left.
      std::erase_if(record.kept, [&](const kept_message& y) {
        return y.packet_identifier == fresh.packet_identifier;
      });
      record.kept.push_back(fresh);
    }
    note_stored(record, x.states);
    for (const auto& fresh : x.states)
      if (!fresh.position)
        note_kept(record, fresh);
    forget_open(record, x.kept);
    for (auto& place : x.taken)
      outbox_.forward(place.position.shard,
                      group_done_command{place.share_name, place.filter,
                                         place.position.sequence});
    if (x.checkpoint)
      store(x.client_id, record, *x.checkpoint);
  }
  context_.effects.outbound_noted(x.who);
}

// ---- rows ------------------------------------------------------------------

std::optional<bool> session_store::keeps(const std::string& client_id) {
  if (context_.applied.sessions == 0)
    return false;
  if (!rows_.knows(client_id))
    return std::nullopt;
  return rows_.find(client_id) != nullptr;
}

std::optional<const session_row*>
session_store::resident(const std::string& client_id) const {
  if (context_.options.has_disk && !rows_.is_here(client_id))
    return std::nullopt;
  return rows_.peek(client_id);
}

row_wants session_store::want_all(std::uint64_t token,
                                  const std::vector<std::string>& client_ids) {
  row_wants wants;
  wants.token = reading_ = token;
  evicted_since_ = false;
  for (const auto& id : client_ids)
    want(id, wants);
  return wants;
}

void session_store::want(const std::string& client_id, row_wants& to) {
  if (!rows_.knows(client_id))
    to.sessions.push_back(client_id);
}

void session_store::want(const checkpoint_command& x, row_wants& to) {
  // A row that is here must stay, because it may change before `x` is applied.
  if (!rows_.knows(x.client_id) && !moves_only_cursor(x))
    to.sessions.push_back(x.client_id);
}

void session_store::supply(row_finds& found) {
  if (found.token == reading_)
    reading_ = 0;
  for (auto& [key, row] : found.sessions) {
    if (row)
      evicted_epochs_.erase(row->epoch);
    rows_.supply(key, std::move(row));
  }
}

void session_store::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& id, auto& row) {
    to.session(id, row ? &*row : nullptr);
  });
}

void session_store::evict(std::uint64_t stored) {
  // What changed since `want_all` stays over one call: the disk may have
  // been read before.
  if (reading_ == 0 || !std::exchange(evicted_since_, true))
    rows_.evict( // `for_each_claimed` reads no disk
      stored, [](const auto&, const auto& row) { return row.claim != nullptr; },
      [this](const auto&, const session_row& row) {
        // Only a cluster's durable sessions send such checkpoints.
        if (context_.options.shards == 1 && row.owner.life != node_life::alone
            && row.expiry_interval != 0 && has_only_cursors(row))
          evicted_epochs_.insert(row.epoch);
      });
  places_.forget();
}

} // namespace troupe::shard
