#include "actors/tenants/tenant_storage.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void tenant_storage::configure(const std::string& name,
                               std::optional<std::uint64_t> percent) {
  const std::lock_guard lock(mutex_);
  if (percent)
    percents_[name] = *percent;
  else
    percents_.erase(name);
  has_tenants_.store(!percents_.empty());
  find_full_tenants();
}

shard::tenant_counts tenant_storage::names() const {
  const std::lock_guard lock(mutex_);
  auto all = percents_;
  for (auto& entry : all)
    entry.second = 0;
  return all;
}

tenant_storage_stats tenant_storage::stats(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  return sum_up(name);
}

tenant_storage_stats tenant_storage::sum_up(std::string_view name) const {
  tenant_storage_stats sum;
  if (const auto at = percents_.find(name); at != percents_.end())
    sum.percent = at->second;
  sum.fills_disk = full_.contains(name);
  kept_counts all;
  for (const auto& entry : shards_) {
    const auto& part = entry.second;
    all.retained += part.all.retained;
    all.delayed += part.all.delayed;
    if (const auto at = part.usage.find(name); at != part.usage.end()) {
      sum.own.retained += at->second.retained;
      sum.own.delayed += at->second.delayed;
      sum.bytes += at->second.bytes;
    }
  }
  sum.of_others = {all.retained - std::min(all.retained, sum.own.retained),
                   all.delayed - std::min(all.delayed, sum.own.delayed)};
  return sum;
}

// ---- retained and delayed messages -----------------------------------------

void tenant_storage::set_usage(std::uint16_t shard, kept_counts all,
                               shard::tenant_usages usage, bool releases) {
  const std::lock_guard lock(mutex_);
  auto& part = shards_[shard];
  part.all = all;
  part.usage.swap(usage);
  if (releases)
    part.reserved.clear();
}

kept_counts tenant_storage::reserved_for(std::string_view name) const {
  kept_counts sum;
  for (const auto& entry : shards_) {
    const auto& reserved = entry.second.reserved;
    if (const auto at = reserved.find(name); at != reserved.end()) {
      sum.retained += at->second.retained;
      sum.delayed += at->second.delayed;
    }
  }
  return sum;
}

shard::tenant_rooms tenant_storage::reserve(std::uint16_t shard,
                                            const wanted_counts& wanted,
                                            kept_counts limits) {
  shard::tenant_rooms rooms;
  const std::lock_guard lock(mutex_);
  auto& reserved = shards_[shard].reserved;
  reserved.clear();
  for (const auto& entry : wanted) {
    const auto tenant = percents_.find(entry.first);
    if (tenant == percents_.end())
      continue;
    const auto& name = tenant->first;
    auto& room = rooms[name];
    if (tenant->second >= whole_share
        || (limits.retained == 0 && limits.delayed == 0))
      continue;
    const auto now = sum_up(name);
    const auto pending = reserved_for(name);
    const auto room_for = [&](std::uint64_t kept_counts::*kind) {
      const auto most =
        share_of(now.percent, limits.*kind, now.of_others.*kind);
      const auto left = most - std::min(most, now.own.*kind + pending.*kind);
      return limits.*kind != 0 && left < entry.second.*kind
               ? left
               : shard::tenant_room::unlimited;
    };
    room.retained = room_for(&kept_counts::retained);
    room.delayed = room_for(&kept_counts::delayed);
    reserved[name] = {std::min(room.retained, entry.second.retained),
                      std::min(room.delayed, entry.second.delayed)};
  }
  return rooms;
}

void tenant_storage::release(std::uint16_t shard) {
  const std::lock_guard lock(mutex_);
  shards_[shard].reserved.clear();
}

// ---- the disk --------------------------------------------------------------

void tenant_storage::set_disk_usage(std::uint16_t shard,
                                    shard::tenant_usages usage,
                                    std::uint64_t free_bytes) {
  const std::lock_guard lock(mutex_);
  shards_[shard].on_disk.swap(usage);
  free_bytes_ = free_bytes;
  find_full_tenants();
}

void tenant_storage::find_full_tenants() {
  std::map<std::string_view, std::uint64_t> bytes;
  for (const auto& part : shards_)
    for (const auto& [name, usage] : part.second.on_disk)
      bytes[name] += usage.bytes;
  full_.clear();
  nearly_full_.clear();
  for (const auto& [name, own] : bytes) {
    const auto tenant = percents_.find(name);
    if (tenant == percents_.end() || tenant->second >= whole_share)
      continue;
    const auto share = share_of(tenant->second, own + free_bytes_, 0);
    if (own > share)
      full_[tenant->first].fills_disk = true;
    if (own > share - share / 10)
      nearly_full_[tenant->first] = own;
  }
  has_full_tenant_.store(!full_.empty());
}

shard::tenant_counts tenant_storage::nearly_full_tenants() const {
  const std::lock_guard lock(mutex_);
  return nearly_full_;
}

shard::tenant_rooms tenant_storage::full_tenants() const {
  if (!has_full_tenant())
    return {};
  const std::lock_guard lock(mutex_);
  return full_;
}

void tenant_storage::set_full_at_leader(std::uint16_t shard,
                                        shard::tenant_rooms full) {
  const std::lock_guard lock(mutex_);
  auto& known = shards_[shard].full_at_leader;
  if (known.empty() != full.empty())
    shards_full_at_leader_ += full.empty() ? -1 : 1;
  known = std::move(full);
}

bool tenant_storage::is_full_in(std::uint16_t shard,
                                std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto part = shards_.find(shard);
  return full_.contains(name)
         || (part != shards_.end()
             && part->second.full_at_leader.contains(name));
}

} // namespace troupe::actors
