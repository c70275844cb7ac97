// What a shard keeps for durable shared groups, and to whom it gives it.

#include "shard/state/shard_state_machine.hpp"

#include <algorithm>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// So many messages of a group are read of the disk at once, and so many are
/// finished one by one until that is summed up.
constexpr std::size_t group_page = 256;

} // namespace

void shard_state_machine::on(group_online_command& x, time_point) {
  if (auto* row = find_group(x.share_name, x.filter);
      row != nullptr && !is_in_cluster(*row))
    hand_out(*row, most_leased);
}

void shard_state_machine::lease(filter_state& row, std::uint64_t sequence,
                                const message_ptr& message) {
  row.group->leased.emplace(sequence, node_life::alone);
  route_kept(row, sequence, message);
}

void shard_state_machine::route_kept(const filter_state& row,
                                     std::uint64_t sequence,
                                     const message_ptr& message) {
  const auto& failures = row.group->failures;
  const auto found = failures.find(sequence);
  routed_failures_ = found == failures.end() ? 0 : found->second;
  effects_.route_to_group(row.name.share_name, row.name.filter, message,
                          {options_.shard, sequence});
  routed_failures_ = 0;
}

void shard_state_machine::on(group_failure_command& x, time_point) {
  auto* row = find_group(x.share_name, x.filter);
  if (row == nullptr || x.sequence > applied_.sequence
      || row->group->finished(x.sequence))
    return;
  auto& count = row->group->failures[x.sequence];
  count = std::min(count + 1, group_failure_command::count_max);
  note(changed_groups_, row->row.id);
}

/// Gives what waits to live members: `most`, and no more than may be with them
/// at once.
void shard_state_machine::hand_out(filter_state& row, std::size_t most) {
  auto& group = *row.group;
  if (group.reading || !has_live_member(row))
    return;
  most =
    std::min(most, most_leased - std::min(most_leased, group.leased.size()));
  if (group.handed < floor_) { // some of it may be on the disk alone
    group.drained = false;
    if (most == 0)
      return;
    backlog_wants wants;
    wants.token = ++last_token_;
    wants.filters.push_back({row.row.id, group.handed});
    wants.up_to = floor_;
    wants.limit = std::min(most, group_page);
    group.reading = true;
    reading_.emplace(wants.token,
                     handing_out{row.row.id, floor_, most, group.handed});
    effects_.read(std::move(wants));
    return;
  }
  auto at =
    std::upper_bound(row.sequences.begin(), row.sequences.end(), group.handed);
  for (; at != row.sequences.end() && most != 0; ++at) {
    group.handed = *at;
    if (group.finished(*at) || group.leased.contains(*at))
      continue;
    lease(row, *at, messages_.find(*at)->value.message);
    --most;
  }
  group.drained = at == row.sequences.end();
  if (group.drained) // those behind it that are finished are not listed
    group.handed = applied_.sequence;
}

void shard_state_machine::hand_out_page(filter_state& row,
                                        backlog_finds&& found,
                                        const handing_out& asked) {
  auto& group = *row.group;
  group.reading = false;
  if (!has_live_member(row))
    return;
  auto most = asked.most;
  if (group.handed != asked.behind) { // older ones came back meanwhile
    if (!group.waits)
      hand_out(row, most);
    return;
  }
  for (const auto& x : found.messages) {
    if (most == 0)
      return; // `drained` is false: it is read again
    group.handed = x.sequence;
    if (group.finished(x.sequence) || group.leased.contains(x.sequence))
      continue;
    lease(row, x.sequence, x.message);
    --most;
  }
  group.handed = std::max(group.handed, found.more ? found.up_to : asked.floor);
  hand_out(row, most);
}

/// A message is with its member for good.
void shard_state_machine::finish(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  if (group.leased.erase(sequence) != 0 && is_in_cluster(row))
    note(changed_groups_, row.row.id);
  if (group.finished(sequence) || sequence > applied_.sequence)
    return;
  group.finish(sequence);
  note(changed_groups_, row.row.id);
  if (const auto at =
        std::lower_bound(row.sequences.begin(), row.sequences.end(), sequence);
      at != row.sequences.end() && *at == sequence) {
    row.sequences.erase(at);
    drop_reference(row.row.id, sequence);
  }
}

