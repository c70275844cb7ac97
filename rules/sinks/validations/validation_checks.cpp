#include "rules/sinks/validations/validation_checks.hpp"

#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sinks/schemas/schema_checks.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using connectors::bad_setting;
using connectors::setting;
using connectors::text_of;
using kind = setting::kind;

constexpr std::size_t validation_topics_max = 100;
constexpr std::size_t validation_checks_max = 16;
constexpr std::int64_t validation_position_max = 1'000'000'000;

constexpr auto validation_settings = connectors::joined(
  std::array{
    setting{"name", kind::text, "The name of the validation", {}, true},
    setting{"enable", kind::boolean, "Whether it is enabled", "true"},
    setting{"description", kind::text, "Free text for operators", "\"\""},
    setting{"tags", kind::texts, "Free text for operators"},
    setting{"topics", kind::texts, "It lists the topic filters", {}, true},
    setting{"strategy", kind::text, "Which checks must pass", "\"all_pass\"",
            false, "all_pass|any_pass"},
    setting{"failure_action", kind::text, "What happens to an invalid message",
            "\"drop\"", false, "drop|disconnect|ignore"},
    setting{"log_failure.level", kind::text, "The level of its log lines",
            "\"info\"", false, "none|debug|info|notice|warning|error"},
    setting{"checks", kind::any, "It lists the checks", {}, true},
    setting{"position",
            kind::integer,
            "Lower positions run first",
            {},
            false,
            {},
            0,
            validation_position_max}},
  connectors::ignored("created_at", "last_modified_at", "from_file", "missing",
                      "status", "status_reason", "node_status"));

constexpr setting check_type_setting{
  "type", kind::text, "It is the check's type",
  {},     true,       "json|avro|protobuf|sql"};
constexpr std::array sql_check_settings{
  check_type_setting,
  setting{"sql", kind::text, "It is a SELECT without FROM", {}, true}};
/// Only a check of the type protobuf has the last one.
constexpr std::array schema_check_settings{
  check_type_setting,
  setting{"schema", kind::text, "It names a schema of the registry", {}, true},
  setting{"message_type", kind::text, "It names a message", {}, true}};

std::string shown_in_error(std::string_view text) {
  return protocol::json_string(protocol::shortened(text, 128));
}

void check_validated_filter(const std::string& filter) {
  const auto refuse_filter = [&](std::string_view why) {
    throw bad_setting{"topics: " + shown_in_error(filter) + std::string{why}};
  };
  if (!protocol::is_valid_topic_filter(filter))
    refuse_filter(" is not a topic filter; + fills a whole level, and # the "
                  "last one");
  const auto first = filter.substr(0, filter.find('/'));
  if (first == "$share" || first == "$queue" || first == "$exclusive"
      || first == "$delayed")
    refuse_filter(" can never match; leave the prefix out");
  if (first == "$events" || first == "$bridges" || first == "$sources")
    refuse_filter(" can never match, because the inputs of rules are not "
                  "validated; name a source's local topic, or use schema_check "
                  "in a rule");
}

json::object checked_check(const json::value& given) {
  if (!given.is_object())
    throw bad_setting{
      R"(must be an object, such as {"type":"json","schema":"NAME"})"};
  const auto type = text_of(given.get_object(), "type");
  if (type == "sql")
    return connectors::checked(given.get_object(), sql_check_settings);
  if (type != "json" && type != "avro" && type != "protobuf")
    throw bad_setting{"type: must be one of json|avro|protobuf|sql"};
  return connectors::checked(given.get_object(),
                             connectors::settings{schema_check_settings}.first(
                               type == "protobuf" ? 3U : 2U));
}

/// A misspelt column would make every message fail, or every one pass.
void refuse_unknown_columns(const json::object& check) {
  const auto query = sql::statement::parse_check(text_of(check, "sql"));
  const auto& known = message_kind().columns;
  for (const auto& use : query.column_uses()) {
    // `x = undefined` tests whether a value is missing.
    if (use.name == "undefined"
        || std::find(known.begin(), known.end(), use.name) != known.end())
      continue;
    auto refusal = "there is no column " + shown_in_error(use.name)
                   + "; put text in single quotes, or use";
    for (const auto name : known)
      refusal.append(name == known.front() ? " " : ", ").append(name);
    throw bad_setting{refusal};
  }
}

/// Calls `visit` with each check, and adds the check's number to its errors.
template <class Array, class Visitor>
void visit_checks(Array& checks, const Visitor& visit) {
  for (std::size_t i = 0; i < checks.size(); ++i)
    try {
      visit(checks[i]);
    } catch (const std::invalid_argument& error) {
      throw bad_setting{"check " + std::to_string(i + 1) + ": " + error.what()};
    }
}

std::vector<std::string> schemas_named_in(const json::object& check) {
  if (!check.contains("sql"))
    return {text_of(check, "schema")};
  const auto query = sql::statement::parse_check(text_of(check, "sql"));
  std::vector<std::string> schema_names;
  for (const auto& use : query.schema_uses())
    schema_names.push_back(use.name);
  return schema_names;
}

