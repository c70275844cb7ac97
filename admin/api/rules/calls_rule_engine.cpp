// Rules over the stream of messages.

#include "admin/api/api_server.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/api/rules/calls.hpp"
#include "admin/api/rules/definition_desk.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/definitions/placeholder_check.hpp"
#include "rules/sinks/input/trial.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <array>

namespace troupe::admin {

namespace {
namespace rule_engine_routes {

namespace json = boost::json;
using desk = definition_desk;
constexpr auto rule = rules::sinks::subject::rule;

constexpr auto sql_field =
  text("sql", "SELECT or FOREACH, see docs/reference/sql.md").in(1, 65'535);
constexpr api_field actions_field =
  any("actions", "type:name of an action, or an object with the function "
                 "republish and its args, or console")
    .many();
constexpr api_field enable_field =
  boolean("enable", "Whether the rule processes messages");
constexpr api_field store_qos0_field =
  boolean("store_qos0", "Whether QoS 0 messages are also stored on the disk "
                        "until they are delivered");
constexpr api_field metadata_field =
  any("metadata", "Any JSON value, which is stored unchanged");
/// An answer may be sent back as it came.
constexpr api_field rule_fields[] = {
  text("id", "Letters, digits, - and _; generated if it is missing"),
  text("name", "Free text"),
  sql_field,
  actions_field,
  enable_field,
  store_qos0_field,
  text("description", "Free text"),
  metadata_field,
  text("from", "Only in responses: the filters of FROM").many(),
  text("warnings",
       "Only in responses: likely errors in the SQL, and missing actions")
    .many(),
  any("action_details", "Only in responses: the type, name, status and "
                        "dead_letter_topic of each action")
    .many(),
  text("stopped", "Only in responses: why the rule has stopped").or_null(),
  boolean("from_file",
          "Only in responses: whether a configuration file defines the rule"),
  text("created_at", "Only in responses: an RFC 3339 time"),
  text("last_modified_at", "Only in responses: an RFC 3339 time"),
  any("missing", "Only in responses: the nodes that did not answer").many(),
};
constexpr api_field given = object(rule_fields);
constexpr api_field action_fields[] = {
  text("type", "The type of the action").must(),
  text("name", "The name of the action").must(),
  text("status", "Its status, or not_found").must(),
  text("status_reason", "Its last error"),
  driver_schema::nodes,
  text("dead_letter_topic", "The topic for its dead letters"),
};
constexpr api_field from_field =
  text("from", "The filters of FROM").many().must();
constexpr api_field warnings_field =
  text("warnings", "Likely errors in the SQL").many().must();
/// Code for clients that were generated from 0.7 may name any field of a rule.
constexpr auto check_fields = [] {
  auto all = std::to_array(rule_fields);
  for (auto& field : all)
    if (field.name == from_field.name)
      field = from_field;
    else if (field.name == warnings_field.name)
      field = warnings_field;
    else
      field.help = "Never sent; declared for clients of version 0.7";
  return all;
}();
constexpr api_field view_fields[] = {
  text("id", "The id of the rule").must(),
  text("name", "Free text").must(),
  sql_field.must(),
  actions_field.must(),
  enable_field.must(),
  store_qos0_field.must(),
  text("description", "Free text").must(),
  metadata_field,
  from_field,
  warnings_field,
  object("action_details", "The actions of connectors", action_fields)
    .many()
    .must(),
  text("stopped", "Why the rule has stopped").or_null().must(),
  boolean("from_file", "Whether a configuration file defines the rule").must(),
  text("created_at", "When the rule was created").must(),
  text("last_modified_at", "When the rule was last changed").must(),
  missing_nodes_field,
};
constexpr api_field view = object(view_fields);
constexpr api_field filters[] = {
  page_parameter,
  limit_parameter,
  boolean("enable", "Only enabled, or only disabled, rules"),
  text("like_id", "Only rules with this text in the id"),
  text("like_description", "Only rules with this text in the description"),
  text("from", "Only rules with this filter in FROM"),
  text("like_from", "Only rules with this text in FROM"),
  text("match_from", "Only rules that read this topic"),
  text("action", "Only rules with this action").many(),
  text("source", "Only rules that read this source").many(),
};
constexpr api_field trial_fields[] = {
  sql_field.must(),
  any("context",
      "The test input: event_type and the columns that /rule_events lists"),
};
constexpr api_field trial = object(trial_fields);
constexpr api_field draft_fields[] = {
  sql_field.must(), actions_field,
  text("id", "The name of the rule in warnings about its actions")};
constexpr api_field draft = object(draft_fields);
constexpr api_field event_fields[] = {
  text("event", "The name of the event in FROM").must(),
  text("event_type", "The name of the event in /rule_test").must(),
  map("title", "The title by language").must(),
  text("columns", "The columns that SELECT * returns").many().must(),
  any("test_columns", "Example values for a test").must(),
  text("sql_example", "An example rule that reads the event").must(),
};

api_result test(api_server& api, const api_request& request) try {
  auto body = request.body.as_object();
  const auto* context =
    body.emplace("context", json::object{}).first->value().if_object();
  if (context == nullptr)
    throw std::invalid_argument{"context has to be an object"};
  auto& rules = *api.on_control([](server::broker& x) { return &x.rules(); });
  if (auto output = rules::sinks::test_rule(server::text_in(body, "sql"),
                                            *context, rules.engine().schemas()))
    return std::move(*output);
  return api_result::failure(412, "NOT_MATCH", "FROM or WHERE does not match");
} catch (const std::logic_error& e) { // or too large
  return api_result::failure(400, "BAD_REQUEST", e.what());
}

api_result check(api_server& api, const api_request& request) try {
  const auto x = rules::sinks::checked(rule, request.body.as_object());
  auto& rules = *api.on_control([](server::broker& of) { return &of.rules(); });
  auto warnings = x.warnings;
  warnings.append_range(rules::sinks::placeholder_warnings(x, nullptr));
  for (const auto& id : x.actions())
    if (id.is_string())
      if (const auto action = rules.catalog().find(
            rules::sinks::subject::action, std::string{id.get_string()}))
        warnings.append_range(rules::sinks::placeholder_warnings(x, &*action));
  return {200, json::object{{"from", rules::sinks::to_array(x.from)},
                            {"warnings", rules::sinks::to_array(warnings)}}};
} catch (const std::invalid_argument& e) {
  return api_result::failure(400, "BAD_REQUEST", e.what());
}

api_result events(api_server&, const api_request&) {
  return {200, rules::sinks::describe_inputs()};
}

constexpr api_outcome none{404, "There is no such rule"};
constexpr api_outcome page[] = {{200, "Rules", page_of(view_fields)}};
constexpr api_outcome created[] = {
  {201, "The rule was created, and messages are stored for it from now on",
   view},
  {400, "The rule is invalid, or its id is in use"}};
constexpr api_outcome shown[] = {{200, "The rule", view}, none};
constexpr api_outcome changed[] = {
  {200, "The changed rule; omitted fields are unchanged", view},
  none,
  {409, "The change would discard waiting messages (MESSAGES_WAITING), or a "
        "configuration file defines the rule (CONFLICT)"}};
constexpr api_outcome deleted[] = {
  {204, "The rule was deleted"},
  none,
  {409, "A configuration file defines the rule"}};
constexpr api_outcome tested[] = {
  {200, "The output, which is a list for FOREACH", any("", "")},
  {400, "The SQL is invalid, or fails on this input"},
  {412, "FROM or WHERE does not match (NOT_MATCH)"}};
constexpr api_outcome checked[] = {
  {200, "The SQL is valid", object(check_fields)},
  {400, "The SQL is invalid, and the message names the line, the column and "
        "the remedy"}};
constexpr api_outcome all_events[] = {
  {200, "Messages and events", object(event_fields).many()}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/rules",
   .summary = "List rules",
   .access = api_access::read,
   .answer = &at_desk<rule, &desk::list>,
   .parameters = filters,
   .outcomes = page,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/rules",
   .summary = "Create a rule",
   .access = api_access::change,
   .answer = &at_desk<rule, &desk::create>,
   .outcomes = created,
   .body = &given,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/rules/{id}",
   .summary = "Show a rule",
   .access = api_access::read,
   .answer = &at_desk<rule, &desk::show>,
   .outcomes = shown,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/rules/{id}",
   .summary = "Change a rule, or start one that was stopped",
   .access = api_access::change,
   .answer = &at_desk<rule, &desk::change>,
   .parameters = discard_parameter,
   .outcomes = changed,
   .body = &given,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/rules/{id}",
   .summary = "Delete a rule, with the messages that wait for it",
   .access = api_access::change,
   .answer = &at_desk<rule, &desk::remove>,
   .parameters = discard_parameter,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/rules/{id}/metrics",
   .summary = "Show the counters of a rule",
   .access = api_access::read,
   .answer = &at_desk<rule, &desk::metrics>,
   .outcomes = metrics_outcomes,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/rules/{id}/metrics/reset",
   .summary = "Reset the counters of a rule",
   .access = api_access::change,
   .answer = &at_desk<rule, &desk::reset_metrics>,
   .outcomes = done_outcomes,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/rule_test",
   .summary = "Test SQL on a message or an event without running any action",
   .access = api_access::change,
   .answer = &test,
   .outcomes = tested,
   .body = &trial,
   .audit = api_auditing::none,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/rule_check",
   .summary = "Check SQL for errors, and against the placeholders of actions",
   .access = api_access::change,
   .answer = &check,
   .outcomes = checked,
   .body = &draft,
   .audit = api_auditing::none,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/rule_events",
   .summary = "List the events that FROM can name, with their columns",
   .access = api_access::read,
   .answer = &events,
   .outcomes = all_events,
   .strictness = api_strictness::lenient},
};

} // namespace rule_engine_routes
} // namespace

std::span<const api_call> rule_engine_calls() {
  return rule_engine_routes::calls;
}

} // namespace troupe::admin
