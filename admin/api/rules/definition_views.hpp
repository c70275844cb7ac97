#pragma once
// Definitions as the HTTP API shows them, with what all nodes say of them.

#include "admin/api/all_nodes.hpp"
#include "rules/sinks/catalog.hpp"

#include <map>

namespace troupe::admin {

/// Of one moment, for one call.
class definition_views {
public:
  /// Asks all nodes.
  /// @param only  the one definition that will be shown, or null for any.
  definition_views(api_server& api, const api_request& by,
                   const rules::sinks::catalog& of,
                   const rules::sinks::definition* only = nullptr);

  boost::json::object show(const rules::sinks::definition& x) const;
  boost::json::object metrics(const rules::sinks::definition& x) const;
  /// Whether each node that answers works by it, and knows how that goes.
  bool is_settled(const rules::sinks::definition& x) const;

private:
  using rows = std::vector<boost::json::object>;

  const rows& rows_of(rules::sinks::subject of, const std::string& id) const;
  void add_status(rules::sinks::subject of, const std::string& id,
                  boost::json::object& to) const;
  void add_rule(const rules::sinks::definition& x,
                boost::json::object& to) const;
  /// Names of those that use `x`.
  boost::json::array users(rules::sinks::subject of,
                           const rules::sinks::definition& x) const;

  const rules::sinks::catalog& catalog_;
  std::map<std::string, rows> by_title_; ///< one for each node
  boost::json::array missing_;
  std::size_t nodes_ = 0; ///< that have answered
  mutable std::map<rules::sinks::subject, std::vector<rules::sinks::definition>>
    all_; ///< once needed
};

} // namespace troupe::admin
