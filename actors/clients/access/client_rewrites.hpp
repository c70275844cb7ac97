#pragma once
// Applies the topic rewrites of its listener to the packets of one client.

#include "actors/clients/access/stored_rewrites.hpp"
#include "actors/clients/access/topic_rewrites.hpp"
#include "actors/clients/client_view.hpp"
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

inline topic_rewrites::client rewritten_client(const client_view& client) {
  return {client.identity(), client.account.tenant,
          &client.on.shared().tenants};
}

inline stored_rewrites stored_rewrites_of(const client_link& client) {
  return {rewrites_of(client.scope()), rewritten_client(client)};
}

inline stored_rewrites stored_rewrites_of(const client_view& client) {
  return {rewrites_of(client.listener), rewritten_client(client)};
}

/// @returns empty text if no rule changes the filter.
inline base::result<std::string> rewrite_filter(const client_link& client,
                                                std::string_view text) {
  const auto* const rules = rewrites_of(client.scope());
  if (rules == nullptr)
    return std::string{};
  return rules->of_subscription(text, rewritten_client(client));
}

/// The filter that a SUBSCRIBE would get, which may lie in `room`. One that a
/// rule refuses stays as it is.
inline std::string_view rewritten_filter(const client_link& client,
                                         std::string_view text,
                                         std::string& room) {
  auto made = rewrite_filter(client, text);
  if (!made || made->empty())
    return text;
  return room = std::move(*made);
}

} // namespace troupe::actors
