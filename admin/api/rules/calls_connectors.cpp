// Connectors, actions and sources: the same calls for each.

#include "admin/api/driver_fields.hpp"
#include "admin/api/rules/calls.hpp"
#include "admin/api/rules/definition_desk.hpp"
#include "rules/connectors/connector_types.hpp"

#include <deque>

namespace troupe::admin {

using rules::sinks::subject;

namespace {
namespace connectors_routes {

namespace json = boost::json;
using desk = definition_desk;

constexpr api_field settings =
  any("", "type, name, and the settings that /connector_types and "
          "docs/reference/connectors.md list. Secrets are shown as ******, and "
          "sending that value leaves a secret unchanged");
constexpr api_field enable_parameter[] = {boolean(
  "enable", "Whether it is enabled; messages wait while it is disabled")};
constexpr api_field view_fields[] = {
  text(
    "type",
    "The type, whose settings are further fields. Secrets are shown as ******")
    .must(),
  text("name", "The name, which is unique within its type").must(),
  boolean("enable", "Whether it is enabled").must(),
  text("description", "Free text"),
  boolean("from_file", "Whether a configuration file defines it").must(),
  text("status", "The status on all nodes, or inconsistent if they differ")
    .must(),
  text("status_reason", "The last error"),
  driver_schema::nodes.must(),
  text("connector", "The connector of an action or a source"),
  text("dead_letter_topic", "The topic for an action's dead letters"),
  text("actions", "The actions that use a connector").many(),
  text("sources", "The sources that use a connector").many(),
  text("rules", "The rules that use an action or a source").many(),
  text("warnings", "The placeholders of an action that its rules cannot fill")
    .many(),
  driver_schema::further_settings,
};
constexpr api_field view = object(view_fields);
constexpr api_field type_fields[] = {
  text("type", "The name of the type").must(),
  text("title", "The name of the type for display").must(),
  integer("batch_size", "The default batch size of its actions").must(),
  object("connector_settings", "The settings of a connector",
         driver_schema::setting_fields)
    .many()
    .must(),
  object("action_parameters", "The parameters of an action",
         driver_schema::setting_fields)
    .many()
    .must(),
  object("source_parameters",
         "The parameters of a source; empty if the type has no sources",
         driver_schema::setting_fields)
    .many()
    .must(),
};

constexpr api_outcome none{404,
                           "No definition has this id, which is type:name"};
constexpr api_outcome of_file{
  409, "It is defined in a configuration file, and must be changed there"};
constexpr api_outcome listed[] = {
  {200, "The definitions, each with its status", view.many()}};
constexpr api_outcome created[] = {
  {201, "It was created, even if the other system does not answer yet", view},
  {400, "The settings are invalid, or the name is in use (ALREADY_EXISTS)"}};
constexpr api_outcome shown[] = {{200, "The settings and the status", view},
                                 none};
constexpr api_outcome changed[] = {
  {200, "The new settings and the status", view}, none, of_file};
constexpr api_outcome switched[] = {
  {204, "The change is in force"}, none, of_file};
constexpr api_outcome deleted[] = {
  {204, "It was deleted"},
  {400, "A rule, an action or a source still uses it"},
  none,
  of_file};
constexpr api_outcome probed[] = {
  {204, "The test has succeeded"},
  {400, "The test has failed (TEST_FAILED), and the message has the reason"}};
constexpr api_outcome described[] = {
  {200, "The types, each with its settings", object(type_fields).many()}};
constexpr api_outcome named[] = {
  {200, "The names of the types", text("", "").many()}};

api_result describe_types(api_server&, const api_request&) {
  json::array all;
  for (const auto& x : rules::connectors::connector_types())
    all.push_back(
      json::object{{"type", x.name},
                   {"title", x.title},
                   {"batch_size", x.batch_size},
                   {"connector_settings", describe(x.connector_settings)},
                   {"action_parameters", describe(x.action_parameters)},
                   {"source_parameters", describe(x.source_parameters)}});
  return {200, std::move(all)};
}

template <subject Of>
api_result name_types(api_server&, const api_request&) {
  json::array all;
  for (const auto& x : rules::connectors::connector_types())
    if ((Of != subject::source || !x.source_parameters.empty())
        && (Of != subject::action || !x.action_parameters.empty()))
      all.emplace_back(x.name);
  return {200, std::move(all)};
}

template <subject Of>
class calls_about {
public:
  calls_about() {
    using enum api_method;
    add(get, "s", "List the {}s", &at_desk<Of, &desk::list>, listed);
    add(post, "s", "Create a new {}", &at_desk<Of, &desk::create>, created)
      .body = &settings;
    add(get, "s/{id}", "Show one {}", &at_desk<Of, &desk::show>, shown).pool =
      api_pool::lookups;
    add(put, "s/{id}", "Replace the settings of one {}",
        &at_desk<Of, &desk::change>, changed)
      .body = &settings;
    add(del, "s/{id}", "Delete one {}", &at_desk<Of, &desk::remove>, deleted)
      .parameters = discard_parameter;
    add(put, "s/{id}/enable/{enable}", "Enable or disable one {}",
        &at_desk<Of, &desk::enable>, switched)
      .parameters = enable_parameter;
    add(post, "s/{id}/start", "Restart one {} at once",
        &at_desk<Of, &desk::start>, done_outcomes);
    auto& probe = add(post, "s_probe", "Test {} settings without storing them",
                      &at_desk<Of, &desk::probe>, probed);
    probe.body = &settings;
    probe.pool = api_pool::probes;
    // Only answers hide the secrets of a connector, and a probe has none.
    probe.audit = api_auditing::without_data;
    if constexpr (Of == subject::connector) {
      add(get, "_types", "List the {} types", &describe_types, described);
    } else {
      add(get, "_types", "List the {} types", &name_types<Of>, named);
      add(get, "s_summary", "List the {}s", &at_desk<Of, &desk::list>, listed);
      add(get, "s/{id}/metrics", "Show the counters of one {}",
          &at_desk<Of, &desk::metrics>, metrics_outcomes)
        .pool = api_pool::lookups;
      add(put, "s/{id}/metrics/reset", "Reset the counters of one {}",
          &at_desk<Of, &desk::reset_metrics>, done_outcomes);
    }
    // The routes above are EMQX's. Add a new one below, so that it is strict.
    for (auto& call : calls_)
      call.strictness = api_strictness::lenient;
  }
  static std::span<const api_call> all() {
    static const calls_about made;
    return made.calls_;
  }

private:
  /// @param rest  of the path, behind the name of the subject.
  /// @param summary  has `{}` in the place of that name.
  api_call& add(api_method method, const char* rest, std::string_view summary,
                api_patient answer, std::span<const api_outcome> outcomes) {
    // Connectors reach whatever this machine reaches: administrators alone.
    const auto access =
      method == api_method::get ? api_access::read : api_access::change;
    const auto& path =
      texts_.emplace_back('/' + std::string{name_of(Of)} + rest);
    auto& named_summary = texts_.emplace_back(summary);
    named_summary.replace(named_summary.find("{}"), 2, name_of(Of));
    return calls_.emplace_back(
      api_call{method, path, named_summary, access, answer, {}, outcomes});
  }

  std::deque<std::string> texts_;
  std::vector<api_call> calls_;
};

} // namespace connectors_routes
} // namespace

std::span<const api_call> connector_calls() {
  return connectors_routes::calls_about<subject::connector>::all();
}

std::span<const api_call> action_calls() {
  return connectors_routes::calls_about<subject::action>::all();
}

std::span<const api_call> source_calls() {
  return connectors_routes::calls_about<subject::source>::all();
}

} // namespace troupe::admin
