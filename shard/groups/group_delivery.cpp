#include "shard/groups/group_delivery.hpp"

#include "base/features/groups.hpp"
#include "shard/groups/group_dispatch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// So many messages of a group are read of the disk at once, and so many are
/// finished one by one until that is summed up.
constexpr std::size_t group_page = 256;
constexpr std::chrono::seconds prompt_duration{3};

} // namespace

bool group_delivery::publish(filter_state& row, std::uint64_t sequence,
                             const message_ptr& message, bool kept) {
  if (row.in_cluster())
    return cluster_.publish(row, sequence, message, kept);
  if (!kept)
    return publish_unlogged(row, message);
  if (row.group->queued) {
    cluster_.dispatch(row).add(sequence, message);
  } else {
    groups_.note_flow(row, 1, 0);
    cluster_.dispatch(row).prepare(); // A new queue has it in its backlog.
  }
  if (!has_live_member(row))
    return false;
  hand_out(row, group_table::most_leased);
  return true;
}

bool group_delivery::publish_unlogged(const filter_state& row,
                                      const message_ptr& message) {
  if (!has_live_member(row))
    return false;
  context_.effects.route_to_group(row.name.share_name, row.name.filter, message,
                                  {});
  return true;
}

void group_delivery::set_declared(filter_state& row, bool declared) {
  if (std::exchange(row.group->declared, declared) != declared)
    groups_.changed(row);
}

void group_delivery::on(group_online_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || row->in_cluster())
    return;
  if (!x.only_resumes) {
    row->group->refused.member_joined(node_life::alone);
    row->group->room.forget(node_life::alone);
  }
  cluster_.dispatch(*row).follow_members();
  hand_out_refused(*row);
  hand_out(*row, group_table::most_leased);
}

void group_delivery::on(group_credit_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || row->in_cluster() != x.logged)
    return;
  if (x.is_prompt)
    row->group->prompt_until = context_.applied.now + prompt_duration;
  if (!cluster_.dispatch(*row).prepare())
    return;
  cluster_.dispatch(*row).on(x);
  offer_queued(*row);
}

void group_delivery::on(group_offer_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || !row->in_cluster() || !row->group->queued)
    return;
  cluster_.dispatch(*row).on(x);
  cluster_.offer(*row);
}

void group_delivery::offer_queued(filter_state& row) {
  if (row.in_cluster())
    cluster_.offer(row);
  else
    cluster_.dispatch(row).offer();
}

void group_delivery::lease(filter_state& row, std::uint64_t sequence,
                           const message_ptr& message) {
  row.group->leased.emplace(sequence, node_life::alone);
  row.group->room.note_given(node_life::alone);
  groups_.route_kept(row, sequence, message);
}

void group_delivery::on(group_failure_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || x.sequence > context_.applied.sequence
      || row->group->finished(x.sequence))
    return;
  auto& count = row->group->failures[x.sequence];
  count = std::min(count + 1, group_failure_command::count_max);
  groups_.changed(*row);
}

/// Gives what waits to live members: `most`, and no more than may be with them
/// at once.
void group_delivery::hand_out(filter_state& row, std::size_t most) {
  auto& group = *row.group;
  if (group.queued)
    return offer_queued(row);
  if (group.reading || !has_live_member(row)
      || (group.is_gated && context_.options.shard != 0))
    return;
  if (context_.effects.is_backed_up(row.name)) {
    group.drained = false;
    return;
  }
  if (!group.room.is_worth_filling(node_life::alone, group.leased.size())) {
    group.drained = false;
    groups_.retry_later(row);
    return;
  }
  most =
    std::min({most, group_table::room(group), group.room.of(node_life::alone)});
  if (group.handed < backlog_.floor()) { // some of it may be on the disk alone
    group.drained = false;
    if (most == 0)
      return;
    backlog_wants wants;
    wants.filters.push_back({row.row.id, group.handed});
    wants.up_to = backlog_.floor();
    wants.limit = group_page; // many may be with members already
    wants.most_bytes = backlog_wants::page_bytes;
    group.reading = true;
    groups_.read(std::move(wants),
                 handing_out{row.row.id, backlog_.floor(), group.handed});
    return;
  }
  auto at =
    std::upper_bound(row.sequences.begin(), row.sequences.end(), group.handed);
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (; at != row.sequences.end() && most != 0; ++at) {
    if ((count >= group_page || bytes >= backlog_wants::page_bytes)
        && context_.effects.is_backed_up(row.name))
      break;
    group.handed = *at;
    if (!group.is_unassigned(*at))
      continue;
    const auto& message = *backlog_.find(*at);
    ++count;
    bytes += message->memory();
    lease(row, *at, message);
    --most;
  }
  group.drained = at == row.sequences.end();
  if (group.drained) // those behind it that are finished are not listed
    group.handed = context_.applied.sequence;
}

