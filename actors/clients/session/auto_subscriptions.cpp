#include "actors/clients/session/auto_subscriptions.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/queries/subscription_selection.hpp"
#include "actors/tenants/group_names.hpp"
#include "auth/placeholders.hpp"

namespace troupe::actors {

std::vector<protocol::auto_subscription>
auto_subscriptions_of(const client_view& client) {
  std::vector<protocol::auto_subscription> found;
  const auto& entries = client.listener.mqtt().auto_subscriptions;
  if (entries.empty() || is_inside(client.listener))
    return found;
  const auto who = client.identity();
  for (const auto& entry : entries) {
    auto prefix = auth::filled(entry.share_prefix, who, {});
    auto filter = auth::filled(entry.filter, who, {});
    if (prefix && filter)
      found.push_back({std::move(*prefix), std::move(*filter), entry.options});
    else
      client.log(log_level::warning, "subscribe.automatic",
                 "an automatic subscription is left out, because a value for "
                 "it is missing, has +, # or /, or would begin it with $",
                 entry.filter);
  }
  return found;
}

protocol::auto_subscription repetition_of(const client_view& client,
                                          const subscription_info& moved) {
  const topic_mount of_tenant{tenant_group_prefix(client.account.tenant)};
  return {whole_filter(of_tenant.remove(moved.share_name), {}),
          moved.sent->texts.front(), moved.options, moved.identifier, true};
}

} // namespace troupe::actors
