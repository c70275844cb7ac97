#pragma once
// Applies the topic rewrites of its listener to the packets of one client.

#include "actors/clients/access/topic_rewrites.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"

namespace troupe::actors {

/// Null without rules, and for the broker's own clients.
inline const topic_rewrites* rewrites_of(const listener_state& listener) {
  const auto* const rules = listener.mqtt().rewrites.get();
  return rules != nullptr && !is_inside(listener) ? rules : nullptr;
}

inline topic_rewrites::client rewritten_client(const client_link& client) {
  return {client.identity(), client.tenant_name(),
          &client.here().shared().tenants};
}

/// @returns empty text if no rule changes the filter.
inline base::result<std::string> rewrite_filter(const client_link& client,
                                                std::string_view text) {
  const auto* const rules = rewrites_of(client.scope());
  if (rules == nullptr)
    return std::string{};
  return rules->of_subscription(text, rewritten_client(client));
}

} // namespace troupe::actors
