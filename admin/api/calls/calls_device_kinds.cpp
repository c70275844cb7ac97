// The kinds of devices.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/registry_input.hpp"
#include "admin/operations/devices/device_kinds.hpp"
#include "admin/operations/errors.hpp"

namespace troupe::admin {

namespace {
namespace kind_routes {

using registry_input::given_text;

/// Reads `enroll`, which is an object, true, false or null.
base::result<void> read_enroll(const boost::json::value& given,
                               ops::save_device_kind& save) {
  save.enroll = given.is_object() || (given.is_bool() && given.get_bool());
  save.enroll_group = save.enroll_unit = std::string{};
  if (given.is_null() || given.is_bool())
    return {};
  auto malformed =
    ops::invalid(R"(enroll has to be true, false, null or an object such as )"
                 R"({"group":"new","organizational_unit":"atm"})");
  if (!given.is_object())
    return malformed;
  const auto& fields = given.get_object();
  for (const auto& member : fields)
    if (member.key() != "group" && member.key() != "organizational_unit")
      return malformed;
  save.enroll_group = server::text_in(fields, "group");
  save.enroll_unit = server::text_in(fields, "organizational_unit");
  return {};
}

operation_result save_kind(api_server& api, const api_request& request,
                           ops::save_device_kind save) {
  const auto& body = request.body.as_object();
  save.description = given_text(body, "description");
  save.acl = given_text(body, "acl");
  save.missing_after = given_text(body, "missing_after");
  save.signed_login = registry_input::given_flag(body, "signed_login");
  save.secret_hash = given_text(body, "secret_hash");
  if (const auto* schemas = body.if_contains("schemas")) {
    save.reported_schema = save.desired_schema = std::string{};
    if (const auto* names = schemas->if_object()) {
      save.reported_schema = server::text_in(*names, "reported");
      save.desired_schema = server::text_in(*names, "desired");
    }
  }
  if (const auto* enroll = body.if_contains("enroll"))
    if (const auto read = read_enroll(*enroll, save); !read)
      return read.error();
  return api.run(request, std::move(save));
}

api_result create(api_server& api, const api_request& request) {
  return registry_input::created(
    save_kind(api, request,
              {.name = server::text_in(request.body.as_object(), "name"),
               .is_new = true}));
}

api_result change(api_server& api, const api_request& request) {
  const auto& name = request.parameter("name");
  if (given_text(request.body.as_object(), "name").value_or(name) != name)
    return to_api(ops::invalid("the name of a kind cannot be changed"));
  return to_api(save_kind(
    api, request,
    {.name = name, .version = registry_input::given_version(request)}));
}

api_result list(api_server& api, const api_request& request) {
  auto rows = api.run(request, ops::list_device_kinds{request.who.tenant});
  if (!rows)
    return to_api(rows.error());
  return api_page(std::move(rows->as_array()), request);
}

api_result show(api_server& api, const api_request& request) {
  return to_api(
    api.run(request, ops::show_device_kind{request.parameter("name"),
                                           request.who.tenant}));
}

api_result remove(api_server& api, const api_request& request) {
  return no_content(api.run(
    request, ops::delete_device_kind{request.parameter("name"),
                                     registry_input::given_version(request)}));
}

constexpr api_field name_field = text("name", "The name of the kind");
constexpr api_field schema_fields[] = {
  text("reported", "The JSON Schema for the reported state").or_null(),
  text("desired", "The JSON Schema for the desired state").or_null()};
constexpr api_field acl_field =
  any("acl", "ACL rules with topic, permission, action, and optionally qos and "
             "retain. They precede all other rules")
    .many();
constexpr api_field missing_after_field =
  text("missing_after",
       "How long a device is offline before it is missing, such as 15m")
    .or_null();
constexpr api_field signed_login_field =
  boolean("signed_login",
          "Allows Aliyun's signed login, for which new secrets are stored "
          "readable");
constexpr api_field secret_hash_field =
  text("secret_hash", "The hash for new secrets").one_of("sha256|sm3");
constexpr api_field fields[] = {
  name_field,
  text("description", "A note for operators").or_null(),
  acl_field.at_most(1'000).or_null(),
  object("schemas", "Names in the schema registry", schema_fields).or_null(),
  missing_after_field,
  signed_login_field,
  any("enroll",
      "Registers unknown devices with a trusted certificate as disabled: true, "
      "or an object with their group and the organizational_unit that their "
      "certificates must have")
    .or_null(),
  secret_hash_field,
  registry_input::version_field};
constexpr api_field kind = object(fields);
constexpr api_field enroll_fields[] = {
  text("group", "The path of the group for new devices").or_null().must(),
  text("organizational_unit", "The unit that their certificates must have")
    .or_null()
    .must()};
constexpr api_field view_fields[] = {
  name_field.must(),
  text("description", "A note for operators").must(),
  acl_field.must(),
  object("schemas", "Names in the schema registry", schema_fields).must(),
  missing_after_field.must(),
  signed_login_field.must(),
  object("enroll",
         "Registers unknown devices with a trusted certificate as disabled",
         enroll_fields)
    .or_null()
    .must(),
  secret_hash_field.must(),
  integer("version", "Counts the changes of the kind").must()};
constexpr api_field view = object(view_fields);

constexpr api_field paging[] = {page_parameter, limit_parameter};
constexpr api_field named[] = {name_field};
constexpr api_field deletion_parameters[] = {name_field,
                                             registry_input::version_field};

constexpr api_outcome no_kind{404, "The kind does not exist"};
constexpr api_outcome listed[] = {
  {200, "The kinds, by name", page_of(view_fields)}};
constexpr api_outcome made[] = {{201, "The new kind", view},
                                {409, "The name is taken"}};
constexpr api_outcome shown[] = {{200, "The kind", view}, no_kind};
constexpr api_outcome changed[] = {
  {200, "The kind; its ACL rules also apply to connected devices", view},
  no_kind,
  {409, "The version is not the current one"}};
constexpr api_outcome deleted[] = {
  {204, "The kind was deleted"},
  no_kind,
  {409, "A device or an open job has the kind, or the version is not the "
        "current one"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/device_kinds",
   .summary = "List the kinds of devices",
   .access = api_access::read,
   .answer = &list,
   .parameters = paging,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner},
  {.method = api_method::post,
   .path = "/device_kinds",
   .summary = "Create a kind",
   .access = api_access::change,
   .answer = &create,
   .outcomes = made,
   .body = &kind},
  {.method = api_method::get,
   .path = "/device_kinds/{name}",
   .summary = "Show a kind",
   .access = api_access::read,
   .answer = &show,
   .parameters = named,
   .outcomes = shown,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups},
  {.method = api_method::put,
   .path = "/device_kinds/{name}",
   .summary = "Change the given fields of a kind",
   .access = api_access::change,
   .answer = &change,
   .parameters = named,
   .outcomes = changed,
   .body = &kind},
  {.method = api_method::del,
   .path = "/device_kinds/{name}",
   .summary = "Delete a kind that has no devices",
   .access = api_access::change,
   .answer = &remove,
   .parameters = deletion_parameters,
   .outcomes = deleted},
};

} // namespace kind_routes
} // namespace

std::span<const api_call> device_kind_calls() { return kind_routes::calls; }

} // namespace troupe::admin
