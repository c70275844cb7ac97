// The tree of device groups.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/devices/device_groups.hpp"
#include "admin/operations/errors.hpp"
#include "devices/catalog.hpp"

namespace troupe::admin {

namespace {
namespace device_group_routes {

using registry_input::given_text;
using registry_input::given_version;

api_result list(api_server& api, const api_request& request) {
  const auto skip = (request.page() - 1) * request.limit();
  auto reply =
    api.run(request,
            ops::list_device_groups{request.parameter("parent"),
                                    request.who.tenant, skip, request.limit()});
  if (!reply)
    return to_api(reply.error());
  const auto count = server::number_in(reply->at("meta").as_object(), "count");
  return api_page(std::move(reply->at("data").as_array()), request, count,
                  skip + request.limit() < count);
}

api_result create(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  const auto name = given_text(body, "name");
  if (name.has_value() == body.contains("path"))
    return to_api(ops::invalid("the body has to have either name or path"));
  if (name)
    if (const auto valid = devices::check_group_name(*name); !valid)
      return to_api(valid.error());
  return registry_input::created(api.run(
    request, ops::create_device_group{
               name.value_or(server::text_in(body, "path")),
               server::text_in(body, "parent"),
               server::text_in(body, "namespace"), request.who.tenant}));
}

api_result show(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::show_device_group{request.parameter("id"),
                                                        request.who.tenant}));
}

api_result change(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  return to_api(api.run(
    request,
    ops::change_device_group{request.parameter("id"), request.who.tenant,
                             given_version(request), given_text(body, "name"),
                             given_text(body, "parent")}));
}

api_result remove(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::delete_device_group{request.parameter("id"),
                                              request.who.tenant,
                                              given_version(request)}));
}

constexpr api_field name_field = text("name", "The name, without a slash");
constexpr api_field parent_field =
  text("parent", "The ID or path of the group above it; null for a root")
    .or_null();
constexpr api_field group_fields[] = {
  integer("id", "It stays when the group is renamed or moved").must(),
  name_field.must(),
  integer("parent", "The ID of the group above it").or_null(),
  text("path", "The names from the root down, such as east/outlet-17").must(),
  text("namespace", "The tenant; empty for the head office").must(),
  registry_input::version_field.must()};
constexpr api_field group = object(group_fields);
constexpr api_field creation_fields[] = {
  name_field,
  text("path", "In place of name: up to 7 names with slashes between them. "
               "Missing groups on the way are created too"),
  parent_field,
  text("namespace",
       "The tenant of a new root and of all groups below it, or @head-office")};
constexpr api_field creation = object(creation_fields);
constexpr api_field change_fields[] = {name_field, parent_field,
                                       registry_input::version_field};
constexpr api_field change_body = object(change_fields);

constexpr api_field id_field = text("id", "The ID or path of the group");
constexpr api_field list_parameters[] = {
  text("parent", "Lists only the groups directly below this ID or path"),
  page_parameter, limit_parameter};
constexpr api_field named[] = {id_field};
constexpr api_field deletion_parameters[] = {id_field,
                                             registry_input::version_field};

constexpr api_outcome no_group{404, "The group does not exist"};
constexpr api_outcome listed[] = {
  {200, "The groups, by path", page_of(group_fields)}, no_group};
constexpr api_outcome made[] = {
  {201, "The new group", group},
  {409, "The path is taken, or its root is another tenant's"}};
constexpr api_outcome shown[] = {{200, "The group", group}, no_group};
constexpr api_outcome changed[] = {
  {200, "The group", group},
  no_group,
  {409, "The path is taken, or the version is not the current one"}};
constexpr api_outcome deleted[] = {
  {204, "The group was deleted"},
  no_group,
  {409, "Groups, devices, a kind or an open job refer to the group, or the "
        "version is not the current one"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/device_groups",
   .summary = "List the groups of devices",
   .access = api_access::read,
   .answer = &list,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/device_groups",
   .summary = "Create a group",
   .access = api_access::change,
   .answer = &create,
   .outcomes = made,
   .body = &creation,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::get,
   .path = "/device_groups/{id}",
   .summary = "Show a group",
   .access = api_access::read,
   .answer = &show,
   .parameters = named,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/device_groups/{id}",
   .summary = "Rename or move a group",
   .access = api_access::change,
   .answer = &change,
   .parameters = named,
   .outcomes = changed,
   .body = &change_body,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::del,
   .path = "/device_groups/{id}",
   .summary = "Delete an empty group",
   .access = api_access::change,
   .answer = &remove,
   .parameters = deletion_parameters,
   .outcomes = deleted,
   .tenants = api_tenancy::by_owner},
};

} // namespace device_group_routes
} // namespace

std::span<const api_call> device_group_calls() {
  return device_group_routes::calls;
}

} // namespace troupe::admin