sql::schema_ptr demand_schema(const std::string& name,
                              const schema_finder& find_schema) {
  auto found = find_schema(name);
  if (!found)
    throw bad_setting{
      sql::schema_use{sql::schema_use::kind::any_schema, name}.why_missing()};
  return found;
}

sql::message_check make_sql_check(const json::object& check,
                                  const schema_finder& find_schema) {
  auto query = sql::statement::parse_check(text_of(check, "sql"));
  sql::message_check::schemas_by_name used;
  for (const auto& use : query.schema_uses()) {
    auto& found = used[use.name];
    if (!found)
      found = demand_schema(use.name, find_schema);
    if (const auto why = use.wrong_with(*found); !why.empty())
      throw bad_setting{why};
  }
  return {std::move(query), std::move(used)};
}

sql::message_check make_schema_check(const json::object& check,
                                     const schema_finder& find_schema) {
  const auto name = text_of(check, "schema");
  auto found = demand_schema(name, find_schema);
  if (const auto type = text_of(check, "type"); found->type_name() != type)
    throw bad_setting{"type is " + type + ", but the schema " + name
                      + " has the type " + std::string{found->type_name()}};
  auto message_type = text_of(check, "message_type");
  if (!found->wrong_with(message_type).empty())
    throw bad_setting{"message_type: the schema " + name + " has no message "
                      + shown_in_error(message_type)};
  return {std::move(found), std::move(message_type)};
}

std::int64_t position_of_validation(const definition& validation) {
  return connectors::integer_of(validation.settings, "position");
}

} // namespace

definition checked_validation(json::object given) {
  if (auto* topics = given.if_contains("topics");
      topics != nullptr && topics->is_string())
    *topics = to_array({text_of(given, "topics")});
  definition made{
    subject::validation, {}, connectors::checked(given, validation_settings)};
  made.id = text_of(made.settings, "name");

  const auto filters = connectors::texts_of(made.settings, "topics");
  if (filters.size() > validation_topics_max)
    throw bad_setting{"topics: must have at most "
                      + std::to_string(validation_topics_max)
                      + " filters; use wildcards"};
  for (const auto& filter : filters)
    check_validated_filter(filter);

  auto* checks = made.settings["checks"].if_array();
  if (checks == nullptr || checks->empty()
      || checks->size() > validation_checks_max)
    throw bad_setting{"checks: must be a list of 1 to "
                      + std::to_string(validation_checks_max) + " checks"};
  visit_checks(*checks, [&](json::value& check) {
    check = checked_check(check);
    if (check.get_object().contains("sql"))
      refuse_unknown_columns(check.get_object());
    for (const auto& name : schemas_named_in(check.get_object()))
      if (const definition named{subject::schema, name}; !made.uses(named))
        made.needs.push_back(named.title());
  });
  return made;
}

std::vector<sql::message_check> make_checks(const definition& validation,
                                            const schema_finder& find_schema) {
  std::vector<sql::message_check> made;
  visit_checks(validation.settings.at("checks").as_array(),
               [&](const json::value& check) {
                 const auto& fields = check.as_object();
                 made.push_back(fields.contains("sql")
                                  ? make_sql_check(fields, find_schema)
                                  : make_schema_check(fields, find_schema));
               });
  return made;
}

void check_validations_with(const definition& changed,
                            const actors::record_board& stored) {
  sql::message_check::schemas_by_name compiled;
  const auto find_schema = [&](const std::string& name) {
    auto& known = compiled[name];
    if (known)
      return known;
    if (changed.of == subject::schema && changed.id == name)
      known = make_schema(changed);
    else if (const auto found = find(stored, subject::schema, name))
      known = make_schema(*found);
    return known;
  };
  if (changed.of == subject::validation && changed.enabled())
    make_checks(changed, find_schema);
  if (changed.of != subject::schema)
    return;
  for (const auto& validation : find_all(stored, subject::validation))
    try {
      if (validation.enabled() && validation.uses(changed))
        make_checks(validation, find_schema);
    } catch (const std::invalid_argument& error) {
      throw bad_setting{validation.title()
                        + " would not work: " + error.what()};
    }
}

void complete_position(definition& validation, const definition& before,
                       const actors::record_board& stored) {
  if (validation.settings.contains("position"))
    return;
  auto position = position_of_validation(before);
  if (before.revision == 0)
    for (const auto& other : find_all(stored, subject::validation))
      position = std::max(position, position_of_validation(other) + 1);
  validation.settings["position"] = std::min(position, validation_position_max);
}

bool runs_before(const definition& a, const definition& b) {
  const auto first = position_of_validation(a);
  const auto second = position_of_validation(b);
  return first != second ? first < second : a.id < b.id;
}

} // namespace troupe::rules::sinks
