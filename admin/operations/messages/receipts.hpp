#pragma once
// Operations that read the receipts of messages.

#include "admin/operations/operation.hpp"

#include <cstddef>
#include <string>

namespace troupe::admin::ops {

struct show_receipt {
  static constexpr operation_traits traits{.name = "receipt show",
                                           .scope = operation_scope::shared};
  std::string id{};
  /// If not empty, only its receipts are found, and topics lack its prefix.
  /// It also finds the state of the head office's commands to its devices.
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_receipt, (), (id, tenant))

/// Lists the receipts of one client, the newest first.
struct list_receipts {
  static constexpr operation_traits traits{.name = "receipt list",
                                           .scope = operation_scope::shared};
  std::string client_id{};
  std::string tenant{}; ///< as in `show_receipt`
  std::string state{};  ///< empty: all
  std::string cursor{};
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_receipts, (),
                      (client_id, tenant, state, cursor, limit))

base::error no_such_receipt(std::string_view id);

} // namespace troupe::admin::ops
