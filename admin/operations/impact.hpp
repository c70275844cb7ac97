#pragma once
// Collects what a command would affect, for `preview_command`.

#include "admin/operations/operation.hpp"

#include <optional>
#include <set>

namespace troupe::admin::ops {

/// It keeps the first error, and the methods that ask then return empty values.
/// A preview therefore checks no result, and never replies with half a count.
class impact {
public:
  enum class precision : std::uint8_t { exact, about, at_least, at_most };

  impact(const operation_context& of, boost::json::object arguments,
         const std::string& caller_tenant, bool from_api);

  const operation_context& context;
  /// The caller's, or else the one that the arguments name.
  const std::string tenant;
  const bool is_from_api;
  bool may_include_tenants = false; ///< besides those of `include`
  boost::json::array notes{}; ///< what else the command does, for `troupe ctl`

  std::string text(std::string_view argument) const;
  bool has(std::string_view argument) const { return !text(argument).empty(); }
  std::optional<std::uint64_t> number(std::string_view argument);
  /// The node that the arguments name, or else this one.
  std::string node() const;

  /// @param node_name  empty: the nodes that the operation's traits call for
  boost::json::value ask(const operation& what,
                         const std::string& node_name = {});
  boost::json::object ask_object(const operation& what);
  /// The replies of one node or of all. The reply names those that are silent.
  boost::json::array ask_nodes(const operation& what,
                               const std::string& node_name);
  bool lacks_nodes() const { return !missing_.empty(); }
  /// The row with this value; `what` names it in the error if there is none.
  boost::json::object find(const boost::json::value& rows, std::string_view key,
                           const std::string& value, const char* what);

  void add(std::string_view kind, std::uint64_t count,
           precision how = precision::exact);
  /// Names a tenant as affected. Any other text is ignored.
  void include(std::string_view name);
  /// Does that for the tenants whose topics a filter can match.
  void include_filter(std::string_view filter);
  void fail(const base::error& error);
  operation_result reply() &&;

private:
  boost::json::object arguments_;
  std::optional<base::error> error_;
  boost::json::array affected_;
  boost::json::array missing_;
  std::set<std::string> tenants_;
};

} // namespace troupe::admin::ops
