#pragma once
// Operations on streams. Each names a stream by its `tenant` and its `name`.
// Filters and topics are those that the stream's tenant uses.

#include "admin/operations/operation.hpp"

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::shard {
struct stream_definition;
} // namespace troupe::shard

namespace troupe::admin::ops {

/// Without a `tenant`, it lists the streams of all tenants too.
struct list_streams {
  static constexpr operation_traits traits{.name = "stream list",
                                           .scope = operation_scope::shared};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_streams, (), (tenant))

struct show_stream {
  static constexpr operation_traits traits{.name = "stream show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_stream, (), (name, tenant))

/// It replies once every shard keeps the stream's messages.
struct create_stream {
  static constexpr operation_traits traits{.name = "stream create",
                                           .changes = true};
  std::string name{};
  std::string tenant{};
  std::string topic_filter{};
  std::optional<std::string> retention{};
  std::optional<std::string> max_bytes{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(create_stream, (),
                      (name, tenant, topic_filter, retention, max_bytes))

struct change_stream {
  static constexpr operation_traits traits{
    .name = "stream set", .changes = true, .replicated = true};
  std::string name{};
  std::string tenant{};
  std::optional<std::string> topic_filter{}; ///< has to be the present one
  std::optional<std::string> retention{};
  std::optional<std::string> max_bytes{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(change_stream, (),
                      (name, tenant, topic_filter, retention, max_bytes))

struct delete_stream {
  static constexpr operation_traits traits{
    .name = "stream delete", .changes = true, .replicated = true};
  std::string name{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_stream, (), (name, tenant))

/// The reply has `data`, the oldest message first, and `meta` with `cursor`,
/// `hasnext` and `gap`. Empty fields select all messages.
struct read_stream {
  static constexpr operation_traits traits{.name = "stream read",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  std::string tenant{};
  std::string from{};
  std::string to{};
  std::string topic{};
  std::string client_id{};
  std::string cursor{}; ///< takes the place of `from`
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(read_stream, (),
                      (name, tenant, from, to, topic, client_id, cursor, limit))

/// As this node's cluster metadata has them.
std::vector<shard::stream_definition>
stored_streams(actors::shared_state& node);
/// Whether a stream of the head office keeps any of the tenant's topics.
bool head_office_streams_cover(actors::shared_state& node,
                               std::string_view tenant);

// These block.

base::result<shard::stream_definition>
require_stream(actors::shared_state& node, std::string_view tenant,
               std::string_view name);
base::result<void> delete_streams_of(actors::shared_state& node,
                                     const std::string& tenant);

/// Checks a filter, and puts the tenant's prefix before it.
/// @param what  the name of the field, for the error.
base::result<std::string> mounted_stream_filter(const std::string& tenant,
                                                const std::string& filter,
                                                std::string_view what);
/// Removes the tenant's prefix from a topic or a filter of its stream.
std::string_view unmounted_stream_topic(const std::string& tenant,
                                        std::string_view topic);

} // namespace troupe::admin::ops
