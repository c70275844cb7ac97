#include "rules/sinks/schemas/schema_checks.hpp"

#include "rules/connectors/confluent.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/schemas/proto_text.hpp"
#include "rules/sql/statement.hpp"

#include <boost/json/parser.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using connectors::bad_setting;
using connectors::setting;
using connectors::text_of;
using kind = setting::kind;
using need = sql::schema_use::kind;

constexpr auto of_both = joined(
  std::array{
    setting{"name", kind::text, "The name that rules use", {}, true},
    setting{"description", kind::text, "Free text for operators", "\"\""}},
  connectors::ignored("created_at", "last_modified_at", "from_file", "missing",
                      "status", "status_reason", "node_status", "rules",
                      "validations"));

constexpr auto of_schemas = joined(
  of_both,
  std::array{setting{"type",
                     kind::text,
                     "avro, json or protobuf",
                     {},
                     true,
                     "avro|json|protobuf"},
             setting{"source", kind::text, "The schema, as text", {}, true},
             setting{"imports", kind::any,
                     "The texts of imported .proto files, by their paths"}});

constexpr setting registry_type{
  "type",          kind::text, "The kind of registry",
  "\"confluent\"", false,      "confluent"};

/// The reader of rules does not tell where JSON is wrong.
void check_json(std::string_view source) {
  json::parse_options deep;
  deep.max_depth = sql::depth_max;
  json::parser reader{{}, deep};
  json::error_code error;
  const auto offset = reader.write(source, error);
  if (error)
    throw sql::syntax_error{source, offset,
                            error.message() + "; it must be JSON"};
}

void remove_byte_order_mark(json::string& text) {
  if (text.starts_with("\xEF\xBB\xBF"))
    text.erase(std::size_t{0}, std::size_t{3});
}

/// Checks `imports`, and brings the texts into the form in which they are
/// stored. It precedes the check of the settings, which limits `source`.
void prepare_schema_files(json::object& fields) {
  constexpr std::size_t imports_max = 100;
  constexpr std::size_t path_bytes_max = 255;
  constexpr std::size_t total_bytes_max = std::size_t{192} << 10;
  if (const auto* none = fields.if_contains("imports");
      none != nullptr
      && (none->is_null() || (none->is_object() && none->get_object().empty())))
    fields.erase("imports");
  const bool is_protobuf = text_of(fields, "type") == "protobuf";
  std::vector<std::pair<std::string, json::string*>> texts;
  if (auto* source = fields.if_contains("source");
      source != nullptr && source->is_string())
    texts.emplace_back("source", &source->get_string());
  if (auto* imports = fields.if_contains("imports")) {
    if (!is_protobuf)
      throw bad_setting{"imports: only a protobuf schema has imports"};
    if (!imports->is_object() || imports->get_object().size() > imports_max)
      throw bad_setting{"imports: must be an object with the texts of at most "
                        "100 files by their paths"};
    for (auto& file : imports->get_object()) {
      const std::string path{file.key().data(), file.key().size()};
      const auto place = "imports: " + connectors::cited(path);
      if (!path.ends_with(".proto") || path.size() > path_bytes_max
          || !file.value().is_string())
        throw bad_setting{
          place
          + ": write a path of up to 255 bytes in quotes, such as "
            "\"geo/point.proto\", and the file's text as its value"};
      texts.emplace_back(place, &file.value().get_string());
    }
  }
  std::size_t given_bytes = 0;
  for (const auto& file : texts) {
    remove_byte_order_mark(*file.second);
    given_bytes += file.second->size();
  }
  if (!is_protobuf || given_bytes <= sql::schema_file_bytes_max)
    return;
  // Comments are often three quarters of a large set of files.
  std::size_t stored_bytes = 0;
  for (const auto& [place, text] : texts) {
    const auto code =
      sql::protobuf::without_comments({text->data(), text->size()});
    if (code.size() > sql::schema_file_bytes_max)
      throw bad_setting{
        place + ": has more than 65535 bytes without its comments; split it"};
    text->assign(code.data(), code.size());
    stored_bytes += code.size();
  }
  if (stored_bytes > total_bytes_max)
    throw bad_setting{"imports: the files have more than 192 KB without their "
                      "comments; leave out those that no field needs"};
}

std::vector<sql::schema_use> uses_of(const definition& rule) {
  if (rule.of != subject::rule || !rule.enabled() || rule.needs.empty())
    return {};
  return sql::statement::parse(text_of(rule.settings, "sql")).schema_uses();
}

} // namespace

definition checked_of_registry(subject of, json::object given,
                               const definition* before) {
  definition made{of};
  if (of == subject::schema) {
    if (auto* source = given.if_contains("source");
        source != nullptr && source->is_structured())
      *source = json::serialize(*source);
    prepare_schema_files(given);
    made.settings = connectors::checked(given, of_schemas);
    make_schema(made);
  } else {
    const auto its = connectors::confluent_settings();
    if (before != nullptr)
      keep_secrets(given, before->settings, its);
    std::vector<setting> all{of_both.begin(), of_both.end()};
    all.push_back(registry_type);
    all.insert(all.end(), its.begin(), its.end());
    made.settings = connectors::checked(given, all);
    connectors::make_confluent_client(made.settings);
  }
  made.id = text_of(made.settings, "name");
  return made;
}

sql::schema_ptr make_schema(const definition& x) try {
  const auto type = text_of(x.settings, "type");
  const auto source = text_of(x.settings, "source");
  if (type != "protobuf")
    check_json(source);
  const auto imports = connectors::map_of(x.settings, "imports");
  return sql::compile_schema(
    type, source, sql::schema_imports(imports.begin(), imports.end()));
} catch (const std::invalid_argument& e) {
  throw bad_setting{std::string{"source: "} + e.what()};
}

void check_use(const definition& rule, const definition& schema) {
  if (schema.of != subject::schema || !rule.uses(schema))
    return;
  const auto made = make_schema(schema);
  for (const auto& use : uses_of(rule))
    if (use.needs != need::registry && use.name == schema.id)
      if (const auto why = use.wrong_with(*made); !why.empty())
        throw bad_setting{rule.title() + " would not work: " + why};
}

void check_uses(const definition& x, const actors::record_board& among) {
  if (x.of == subject::schema)
    for (const auto& rule : find_all(among, subject::rule))
      check_use(rule, x);
  for (const auto& use : uses_of(x))
    if (!find(among,
              use.needs == need::registry ? subject::registry : subject::schema,
              use.name))
      throw bad_setting{"sql: " + use.why_missing()};
  if (!x.needs.empty())
    for (const auto& schema : find_all(among, subject::schema))
      check_use(x, schema);
}

} // namespace troupe::rules::sinks
