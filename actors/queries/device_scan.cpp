#include "actors/queries/device_scan.hpp"

#include "devices/topics.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <span>
#include <unordered_map>

namespace troupe::actors {

namespace {

bool has_dotted_device(std::string_view filter) {
  return devices::is_dotted_name(devices::answering_device(filter));
}

/// Collects the filters whose holds are copied, and then their holders.
struct answer_hold_target final : shard::row_target {
  answer_hold_target(std::uint16_t own, std::size_t count, bool dotted,
                     std::vector<devices::held_filter>& to)
    : own_shard(own),
      shard_count(count),
      only_dotted(dotted),
      found(to) {}

  void load_filter(shard::filter_name&& name,
                   const shard::filter_row& row) override {
    if (shard::mirror_shard_of(name.filter, own_shard, shard_count)
        && (!only_dotted || has_dotted_device(name.filter)))
      filters.emplace(row.id, std::move(name));
  }
  void load_holder(const std::string& client_id, std::uint32_t filter,
                   const shard::holder_row&) override {
    if (const auto at = filters.find(filter); at != filters.end())
      found.push_back({client_id, at->second.share_name, at->second.filter});
  }

  std::uint16_t own_shard;
  std::size_t shard_count;
  bool only_dotted;
  std::vector<devices::held_filter>& found;
  std::unordered_map<std::uint32_t, shard::filter_name> filters;
};

} // namespace

// ---- rows by key -----------------------------------------------------------

device_value_lookup::device_value_lookup(
  const shard::shard_state_machine& state, const device_values_query& query) {
  const auto& resident = state.device_state().rows().resident();
  std::size_t bytes = 0;
  for (const auto& key : query.keys) {
    if (found_.values.size() == page_limits::rows
        || bytes >= page_limits::bytes)
      break;
    auto& value = found_.values.emplace_back();
    if (const auto at = resident.find(key); at != resident.end())
      value = at->second.row;
    else
      stored_.emplace_back(found_.values.size() - 1, key);
    bytes += value ? value->size() : 0;
  }
}

device_values device_value_lookup::finish(const shard::shard_reader* disk) {
  if (disk == nullptr)
    return std::move(found_);
  // A batch is in memory as a whole, also if the page ends within it.
  constexpr std::size_t batch_max = 32;
  std::size_t bytes = 0;
  std::vector<std::string> keys;
  for (std::span rest{stored_}; !rest.empty() && bytes < page_limits::bytes;
       rest = rest.subspan(keys.size())) {
    keys.clear();
    for (const auto& row : rest.first(std::min(rest.size(), batch_max)))
      keys.push_back(shard::device_row_key(disk->shard(), row.second));
    disk->source().get_many(
      shard::row_family::applied, keys,
      [&](std::size_t asked, std::string_view, std::string_view value) {
        found_.values[rest[asked].first].emplace(value);
        bytes += value.size();
      });
  }
  bytes = 0;
  for (const auto& [place, key] : stored_) {
    if (bytes >= page_limits::bytes) {
      found_.values.resize(place);
      break;
    }
    const auto& value = found_.values[place];
    bytes += value ? value->size() : 0;
  }
  return std::move(found_);
}

// ---- ranges ----------------------------------------------------------------

device_row_scan::device_row_scan(const shard::shard_state_machine& state,
                                 device_scan_query query)
  : query_(std::move(query)) {
  query_.limit =
    std::clamp<std::size_t>(query_.limit, 1, page_limits::examined_rows);
  const auto& resident = state.device_state().rows().resident();
  std::size_t bytes = 0;
  std::size_t present = 0;
  for (const auto& prefix : query_.prefixes)
    for (auto at = query_.after < prefix ? resident.lower_bound(prefix)
                                         : resident.upper_bound(query_.after);
         at != resident.end() && at->first.starts_with(prefix); ++at) {
      const auto& value = at->second.row;
      resident_.emplace_back(at->first, value);
      bytes += at->first.size() + (value ? value->size() : 0);
      present += value ? 1 : 0;
      if (present == query_.limit || bytes >= page_limits::bytes) {
        last_key_ = at->first;
        return;
      }
    }
}

bool device_row_scan::add(std::string_view key, std::string_view value) {
  page_.rows.emplace_back(key, value);
  bytes_ += key.size() + value.size();
  if (page_.rows.size() == query_.limit || bytes_ >= page_limits::bytes)
    page_.next = key;
  return page_.next.empty();
}

/// @param key  empty: all that are left.
bool device_row_scan::add_resident_before(std::string_view key) {
  while (next_resident_ < resident_.size()
         && (key.empty() || resident_[next_resident_].first < key)) {
    const auto& row = resident_[next_resident_++];
    if (row.second && !add(row.first, *row.second))
      return false;
  }
  return true;
}

bool device_row_scan::add_stored(std::string_view key, std::string_view value) {
  if (key == query_.after)
    return true;
  if ((!last_key_.empty() && key > last_key_) || !add_resident_before(key))
    return false;
  const bool is_resident =
    next_resident_ < resident_.size() && resident_[next_resident_].first == key;
  return is_resident || add(key, value);
}

/// Most small groups have no device in this shard. One cursor serves all
/// prefixes, so it passes the empty ones without a seek.
void device_row_scan::read_disk(const shard::shard_reader& disk) {
  const auto start = shard::device_row_key(disk.shard(), {});
  const auto& first = query_.prefixes.front();
  const auto& last = query_.prefixes.back();
  const auto common_end =
    std::mismatch(first.begin(), first.end(), last.begin(), last.end()).first;
  const auto range = start + std::string(first.begin(), common_end);
  const auto rows = disk.source().open(shard::row_family::applied, range);
  rows->seek(start + std::max(first, query_.after));
  const auto key = [&] { return rows->key().substr(start.size()); };
  for (const auto& prefix : query_.prefixes) {
    if (!rows->valid())
      return;
    if (key() < prefix)
      rows->seek(start + prefix);
    for (; rows->valid() && key().starts_with(prefix); rows->next())
      if (!add_stored(key(), rows->value()))
        return;
  }
}

device_row_page device_row_scan::finish(const shard::shard_reader* disk) {
  if (disk != nullptr && !query_.prefixes.empty())
    read_disk(*disk);
  if (page_.next.empty() && add_resident_before({}))
    page_.next = last_key_;
  return std::move(page_);
}

// ---- the subscriptions of answer topics ------------------------------------

answer_hold_scan::answer_hold_scan(const shard::shard_state_machine& state,
                                   const answer_holds_query& query)
  : shard_count_(state.shard_count()),
    only_dotted_(state.device_state().rows().totals().last_number != 0),
    after_(query.after) {
  if (after_.empty())
    page_.rows = state.resident_answer_holds();
  if (only_dotted_)
    std::erase_if(page_.rows, [](const devices::held_filter& held) {
      return !has_dotted_device(held.filter);
    });
}

answer_hold_page answer_hold_scan::finish(const shard::shard_reader* disk) {
  if (disk == nullptr)
    return std::move(page_);
  // Holders are stored by client, so each page reads all of them.
  constexpr std::size_t filters_max = 4'096;
  answer_hold_target target{disk->shard(), shard_count_, only_dotted_,
                            page_.rows};
  for (const bool is_exact : {false, true}) {
    const auto prefix = shard::filter_prefix(disk->shard(), is_exact)
                          .append(devices::things_prefix);
    disk->scan(shard::row_family::filter, prefix, std::max(prefix, after_),
               [&](std::string_view key, std::string_view value) {
                 if (!page_.next.empty())
                   return false;
                 if (key != after_)
                   disk->decode(shard::row_family::filter, key, value, target);
                 if (target.filters.size() == filters_max)
                   page_.next = key;
                 return true;
               });
  }
  if (!target.filters.empty())
    shard::load_family(disk->source(), shard::row_family::holder, disk->shard(),
                       disk->times(), target);
  return std::move(page_);
}

} // namespace troupe::actors
