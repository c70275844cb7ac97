// Which rows must be in memory before a command is applied.

#include "shard/state/retained_scan.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <algorithm>

namespace troupe::shard {

std::optional<bool>
shard_state_machine::keeps_session(const std::string& client_id) {
  if (applied_.sessions == 0)
    return false;
  if (!sessions_.knows(client_id))
    return std::nullopt;
  return sessions_.find(client_id) != nullptr;
}

row_wants
shard_state_machine::want_sessions(std::uint64_t token,
                                   const std::vector<std::string>& client_ids) {
  row_wants wants;
  wants.token = reading_sessions_ = token;
  evicted_since_ = false;
  for (const auto& id : client_ids)
    want_session(id, wants);
  return wants;
}

void shard_state_machine::want_session(const std::string& client_id,
                                       row_wants& to) {
  if (!sessions_.knows(client_id))
    to.sessions.push_back(client_id);
}

void shard_state_machine::want_holders(const std::string& client_id,
                                       row_wants& to) {
  if (!holders_.knows(client_id))
    to.holders.push_back(client_id);
}

void shard_state_machine::want_filter(std::string_view topic, row_wants& to) {
  if (!filters_.knows(topic) && may_be_held(topic))
    to.filters.emplace_back(topic);
}

void shard_state_machine::want_retained(std::string_view topic, row_wants& to) {
  if (auto key = retained_key(topic); !retained_.knows(key))
    to.retained.push_back(std::move(key));
}

void shard_state_machine::want_message(const protocol::message& x,
                                       row_wants& to) {
  want_filter(x.topic(), to);
  if (x.retain())
    want_retained(x.topic(), to);
}

void shard_state_machine::want_time(time_point now, row_wants& to) {
  if ((to.timers = timers_.wanted(now)))
    return; // then again
  timers_.for_each_due(now,
                       [&](const timer_key& key, const message_ptr& message) {
                         switch (key.kind) {
                         case timer_kind::delayed:
                           want_message(*message, to);
                           break;
                         case timer_kind::will:
                         case timer_kind::session:
                         case timer_kind::claim:
                           want_session(key.of, to);
                           break;
                         case timer_kind::retained:
                           want_retained(retained_topic(key.of), to);
                           break;
                         }
                       });
}

void shard_state_machine::want_owned(const owner_index::position& from,
                                     row_wants& to) {
  if (const auto page = owners_.want(from, to))
    for (const auto& client_id : page->client_ids)
      want_session(client_id, to);
}

void shard_state_machine::want(const command& x, time_point now,
                               row_wants& to) {
  if (!options_.has_disk)
    return;
  struct visitor {
    shard_state_machine& of;
    time_point now;
    row_wants& to;
    void operator()(const publish_command& c) const {
      if (c.delay_seconds == 0)
        of.want_message(*c.message, to);
    }
    void operator()(const claim_command& c) const { session(c.client_id); }
    void operator()(const release_command& c) const { session(c.client_id); }
    void operator()(const subscribe_command& c) const { session(c.client_id); }
    void operator()(const checkpoint_command& c) const { session(c.client_id); }
    void operator()(const inbound_command& c) const { session(c.client_id); }
    void operator()(const outbound_command& c) const { session(c.client_id); }
    void operator()(const owner_silent_command& c) const {
      session(c.client_id);
    }
    void operator()(const hold_command& c) const {
      of.want_holders(c.client_id, to);
      const filter_name name{c.subscription.share_name, c.subscription.filter};
      if (name.by_topic())
        of.want_filter(name.filter, to);
    }
    void operator()(const advance_command& c) const {
      of.want_holders(c.client_id, to);
    }
    void operator()(const fetch_read& c) const {
      of.want_holders(c.client_id, to);
    }
    void operator()(const retained_read& c) const {
      if (retained_wants page{c.filter, c.after, c.limit};
          !of.retained_pages_.contains(page))
        to.pages.push_back(std::move(page));
    }
    void operator()(const remove_retained_command& c) const {
      of.want_retained(c.topic, to);
    }
    void operator()(const remove_delayed_command& c) const {
      if (auto key = delayed_key(c.due, c.number); !of.timers_.knows(key))
        to.delayed.push_back(std::move(key));
    }
    void operator()(const time_command&) const { of.want_time(now, to); }
    void operator()(const restart_command& c) const {
      of.want_owned({0, c.after}, to);
    }
    void operator()(const node_ended_command& c) const {
      if (const auto from = of.position_of(c))
        of.want_owned(*from, to);
    }
    void operator()(const forward_command& c) const {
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
    void operator()(const node_slow_command&) const {}
    void operator()(const inbound_end_command&) const {}
    void operator()(const inbound_forget_command&) const {}
    void operator()(const forwarded_command&) const {}
    void operator()(const limits_command&) const {}
    void operator()(const fence_command&) const {}
    void operator()(const settled_command&) const {}
    void operator()(const give_up_command& c) const {
      if (filter_name{c.share_name, c.filter}.by_topic())
        of.want_filter(c.filter, to);
    }
    void operator()(const exclusive_command& c) const {
      if (c.epoch != 0)
        session(c.client_id);
    }
    void operator()(const put_record_command&) const {}
    void session(const std::string& client_id) const {
      of.want_session(client_id, to);
    }
  };
  std::visit(visitor{*this, now, to}, x);
}

void shard_state_machine::supply(row_finds&& found) {
  if (found.token == reading_sessions_)
    reading_sessions_ = 0;
  for (auto& [key, row] : found.sessions)
    sessions_.supply(key, std::move(row));
  for (auto& [key, row] : found.holders)
    holders_.supply(key, std::move(row));
  for (auto& [key, row] : found.retained)
    retained_.supply(key, std::move(row));
  for (auto& [topic, row] : found.filters) {
    std::optional<filter_state> state;
    if (row) {
      state.emplace();
      state->name.filter = topic;
      state->row = *row;
      state->pages_up_to = written_.sequence;
    }
    if (filters_.is_here(topic))
      continue;
    filters_.supply(topic, std::move(state));
    if (auto* made = filters_.find(topic))
      remember(*made);
  }
  for (auto& [asked, page] : found.pages)
    retained_pages_.emplace(std::move(asked), std::move(page));
  for (auto& [key, message] : found.delayed)
    timers_.supply_delayed(key, std::move(message));
  if (found.timers_after)
    timers_.supply(*found.timers_after, std::move(found.timers),
                   found.more_timers);
  if (found.owned_after)
    owners_.supply({found.owned_node, std::move(*found.owned_after)},
                   std::move(found.owned), found.more_owned);
}

void shard_state_machine::answer(disk_finds&& found, time_point now) {
  if (auto* rows = std::get_if<row_finds>(&found))
    supply(std::move(*rows));
  else if (auto* messages = std::get_if<backlog_finds>(&found))
    answer_backlog(std::move(*messages), now);
  else
    answer_clean(std::move(std::get<clean_finds>(found)));
}

} // namespace troupe::shard
