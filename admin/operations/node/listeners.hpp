#pragma once
// Operations on MQTT listeners.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

struct list_listeners {
  static constexpr operation_traits traits{.name = "listeners list",
                                           .scope = operation_scope::rows};
  operation_result run(const control_context& context) const;
};

/// Opens a listener that was stopped.
struct start_listener {
  static constexpr operation_traits traits{.name = "listeners start",
                                           .changes = true};
  std::string id{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(start_listener, (), (id))

/// Closes a listener and ends its connections.
struct stop_listener {
  static constexpr operation_traits traits{.name = "listeners stop",
                                           .changes = true};
  std::string id{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(stop_listener, (), (id))

} // namespace troupe::admin::ops
