// What has happened to a device.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/devices/device_timeline.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace timeline_routes {

constexpr std::string_view event_names =
  "created|connected|disconnected|missing|login_refused|changed|"
  "desired_changed|job|command|session_expired|messages_discarded|certificate";

constexpr api_field filter_parameters[] = {
  text("event", "Only these events; repeat it, or separate them with commas")
    .one_of(event_names)
    .many(),
  text("from", "The earliest time: RFC 3339, a duration ago such as 1h, or "
               "Unix seconds, milliseconds or microseconds"),
  text("to", "Only events before this time")};

constexpr api_field event_fields[] = {
  text("time", "When it happened").must(),
  text("event", "What happened").one_of(event_names).must(),
  text("subject", "The job, the named shadow, or the topic of a command")
    .or_null(),
  text("status",
       "The new status of the job's execution, command or certificate")
    .or_null(),
  text("reason", "Why it happened. That of a job needs the scope payloads")
    .or_null(),
  text("address", "The address that the device connected from").or_null(),
  map("details", "Further texts by name, which depend on the event").must()};
constexpr api_field timeline_fields[] = {
  object("data", "The events, the newest first", event_fields).many().must()};

constexpr api_outcome listed[] = {
  {200, "The timeline", object(timeline_fields)},
  {404, "The device does not exist"}};

api_result list(api_server& api, const api_request& request) {
  std::string events;
  for (const auto& name : request.all("event"))
    events.append(events.empty() ? "" : ",").append(name);
  return to_api(api.run(
    request,
    ops::list_device_events{.name = request.parameter("name"),
                            .tenant = request.who.tenant,
                            .event = events,
                            .from = request.parameter("from"),
                            .to = request.parameter("to"),
                            .sees_payloads = request.who.sees_payloads}));
}

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/devices/{name}/events",
   .summary = "List the recent events of a device",
   .access = api_access::read,
   .answer = &list,
   .parameters = filter_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
};

} // namespace timeline_routes
} // namespace

std::span<const api_call> timeline_calls() { return timeline_routes::calls; }

} // namespace troupe::admin
