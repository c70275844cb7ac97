#pragma once
// The routes of /api/v4, and what replaces those that Troupe lacks.

#include "admin/api/v4/translation.hpp"

#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::admin::v4 {

inline constexpr std::string_view base_path = "/api/v4";

struct route {
  api_method method;
  std::string_view path; ///< below `base_path`
  /// The route of /api/v5, with the same method, whose rights a caller needs.
  std::string_view v5_path;
  step (*translate)(const v4_request& request);
  bool is_batch = false;     ///< The body is an array.
  bool may_be_batch = false; ///< The body is an array or an object.
};

std::span<const route> all_routes();

/// @param path  below `base_path`, without the query
/// @returns null if there is no such route.
const route* find_route(std::string_view method, std::string_view path);
/// Says which route of /api/v5 to use for a path that has none.
api_result no_such_route(std::string_view method, std::string_view path);

/// Reads a request to its route.
/// @returns the request, or the answer for one that is malformed.
std::variant<v4_request, api_result> read_request(const route& to,
                                                  std::string_view path,
                                                  std::string_view query,
                                                  std::string_view body);

// In messages.cpp:
step publish(const v4_request& request);
step publish_batch(const v4_request& request);
step subscribe(const v4_request& request);
step subscribe_batch(const v4_request& request);
step unsubscribe(const v4_request& request);
step unsubscribe_batch(const v4_request& request);

// In clients.cpp. Where the path names a node, only its clients count.
step list_clients(const v4_request& request);
step find_client(const v4_request& request);
step find_clients_of_user(const v4_request& request);
step kick_client(const v4_request& request);
step list_subscriptions(const v4_request& request);
step find_subscriptions(const v4_request& request);
step list_topics(const v4_request& request);
step find_topic(const v4_request& request);
step list_bans(const v4_request& request);
step add_ban(const v4_request& request);
step delete_ban(const v4_request& request);

// In accounts.cpp. The route's path says which kind of name is meant.
step list_logins(const v4_request& request);
step find_login(const v4_request& request);
step add_logins(const v4_request& request);
step change_login(const v4_request& request);
step delete_login(const v4_request& request);
step list_acl_rows(const v4_request& request);
step find_acl_rows(const v4_request& request);
step add_acl_rows(const v4_request& request);
step delete_acl_rows(const v4_request& request);

// In nodes.cpp. They show the node that the path names, or else all nodes.
step show_nodes(const v4_request& request);
step show_brokers(const v4_request& request);
step show_stats(const v4_request& request);
step show_metrics(const v4_request& request);

// In monitoring.cpp:
step show_prometheus(const v4_request& request);
step show_rates(const v4_request& request);
step list_resources(const v4_request& request);
step list_rules(const v4_request& request);

} // namespace troupe::admin::v4