void group_delivery::answer(backlog_finds&& found) {
  const auto asked = groups_.take_read(found.token);
  auto* row = filters_.with_id(asked.filter);
  if (row == nullptr)
    return;
  if (!asked.refused.empty())
    hand_out_refused_page(*row, found, asked);
  else if (row->group->queued)
    cluster_.dispatch(*row).offer_page(std::move(found), asked);
  else if (row->in_cluster())
    cluster_.offer_page(*row, std::move(found), asked);
  else
    hand_out_page(*row, std::move(found), asked);
}

void group_delivery::hand_out_page(filter_state& row, backlog_finds&& found,
                                   const handing_out& asked) {
  auto& group = *row.group;
  group.reading = false;
  if (!has_live_member(row))
    return;
  if (group.handed != asked.behind) { // older ones came back meanwhile
    hand_out(row, group_table::most_leased);
    return;
  }
  auto most =
    std::min(group_table::room(group), group.room.of(node_life::alone));
  for (const auto& x : found.messages) {
    if (most == 0)
      return hand_out(row, 0); // `drained` is false: it is read again
    group.handed = x.sequence;
    if (!group.is_unassigned(x.sequence))
      continue;
    lease(row, x.sequence, x.message);
    --most;
  }
  group.handed = std::max(group.handed, found.more ? found.up_to : asked.floor);
  hand_out(row, group_table::most_leased);
}

void group_delivery::hand_out_refused(filter_state& row) {
  auto& refused = row.group->refused;
  if (refused.waiting().empty() || !has_live_member(row))
    return;
  groups_.retry_refused_later(row);
  if (context_.effects.is_backed_up(row.name))
    return;
  backlog_wants wants;
  auto most = group_table::room_for_refused(*row.group);
  for (auto at = refused.due().begin(); at != refused.due().end() && most != 0;
       --most) {
    const auto sequence = *at++;
    if (const auto* message = backlog_.find(sequence)) {
      refused.take(sequence);
      lease(row, sequence, *message);
    } else {
      wants.only.push_back(sequence);
    }
  }
  if (wants.only.empty())
    return;
  wants.filters.push_back({row.row.id, wants.only.front() - 1});
  wants.up_to = wants.only.back();
  wants.limit = wants.only.size();
  refused.is_offering = true;
  const handing_out why{row.row.id, 0, 0, 0, wants.only};
  groups_.read(std::move(wants), why);
}

void group_delivery::hand_out_refused_page(filter_state& row,
                                           const backlog_finds& found,
                                           const handing_out& asked) {
  auto& refused = row.group->refused;
  refused.is_offering = false;
  for (const auto& x : found.messages)
    if (refused.take(x.sequence))
      lease(row, x.sequence, x.message);
  // A sweep has dropped and counted the others.
  for (const auto sequence : asked.refused)
    if (refused.take(sequence))
      context_.effects.propose_next(
        group_done_command{row.name.share_name, row.name.filter, sequence});
}

void group_delivery::hand_out_more(filter_state& row) {
  const auto& group = *row.group;
  if (group.room.of(node_life::alone) != 0)
    hand_out_refused(row);
  if (group.queued
      || (!group.drained
          && group.leased.size() <= group_table::most_leased / 2))
    hand_out(row, group_table::most_leased);
}

