// Schema validations on topics, with the routes that EMQX has for them.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/api/rules/calls.hpp"
#include "admin/api/rules/definition_desk.hpp"
#include "admin/operations/messages/validations.hpp"

namespace troupe::admin {

namespace {
namespace validations_routes {

using desk = definition_desk;
constexpr auto validation = rules::sinks::subject::validation;

constexpr api_field check_fields[] = {
  text("type", "The type of the schema, or sql")
    .one_of("json|avro|protobuf|sql")
    .must(),
  text("schema", "The name of a schema in /schema_registry"),
  text("message_type", "The message of a protobuf schema"),
  text("sql", "A SELECT without FROM, which has to select a row"),
};
constexpr api_field log_fields[] = {
  text("level", "The level of the log line about a failure; info by default")
    .one_of("none|debug|info|notice|warning|error")
    .must()};
constexpr api_field view_fields[] = {
  text("name", "The name of the validation").must(),
  boolean("enable", "Whether it is enabled; true by default").must(),
  text("description", "Free text").must(),
  text("tags", "Free texts").many(),
  text("topics", "Topic filters, which include the prefixes of tenants")
    .many()
    .must(),
  text("strategy", "Whether all checks must pass, as by default, or one")
    .one_of("all_pass|any_pass")
    .must(),
  text("failure_action", "What follows a failure; drop by default")
    .one_of("drop|disconnect|ignore")
    .must(),
  object("log_failure", "How failures are logged", log_fields).must(),
  object("checks", "From 1 to 16 checks", check_fields).many().must(),
  integer("position",
          "Lower positions run first; by default a new validation is the last")
    .must(),
  boolean("from_file", "Whether a configuration file defines it").must(),
  integer("created_at", "Unix time in milliseconds").must(),
  integer("last_modified_at", "Unix time in milliseconds").must(),
  text("status", "running, disabled, failing if its schemas do not fit, or "
                 "inconsistent if the nodes differ")
    .must(),
  text("status_reason", "Why its schemas do not fit"),
  driver_schema::nodes.must(),
  missing_nodes_field,
};
constexpr api_field view = object(view_fields);
constexpr api_field settings =
  any("", "name, topics and checks, and optionally enable, description, tags, "
          "strategy, failure_action, log_failure and position, as the answer "
          "describes them");
constexpr api_field order_fields[] = {
  text("order", "The name of every validation, once").many().must()};
constexpr api_field order = object(order_fields);
constexpr api_field enable_parameter[] = {
  boolean("enable", "Whether it is enabled")};
constexpr api_field file_parameter[] = {
  boolean("discard", "Delete it even if a configuration file defines it")};

constexpr api_outcome none{404, "No validation has this name"};
constexpr api_outcome of_file{
  409, "It is defined in a configuration file, and must be changed there"};
constexpr api_outcome unfit{
  400, "The validation is invalid, or a schema is missing or does not fit"};
constexpr api_outcome listed[] = {
  {200, "The validations, in the order in which they run", view.many()}};
constexpr api_outcome created[] = {
  {201, "The validation is in force", view},
  {400, "The validation is invalid, a schema is missing or does not fit, or "
        "the name is in use (ALREADY_EXISTS)"}};
constexpr api_outcome changed[] = {
  {200, "The new validation is in force", view}, unfit, none, of_file};
constexpr api_outcome shown[] = {{200, "The validation", view}, none};
constexpr api_outcome deleted[] = {{204, "It was deleted"}, none, of_file};
constexpr api_outcome switched[] = {
  {204, "The change is in force"}, unfit, none, of_file};
constexpr api_outcome reordered[] = {
  {204, "The validations have the positions from 1 on"},
  {400, "A name is unknown, repeated or missing"},
  {409, "A validation of a configuration file would change its position"}};

api_result reorder(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::reorder_validations{
                       rules::sinks::texts_in(request.body.at("order"))}));
}

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/schema_validations",
   .summary = "List schema validations",
   .access = api_access::read,
   .answer = &at_desk<validation, &desk::list>,
   .outcomes = listed},
  {.method = api_method::post,
   .path = "/schema_validations",
   .summary = "Add a schema validation",
   .access = api_access::change,
   .answer = &at_desk<validation, &desk::create>,
   .outcomes = created,
   .body = &settings},
  {.method = api_method::put,
   .path = "/schema_validations",
   .summary = "Replace the schema validation that the body names",
   .access = api_access::change,
   .answer = &at_desk<validation, &desk::change>,
   .outcomes = changed,
   .body = &settings},
  {.method = api_method::post,
   .path = "/schema_validations/reorder",
   .summary = "Set the order of the schema validations",
   .access = api_access::change,
   .answer = &reorder,
   .outcomes = reordered,
   .body = &order},
  {.method = api_method::get,
   .path = "/schema_validations/validation/{id}",
   .summary = "Show a schema validation",
   .access = api_access::read,
   .answer = &at_desk<validation, &desk::show>,
   .outcomes = shown,
   .pool = api_pool::lookups},
  {.method = api_method::del,
   .path = "/schema_validations/validation/{id}",
   .summary = "Delete a schema validation",
   .access = api_access::change,
   .answer = &at_desk<validation, &desk::remove>,
   .parameters = file_parameter,
   .outcomes = deleted},
  {.method = api_method::post,
   .path = "/schema_validations/validation/{id}/enable/{enable}",
   .summary = "Enable or disable a schema validation",
   .access = api_access::change,
   .answer = &at_desk<validation, &desk::enable>,
   .parameters = enable_parameter,
   .outcomes = switched},
  {.method = api_method::get,
   .path = "/schema_validations/validation/{id}/metrics",
   .summary = "Show the counters of a schema validation",
   .access = api_access::read,
   .answer = &at_desk<validation, &desk::metrics>,
   .outcomes = metrics_outcomes,
   .pool = api_pool::lookups},
  {.method = api_method::post,
   .path = "/schema_validations/validation/{id}/metrics/reset",
   .summary = "Reset the counters of a schema validation",
   .access = api_access::change,
   .answer = &at_desk<validation, &desk::reset_metrics>,
   .outcomes = done_outcomes},
};

} // namespace validations_routes
} // namespace

std::span<const api_call> validation_calls() {
  return validations_routes::calls;
}

} // namespace troupe::admin
