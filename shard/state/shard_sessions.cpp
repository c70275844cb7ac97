// What a shard keeps for the Client Identifiers that hash to it.

#include "protocol/topic.hpp"
#include "shard/rules.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::shard {

namespace {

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

/// Of a message that a topic shard keeps.
void note_stored(session_record& of, const outbound_state& fresh) {
  const auto at =
    std::find_if(of.outbound.begin(), of.outbound.end(), [&](const auto& y) {
      return y.position.shard == fresh.position.shard
             && y.position.sequence == fresh.position.sequence;
    });
  if (at == of.outbound.end())
    of.outbound.push_back(fresh);
  else
    *at = fresh;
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

} // namespace

// ---- owners ----------------------------------------------------------------

void shard_state_machine::on(release_command& x, time_point now) {
  if (auto* row = owned_row(x.client_id, x.epoch)) {
    auto next = take_claim(x.client_id, *row);
    row->expiry_interval = x.expiry_interval;
    if (x.will == release_command::will_fate::discard)
      row->will.reset();
    if (row->will != nullptr && x.will_hold_s != 0) {
      // Without the hold, the Will would be due when its delay or the session
      // ends.
      const auto usual = std::min(
        row->will->delay,
        std::chrono::seconds{x.record == nullptr ? 0U : x.expiry_interval});
      row->will_held = true;
      arm(x.client_id, *row, &session_row::will_due,
          now + std::max(usual, std::chrono::seconds{x.will_hold_s}));
    }
    if (x.left_publications)
      note_former(x.client_id, *row, now);
    if (x.record == nullptr) {
      end_session(x.client_id, now);
    } else {
      // What was in flight is in the record now, below its cursors.
      forget_open(*row->record, x.record->kept);
      row->record->kept = std::move(x.record->kept);
      row->record->next_packet_identifier = x.record->next_packet_identifier;
      move_cursors(x.client_id, *row->record, x.record->cursors);
      leave(x.client_id, *row, now);
    }
    give_to_waiting(std::move(next), now);
  }
  effects_.released(x.client_id);
}

void shard_state_machine::arm(const std::string& client_id, session_row& row,
                              time_point session_row::*of, time_point due) {
  const auto kind = of == &session_row::expires    ? timer_kind::session
                    : of == &session_row::will_due ? timer_kind::will
                                                   : timer_kind::claim;
  if (row.*of == due)
    return;
  if (row.*of != never)
    timers_.remove({row.*of, kind, client_id});
  row.*of = due;
  if (due != never)
    timers_.add({due, kind, client_id});
}

/// @param row  to be changed.
void shard_state_machine::publish_will(const std::string& client_id,
                                       session_row& row, time_point now) {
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
  if (will->message->has_expiry() || publish.delay_seconds != 0
      || !will->message->origin().empty()) {
    auto made = will->message->parts();
    made.topic = topic;
    made.received_at = now;
    publish.message = protocol::message::make(made);
  }
  if (will->author != nullptr)
    publish.will = std::make_shared<publish_command::will_source>(
      publish_command::will_source{client_id, row.user, will->author});
  const auto to = shard_of(topic, options_.shards);
  forward(to, std::move(publish));
}

void shard_state_machine::end_session(const std::string& client_id,
                                      time_point now) {
  auto& row = sessions_.change(client_id);
  const bool has_ended = row.only_holds_will();
  const bool keeps_will = !has_ended && row.holds_will(now);
  const auto will_due = row.will_due;
  if (keeps_will)
    arm(client_id, row, &session_row::will_due, never);
  else
    publish_will(client_id, row, now);
  arm(client_id, row, &session_row::expires, never);
  if (row.record->published_qos2)
    for (std::size_t i = 0; i < options_.shards; ++i)
      forward(static_cast<std::uint16_t>(i),
              inbound_forget_command{client_id, row.incarnation});
  for (const auto& x : row.record->subscriptions) {
    if (x.held())
      forward_holds(client_id, x, false, {}, 0);
    if (x.exclusive)
      keep_exclusive(client_id, x.filter, false);
  }
  give_exclusive_back(client_id, {});
  --applied_.sessions;
  if (row.owned) {
    unindex_owner(client_id, row);
  } else {
    --applied_.offline;
    if (!has_ended)
      effects_.session_ended(client_id, *row.record);
  }
  if (!keeps_will) {
    sessions_.erase(client_id);
    return;
  }
  // An empty session that nobody can resume publishes the Will when it expires.
  row.record = std::make_shared<session_record>();
  row.owned = false;
  row.owner = {};
  row.expiry_interval = 0;
  arm(client_id, row, &session_row::expires, will_due);
  ++applied_.sessions;
  ++applied_.offline;
}

void shard_state_machine::keep_exclusive(const std::string& client_id,
                                         const std::string& filter, bool kept) {
  if (proposer_ != node_life::alone)
    return; // see `exclusive_command`
  const auto key = client_id + '\0' + filter;
  if (kept)
    exclusive_.change(key);
  else
    exclusive_.erase(key);
  effects_.exclusive_held(client_id, filter, kept);
}

// ---- what an owner changes -------------------------------------------------

void shard_state_machine::on(subscribe_command& x, time_point) {
  auto* row = owned_row(x.client_id, x.epoch);
  if (row == nullptr)
    return; // nobody waits for it any more
  auto& all = row->record->subscriptions;
  const auto& wanted = x.subscription;
  const auto old = places_.find(row->incarnation, all, wanted);
  const bool was_held = old != all.end() && old->held();
  if (x.subscribes) {
    const bool was_exclusive = old != all.end() && old->exclusive;
    if (wanted.exclusive != was_exclusive)
      keep_exclusive(x.client_id, wanted.filter, wanted.exclusive);
    if (old == all.end())
      places_.add(row->incarnation, all, wanted);
    else
      *old = wanted; // [MQTT-3.8.4-3]
    if (wanted.held() || was_held)
      forward_holds(x.client_id, wanted, wanted.held(), x.who, x.token);
  } else if (old != all.end()) {
    if (old->exclusive)
      keep_exclusive(x.client_id, old->filter, false);
    places_.erase(row->incarnation, all, old);
    if (was_held)
      forward_holds(x.client_id, wanted, false, x.who, x.token);
  }
  effects_.subscribed(x.who, x.token);
}

void shard_state_machine::forward_holds(const std::string& client_id,
                                        const subscription_record& what,
                                        bool holds, client_ref who,
                                        std::uint32_t token) {
  for_each_shard_of(what.filter, options_.shards, [&](std::uint16_t shard) {
    forward(shard, hold_command{client_id, what, holds, who, token});
  });
}

session_row* shard_state_machine::owned_row(const std::string& client_id,
                                            std::uint64_t epoch) {
  const auto* row = sessions_.find(client_id);
  if (row == nullptr || (row->epoch != epoch && holds(rule::epochs_end))
      || !row->owned)
    return nullptr;
  return &sessions_.change(client_id);
}

void shard_state_machine::on(checkpoint_command& x, time_point) {
  if (auto* row = owned_row(x.client_id, x.epoch)) {
    row->record->kept = std::move(x.kept);
    move_cursors(x.client_id, *row->record, x.cursors);
  }
}

void shard_state_machine::move_cursors(const std::string& client_id,
                                       session_record& of,
                                       const std::vector<cursor>& to) {
  for (const auto& x : to) {
    auto& known = sequence_of(of.cursors, x.shard);
    if (x.sequence <= known)
      continue;
    known = x.sequence;
    std::erase_if(of.outbound, [&](const outbound_state& y) {
      return y.position.shard == x.shard && y.position.sequence <= x.sequence;
    });
    forward(x.shard, advance_command{client_id, x.sequence});
  }
}

// ---- QoS 2 -----------------------------------------------------------------

void shard_state_machine::on(inbound_command& x, time_point) {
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
      open.push_back({x.packet_identifier, x.shard});
    effects_.inbound_begun(x.who, x.packet_identifier);
    return;
  }
  if (at == open.end()) {
    effects_.inbound_ended(x.who, x.packet_identifier);
    return;
  }
  const auto shard = at->shard;
  open.erase(at);
  forward(shard,
          inbound_end_command{
            {x.client_id, row->incarnation, x.packet_identifier}, x.who});
}

