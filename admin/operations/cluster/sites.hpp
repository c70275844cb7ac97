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

/// Whether the standby site could take over, with `problems` and `warnings`.
struct check_site {
  static constexpr operation_traits traits{.name = "site check"};
  operation_result run(const operation_context& context) const;
};

/// Begins a planned switchover unless `check_site` has a problem, and replies
/// as `show_sites`.
struct switch_site {
  static constexpr operation_traits traits{.name = "site switch",
                                           .changes = true};
  std::string site{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(switch_site, (), (site))

/// Begins a switchover without comparing the sites or trying the connectors.
struct force_site_switch {
  static constexpr operation_traits traits{.name = "site switch force",
                                           .changes = true};
  std::string site{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(force_site_switch, (), (site))

/// Replies as `show_sites`. After a switchover, it adds `closed` with the
/// reason until the active site serves clients.
struct show_switch_progress {
  static constexpr operation_traits traits{.name = "site switch progress"};
  operation_result run(const operation_context& context) const;
};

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

/// Lets this superseded node set its data aside, and join the promoted site.
struct rejoin_site {
  static constexpr operation_traits traits{.name = "site rejoin",
                                           .changes = true};
  operation_result run(const control_context& context) const;
};

/// The reply of `rejoin_site`.
operation_result describe_rejoin(const base::result<std::string>& outcome);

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
