#include "actors/shards/shard_quota.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

std::vector<std::uint32_t> shard_quota::full_filters() const {
  std::vector<std::uint32_t> full;
  if (access_.totals())
    full = access_.totals()->full_filters;
  auto* const disk = access_.storage();
  if (disk == nullptr || !disk->has_full_filters())
    return full;
  const auto own = disk->full_filters(access_.number());
  full.insert(full.end(), own.begin(), own.end());
  std::sort(full.begin(), full.end());
  full.erase(std::unique(full.begin(), full.end()), full.end());
  return full;
}

void shard_quota::put_limits(std::vector<shard::command>& next) {
  auto wanted = access_.state().room_for(next);
  auto tenants = tenants_.reserve(next, wanted);
  std::vector<std::uint32_t> full;
  if (wanted.stores || wanted.limited)
    full = full_filters();
  auto* const disk = access_.storage();
  const bool never_skips =
    !full.empty()
    && (disk == nullptr || !disk->options().shares.skips
        || !disk->shares().may_skip_in(access_.number()));
  // A log may be read again from any entry on, so each one tells it.
  if (!wanted.limited && full.empty() && access_.state().full_filters().empty()
      && tenants.empty() && !access_.state().has_full_tenant())
    return;
  const auto& limits = reactor_.mqtt();
  auto& node = reactor_.shared();
  shard::limits_command x;
  x.never_skips = never_skips;
  x.full_filters = std::move(full);
  x.tenants = std::move(tenants);
  x.retains = limits.retain_available && limits.retainer_enable;
  x.retained_payload_max = limits.retainer_max_payload_size;
  x.retained_expiry_s = limits.retainer_expiry_s;
  // Other nodes of a cluster may fill the shard before this is applied: so it
  // may take all the room there is, and exceed it by what is under way.
  const auto room = [&](node_quota& of, std::uint64_t more, std::uint64_t most,
                        std::int64_t& taken) {
    if (node.clustered())
      return of.left(most);
    taken = of.take(more, most);
    return static_cast<std::uint64_t>(taken);
  };
  if (const auto most = limits.retainer_max_messages; most != 0)
    x.retained_max =
      access_.counts().retained
      + room(node.retained_quota, wanted.retained, most, room_.retained);
  if (const auto most = limits.delayed_max_messages; most != 0)
    x.delayed_max =
      access_.counts().delayed
      + room(node.delayed_quota, wanted.delayed, most, room_.delayed);
  next.emplace(next.begin(), std::move(x));
}

void shard_quota::count_kept(bool gives_room_back) {
  const auto room =
    gives_room_back ? std::exchange(room_, {}) : kept_messages{};
  const auto counts = access_.counts();
  const kept_messages now{static_cast<std::int64_t>(counts.retained),
                          static_cast<std::int64_t>(counts.delayed)};
  auto& node = reactor_.shared();
  node.retained_quota.add(now.retained - counted_.retained - room.retained);
  node.delayed_quota.add(now.delayed - counted_.delayed - room.delayed);
  tenants_.report(now.retained != counted_.retained
                    || now.delayed != counted_.delayed,
                  gives_room_back);
  counted_ = now;
}

} // namespace troupe::actors
