#pragma once
// Operations on the trace files of one node.

#include "actors/observation/trace_rules.hpp"
#include "admin/operations/operation.hpp"

#include <array>

namespace troupe::admin::ops {

enum class trace_target : std::uint8_t { client, topic, address, user, rule };
inline constexpr std::array<std::string_view, 5> trace_target_names{
  "client", "topic", "address", "user", "rule"};

/// A limit that is not set has the default of `actors::trace_options`.
struct start_trace {
  static constexpr operation_traits traits{
    .name = "trace create", .scope = operation_scope::objects, .changes = true};
  std::string name{};
  trace_target target = trace_target::client;
  std::string follows{}; ///< the identifier, filter, network or name
  std::optional<std::int64_t> duration_ms{};
  std::optional<std::uint64_t> size_max{}; ///< bytes of the file
  std::optional<actors::trace_payload> payload{};
  std::optional<std::size_t> payload_max{}; ///< bytes of each payload
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
  /// Finds the errors that every node would report.
  base::result<void> check() const;
};
BOOST_DESCRIBE_STRUCT(start_trace, (),
                      (name, target, follows, duration_ms, size_max, payload,
                       payload_max))

/// Ends a trace and keeps its file.
struct stop_trace {
  static constexpr operation_traits traits{
    .name = "trace stop", .scope = operation_scope::objects, .changes = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(stop_trace, (), (name))

/// Ends a trace and deletes its file.
struct delete_trace {
  static constexpr operation_traits traits{
    .name = "trace delete", .scope = operation_scope::objects, .changes = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_trace, (), (name))

struct list_traces {
  static constexpr operation_traits traits{.name = "trace list",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

/// Returns whole lines of a trace, and in `next` the position after them.
struct show_trace {
  static constexpr operation_traits traits{.name = "trace show",
                                           .scope = operation_scope::objects};
  std::string name{};
  std::uint64_t from = 0;      ///< the position in the file
  std::size_t bytes = 262'144; ///< at most 256 KB, and at least one line
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_trace, (), (name, from, bytes))

} // namespace troupe::admin::ops
