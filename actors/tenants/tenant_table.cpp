#include "actors/tenants/tenant_table.hpp"

#include <algorithm>

namespace troupe::actors {

std::shared_ptr<tenant_state> tenant_table::find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto at = tenants_.find(name);
  return at != tenants_.end() && at->second->is_active() ? at->second : nullptr;
}

bool tenant_table::has_tenants() const {
  const std::lock_guard lock(mutex_);
  return std::any_of(tenants_.begin(), tenants_.end(), [](const auto& entry) {
    return entry.second->is_active();
  });
}

void tenant_table::set_retired(const std::string& name, bool is_retired) {
  const std::lock_guard lock(mutex_);
  if (is_retired)
    retired_.insert(name);
  else
    retired_.erase(name);
}

bool tenant_table::is_retired(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  return retired_.contains(name);
}

tenant_state& tenant_table::find_or_add(const std::string& name) {
  auto& found = tenants_[name];
  if (!found)
    found = std::make_shared<tenant_state>(name);
  return *found;
}

void tenant_table::drop_unused() {
  std::erase_if(tenants_, [](const auto& entry) {
    return !entry.second->is_active() && entry.second.use_count() == 1
           && entry.second->stats().sessions == 0;
  });
}

void tenant_table::configure(const std::string& name,
                             const std::optional<tenant_limits>& limits,
                             tenant_state::time_point now) {
  const std::lock_guard lock(mutex_);
  find_or_add(name).configure(limits, now);
  storage_.configure(name, limits ? std::optional{limits->storage_percent}
                                  : std::nullopt);
  drop_unused();
}

void tenant_table::set_stored_sessions(std::uint16_t shard,
                                       const shard::tenant_counts& counts) {
  const std::lock_guard lock(mutex_);
  auto& known = stored_[shard];
  for (auto at = known.begin(); at != known.end();)
    if (counts.contains(at->first)) {
      ++at;
    } else {
      find_or_add(at->first).add_sessions(
        -static_cast<std::int64_t>(at->second));
      at = known.erase(at);
    }
  for (const auto& [name, sessions] : counts)
    if (auto& before = known[name]; before != sessions) {
      find_or_add(name).add_sessions(static_cast<std::int64_t>(sessions)
                                     - static_cast<std::int64_t>(before));
      before = sessions;
    }
}

tenant_stats tenant_table::stats(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto at = tenants_.find(name);
  auto found = at == tenants_.end() ? tenant_stats{name} : at->second->stats();
  found.storage = storage_.stats(name);
  return found;
}

std::vector<tenant_stats> tenant_table::all_stats() const {
  std::vector<tenant_stats> all;
  const std::lock_guard lock(mutex_);
  for (const auto& entry : tenants_)
    if (entry.second->is_active())
      all.emplace_back(entry.second->stats()).storage =
        storage_.stats(entry.first);
  return all;
}

} // namespace troupe::actors
