#include "actors/shards/tenant_quota.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "shard/state/tenant_ledger.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Null if the command is neither a publish nor a forwarded Will.
const shard::publish_command* publish_or_will_in(const shard::command& x) {
  const auto* forwarded = std::get_if<shard::forward_command>(&x);
  return std::get_if<shard::publish_command>(
    forwarded != nullptr ? &forwarded->what->what : &x);
}

} // namespace

shard::tenant_rooms full_tenants_of(const shared_state& node,
                                    const node_storage* disk) {
  const auto& tenants = node.tenants.storage();
  if (!tenants.has_full_tenant() || disk == nullptr
      || disk->quota_space() == storage::space_level::full
      || node.replicas_suspended.load())
    return {};
  return tenants.full_tenants();
}

shard::tenant_rooms tenant_quota::full_tenants() const {
  auto full = full_tenants_of(access_.here().shared(), access_.storage());
  if (const auto& totals = access_.totals())
    full.insert(totals->full_tenants.begin(), totals->full_tenants.end());
  return full;
}

shard::tenant_rooms
tenant_quota::reserve(const std::vector<shard::command>& next,
                      shard::room_needed& wanted) {
  release();
  if (!storage_.has_tenants() || (!wanted.limited && !wanted.stores))
    return {};
  const auto full = full_tenants();
  if (!wanted.limited && full.empty())
    return {};
  tenant_storage::wanted_counts counts;
  // A delayed message takes room among all retained ones only when it is due.
  std::map<std::string_view, std::uint64_t> retained_now;
  for (const auto& command : next) {
    const auto* publish = publish_or_will_in(command);
    if (publish == nullptr)
      continue;
    const auto& message = *publish->message;
    const auto name = shard::tenant_level(message.topic());
    const bool is_delayed = publish->delay_seconds != 0;
    if (!is_delayed && !message.retain() && !full.contains(name))
      continue;
    auto& its = counts[name];
    its.delayed += is_delayed ? 1U : 0U;
    if (shard::asks_to_be_retained(message)
        && (is_delayed
            || !access_.state().has_resident_retained(message.topic()))) {
      ++its.retained;
      retained_now[name] += is_delayed ? 0U : 1U;
    }
  }
  const auto& limits = access_.here().mqtt();
  auto rooms = storage_.reserve(
    access_.number(), counts,
    {limits.retainer_max_messages, limits.delayed_max_messages});
  has_reserved_ = !rooms.empty();
  // Room that is reserved for refused messages would be missed by the others.
  const auto excess = [](std::uint64_t count, std::uint64_t most) {
    return count - std::min(count, most);
  };
  for (auto& [name, room] : rooms) {
    room.fills_disk = full.contains(name);
    wanted.retained -= excess(retained_now[name], room.retained);
    wanted.delayed -= excess(counts[name].delayed, room.delayed);
  }
  return rooms;
}

void tenant_quota::report(bool counts_changed, bool releases) {
  // In a cluster, `feed_consumer` reports the leader's counts.
  if (access_.clustered() || !(counts_changed || (releases && has_reserved_)))
    return;
  const auto counts = access_.counts();
  storage_.set_usage(access_.number(), {counts.retained, counts.delayed},
                     access_.state().usage_of_tenants(), releases);
  has_reserved_ = has_reserved_ && !releases;
}

void tenant_quota::release() {
  if (std::exchange(has_reserved_, false))
    storage_.release(access_.number());
}

} // namespace troupe::actors
