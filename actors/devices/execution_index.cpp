#include "actors/devices/execution_index.hpp"

#include "actors/devices/device_row_reader.hpp"
#include "devices/row_keys.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::actors {

base::result<device_page<std::string>>
scan_by_status(device_shared& node, const std::string& job,
               const std::set<devices::execution_status>& statuses,
               const std::string& after, std::size_t limit) {
  constexpr auto canceled = devices::execution_status::canceled;
  std::vector<devices::job_cancellation> shards;
  for (const auto& progress : device_store{node}.progress(job)) {
    if (!progress)
      return progress.error();
    shards.push_back(progress->value_or(devices::job_progress{}).cancellation);
  }
  const auto prefix_of = [&job](devices::execution_status status) {
    return devices::row_prefix(devices::row_kind::execution_index, job,
                               devices::key_part(status));
  };
  const auto merged = prefix_of(canceled);
  const auto digit = merged.size() - 2; // the place of the status in a key
  std::set<std::string> keys;           // with the derived status
  device_page<std::string> page;
  const auto add = [&](row_scan range, bool is_derived) -> base::result<void> {
    const auto found = device_row_reader{node, {}}.scan(std::move(range));
    if (!found)
      return found.error();
    const auto shown = [&](const std::string& key) {
      return is_derived ? merged + key.substr(merged.size()) : key;
    };
    for (const auto& key : found->rows | std::views::keys)
      if (shards[shard::shard_of(devices::last_part(key), shards.size())]
            .covers(static_cast<devices::execution_status>(key[digit] - '0'))
          == is_derived)
        keys.insert(shown(key));
    if (!found->next.empty()
        && (page.next.empty() || shown(found->next) < page.next))
      page.next = shown(found->next);
    return {};
  };
  row_scan stored{.after = after, .limit = limit};
  for (std::size_t i = 0; i < devices::execution_status_count; ++i) {
    const auto status = static_cast<devices::execution_status>(i);
    const auto covers = [status](const auto& one) {
      return one.covers(status);
    };
    const auto prefix = prefix_of(status);
    if ((statuses.empty() || statuses.contains(status))
        && !std::ranges::all_of(shards, covers))
      stored.prefixes.push_back(prefix);
    const bool is_inside = after.starts_with(merged);
    if ((statuses.empty() || statuses.contains(canceled))
        && std::ranges::any_of(shards, covers) && (is_inside || after < merged))
      if (const auto added =
            add({{prefix},
                 is_inside ? prefix + after.substr(merged.size()) : "",
                 limit},
                true);
          !added)
        return added.error();
  }
  // This comes last, so an execution that is rewritten meanwhile is not missed.
  if (const auto added = add(std::move(stored), false); !added)
    return added.error();
  if (keys.size() > limit)
    if (const auto& last =
          *std::next(keys.begin(), static_cast<std::ptrdiff_t>(limit) - 1);
        page.next.empty() || last < page.next)
      page.next = last;
  for (const auto& key : keys)
    if (page.next.empty() || key <= page.next)
      page.rows.emplace_back(devices::last_part(key));
  return page;
}

} // namespace troupe::actors
