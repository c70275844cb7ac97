#pragma once
// Translates between trace plans and EMQX's form of a trace.

#include "admin/operations/clients/trace_plans.hpp"

namespace troupe::admin {

/// EMQX's name for one of `ops::trace_target_names`.
std::string_view api_trace_type(std::string_view target);
/// Reads the body of `POST /trace`.
base::result<trace_plan> read_plan(const boost::json::object& body);
boost::json::object plan_object(const trace_plan& plan,
                                std::string_view status);

} // namespace troupe::admin