void group_delivery::set_aside(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  // A replay has no leases, and offers all unfinished messages anyway.
  if (group.leased.contains(sequence)) {
    if (group.queued)
      group.queued->queue.release(sequence);
    group.leased.erase(sequence);
    group.refused.add(sequence, node_life::alone);
    group.refused.rest(sequence);
    hand_out_more(row);
  } else if (group.finished(sequence)) { // `make_room` left it to the member
    context_.effects.dropped(drop_reason::queue_full, 1);
    context_.effects.discarded({{}, row.name, drop_reason::queue_full, 1, 1});
  }
}

/// A message is with its member for good.
void group_delivery::finish(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  if (group.leased.contains(sequence))
    groups_.note_flow(row, 0, 1);
  const bool is_listed =
    !group.queued || cluster_.dispatch(row).finish(sequence);
  if (group.leased.erase(sequence) != 0 && row.in_cluster())
    groups_.changed(row);
  if (group.finished(sequence) || sequence > context_.applied.sequence)
    return;
  if (is_listed)
    group.finish(sequence);
  else
    group.failures.erase(sequence);
  groups_.changed(row);
  backlog_.drop(row, sequence);
}

/// So that what is finished need not be remembered one by one.
void group_delivery::sum_up(filter_state& row, std::size_t at_least) {
  auto& group = *row.group;
  if (group.done.size() < at_least)
    return;
  const auto handed =
    group.queued ? cluster_.dispatch(row).handed() : group.handed;
  if (handed <= group.up_to)
    return;
  const auto would_be_longer = [&](std::size_t open) {
    return at_least == group_page && open > group.done.size();
  };
  const auto& refused = group.refused.waiting();
  if (would_be_longer(refused.size()))
    return;
  std::vector<std::uint64_t> open{refused.begin(), refused.upper_bound(handed)};
  for (const auto& [x, life] : group.leased) {
    if (x <= handed && !group.finished(x))
      open.push_back(x);
    if (would_be_longer(open.size()))
      return;
  }
  std::sort(open.begin(), open.end());
  context_.effects.propose_next(group_cursor_command{
    row.name.share_name, row.name.filter, handed, std::move(open)});
}

void group_delivery::sum_up_all() {
  filters_.for_each_group([&](filter_state& row) { sum_up(row, 1); });
}

void group_delivery::on(group_done_command& x, time_point) {
  if (x.who)
    context_.effects.group_taken(x.who, x.packet_identifier);
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr)
    return;
  auto& group = *row->group;
  if (const auto at = group.leased.find(x.sequence); at != group.leased.end())
    group.room.note_finished(at->second);
  const auto before = group.done.size();
  finish(*row, x.sequence);
  // Not at each one: until a cursor is committed, all that follow would propose
  // the same again, and each has to look at all that are open.
  if (!group.queued) {
    if (group.done.size() > before && group.done.size() % group_page == 0)
      sum_up(*row, group_page);
  } else if (++group.queued->finished
             >= std::max(group_page, group.leased.size()
                                       + group.refused.waiting().size())) {
    group.queued->finished = 0;
    if (context_.effects.leads_shard())
      sum_up(*row, 1);
  }
  if (row->in_cluster())
    cluster_.offer(*row);
  else
    hand_out_more(*row);
}

void group_delivery::on(group_cursor_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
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
  groups_.changed(*row);
  cleaner_.clean(*row,
                 group.open.empty() ? group.up_to : *group.open.begin() - 1);
  if (group.queued && !row->in_cluster()) { // It may have had too many `done`.
    group.queued->queue.review();
    offer_queued(*row);
  }
}

