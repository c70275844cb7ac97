// One registered device, and its credentials.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/device_fields.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/devices/device_registry.hpp"

namespace troupe::admin {

namespace {
namespace registry_routes {

using registry_input::given_flag;
using registry_input::given_text;
using registry_input::given_version;
using server::text_in;

api_result create(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  ops::create_device creation{.name = text_in(body, "name"),
                              .tenant = request.who.tenant,
                              .kind = text_in(body, "kind"),
                              .group = text_in(body, "group"),
                              .disabled =
                                !given_flag(body, "enabled").value_or(true),
                              .gateway = text_in(body, "gateway"),
                              .attributes = text_in(body, "attributes")};
  if (const auto* given = body.if_contains("credential")) {
    creation.credential = text_in(given->as_object(), "type");
    creation.secret = given_text(given->as_object(), "secret");
    creation.fingerprint = text_in(given->as_object(), "fingerprint");
  }
  return registry_input::created(api.run(request, std::move(creation)));
}

operation_result find_named(api_server& api, const api_request& request) {
  return api.run(
    request, ops::show_device{request.parameter("name"), request.who.tenant});
}

api_result show(api_server& api, const api_request& request) {
  return to_api(find_named(api, request));
}

api_result change(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return to_api(api.run(
    request, ops::change_device{.name = request.parameter("name"),
                                .tenant = request.who.tenant,
                                .version = given_version(request),
                                .kind = given_text(body, "kind"),
                                .group = given_text(body, "group"),
                                .enabled = given_flag(body, "enabled"),
                                .gateway = given_text(body, "gateway"),
                                .attributes = given_text(body, "attributes")}));
}

api_result remove(api_server& api, const api_request& request) {
  return no_content(api.run(
    request, ops::delete_device{request.parameter("name"), request.who.tenant,
                                given_version(request)}));
}

api_result list_credentials(api_server& api, const api_request& request) {
  auto found = find_named(api, request);
  if (!found)
    return to_api(found.error());
  return api_page(std::move(found->at("credentials").as_array()), request);
}

api_result add_credential(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return registry_input::created(
    api.run(request, ops::add_device_credential{
                       request.parameter("name"), request.who.tenant,
                       text_in(body, "type"), given_text(body, "secret"),
                       text_in(body, "fingerprint"),
                       given_flag(body, "rotate").value_or(false)}));
}

api_result remove_credential(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::delete_device_credential{request.parameter("name"),
                                                   request.parameter("id"),
                                                   request.who.tenant}));
}

constexpr api_field type_field =
  text("type", "By default signed for a kind with signed_login, and otherwise "
               "secret");
constexpr api_field secret_field = text(
  "secret", "A secret or a password hash; by default a secret is generated");
constexpr api_field fingerprint_field =
  text("fingerprint", "Accepts only the certificate with this SHA-256");
constexpr api_field new_credential_fields[] = {
  type_field.one_of("secret|signed|certificate"), secret_field,
  fingerprint_field,
  boolean("rotate", "Retires the earlier secrets or certificates once the "
                    "device has used this one")};
constexpr api_field new_credential = object(new_credential_fields);
constexpr api_field first_credential_fields[] = {
  type_field.one_of("secret|signed|certificate|none"), secret_field,
  fingerprint_field};

constexpr api_field name_field = text("name", "The name of the device");
constexpr api_field kind_field = text("kind", "The name of its kind");
constexpr api_field group_field =
  text("group", "The ID or path of its group, which decides its tenant")
    .or_null();
constexpr api_field enabled_field = boolean("enabled", "Whether it may log in");
constexpr api_field gateway_field =
  text("gateway", "Another device, which may use its topics").or_null();
constexpr api_field attributes_field =
  map("attributes", "All its attributes: up to 50 texts with 2 KB together")
    .or_null();
constexpr api_field creation_fields[] = {
  name_field.must(),
  kind_field.must(),
  group_field,
  enabled_field,
  gateway_field,
  attributes_field,
  object("credential", "Its first credential", first_credential_fields)};
constexpr api_field creation_body = object(creation_fields);
constexpr api_field change_fields[] = {
  kind_field,    group_field,      enabled_field,
  gateway_field, attributes_field, registry_input::version_field};
constexpr api_field change_body = object(change_fields);

constexpr api_field named[] = {name_field};
constexpr api_field list_parameters[] = {name_field, page_parameter,
                                         limit_parameter};
constexpr api_field deletion_parameters[] = {name_field,
                                             registry_input::version_field};
constexpr api_field credential_parameters[] = {
  name_field, text("id", "The ID of the credential")};

constexpr api_field shown_device = object(device_view_fields);
constexpr api_outcome no_device{404, "The device does not exist"};
constexpr api_outcome stale{409, "The version is not the current one"};
constexpr api_outcome made[] = {
  {201, "The new device. Its secret is shown only here", shown_device},
  {409, "The name is taken"}};
constexpr api_outcome shown[] = {{200, "The device", shown_device}, no_device};
constexpr api_outcome changed[] = {
  {200,
   "The device. It is disconnected if it is disabled, or has another kind or "
   "group",
   shown_device},
  no_device,
  stale};
constexpr api_outcome deleted[] = {
  {204, "The device is gone, with its shadows and its session"},
  no_device,
  stale};
constexpr api_outcome credentials_listed[] = {
  {200, "The credentials, without secrets", page_of(device_credential_fields)},
  no_device};
constexpr api_outcome credential_made[] = {
  {201, "The new credential. Its secret is shown only here",
   object(device_credential_fields)},
  no_device,
  {409, "The device has two credentials"}};
constexpr api_outcome credential_deleted[] = {
  {204, "The credential is gone. Unless it was pending, the device was "
        "disconnected"},
  {404, "The device or the credential does not exist"}};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/devices",
   .summary = "Register a device",
   .access = api_access::change,
   .answer = &create,
   .outcomes = made,
   .body = &creation_body,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/devices/{name}",
   .summary = "Show a device with its presence",
   .access = api_access::read,
   .answer = &show,
   .parameters = named,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/devices/{name}",
   .summary = "Change the given fields of a device",
   .access = api_access::change,
   .answer = &change,
   .parameters = named,
   .outcomes = changed,
   .body = &change_body,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/devices/{name}",
   .summary = "Delete a device",
   .access = api_access::change,
   .answer = &remove,
   .parameters = deletion_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/devices/{name}/credentials",
   .summary = "List the credentials of a device",
   .access = api_access::read,
   .answer = &list_credentials,
   .parameters = list_parameters,
   .outcomes = credentials_listed,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::post,
   .path = "/devices/{name}/credentials",
   .summary = "Add a credential to a device",
   .access = api_access::change,
   .answer = &add_credential,
   .parameters = named,
   .outcomes = credential_made,
   .body = &new_credential,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/devices/{name}/credentials/{id}",
   .summary = "Delete a credential of a device",
   .access = api_access::change,
   .answer = &remove_credential,
   .parameters = credential_parameters,
   .outcomes = credential_deleted,
   .tenants = api_tenancy::by_owner},
};

} // namespace registry_routes
} // namespace

std::span<const api_call> registry_calls() { return registry_routes::calls; }

} // namespace troupe::admin
