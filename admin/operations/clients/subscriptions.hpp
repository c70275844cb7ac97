#pragma once
// Operations on subscriptions and topic filters.

#include "admin/operations/operation.hpp"

namespace troupe::actors {
struct offline_session;
} // namespace troupe::actors

namespace troupe::admin::ops {

// With a `tenant`, an operation treats all other clients as missing.

/// Lists subscriptions by client and filter. An empty filter matches all.
struct list_subscriptions {
  static constexpr operation_traits traits{.name = "subscriptions",
                                           .scope = operation_scope::list,
                                           .everywhere = true,
                                           .replicated = true};
  std::string client{};
  std::string topic{}; ///< exactly this topic filter
  std::string match{}; ///< a topic name that the filter matches
  std::size_t limit = 100;
  std::string tenant{};
  std::string cursor{};
  std::string within{}; ///< a filter that matches the filter's text
  std::string share_name{};
  std::optional<int> qos{};
  std::optional<bool> durable{};
  std::string only_node{}; ///< The other nodes return no rows.
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_subscriptions, (),
                      (client, topic, match, limit, tenant, cursor, within,
                       share_name, qos, durable, only_node))

/// Lists topic filters with their numbers of subscribers.
struct list_topics {
  static constexpr operation_traits traits{
    .name = "topics", .scope = operation_scope::list, .everywhere = true};
  std::string like{};
  std::size_t limit = 100;
  std::string tenant{};
  std::string cursor{};
  std::string topic{};     ///< exactly this topic filter
  std::string only_node{}; ///< The other nodes return no rows.
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_topics, (),
                      (like, limit, tenant, cursor, topic, only_node))

/// Subscribes on behalf of a connected client.
struct subscribe_client {
  static constexpr operation_traits traits{.name = "clients subscribe",
                                           .scope = operation_scope::owner,
                                           .changes = true,
                                           .replicated = true};
  std::string id{};
  std::string topic{};
  unsigned qos = 0;
  unsigned nl = 0;  ///< No Local
  unsigned rap = 0; ///< Retain As Published
  unsigned rh = 0;  ///< Retain Handling
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(subscribe_client, (),
                      (id, topic, qos, nl, rap, rh, tenant))

struct unsubscribe_client {
  static constexpr operation_traits traits{.name = "clients unsubscribe",
                                           .scope = operation_scope::owner,
                                           .changes = true,
                                           .replicated = true};
  std::string id{};
  std::string topic{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(unsubscribe_client, (), (id, topic, tenant))

/// The subscriptions of a client that is connected to this node.
boost::json::array subscriptions_of(actors::node& node,
                                    const std::string& client_id,
                                    const std::string& tenant);
boost::json::array subscriptions_of(const actors::offline_session& session);

} // namespace troupe::admin::ops
