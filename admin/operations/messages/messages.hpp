#pragma once
// Operations on retained messages, and publishing.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Lists retained messages without their payloads, shard by shard.
struct list_retained {
  static constexpr operation_traits traits{.name = "retained list",
                                           .scope = operation_scope::shared};
  std::string filter{}; ///< empty means `#`
  std::size_t limit = 100;
  std::size_t skip = 0; ///< rows, all of which have to be read
  /// Continues after an earlier page; empty text starts at the first row. With
  /// this field, a page that is not the last one has `meta.cursor`.
  std::optional<std::string> cursor{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_retained, (), (filter, limit, skip, cursor))

struct show_retained {
  static constexpr operation_traits traits{.name = "retained show",
                                           .scope = operation_scope::shared};
  std::string topic{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_retained, (), (topic))

struct delete_retained {
  static constexpr operation_traits traits{.name = "retained delete",
                                           .changes = true};
  std::string topic{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_retained, (), (topic))

/// Deletes the retained messages of all topics that a filter matches.
struct clean_retained {
  static constexpr operation_traits traits{
    .name = "retained clean", .changes = true, .takes_long = true};
  std::string filter{};
  std::string tenant{}; ///< if not empty, the filter lacks its prefix
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(clean_retained, (), (filter, tenant))

/// Publishes a message and waits until it is accepted.
struct publish_message {
  static constexpr operation_traits traits{.name = "publish", .changes = true};
  std::string topic{};
  std::string payload{}; ///< in Base64
  unsigned qos = 0;
  bool retain = false;
  std::optional<std::string> receipt_for{}; ///< a Client Identifier
  std::optional<std::string> idempotency_key{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(publish_message, (),
                      (topic, payload, qos, retain, receipt_for,
                       idempotency_key))

} // namespace troupe::admin::ops
