#include "admin/operations/audit/audit_index.hpp"

#include <utility>

namespace troupe::admin {

void audit_index::insert(audit_entry entry) {
  const bool is_change = records_changes(entry.kind);
  auto& part = partitions_[static_cast<std::size_t>(entry.kind)];
  if (part.by_id.contains(entry.id))
    return;
  part.bytes += entry.item.line.size();
  part.by_id.emplace(std::move(entry.id), std::move(entry.item));
  while (part.by_id.size() > (is_change ? changes_max : events_max)
         || part.bytes > (is_change ? change_bytes_max : event_bytes_max)) {
    part.bytes -= part.by_id.begin()->second.line.size();
    part.by_id.erase(part.by_id.begin());
  }
}

std::vector<const shard::audit_item*> audit_index::items() const {
  std::vector<const shard::audit_item*> all;
  for (const auto& part : partitions_)
    for (const auto& entry : part.by_id)
      all.push_back(&entry.second);
  return all;
}

std::size_t audit_index::size() const noexcept {
  std::size_t sum = 0;
  for (const auto& part : partitions_)
    sum += part.by_id.size();
  return sum;
}

} // namespace troupe::admin
