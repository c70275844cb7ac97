#include "actors/queries/group_scan.hpp"

#include "storage/keys.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

namespace troupe::actors {

namespace {

/// Other queries wait for the searches of one page.
constexpr std::size_t group_searches_max = 16;

auto group_order(const shard::filter_name& name) {
  return std::tie(name.share_name, name.filter);
}

std::uint64_t ms_between(shard::time_point from, shard::time_point to) {
  const auto span = std::chrono::floor<std::chrono::milliseconds>(to - from);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(span.count(), 0));
}

} // namespace

group_scan::group_scan(const shard::shard_state_machine& state,
                       const groups_query& query, const shard::time_base& times,
                       shard::time_point now)
  : now_(now),
    floor_(state.backlog().floor()) {
  const auto limit = std::clamp<std::size_t>(query.limit, 1, page_limits::rows);
  std::vector<const shard::filter_state*> groups;
  state.for_each_group([&](const shard::filter_state& group) {
    if (group_order(group.name) >= group_order(query.first))
      groups.push_back(&group);
  });
  const auto sorted = std::min(groups.size(), limit + 1);
  std::partial_sort(groups.begin(),
                    groups.begin() + static_cast<std::ptrdiff_t>(sorted),
                    groups.end(), [](const auto* a, const auto* b) {
                      return group_order(a->name) < group_order(b->name);
                    });
  std::size_t bytes = 0;
  for (const auto* group : groups) {
    const auto& name = group->name;
    if (page_.rows.size() == limit || bytes >= page_limits::bytes
        || searches_.size() == group_searches_max) {
      page_.next = name;
      break;
    }
    bytes +=
      sizeof(group_summary) + name.share_name.size() + name.filter.size();
    add(state, *group, query.with_ages);
    if (const auto until_ms = group->group->kept_until_ms;
        until_ms != 0 && until_ms != shard::time_base::stored_never)
      page_.rows.back().kept_for_ms =
        ms_between(now, times.from_stored(until_ms));
  }
}

void group_scan::add(const shard::shard_state_machine& state,
                     const shard::filter_state& group, bool with_age) {
  const auto& progress = *group.group;
  const std::uint64_t in_memory = group.sequences.size();
  auto& row = page_.rows.emplace_back(
    group_summary{group.name, group.row.holders - (progress.declared ? 1 : 0),
                  progress.declared, progress.leased.size(), in_memory});
  if (in_memory != 0)
    row.oldest_age_ms = ms_between(
      (*state.backlog().find(group.sequences.front()))->received_at(), now_);
  const auto& evicted = progress.evicted;
  if (progress.first_open() > floor_
      || (evicted.is_complete && evicted.messages == 0))
    return;
  row.backlog += evicted.messages;
  if (!evicted.is_complete) // Only the last sweep knows of the older ones.
    for (const auto& pin : state.pins())
      if (pin.filter == group.row.id)
        row.backlog = std::max(row.backlog, pin.messages);
  if (with_age)
    searches_.push_back({page_.rows.size() - 1,
                         group.row.id,
                         progress.first_open(),
                         in_memory,
                         {progress.up_to,
                          {progress.open.begin(), progress.open.end()},
                          {progress.done.begin(), progress.done.end()}}});
}

protocol::message_ptr group_scan::find_oldest(const shard::shard_reader& disk,
                                              const search& group) const {
  protocol::message_ptr oldest;
  const auto search_page = [&](std::string_view key, std::string_view value) {
    shard::last_row row;
    disk.decode(shard::row_family::backlog, key, value, row);
    for (const auto& entry : row.page.entries) {
      if (entry.sequence > floor_)
        return false;
      if (group.progress.is_finished(entry.sequence))
        continue;
      if (!entry.message)
        disk.get(shard::row_family::message,
                 shard::message_key(disk.shard(), entry.sequence), row);
      oldest = entry.message ? entry.message : row.message.message;
      if (oldest)
        return false;
    }
    return true;
  };
  disk.scan(
    shard::row_family::backlog, storage::key_of(disk.shard(), group.filter),
    shard::page_key(disk.shard(), group.filter, group.first), search_page);
  return oldest;
}

group_page group_scan::finish(const shard::shard_reader* disk) {
  assert(disk != nullptr || !needs_disk());
  for (const auto& group : searches_) {
    auto& row = page_.rows[group.row];
    if (const auto oldest = find_oldest(*disk, group)) {
      row.oldest_age_ms = ms_between(oldest->received_at(), now_);
      row.backlog = std::max(row.backlog, group.in_memory + 1);
    } else {
      row.backlog = group.in_memory;
    }
  }
  return std::move(page_);
}

} // namespace troupe::actors