void shard_state_machine::on(inbound_end_command& x, time_point) {
  forget_inbound(x.what);
  effects_.inbound_ended(x.who, x.what.packet_identifier);
}

void shard_state_machine::forget_inbound(const inbound_identity& x) {
  const std::pair key{x.client_id, x.packet_identifier};
  if (const auto at = inbound_.find(key);
      at != inbound_.end() && at->second == x.incarnation) {
    note(changed_inbound_, key);
    inbound_.erase(at);
  }
}

void shard_state_machine::on(inbound_forget_command& x, time_point) {
  auto at = inbound_.lower_bound({x.client_id, 0});
  while (at != inbound_.end() && at->first.first == x.client_id)
    if (at->second <= x.incarnation) {
      note(changed_inbound_, at->first);
      at = inbound_.erase(at);
    } else {
      ++at;
    }
}

bool shard_state_machine::seen_before(const inbound_identity& x) {
  const std::pair key{x.client_id, x.packet_identifier};
  auto& incarnation = inbound_[key];
  if (incarnation == x.incarnation)
    return true;
  if (incarnation > x.incarnation)
    return false; // late, of a life that has ended
  incarnation = x.incarnation;
  note(changed_inbound_, key);
  return false;
}

void shard_state_machine::on(outbound_command& x, time_point) {
  auto* row = owned_row(x.client_id, x.epoch);
  if (row == nullptr && proposer_ != node_life::alone) {
    // A former owner must not send it, and its groups would wait for ever for
    // what they gave to its node.
    if (effects_.is_here(proposer_))
      for (const auto& place : x.taken)
        effects_.group_unclaimed(place);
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
    for (const auto& fresh : x.states)
      if (fresh.position)
        note_stored(record, fresh);
      else
        note_kept(record, fresh);
    forget_open(record, x.kept);
    for (auto& place : x.taken)
      forward(place.position.shard,
              group_done_command{place.share_name, place.filter,
                                 place.position.sequence});
  }
  effects_.outbound_noted(x.who);
}

} // namespace troupe::shard
