#include "actors/routing/quota_exemptions.hpp"

#include "actors/quotas/disk_status.hpp"
#include "actors/quotas/reply_credit.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "protocol/client_session.hpp"
#include "protocol/control_packet.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The quotas of all clients and users share one reserve, under a name that no
/// tenant has.
constexpr std::string_view receiver_quotas = "/";

bool has_full_receiver(const routing_shared& node) {
  return node.shards_with_full_filters.load(std::memory_order_relaxed) != 0
         || node.disk->has_full_filters();
}

} // namespace

bool is_short_of_space(const routing_shared& node) {
  return node.disk != nullptr
         && (node.disk_full.load(std::memory_order_relaxed)
             || node.tenants.storage().may_refuse() || has_full_receiver(node));
}

bool exempts_reply(routing_reactor& on, std::string_view topic,
                   std::size_t bytes) {
  auto& node = on.shared();
  if (!is_short_of_space(node))
    return false;
  auto& disk = *node.disk;
  if (disk.options().shares.reply_reserve_bytes == 0)
    return false;
  const auto free = disk.limiting_free_bytes();
  if (node.disk_full.load()) // Compactions need the other half.
    return free > disk.options().full_space / 2;
  const auto& tenants = node.tenants.storage();
  bytes += topic.size();
  if (const auto name = shard::tenant_level(topic);
      tenants.is_full_in(on.shard_of_topic(topic), name))
    return disk.replies().take(
      name, bytes, static_cast<std::int64_t>(tenants.stats(name).bytes));
  return has_full_receiver(node)
         && disk.replies().take(receiver_quotas, bytes,
                                -static_cast<std::int64_t>(free));
}

bool exempts_reply(routing_reactor& on, std::string_view topic,
                   const protocol::publish_packet& in,
                   protocol::client_session& publisher, reply_credit& credit) {
  std::size_t open = 0;
  const auto now = on.shared().message_time(on.now());
  auto oldest = now;
  publisher.for_each_in_flight([&](const auto& x) {
    if (!x.what.position && !x.is_recorded)
      return;
    ++open;
    if (x.what.message)
      oldest = std::min(oldest, x.what.message->received_at());
  });
  auto bytes = in.payload.size();
  for (const auto part : in.properties)
    bytes += part.size();
  if (!credit.is_available(open, oldest, now)
      || !exempts_reply(on, topic, bytes))
    return false;
  credit.spend();
  return true;
}

bool exempts_events(routing_shared& node) {
  return node.disk != nullptr && has_full_receiver(node)
         && !node.disk->options().shares.skips;
}

void renew_reply_reserves(routing_shared& node) {
  if (node.disk == nullptr)
    return;
  node.disk->replies().renew([&](const std::string& quota) {
    if (quota == receiver_quotas)
      return has_full_receiver(node);
    for (std::size_t i = 0; i < node.options.actors.shards; ++i)
      if (node.tenants.storage().is_full_in(static_cast<std::uint16_t>(i),
                                            quota))
        return true;
    return false;
  });
}

} // namespace troupe::actors