void group_delivery::on(group_return_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr) {
    context_.effects.dropped(drop_reason::session_ended, 1);
    if (x.sequence != 0)
      context_.effects.discarded(
        {{}, {x.share_name, x.filter}, drop_reason::session_ended, 1, 1});
    return;
  }
  if (x.refused) {
    if (row->in_cluster())
      cluster_.on_refusal(*row, x);
    else
      set_aside(*row, x.sequence);
    return;
  }
  auto& group = *row->group;
  if (group.queued)
    return return_to_queue(*row, x);
  const bool is_kept = x.sequence != 0
                       && x.sequence <= context_.applied.sequence
                       && !group.finished(x.sequence);
  if (row->in_cluster()) {
    if (is_kept) {
      if (const auto at = group.leased.find(x.sequence);
          at != group.leased.end())
        group.room.note_full(at->second);
      cluster_.take_back(*row, x.sequence);
    } else if (x.sequence == 0) { // else a member is done with it
      backlog_.store(*row, ++context_.applied.sequence, x.message);
      group.nodes->last = context_.applied.sequence;
      groups_.changed(*row);
      backlog_.make_room();
    }
    cluster_.offer(*row);
    return;
  }
  if (is_kept) {
    group.leased.erase(x.sequence);
    group.handed = std::min(group.handed, x.sequence - 1);
    group.drained = false;
  } else if (x.sequence != 0 && context_.proposer != node_life::alone
             && context_.has(base::features::group_windows)) {
    return; // It was of an earlier group of this name, and is only a
            // placeholder.
  } else {
    // A sequence of its own puts it behind what waits, as a redelivery is.
    backlog_.store(*row, ++context_.applied.sequence, x.message);
    backlog_.make_room();
    group.drained = false;
  }
  // Live members may all be full: they are asked again, but not at once.
  if (has_live_member(*row)) {
    group.room.note_full(node_life::alone);
    groups_.retry_later(*row);
  }
}

void group_delivery::return_to_queue(filter_state& row,
                                     const group_return_command& x) {
  auto& group = *row.group;
  const auto lease = group.leased.find(x.sequence);
  // A single node must store what a replay without a queue stores.
  const bool is_stored = x.sequence != 0
                         && (row.in_cluster()
                             || (x.sequence <= context_.applied.sequence
                                 && !group.finished(x.sequence)));
  if (!is_stored) {
    const auto sequence = ++context_.applied.sequence;
    backlog_.store(row, sequence, x.message);
    publish(row, sequence, x.message, true);
    backlog_.make_room();
  } else if (lease != group.leased.end()
             && lease->second == context_.proposer) {
    group.room.note_full(lease->second); // for refused messages
    // Only a cluster's node can read a message that is leased without its body.
    group.queued->queue.take_back(x.sequence, !row.in_cluster());
    groups_.changed(row);
    groups_.retry_later(row);
    offer_queued(row);
  }
}

void group_delivery::give_up(filter_state& row, std::uint64_t up_to) {
  auto& group = *row.group;
  std::set<std::uint64_t> with_members;
  for (const auto& [sequence, life] : group.leased)
    if (sequence <= up_to && !group.finished(sequence))
      with_members.insert(sequence);
  std::erase_if(group.open,
                [&](std::uint64_t sequence) { return sequence <= up_to; });
  group.open.merge(with_members);
  group.refused.finish_up_to(up_to);
  if (group.up_to < up_to) {
    group.up_to = up_to;
    group.done.erase(group.done.begin(), group.done.upper_bound(up_to));
  }
  group.forget_finished_failures();
  if (group.queued) {
    group.queued->queue.give_up(up_to);
  } else if (row.in_cluster() && group.handed < up_to) {
    group.handed = up_to;
    ++group.nodes->revision;
  }
  groups_.changed(row);
}

void group_delivery::retry(time_point now) {
  while (const auto id = groups_.take_retry(now)) {
    auto* row = filters_.with_id(*id);
    if (row == nullptr || !row->shared())
      continue;
    row->group->waits = false;
    row->group->refused.retry(now);
    row->group->room.retry();
    if (row->group->queued)
      row->group->queued->queue.review(true);
    if (row->in_cluster()) {
      cluster_.offer(*row);
    } else {
      hand_out_refused(*row);
      hand_out(*row, group_page);
    }
  }
  // Who leads now may not be who was to decide about them.
  cluster_.offer_all();
}

} // namespace troupe::shard
