#pragma once
// Operations behind the dashboard's home page and its search. Their time does
// not grow with the number of devices.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Returns the `counts`, and the `branches`, `dark_outlets` and `missing`
/// devices that need attention first.
struct show_fleet {
  static constexpr operation_traits traits{.name = "fleet summary"};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_fleet, (), (tenant))

/// Returns the `devices`, `groups` and `jobs` whose names contain the text.
struct search_fleet {
  static constexpr operation_traits traits{.name = "fleet search"};
  std::string tenant{};
  std::string text{};
  std::size_t limit = 20; ///< of each list
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(search_fleet, (), (tenant, text, limit))

} // namespace troupe::admin::ops
