#include "shard/groups/group_table.hpp"

#include "base/replayed_features.hpp"
#include "shard/groups/group_dispatch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

std::size_t group_table::room(const group_state& group) noexcept {
  const auto refused = std::min(most_open, group.refused.waiting().size());
  const auto most = std::min(most_leased, most_open - refused);
  return most - std::min(most, group.leased.size());
}

std::size_t group_table::room_for_refused(const group_state& group) noexcept {
  constexpr std::size_t batch = 256;
  if (group.refused.is_offering || group.leased.size() >= most_leased)
    return 0;
  return std::min(batch, most_leased - group.leased.size());
}

filter_state& group_table::make(const filter_name& name) {
  auto& made = filters_.make(name);
  made.group->up_to = made.group->handed = context_.applied.sequence;
  changed(made);
  return made;
}

void group_table::remove(filter_state& row, const std::string& client_id) {
  const auto waiting = static_cast<std::size_t>(std::count_if(
    row.sequences.begin(), row.sequences.end(),
    [&](std::uint64_t x) { return !row.group->leased.contains(x); }));
  if (waiting != 0)
    context_.effects.dropped(protocol::drop_reason::session_ended, waiting);
  const auto& group = *row.group;
  owed_messages owed{
    .found = {.client_id = client_id, .name = row.name, .counted = waiting},
    .after = group.up_to};
  owed.open.assign(group.open.begin(), group.open.end());
  owed.settled.assign(group.done.begin(), group.done.end());
  for (const auto& lease : group.leased)
    owed.settled.push_back(lease.first);
  std::sort(owed.settled.begin(), owed.settled.end());
  backlog_.report_owed(row, std::move(owed));
  keep(row, std::nullopt);
  changed_.erase(row.row.id);
  context_.note(removed_, row.row.id);
  backlog_.remove_filter(row);
}

void group_table::note_flow(const filter_state& row, std::size_t stored,
                            std::size_t finished) {
  if (context_.applied.now < row.group->prompt_until)
    context_.effects.prompt_group_flow(stored, finished);
}

void group_table::read(backlog_wants&& wants, const handing_out& why) {
  wants.token = ++context_.last_read_token;
  reading_.emplace(wants.token, why);
  context_.effects.read(std::move(wants));
}

handing_out group_table::take_read(std::uint64_t token) {
  auto why = std::move(reading_.at(token));
  reading_.erase(token);
  return why;
}

void group_table::retry_refused_later(const filter_state& row) {
  if (const auto due = row.group->refused.schedule_retry(context_.applied.now))
    retries_.emplace(*due, row.row.id);
}

void group_table::retry_later(const filter_state& row) {
  if (!std::exchange(row.group->waits, true))
    retries_.emplace(context_.applied.now + std::chrono::seconds{1},
                     row.row.id);
}

std::optional<std::uint32_t> group_table::take_retry(time_point now) {
  if (retries_.empty() || retries_.begin()->first > now)
    return std::nullopt;
  const auto filter = retries_.begin()->second;
  retries_.erase(retries_.begin());
  return filter;
}

void group_table::keep(filter_state& row, std::optional<time_point> until) {
  const auto& times = context_.options.times;
  auto& until_ms = row.group->kept_until_ms;
  if (until_ms != 0)
    kept_.erase({times.from_stored(until_ms), row.row.id});
  until_ms = until ? times.to_stored(*until) : 0;
  if (until_ms != 0)
    kept_.emplace(times.from_stored(until_ms), row.row.id);
  changed(row);
}

void group_table::begin_grace(filter_state& row, std::uint32_t grace_s) {
  if (grace_s == 0 || row.has_members()
      || !context_.has(base::features::group_grace))
    return;
  row.group->grace_s = grace_s;
  keep(row, context_.applied.now + std::chrono::seconds{grace_s});
}

