#include "shard/split/group_gates.hpp"

#include "base/features/groups.hpp"
#include "shard/groups/chosen_assignment.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::shard {

namespace {

/// Members that have all earlier messages get so long to finish them. After
/// that, one that hangs must not stop the others. With a hash, its keys wait.
constexpr std::chrono::seconds gate_patience{5};

/// Whether leases wait on their node because all members are full. Another
/// shard has a line of its own there, whose messages would overtake them.
bool waits_in_line(group_dispatch group, bool has_progress) {
  // A silent taker's line is recalled if another taker is open.
  return group.applies()
         && (!group.queue().has_open_taker()
             || (has_progress && !group.queue().closed_takers().empty()));
}

} // namespace

void group_gates::close_all() {
  filters_.for_each_group([&](filter_state& row) {
    row.group->is_gated = true;
    row.group->gates_keys = context_.has(base::features::group_key_gates);
    groups_.changed(row);
    load(row.row.id);
  });
}

void group_gates::follow_layout() {
  filters_.for_each_group([&](filter_state& row) {
    auto& group = *row.group;
    if (!group.queued)
      return;
    group.handed = cluster_.dispatch(row).handed();
    const auto queue = std::exchange(group.queued, nullptr)->queue.to_row();
    cluster_.dispatch(row).load(queue);
    if (row.in_cluster())
      group.nodes->offered = false;
  });
}

void group_gates::load(std::uint32_t filter) {
  if (context_.options.shard == 0 && filters_.at(filter).group->is_gated)
    closed_.try_emplace(filter);
}

void group_gates::hand_out(filter_state& row) {
  cluster_.assignment(row)->review(false);
  delivery_.offer(row);
}

bool group_gates::has_waiting(filter_state& row) {
  hand_out(row); // An idle group may not have looked for a long time.
  const auto& group = *row.group;
  const auto last = context_.split->sequence - 1;
  return cluster_.assignment(row)->handed()
         < (row.in_cluster() ? std::min(last, group.nodes->last) : last);
}

void group_gates::propose_finished_keys(filter_state& row) {
  auto group = cluster_.dispatch(row);
  if (!row.group->gates_keys || !group.applies()
      || !is_hashed(group.queue().choice()))
    return;
  group_cursor_command x{row.name.share_name, row.name.filter, 0, {}};
  std::ranges::set_difference(
    group.queue().finished_gates(context_.split->sequence),
    row.group->open_gates, std::back_inserter(x.open));
  if (!x.open.empty())
    context_.effects.propose_next(std::move(x));
}

void group_gates::review(time_point now) {
  const auto is_old = [this](const auto& lease) {
    return lease.first < context_.split->sequence;
  };
  for (auto& entry : closed_) {
    auto& row = filters_.at(entry.first);
    const auto& leased = row.group->leased;
    const bool waits = row.has_users() && has_waiting(row);
    const bool hashes =
      row.has_users()
      && (row.in_cluster()
            ? is_hashed(row.group->nodes->choice)
            : is_hashed(cluster_.dispatch(row).queue().choice()));
    auto& gate = entry.second;
    const auto old = std::count_if(leased.begin(), leased.end(), is_old);
    const bool has_progress = old < std::exchange(gate.old_leases, old);
    const bool holds =
      waits || hashes
      || (row.has_users()
          && waits_in_line(cluster_.dispatch(row), has_progress));
    gate.until = holds ? never : std::min(gate.until, now + gate_patience);
    if (!waits && (now >= gate.until || old == 0))
      context_.effects.propose_next(
        group_cursor_command{row.name.share_name, row.name.filter, 0, {}});
    else if (hashes)
      propose_finished_keys(row);
  }
}

void group_gates::open(const group_cursor_command& x, time_point) {
  auto* const row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || !row->group->is_gated)
    return;
  auto& group = *row->group;
  const bool is_original = closed_.contains(row->row.id);
  std::vector<std::uint64_t> open;
  if (x.open.empty()) {
    group.is_gated = group.gates_keys = false;
    closed_.erase(row->row.id);
  } else {
    std::ranges::set_union(group.open_gates, x.open, std::back_inserter(open));
  }
  group.open_gates = std::move(open);
  groups_.changed(*row);
  // A restore with other topic keys may have moved the copies.
  if (is_original)
    for (std::size_t to = 1; to < context_.options.shards; ++to)
      outbox_.forward(static_cast<std::uint16_t>(to), group_cursor_command{x});
  if (row->is_unused())
    delivery_.remove(*row, {});
  else
    hand_out(*row);
}

} // namespace troupe::shard
