#pragma once
// Operations on imports of devices. Their rows are `device_import::view`.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Starts an import, and replies its row at once. The HTTP API has larger files
/// than a request can hold, and calls `device_import_service` itself.
struct import_devices {
  static constexpr operation_traits traits{.name = "device import",
                                           .changes = true};
  std::string text{}; ///< the bytes of the file in Base64
  std::string tenant{};
  std::string encoding{};
  bool dry_run = false;
  bool replace_credentials = false;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(import_devices, (),
                      (text, tenant, encoding, dry_run, replace_credentials))

/// Only the row of a named import has its `errors`.
struct list_device_imports {
  static constexpr operation_traits traits{.name = "device imports",
                                           .scope = operation_scope::rows};
  std::string tenant{};
  std::string id{}; ///< empty: all
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_device_imports, (), (tenant, id))

/// Returns the row of the import, or no row if this node does not have it.
struct cancel_device_import {
  static constexpr operation_traits traits{.name = "device import cancel",
                                           .scope = operation_scope::rows,
                                           .changes = true};
  std::string tenant{};
  std::string id{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(cancel_device_import, (), (tenant, id))

} // namespace troupe::admin::ops
