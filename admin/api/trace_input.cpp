#include "admin/api/trace_input.hpp"

#include "admin/api/api_time.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// @returns what is wrong, or nothing.
std::string read_times(const json::object& body, trace_plan& into) {
  constexpr std::int64_t usual_ms = 600'000;
  constexpr std::int64_t week_ms = 604'800'000;
  for (const auto* name : {"start_at", "end_at"})
    if (body.contains(name) && !read_api_time(server::text_in(body, name)))
      return std::string{name} + " has to be a time such as "
             + base::print_time(base::wall_ms() + usual_ms)
             + ", or seconds since 1970";
  into.start_ms =
    std::max(base::wall_ms(),
             read_api_time(server::text_in(body, "start_at")).value_or(0));
  into.end_ms = read_api_time(server::text_in(body, "end_at"))
                  .value_or(into.start_ms + usual_ms);
  if (into.end_ms <= into.start_ms || into.end_ms > into.start_ms + week_ms)
    return "end_at has to be within seven days after "
           + base::print_time(into.start_ms);
  // It may begin early, and no node traces for longer.
  into.end_ms =
    std::min(into.end_ms, into.start_ms + week_ms - trace_plan_step.count());
  return {};
}

} // namespace

std::string_view api_trace_type(std::string_view target) {
  return target == "client"    ? "clientid"
         : target == "address" ? "ip_address"
         : target == "rule"    ? "ruleid"
                               : target;
}

json::object plan_object(const trace_plan& plan, std::string_view status) {
  const auto type = api_trace_type(
    ops::trace_target_names.at(static_cast<std::size_t>(plan.trace.target)));
  return {{"name", plan.trace.name},
          {"status", status},
          {"start_at", base::print_time(plan.start_ms)},
          {"end_at", base::print_time(plan.end_ms)},
          {"type", type},
          {"follows", plan.trace.follows},
          {type, plan.trace.follows}};
}

base::result<trace_plan> read_plan(const json::object& body) {
  constexpr std::size_t follows_max = 32'768; // Escaped, it fits a record.
  trace_plan plan{{server::text_in(body, "name")}};
  auto& trace = plan.trace;
  const auto type = server::text_in(body, "type");
  trace.follows = server::text_in(body, type);
  if (trace.follows.empty())
    return ops::invalid(type + " is missing: it names what to trace");
  if (trace.follows.size() > follows_max)
    return ops::invalid(type + " may have at most 32KB");
  for (std::size_t i = 0; i < ops::trace_target_names.size(); ++i)
    if (type == api_trace_type(ops::trace_target_names[i]))
      trace.target = static_cast<ops::trace_target>(i);
  if (body.contains("payload_limit"))
    trace.payload_max = server::number_in(body, "payload_limit");
  if (const auto how = server::text_in(body, "payload_encode"); !how.empty())
    trace.payload = how == "hidden" ? actors::trace_payload::none
                    : how == "hex"  ? actors::trace_payload::hex
                                    : actors::trace_payload::text;
  if (const auto valid = trace.check(); !valid)
    return valid.error();
  if (auto wrong = read_times(body, plan); !wrong.empty())
    return ops::invalid(std::move(wrong));
  return plan;
}

} // namespace troupe::admin