void group_table::note_swept(const clean_finds& found) {
  for (const auto& loss : found.discards) {
    auto* row = loss.name.shared() ? filters_.find(loss.name) : nullptr;
    if (row == nullptr || loss.why == protocol::drop_reason::session_ended)
      continue;
    auto& group = *row->group;
    auto by_limits = loss.count;
    if (const auto expired = found.expired.find(row->row.id);
        expired != found.expired.end()
        && loss.why == protocol::drop_reason::expired) {
      by_limits -= std::min(by_limits, expired->second.size());
      for (const auto sequence : expired->second)
        if (sequence <= backlog_.floor() && !group.finished(sequence))
          group.evicted.remove(1);
    }
    if (!context_.options.in_cluster) // else a `give_up_command` follows
      group.evicted.remove(by_limits);
  }
}

// ---- rows ------------------------------------------------------------------

filter_state& group_table::load(std::uint32_t filter, group_row&& x) {
  auto& row = filters_.at(filter);
  auto& group = *row.group;
  group.declared = x.declared;
  group.is_gated = x.is_gated;
  group.gates_keys = x.gates_keys;
  group.open_gates = std::move(x.open_gates);
  group.grace_s = x.grace_s;
  group.kept_until_ms = x.kept_until_ms;
  if (x.kept_until_ms != 0)
    kept_.emplace(context_.options.times.from_stored(x.kept_until_ms), filter);
  group.evicted = {
    static_cast<std::uint64_t>(std::max<std::int64_t>(x.unfinished, 0)),
    x.unfinished >= 0, x.unfinished};
  group.failures = std::move(x.failures);
  group.up_to = x.up_to;
  group.open.insert(x.open.begin(), x.open.end());
  group.done.insert(x.done.begin(), x.done.end());
  group.handed = x.open.empty() ? x.up_to : x.open.front() - 1;
  if (!x.nodes)
    return row;
  group.nodes = std::make_unique<group_nodes>();
  auto& nodes = *group.nodes;
  nodes.members = std::move(x.nodes->members);
  nodes.last = x.nodes->last;
  nodes.revision = x.nodes->revision;
  nodes.turn = x.nodes->turn;
  nodes.choice = x.nodes->choice;
  group.handed = x.nodes->handed;
  for (const auto& lease : x.nodes->leases)
    group.leased.emplace(lease.sequence, lease.life);
  for (const auto sequence : x.nodes->refused)
    group.refused.add(sequence, node_life::alone);
  return row;
}

std::optional<group_nodes_row> group_table::row_of(const group_state& x) {
  if (x.nodes == nullptr)
    return std::nullopt;
  group_nodes_row row{x.nodes->members,  {},
                      x.handed,          x.nodes->last,
                      x.nodes->revision, x.nodes->turn,
                      x.nodes->choice};
  if (x.queued) {
    row.handed = x.queued->queue.handed(row.last);
    row.queue = x.queued->queue.to_row();
  }
  row.refused.assign(x.refused.waiting().begin(), x.refused.waiting().end());
  for (const auto& [sequence, life] : x.leased)
    row.leases.push_back({sequence, life});
  std::sort(
    row.leases.begin(), row.leases.end(),
    [](const auto& a, const auto& b) { return a.sequence < b.sequence; });
  return row;
}

void group_table::update_count(const filter_state& row) {
  auto& evicted = row.group->evicted;
  // This also corrects a count that retention limits have made inexact.
  if (row.group->first_open() > backlog_.floor())
    evicted = {.in_row = evicted.in_row};
  if (!evicted.is_complete || !context_.has(base::features::group_counts))
    return;
  const auto count =
    static_cast<std::int64_t>(evicted.messages + row.sequences.size());
  if (std::exchange(evicted.in_row, count) != count)
    changed(row);
}

void group_table::take_changes(row_writer& to) {
  filters_.for_each_group([this](const auto& row) { update_count(row); });
  for (const auto id : std::exchange(removed_, {}))
    to.group(id, nullptr);
  for (const auto id : std::exchange(changed_, {})) {
    const auto& group = *filters_.at(id).group;
    const group_row row{group.up_to,
                        {group.open.begin(), group.open.end()},
                        {group.done.begin(), group.done.end()},
                        group.declared,
                        row_of(group),
                        group.failures,
                        group.grace_s,
                        group.kept_until_ms,
                        group.evicted.in_row,
                        group.is_gated,
                        group.gates_keys,
                        group.open_gates};
    to.group(id, &row);
  }
}

} // namespace troupe::shard
