// The shadows of devices, with the documents and codes of their MQTT topics.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/devices/shadows.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace shadow_routes {

constexpr api_field name_parameter =
  text("name", "The name of a named shadow; by default the classic shadow");
constexpr api_field shadow_parameters[] = {name_parameter};
constexpr api_field delete_parameters[] = {
  name_parameter, integer("version", "The version that the shadow must have")
                    .in(0, std::numeric_limits<std::int64_t>::max())};

constexpr api_field section_fields[] = {
  object("desired", "The state that the device should have", {}).or_null(),
  object("reported", "The state that the device has", {}).or_null(),
};
constexpr api_field update_fields[] = {
  object("state",
         "What is merged into the shadow, key by key; null removes a key or a "
         "section",
         section_fields)
    .or_null()
    .must(),
  integer("version", "The version that the shadow must have"),
  text("clientToken", "Up to 64 bytes that the answers repeat"),
};
constexpr api_field update_body = object(update_fields).only_text();

constexpr api_field timestamp_field =
  integer("timestamp", "The time of the answer, in seconds since 1970").must();
constexpr api_field token_field =
  text("clientToken", "The clientToken of the request");
constexpr api_field document_fields[] = {
  any("state", "The objects desired, reported and delta, unless they are "
               "empty; after an update, the state as it was sent")
    .must(),
  any("metadata", "The time of each value in state").must(),
  integer("version", "The shadow's version").must(),
  timestamp_field,
  token_field,
};
constexpr api_field deletion_fields[] = {
  integer("version", "The shadow's last version").must(), timestamp_field};
constexpr api_field refusal_fields[] = {
  any("code", "The status as a number, if the shadow has refused the request")
    .must(),
  text("message", "The reason").must(),
  text("detail", "What to correct"),
  integer("timestamp", "The time of the answer, in seconds since 1970"),
  token_field,
};
constexpr api_field name_fields[] = {
  text("data", "The names of the device's named shadows").many().must()};

api_result to_document(const operation_result& reply) {
  if (!reply)
    return to_api(reply.error());
  auto result = api_result::bytes("application/json",
                                  reply->at("document").as_string().subview());
  result.status = reply->at("code").to_number<unsigned>();
  if (const auto* values = reply->as_object().if_contains(audited_member)) {
    result.audited_before.emplace(values->at("before"));
    result.audited.emplace(values->at("after"));
  }
  return result;
}

api_result show(api_server& api, const api_request& request) {
  return to_document(
    api.run(request, ops::show_shadow{request.parameter("device"),
                                      request.parameter("name"),
                                      request.who.tenant, true}));
}

api_result update(api_server& api, const api_request& request) {
  return to_document(api.run(
    request,
    ops::update_shadow{request.parameter("device"), request.parameter("name"),
                       request.who.tenant, true, request.body_text}));
}

api_result erase(api_server& api, const api_request& request) {
  ops::delete_shadow deletion{request.parameter("device"),
                              request.parameter("name"), request.who.tenant,
                              true};
  if (request.has("version"))
    deletion.version = request.number("version", 0);
  return to_document(api.run(request, deletion));
}

api_result list(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::list_shadows{request.parameter("device"),
                                                   request.who.tenant}));
}

constexpr api_outcome missing{404, "There is no such device or shadow.",
                              object(refusal_fields)};
constexpr api_outcome conflicting{409, "The shadow has another version.",
                                  object(refusal_fields)};
constexpr api_outcome throttled{
  429, "The request exceeds devices.request_rate.", object(refusal_fields)};
constexpr api_outcome shown[] = {{200, "The shadow.", object(document_fields)},
                                 missing};
constexpr api_outcome updated[] = {
  {200, "The update is committed, and the device is told of it.",
   object(document_fields)},
  {400, "The request is invalid, or the state does not match the schema.",
   object(refusal_fields)},
  {404, "There is no such device.", object(refusal_fields)},
  conflicting,
  {413, "The state would exceed 8 KB.", object(refusal_fields)},
  throttled};
constexpr api_outcome deleted[] = {
  {200, "The shadow is deleted.", object(deletion_fields)},
  missing,
  conflicting,
  throttled};
constexpr api_outcome listed[] = {{200, "The names.", object(name_fields)},
                                  {404, "There is no such device."}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/devices/{device}/shadow",
   .summary = "Show a shadow with its delta",
   .access = api_access::payloads,
   .answer = &show,
   .parameters = shadow_parameters,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   // The answer is a payload.
   .audit = api_auditing::without_data},
  {.method = api_method::post,
   .path = "/devices/{device}/shadow",
   .summary = "Update or create a shadow",
   .access = api_access::change,
   .answer = &update,
   .parameters = shadow_parameters,
   .outcomes = updated,
   .body = &update_body,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/devices/{device}/shadow",
   .summary = "Delete a shadow",
   .access = api_access::change,
   .answer = &erase,
   .parameters = delete_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/devices/{device}/shadows",
   .summary = "List the named shadows of a device",
   .access = api_access::read,
   .answer = &list,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
};

} // namespace shadow_routes
} // namespace

std::span<const api_call> shadow_calls() { return shadow_routes::calls; }

} // namespace troupe::admin
