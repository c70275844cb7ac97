#include "shard/groups/group_delivery.hpp"

#include "base/replayed_features.hpp"
#include "shard/groups/chosen_assignment.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// At least so many finished messages are summed up by one cursor.
constexpr std::size_t cursor_interval = 256;
constexpr std::chrono::seconds prompt_duration{3};

} // namespace

bool group_delivery::publish(filter_state& row, std::uint64_t sequence,
                             const message_ptr& message, bool kept) {
  cluster_.dispatch(row).prepare();
  if (row.in_cluster())
    groups_.changed(row);
  if (!kept)
    return row.in_cluster() ? cluster_.publish_unstored(row, message)
                            : publish_unlogged(row, message);
  if (cluster_.assignment(row)->add(sequence, message))
    offer(row);
  return true;
}

bool group_delivery::publish_unlogged(const filter_state& row,
                                      const message_ptr& message) {
  if (!context_.effects.has_live_member(row.name.share_name, row.name.filter))
    return false;
  context_.effects.hand_to_node(node_life::alone, row.name.share_name,
                                row.name.filter, message, {}, 0, {});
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
  offer(*row);
}

void group_delivery::on(group_credit_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || row->in_cluster() != x.logged)
    return;
  if (x.is_prompt)
    row->group->prompt_until = context_.applied.now + prompt_duration;
  cluster_.dispatch(*row).prepare();
  cluster_.assignment(*row)->on_credit(x);
  offer(*row);
}

void group_delivery::on(group_offer_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || !row->in_cluster())
    return;
  cluster_.assignment(*row)->on_offer(x);
  offer(*row);
}

void group_delivery::offer(filter_state& row) {
  if (row.in_cluster())
    return cluster_.offer(row);
  auto queue = cluster_.dispatch(row);
  queue.prepare();
  offer_refused(row, queue);
  queue.offer();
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

void group_delivery::answer(backlog_finds&& found) {
  const auto asked = groups_.take_read(found.token);
  auto* row = filters_.with_id(asked.filter);
  if (row == nullptr)
    return;
  if (!asked.refused.empty())
    offer_refused_page(*row, found, asked);
  else
    cluster_.assignment(*row)->offer_page(std::move(found), asked);
}

void group_delivery::offer_refused(filter_state& row, group_dispatch& queue) {
  auto& refused = row.group->refused;
  if (refused.waiting().empty() || !queue.queue().has_takers())
    return;
  groups_.retry_refused_later(row);
  if (!queue.queue().has_open_taker()
      || row.group->room.of(node_life::alone) == 0)
    return;
  backlog_wants wants;
  auto most = group_table::room_for_refused(*row.group);
  for (auto at = refused.due().begin(); at != refused.due().end() && most != 0;
       --most) {
    const auto sequence = *at++;
    if (const auto* message = backlog_.find(sequence)) {
      refused.take(sequence);
      queue.lease({sequence}, message);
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

void group_delivery::offer_refused_page(filter_state& row,
                                        const backlog_finds& found,
                                        const handing_out& asked) {
  auto& refused = row.group->refused;
  refused.is_offering = false;
  for (const auto& x : found.messages)
    if (refused.take(x.sequence))
      cluster_.assignment(row)->lease({x.sequence}, &x.message);
  // A sweep has dropped and counted the others.
  for (const auto sequence : asked.refused)
    if (refused.take(sequence))
      context_.effects.propose_next(
        group_done_command{row.name.share_name, row.name.filter, sequence});
}

void group_delivery::set_aside(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  // A single node's replay has no leases, and offers all messages anyway.
  if (const auto lease = group.leased.find(sequence);
      lease != group.leased.end() && lease->second == context_.proposer) {
    cluster_.assignment(row)->release(sequence);
    group.refused.add(sequence, context_.proposer);
    if (row.in_cluster())
      groups_.changed(row);
    else
      group.refused.rest(sequence);
    offer(row);
  } else if (!row.in_cluster() && group.finished(sequence)) {
    // `make_room` left it to the member.
    context_.effects.dropped(drop_reason::queue_full, 1);
    context_.effects.discarded({{}, row.name, drop_reason::queue_full, 1, 1});
  }
}

/// A message is with its member for good.
void group_delivery::finish(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  if (group.leased.contains(sequence))
    groups_.note_flow(row, 0, 1);
  const bool is_listed = cluster_.assignment(row)->finish(sequence);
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
void group_delivery::sum_up(filter_state& row) {
  auto& group = *row.group;
  if (group.done.empty())
    return;
  const auto handed = cluster_.assignment(row)->handed();
  if (handed <= group.up_to)
    return;
  const auto& refused = group.refused.waiting();
  std::vector<std::uint64_t> open{refused.begin(), refused.upper_bound(handed)};
  for (const auto& [x, life] : group.leased)
    if (x <= handed && !group.finished(x))
      open.push_back(x);
  std::sort(open.begin(), open.end());
  context_.effects.propose_next(group_cursor_command{
    row.name.share_name, row.name.filter, handed, std::move(open)});
}

void group_delivery::sum_up_all() {
  filters_.for_each_group([&](filter_state& row) { sum_up(row); });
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
  finish(*row, x.sequence);
  // Not at each one: until a cursor is committed, all that follow would propose
  // the same again, and each has to look at all that are open.
  if (++group.finished_since_cursor
      >= std::max(cursor_interval,
                  group.leased.size() + group.refused.waiting().size())) {
    group.finished_since_cursor = 0;
    if (context_.effects.leads_shard())
      sum_up(*row);
  }
  offer(*row);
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
  if (!row->in_cluster()) { // It may have had too many `done`.
    cluster_.assignment(*row)->review(false);
    offer(*row);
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
  if (x.refused)
    return x.sequence == 0 && row->in_cluster() ? cluster_.pass_on(*row, x)
                                                : set_aside(*row, x.sequence);
  // No lease decides this, since the replay of a single node has none. A
  // cluster's node sends only a placeholder with a sequence.
  const bool is_stored =
    x.sequence != 0
    && (row->in_cluster()
        || (x.sequence <= context_.applied.sequence
            && !row->group->finished(x.sequence))
        || (context_.proposer != node_life::alone
            && context_.has(base::features::group_windows)));
  if (is_stored) {
    cluster_.assignment(*row)->on_return(x.sequence);
  } else {
    // A sequence of its own puts it behind what waits, as a redelivery is.
    const auto sequence = ++context_.applied.sequence;
    backlog_.store(*row, sequence, x.message);
    cluster_.assignment(*row)->add_returned(sequence, x.message);
    groups_.changed(*row);
    backlog_.make_room();
  }
  offer(*row);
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
  cluster_.assignment(row)->give_up(up_to);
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
    cluster_.assignment(*row)->review(true);
    offer(*row);
  }
  // Who leads now may not be who was to decide about them.
  cluster_.offer_all();
}

} // namespace troupe::shard
