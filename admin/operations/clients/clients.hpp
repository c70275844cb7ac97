#pragma once
// Operations on clients and their sessions.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

// With a `tenant`, an operation treats all other clients as missing.

/// Lists connected clients in the order of their identifiers.
struct list_clients {
  static constexpr operation_traits traits{
    .name = "clients list", .scope = operation_scope::list, .everywhere = true};
  std::string like{};
  std::string user{};
  std::string listener{};
  std::size_t limit = 100;
  std::string tenant{};
  std::string cursor{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_clients, (),
                      (like, user, listener, limit, tenant, cursor))

/// Shows a connected client, or the session of a disconnected one.
struct show_client {
  static constexpr operation_traits traits{.name = "clients show",
                                           .scope = operation_scope::owner,
                                           .replicated = true};
  std::string id{};
  std::string tenant{};
  bool skips_backlog = false; ///< of a connected client, which is slow to count
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_client, (), (id, tenant, skips_backlog))

enum class payload_format : std::uint8_t { base64, plain, none };

/// Lists the messages that a client has not received or not acknowledged.
struct list_client_messages {
  static constexpr operation_traits traits{.name = "clients messages",
                                           .scope = operation_scope::owner,
                                           .replicated = true};
  std::string id{};
  bool in_flight = false; ///< otherwise the queued messages
  std::size_t position = 0;
  std::size_t limit = 100;
  payload_format format = payload_format::base64;
  std::size_t payload_bytes_max = 1'048'576;
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_client_messages, (),
                      (id, in_flight, position, limit, format,
                       payload_bytes_max, tenant))

/// Disconnects a client and keeps its session.
struct kick_client {
  static constexpr operation_traits traits{.name = "clients kick",
                                           .scope = operation_scope::owner,
                                           .changes = true,
                                           .replicated = true};
  std::string id{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(kick_client, (), (id))

struct disconnect_client {
  static constexpr operation_traits traits{.name = "clients disconnect",
                                           .scope = operation_scope::owner,
                                           .changes = true,
                                           .replicated = true};
  std::string id{};
  bool discard = false; ///< also ends the session, even of an offline client
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(disconnect_client, (), (id, discard, tenant))

/// The error for a client that has neither a connection nor a session.
base::error no_such_session(std::string_view id);

} // namespace troupe::admin::ops
