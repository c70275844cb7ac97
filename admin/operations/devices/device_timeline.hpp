#pragma once
// The operation that lists what has happened to a device.

#include "admin/operations/operation.hpp"

#include <string>

namespace troupe::admin::ops {

/// Replies with `{"data":[…]}`, the newest event first. A timeline is short, so
/// there are no pages.
struct list_device_events {
  static constexpr operation_traits traits{.name = "device events",
                                           .scope = operation_scope::shared};
  std::string name{};
  std::string tenant{}; ///< if not empty, only its devices are found
  std::string event{};  ///< names with commas between them; empty: all
  std::string from{};   ///< see `read_time_range`
  std::string to{};
  bool sees_payloads = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_device_events, (),
                      (name, tenant, event, from, to, sees_payloads))

} // namespace troupe::admin::ops
