#include "actors/queries/filter_scan.hpp"

#include "shard/sink_names.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <map>
#include <string_view>

namespace troupe::actors {

filter_scan::filter_scan(const shard::shard_state_machine& state,
                         const filters_query& query)
  : after_(query.after),
    limit_(std::clamp<std::size_t>(query.limit, 1, page_limits::rows)),
    found_(after_, limit_) {
  state.for_each_resident_filter([this](std::string_view share_name,
                                        std::string_view filter,
                                        const shard::filter_state* resident) {
    auto* const counted = share_name.empty()
                            ? found_.at(filter)
                            : found_.at(whole_filter(share_name, filter));
    if (counted == nullptr)
      return;
    counted->is_resident = true;
    if (resident == nullptr)
      return;
    counted->row = resident->row;
    if (resident->group != nullptr && resident->group->declared)
      --counted->row.holders;
  });
}

void filter_scan::add_stored(const shard::shard_reader& disk, bool by_topic) {
  const auto prefix = shard::filter_prefix(disk.shard(), by_topic);
  std::size_t examined = 0;
  const auto add = [&](std::string_view key, std::string_view value) {
    const auto name = key.substr(prefix.size());
    const auto filter = name.substr(0, name.find('\0'));
    if (!found_.wants(filter))
      return false;
    if (name.size() > filter.size() + 1) { // Groups are always in memory.
      if (++examined >= page_limits::examined_rows)
        found_.cut_at(std::string{filter} + '\1');
      return examined < page_limits::examined_rows;
    }
    if (auto* counted = found_.at(filter);
        counted != nullptr && !counted->is_resident) {
      shard::last_row row;
      disk.decode(shard::row_family::filter, key, value, row);
      counted->row = row.filter.value_or(shard::filter_row{});
    }
    return true;
  };
  disk.scan(shard::row_family::filter, prefix, prefix + after_ + '\1', add);
}

/// The actions of rules hold filters like sessions do.
void filter_scan::subtract_sinks(const shard::shard_reader& disk) {
  std::map<std::uint32_t, std::uint64_t*> holders;
  for (auto& entry : found_.rows())
    holders.emplace(entry.second.row.id, &entry.second.row.holders);
  const auto prefix = storage::key_of(disk.shard()) + shard::not_utf8;
  disk.scan(shard::row_family::holder, prefix, prefix,
            [&](std::string_view key, std::string_view) {
              const auto held = holders.find(storage::get<std::uint32_t>(
                key.substr(key.size() - sizeof(std::uint32_t))));
              if (held != holders.end() && *held->second != 0)
                --*held->second;
              return true;
            });
}

filter_page filter_scan::finish(const shard::shard_reader* disk) {
  if (disk != nullptr) {
    add_stored(*disk, false);
    add_stored(*disk, true);
    subtract_sinks(*disk);
  }
  filter_page page;
  std::size_t bytes = 0;
  for (const auto& [filter, counted] : found_.rows()) {
    if (counted.row.holders != 0
        && filter.find(shard::not_utf8) == std::string::npos)
      page.rows.push_back({filter, counted.row.holders});
    page.next = filter;
    bytes += filter.size();
    if (bytes >= page_limits::bytes)
      return page;
  }
  if (found_.cut().empty())
    page.next.clear();
  else if (found_.cut().ends_with('\1')) // The scan has ended among groups.
    page.next =
      std::max(page.next, found_.cut().substr(0, found_.cut().size() - 1));
  return page;
}

} // namespace troupe::actors
