#pragma once
// Operations on the sites of a cluster (ADR 44).

#include "admin/operations/operation.hpp"
#include "cluster/members/promotion_preview.hpp"

namespace troupe::admin::ops {

/// The sites as this node sees them. It asks no other node.
struct show_sites {
  static constexpr operation_traits traits{.name = "site status",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

/// Begins a planned switchover, and replies as `show_sites`.
struct switch_site {
  static constexpr operation_traits traits{.name = "site switch",
                                           .changes = true};
  std::string site{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(switch_site, (), (site))

/// Cancels the switchover, and replies as `show_sites`.
struct cancel_site_switch {
  static constexpr operation_traits traits{.name = "site switch cancel",
                                           .changes = true};
  std::string site{}; ///< If it is not empty, the switchover must lead there.
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(cancel_site_switch, (), (site))

/// What a promotion of this node would keep, or why it is refused.
struct preview_promotion {
  static constexpr operation_traits traits{.name = "site promote preview"};
  operation_result run(const control_context& context) const;
};

/// Makes this node's site active without the other one. The node restarts.
struct promote_site {
  static constexpr operation_traits traits{.name = "site promote",
                                           .changes = true};
  std::string will_hold{}; ///< a duration; empty: the default
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(promote_site, (), (will_hold))

base::result<cluster::members::promotion_request>
read_promotion(bool accepts_loss, const std::string& will_hold);

/// The reply of `preview_promotion` and `promote_site`.
boost::json::value
describe_promotion(const std::string& node_name,
                   const cluster::members::promotion_preview& preview,
                   bool is_accepted);

/// Fails on a standby node, which takes no messages. For any thread.
base::result<void> check_site_is_active(actors::node& node);

} // namespace troupe::admin::ops
