#pragma once
// Starts traces on the nodes, now or later. One that begins later is a record
// that all nodes share, so it outlasts restarts and the node that was asked.

#include "admin/api/api_server.hpp"

namespace troupe::admin {

inline constexpr std::string_view trace_plan_records = "trace/";
/// So often `start_due_traces` is called, and so early a trace may begin.
inline constexpr std::chrono::milliseconds trace_plan_step{1'000};

struct trace_plan {
  std::string name;
  boost::json::object with{}; ///< for `trace start`, without `for`
  std::string node{};         ///< empty: all
  std::int64_t start_ms = 0;  ///< since 1970
  std::int64_t end_ms = 0;
  std::uint64_t revision = 0; ///< of its record

  bool is_due() const;
};

/// Of a type as `troupe ctl` names it.
std::string_view api_trace_type(std::string_view kind);
/// Of the body of `POST /trace`. @returns what is wrong, or nothing.
std::string read_plan(const boost::json::object& body, trace_plan& into);
boost::json::object object_of(const trace_plan& x, std::string_view status);

// For patient calls:

/// @returns the answer of a node where it runs, with those `missing` where it
/// does not.
ctl_answer start_on_nodes(api_server& api, const api_request& by,
                          const trace_plan& what);

std::vector<trace_plan> trace_plans(api_server& api);
std::optional<ctl_failure> keep_plan(api_server& api, const trace_plan& what);
std::optional<ctl_failure> drop_plan(api_server& api, const trace_plan& what);
void start_due_traces(api_server& api);

} // namespace troupe::admin
