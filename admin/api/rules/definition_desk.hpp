#pragma once
// The calls that are alike for connectors, actions, sources and rules.

#include "admin/api/api_call.hpp"
#include "rules/sinks/definitions/definition.hpp"

namespace troupe::rules::sinks {
class rule_service;
} // namespace troupe::rules::sinks

namespace troupe::admin {

/// For one request, whose path has the parameter `id` where it is about one.
class definition_desk {
public:
  using call = api_result (definition_desk::*)();

  /// Has `what` answer, and turns what it throws into a status.
  static api_result answer(api_server& api, const api_request& request,
                           rules::sinks::subject of, call what);

  api_result list();
  api_result show();
  api_result create();
  api_result change();
  api_result remove();
  api_result enable();
  /// Has all nodes make it anew: files are read, and waits end.
  api_result start();
  api_result probe();
  api_result metrics();
  api_result reset_metrics();

private:
  definition_desk(api_server& api, const api_request& request,
                  rules::sinks::subject of);

  rules::sinks::definition named() const;
  const boost::json::object& body() const;
  boost::json::object
  put(rules::sinks::definition x,
      const std::optional<rules::sinks::definition>& before);

  api_server& api_;
  const api_request& request_;
  const rules::sinks::subject of_;
  rules::sinks::rule_service& rules_;
};

template <rules::sinks::subject Of, definition_desk::call What>
api_result at_desk(api_server& api, const api_request& request) {
  return definition_desk::answer(api, request, Of, What);
}

inline constexpr api_field discard_parameter[] = {
  boolean("discard", "Also if messages that wait are given up by it; for "
                     "DELETE, also if a configuration file has it")};

inline constexpr api_field metrics_fields[] = {
  text("id", "Whose they are").must(),
  any("metrics",
      "Of all nodes, by name; docs/reference/metrics.md explains them")
    .must(),
  any("node_metrics", "node and metrics of each").many().must(),
  text("last_failure", "Of a rule or a validation").or_null(),
  missing_nodes_field,
};
inline constexpr api_outcome metrics_outcomes[] = {
  {200, "Counted since each node has started", object(metrics_fields)},
  {404, "There is none of that id"}};
inline constexpr api_outcome done_outcomes[] = {
  {204, "Done"}, {404, "There is none of that id"}};

} // namespace troupe::admin
