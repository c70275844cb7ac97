// Which rows must be in memory before a command is applied.

#include "shard/audit/audit_format.hpp"
#include "shard/state/record_cursors.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/shard_state_machine.hpp"
#include "shard/state/timer_lookahead.hpp"
#include "shard/will_queue.hpp"

namespace troupe::shard {

void shard_state_machine::want_due(const timer_window& timers, time_point now,
                                   row_wants& to) {
  if (auto after = timers.wanted(now)) {
    to.timers = std::move(after);
    to.kinds = timers.kinds();
    return; // then again
  }
  timers.for_each_due(
    now,
    [&](const timer_key& key, const message_ptr& message) {
      switch (key.kind) {
      case timer_kind::delayed:
        publisher_.want(*message, to);
        break;
      case timer_kind::will:
      case timer_kind::session:
      case timer_kind::claim:
        sessions_.want(key.of, to);
        break;
      case timer_kind::retained:
        retained_.want(retained_topic(key.of), to);
        break;
      case timer_kind::missing:
      case timer_kind::execution:
        devices_.want(key, to);
        break;
      case timer_kind::receipt:
        devices_.receipts().want(key, to);
        break;
      }
    },
    timer_lookahead);
}

void shard_state_machine::want(const command& x, time_point now,
                               row_wants& to) {
  if (!context_.options.has_disk)
    return;
  struct visitor {
    shard_state_machine& of;
    time_point now;
    row_wants& to;
    void operator()(const publish_command& c) const {
      if (c.requester)
        of.devices_.want_request(c, to);
      else if (c.delay_seconds == 0)
        of.publisher_.want(*c.message, to);
      if (c.tracking)
        of.devices_.receipts().want(*c.tracking, to);
    }
    void operator()(const device_command& c) const {
      of.devices_.want(*c.change, to);
    }
    void operator()(const claim_command& c) const { session(c.client_id); }
    void operator()(const release_command& c) const { session(c.client_id); }
    void operator()(const subscribe_command& c) const { session(c.client_id); }
    void operator()(const checkpoint_command& c) const {
      of.sessions_.want(c, to);
      if (const auto advance = advance_in(of.context_.options.shard, c))
        (*this)(*advance);
    }
    void operator()(const inbound_command& c) const { session(c.client_id); }
    void operator()(const outbound_command& c) const { session(c.client_id); }
    void operator()(const owner_silent_command& c) const {
      session(c.client_id);
    }
    void operator()(const end_idle_command& c) const { session(c.client_id); }
    void operator()(const presence_command& c) const {
      session(c.client_id);
      for (const auto& event : c.events)
        (*this)(event);
    }
    void operator()(const hold_command& c) const {
      of.holders_.want(c.client_id, to);
      of.filters_.want({c.subscription.share_name, c.subscription.filter}, to);
      of.devices_.receipts().want(c, to);
    }
    void operator()(const advance_command& c) const {
      of.holders_.want(c.client_id, to);
      of.devices_.receipts().want(c, to);
    }
    void operator()(const fetch_read& c) const {
      if (c.share_name.empty())
        of.holders_.want(c.client_id, to);
    }
    void operator()(const retained_read& c) const { of.retained_.want(c, to); }
    void operator()(const remove_retained_command& c) const {
      of.retained_.want(c.topic, to);
    }
    void operator()(const remove_delayed_command& c) const {
      if (auto key = delayed_key(c.due, c.number);
          !of.context_.timers.punctual.knows(key))
        to.delayed.push_back(std::move(key));
    }
    void operator()(const time_command& c) const {
      of.want_due(of.context_.timers.punctual, now, to);
      if (c.of != time_command::scope::punctual && !to.timers)
        of.want_due(of.context_.timers.expiries, now, to);
    }
    void operator()(const restart_command& c) const {
      of.owners_.want({0, c.after}, to);
    }
    void operator()(const node_ended_command& c) const {
      if (const auto from = of.owners_.position_of(c))
        of.owners_.want(*from, to);
    }
    void operator()(const forward_command& c) const {
      if (c.from != will_queue // That Will is only passed on.
          || std::holds_alternative<presence_command>(c.what->what))
        of.want(c.what->what, now, to);
    }
    // Groups, the outbox, inbound publications and records are in memory.
    void operator()(const group_online_command&) const {}
    void operator()(const group_done_command&) const {}
    void operator()(const group_return_command&) const {}
    void operator()(const group_failure_command&) const {}
    void operator()(const group_cursor_command&) const {}
    void operator()(const group_member_command&) const {}
    void operator()(const group_hand_command&) const {}
    void operator()(const group_credit_command&) const {}
    void operator()(const group_offer_command&) const {}
    void operator()(const node_slow_command&) const {}
    void operator()(const node_behind_command&) const {}
    void operator()(const version_command&) const {}
    void operator()(const checksum_command&) const {}
    void operator()(const inbound_end_command&) const {}
    void operator()(const inbound_forget_command&) const {}
    void operator()(const forwarded_command&) const {}
    void operator()(const limits_command&) const {}
    void operator()(const fence_command&) const {}
    void operator()(const settled_command&) const {}
    void operator()(const term_command&) const {}
    void operator()(const give_up_command& c) const {
      of.filters_.want({c.share_name, c.filter}, to);
    }
    void operator()(const exclusive_command& c) const {
      if (c.epoch != 0)
        session(c.client_id);
    }
    void operator()(const put_record_command& c) const {
      if (c.key == audit_batch_key)
        of.devices_.event_publisher().want_event(devices::device_event::audit,
                                                 to);
    }
    void session(const std::string& client_id) const {
      of.sessions_.want(client_id, to);
    }
  };
  std::visit(visitor{*this, now, to}, x);
}

void shard_state_machine::supply(row_finds&& found) {
  sessions_.supply(found);
  owners_.supply(found);
  holders_.supply(found);
  filters_.supply(found);
  retained_.supply(found);
  devices_.rows().supply(found);
  for (auto& [key, message] : found.delayed)
    context_.timers.punctual.supply_delayed(key, std::move(message));
  auto& timers = found.kinds == timer_kinds::expiries
                   ? context_.timers.expiries
                   : context_.timers.punctual;
  if (found.timers_after)
    timers.supply(*found.timers_after, std::move(found.timers),
                  found.more_timers);
}

void shard_state_machine::answer(disk_finds&& found, time_point now) {
  if (const auto* swept = std::get_if<clean_finds>(&found))
    groups_.note_swept(*swept);
  if (auto* rows = std::get_if<row_finds>(&found))
    supply(std::move(*rows));
  else if (auto* pages = std::get_if<retained_finds>(&found))
    retained_.answer(std::move(*pages), now);
  else if (auto* unused = std::get_if<clean_finds>(&found)) {
    backlog_.drop_expired(*unused);
    cleaner_.answer(std::move(*unused));
  } else if (auto& messages = std::get<backlog_finds>(found);
             reader_.awaits(messages.token))
    reader_.answer(std::move(messages), now);
  else
    group_delivery_.answer(std::move(messages));
}

} // namespace troupe::shard