/// So that what is finished need not be remembered one by one.
void shard_state_machine::sum_up(filter_state& row, std::size_t at_least) {
  auto& group = *row.group;
  if (group.done.size() < at_least || group.handed <= group.up_to)
    return;
  std::vector<std::uint64_t> open;
  for (const auto& [x, life] : group.leased)
    if (x <= group.handed && !group.finished(x))
      open.push_back(x);
  std::sort(open.begin(), open.end());
  if (at_least == group_page && open.size() > group.done.size())
    return; // it would not be shorter
  effects_.propose_next(group_cursor_command{
    row.name.share_name, row.name.filter, group.handed, std::move(open)});
}

void shard_state_machine::on(group_done_command& x, time_point) {
  if (x.who)
    effects_.group_taken(x.who, x.packet_identifier);
  auto* row = find_group(x.share_name, x.filter);
  if (row == nullptr)
    return;
  auto& group = *row->group;
  if (is_in_cluster(*row))
    if (const auto at = group.leased.find(x.sequence);
        at != group.leased.end()) // there is room again
      std::erase(group.nodes->full, at->second);
  const auto before = group.done.size();
  finish(*row, x.sequence);
  // Not at each one: until a cursor is committed, all that follow would propose
  // the same again, and each has to look at all that are open.
  if (group.done.size() > before && group.done.size() % group_page == 0)
    sum_up(*row, group_page);
  if (is_in_cluster(*row)) {
    offer(*row);
    return;
  }
  if (group.waits) // one has room again: so it is tried with one
    hand_out(*row, 1);
  else if (!group.drained && group.leased.size() <= most_leased / 2)
    hand_out(*row, most_leased);
}

void shard_state_machine::on(group_cursor_command& x, time_point) {
  auto* row = find_group(x.share_name, x.filter);
  if (row == nullptr || x.up_to <= row->group->up_to)
    return;
  auto& group = *row->group;
  std::set<std::uint64_t> open;
  for (const auto sequence : x.open)
    if (!group.finished(sequence))
      open.insert(sequence);
  group.open = std::move(open);
  group.up_to = x.up_to;
  group.done.erase(group.done.begin(), group.done.upper_bound(x.up_to));
  group.forget_finished_failures();
  note(changed_groups_, row->row.id);
  clean(*row, group.open.empty() ? group.up_to : *group.open.begin() - 1);
}

void shard_state_machine::on(group_return_command& x, time_point now) {
  auto* row = find_group(x.share_name, x.filter);
  if (row == nullptr) {
    effects_.dropped(drop_reason::session_ended, 1);
    return;
  }
  auto& group = *row->group;
  const bool is_kept = x.sequence != 0 && x.sequence <= applied_.sequence
                       && !group.finished(x.sequence);
  if (is_in_cluster(*row)) {
    if (is_kept) {
      if (const auto at = group.leased.find(x.sequence);
          at != group.leased.end()) {
        auto& full = group.nodes->full;
        if (std::find(full.begin(), full.end(), at->second) == full.end())
          full.push_back(at->second);
      }
      take_back(*row, x.sequence);
    } else if (x.sequence == 0) { // else a member is done with it
      store(*row, ++applied_.sequence, x.message);
      group.nodes->last = applied_.sequence;
      note(changed_groups_, row->row.id);
      make_room();
    }
    offer(*row);
    return;
  }
  if (is_kept) {
    group.leased.erase(x.sequence);
    group.handed = std::min(group.handed, x.sequence - 1);
    group.drained = false;
  } else {
    // A sequence of its own puts it behind what waits, as a redelivery is.
    store(*row, ++applied_.sequence, x.message);
    make_room();
    group.drained = false;
  }
  // Live members may all be full: they are asked again, but not at once.
  if (has_live_member(*row) && !std::exchange(group.waits, true))
    group_retries_.emplace(now + std::chrono::seconds{1}, row->row.id);
}

void shard_state_machine::retry_groups(time_point now) {
  while (!group_retries_.empty() && group_retries_.begin()->first <= now) {
    const auto at = by_id_.find(group_retries_.begin()->second);
    group_retries_.erase(group_retries_.begin());
    if (at == by_id_.end() || !at->second->shared())
      continue;
    at->second->group->waits = false;
    if (is_in_cluster(*at->second)) {
      at->second->group->nodes->full.clear();
      offer(*at->second);
    } else {
      hand_out(*at->second, group_page);
    }
  }
  // Who leads now may not be who was to decide about them.
  for (const auto id : std::vector<std::uint32_t>{waiting_groups_.begin(),
                                                  waiting_groups_.end()})
    offer(*by_id_.at(id));
}

} // namespace troupe::shard
