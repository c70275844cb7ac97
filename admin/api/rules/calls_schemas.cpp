// Schemas for rules, and external registries of them.

#include "admin/api/rules/calls.hpp"
#include "admin/api/rules/definition_desk.hpp"

namespace troupe::admin {

namespace {
namespace schemas_routes {

using desk = definition_desk;
constexpr auto schema = rules::sinks::subject::schema;
constexpr auto registry = rules::sinks::subject::registry;

constexpr api_field a_schema = any(
  "", "name, type (avro, json or protobuf), source, description and, "
      "for protobuf, imports with the text of each imported file by its path; "
      "answers also have the rules and validations that use it");
constexpr api_field a_registry =
  any("", "name, type (confluent), url, and auth, which is none or has "
          "username and password. The password is shown as ******, and sending "
          "that value leaves it unchanged");

constexpr api_outcome none{404, "No definition has this name"};
constexpr api_outcome of_file{
  409, "It is defined in a configuration file, and must be changed there"};
constexpr api_outcome wrong{
  400, "The definition is invalid, or the name is in use (ALREADY_EXISTS)"};
constexpr api_outcome deleted[] = {
  {204, "It was deleted"},
  {400, "A rule, a validation or a device kind uses it"},
  none,
  of_file};

constexpr api_outcome schema_list[] = {{200, "All", a_schema.many()}};
constexpr api_outcome schema_made[] = {
  {201, "The schema was added, and rules can use it", a_schema}, wrong};
constexpr api_outcome schema_shown[] = {{200, "The schema", a_schema}, none};
constexpr api_outcome schema_changed[] = {
  {200, "The new schema", a_schema},
  {400,
   "The schema is invalid, or lacks a type that a rule or a validation uses"},
  none,
  of_file};

constexpr api_outcome registry_list[] = {
  {200, "All", any("", "An object with each registry under its name")}};
constexpr api_outcome registry_made[] = {
  {201, "The registry was added, even if it does not answer yet", a_registry},
  wrong};
constexpr api_outcome registry_shown[] = {{200, "The registry", a_registry},
                                          none};
constexpr api_outcome registry_changed[] = {
  {200, "The registry was replaced, and its cached schemas were dropped",
   a_registry},
  none,
  of_file};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/schema_registry",
   .summary = "List schemas",
   .access = api_access::read,
   .answer = &at_desk<schema, &desk::list>,
   .outcomes = schema_list,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/schema_registry",
   .summary = "Add a schema",
   .access = api_access::change,
   .answer = &at_desk<schema, &desk::create>,
   .outcomes = schema_made,
   .body = &a_schema,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/schema_registry/{id}",
   .summary = "Show a schema",
   .access = api_access::read,
   .answer = &at_desk<schema, &desk::show>,
   .outcomes = schema_shown,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/schema_registry/{id}",
   .summary = "Replace a schema",
   .access = api_access::change,
   .answer = &at_desk<schema, &desk::change>,
   .outcomes = schema_changed,
   .body = &a_schema,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/schema_registry/{id}",
   .summary = "Delete a schema",
   .access = api_access::change,
   .answer = &at_desk<schema, &desk::remove>,
   .parameters = discard_parameter,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/schema_registry_external",
   .summary = "List external registries",
   .access = api_access::read,
   .answer = &at_desk<registry, &desk::list>,
   .outcomes = registry_list,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/schema_registry_external",
   .summary = "Add an external registry",
   .access = api_access::change,
   .answer = &at_desk<registry, &desk::create>,
   .outcomes = registry_made,
   .body = &a_registry,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/schema_registry_external/registry/{id}",
   .summary = "Show an external registry",
   .access = api_access::read,
   .answer = &at_desk<registry, &desk::show>,
   .outcomes = registry_shown,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/schema_registry_external/registry/{id}",
   .summary = "Replace an external registry",
   .access = api_access::change,
   .answer = &at_desk<registry, &desk::change>,
   .outcomes = registry_changed,
   .body = &a_registry,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/schema_registry_external/registry/{id}",
   .summary = "Delete an external registry",
   .access = api_access::change,
   .answer = &at_desk<registry, &desk::remove>,
   .parameters = discard_parameter,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
};

} // namespace schemas_routes
} // namespace

std::span<const api_call> schema_calls() { return schemas_routes::calls; }

} // namespace troupe::admin
