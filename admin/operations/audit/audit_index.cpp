#include "admin/operations/audit/audit_index.hpp"

#include <utility>

namespace troupe::admin {

bool audit_index::contains(const audit_entry& entry) const {
  return partitions_[static_cast<std::size_t>(entry.kind)].by_id.contains(
    entry.id);
}

void audit_index::insert_own(audit_entry entry) {
  if (contains(entry) || obsolete_ids_.contains(entry.id))
    return;
  if (!records_messages(entry.kind)) // Earlier programs lack these kinds.
    unreplicated_.emplace(entry.id, unreplicated_entry{entry.item.line});
  insert(std::move(entry));
}

void audit_index::insert_replicated(audit_entry entry) {
  unreplicated_.erase(entry.id);
  if (!contains(entry))
    insert(std::move(entry));
}

void audit_index::insert_stored(audit_entry entry) {
  insert_replicated(std::move(entry));
  obsolete_ids_.clear();
}

void audit_index::insert(audit_entry entry) {
  const bool is_change = records_changes(entry.kind);
  auto& part = partitions_[static_cast<std::size_t>(entry.kind)];
  part.bytes += entry.item.line.size();
  part.by_id.emplace(std::move(entry.id), std::move(entry.item));
  while (part.by_id.size() > (is_change ? changes_max : events_max)
         || part.bytes > (is_change ? change_bytes_max : event_bytes_max)) {
    auto oldest = part.by_id.extract(part.by_id.begin());
    part.bytes -= oldest.mapped().line.size();
    if (unreplicated_.erase(oldest.key()) == 0 && !records_messages(entry.kind))
      obsolete_ids_.insert(std::move(oldest.key()));
  }
}

std::vector<actors::record_update>
audit_index::take_proposals(clock::time_point now) {
  // Proposals wait in memory while there is no majority, so they are limited.
  constexpr std::size_t proposals_max = 256;
  constexpr std::chrono::seconds proposal_retry{30};
  std::vector<actors::record_update> due;
  std::size_t in_flight = 0;
  for (auto at = unreplicated_.begin();
       at != unreplicated_.end() && in_flight++ < proposals_max; ++at) {
    auto& entry = at->second;
    if (entry.proposed && now < *entry.proposed + proposal_retry)
      continue;
    entry.proposed = now;
    due.push_back({at->first, entry.line, 0});
  }
  // Only a node that adds records erases the old ones, so that one node does it
  // in most cases.
  if (!due.empty())
    for (const auto& id : std::exchange(obsolete_ids_, {}))
      due.push_back({id, std::nullopt, actors::any_revision});
  return due;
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
