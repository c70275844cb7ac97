#pragma once
// Finds out whether a site could serve, and whether it does.

#include "admin/operations/operation.hpp"

#include <string>
#include <vector>

namespace troupe::admin::ops {

struct site_findings {
  std::vector<std::string> problems{}; ///< They refuse a switchover.
  std::vector<std::string> warnings{};
};

/// Compares the sites, and tries the connectors from each standby node. It
/// blocks for some seconds. The node must be in a cluster.
site_findings examine_standby_site(const operation_context& context);

/// Says why the active site does not serve clients yet, or returns an empty
/// text. It asks that site's nodes. The node must be in a cluster.
std::string why_site_is_closed(const operation_context& context);

/// Tries connectors from this node, and replies with `failed`, an object with
/// the reason for each ID.
struct try_connectors {
  // It needs the longer timeout of a change.
  static constexpr operation_traits traits{.name = "site check connectors",
                                           .changes = true};
  std::vector<std::string> ids{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(try_connectors, (), (ids))

/// Replies with `open`: whether this node serves as one of the active site.
struct show_site_role {
  static constexpr operation_traits traits{.name = "site role"};
  operation_result run(const control_context& context) const;
};

} // namespace troupe::admin::ops
