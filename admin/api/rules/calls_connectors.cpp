// Connectors, actions and sources: the same calls for each.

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
  any("", "type, name, and what /connector_types and "
          "docs/reference/connectors.md list; "
          "secrets are shown as ******, and stay if they are sent so");
constexpr api_field enable_parameter[] = {
  boolean("enable", "False: messages wait")};

constexpr api_outcome none{404, "There is none of that id, type:name"};
constexpr api_outcome of_file{409, "A configuration file has it"};
constexpr api_outcome listed[] = {
  {200, "All, each with its status", settings.many()}};
constexpr api_outcome created[] = {
  {201, "Made, whether or not the other system answers", settings},
  {400, "It is wrong, or ALREADY_EXISTS"}};
constexpr api_outcome shown[] = {{200, "With its status", settings}, none};
constexpr api_outcome changed[] = {
  {200, "As it is now", settings}, none, of_file};
constexpr api_outcome switched[] = {{204, "Done"}, none, of_file};
constexpr api_outcome deleted[] = {
  {204, "It is gone"}, {400, "Something uses it"}, none, of_file};
constexpr api_outcome probed[] = {{204, "It works"},
                                  {400, "TEST_FAILED, with the reason"}};
constexpr api_outcome described[] = {
  {200, "Each with its settings", any("", "").many()}};
constexpr api_outcome named[] = {{200, "Their names", text("", "").many()}};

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
    if (Of != subject::source || !x.source_parameters.empty())
      all.emplace_back(x.name);
  return {200, std::move(all)};
}

template <subject Of>
class calls_about {
public:
  calls_about() {
    using enum api_method;
    add(get, "s", "List them", &at_desk<Of, &desk::list>, listed);
    add(post, "s", "Make one", &at_desk<Of, &desk::create>, created).body =
      &settings;
    add(get, "s/{id}", "Show one", &at_desk<Of, &desk::show>, shown);
    add(put, "s/{id}", "Replace its settings", &at_desk<Of, &desk::change>,
        changed)
      .body = &settings;
    add(del, "s/{id}", "Delete one", &at_desk<Of, &desk::remove>, deleted)
      .parameters = discard_parameter;
    add(put, "s/{id}/enable/{enable}", "Pause it, or go on",
        &at_desk<Of, &desk::enable>, switched)
      .parameters = enable_parameter;
    add(post, "s/{id}/start", "Begin anew at once", &at_desk<Of, &desk::start>,
        done_outcomes);
    add(post, "s_probe", "Try settings without keeping them",
        &at_desk<Of, &desk::probe>, probed)
      .body = &settings;
    if constexpr (Of == subject::connector) {
      add(get, "_types", "The types that there are", &describe_types,
          described);
    } else {
      add(get, "_types", "The types that there are", &name_types<Of>, named);
      add(get, "s_summary", "List them", &at_desk<Of, &desk::list>, listed);
      add(get, "s/{id}/metrics", "Its counters", &at_desk<Of, &desk::metrics>,
          metrics_outcomes);
      add(put, "s/{id}/metrics/reset", "Set them to 0",
          &at_desk<Of, &desk::reset_metrics>, done_outcomes);
    }
  }
  static std::span<const api_call> all() {
    static const calls_about made;
    return made.calls_;
  }

private:
  /// @param rest  of the path, behind the name of the subject.
  api_call& add(api_method method, const char* rest, std::string_view summary,
                api_patient answer, std::span<const api_outcome> outcomes) {
    // Connectors reach whatever this machine reaches: administrators alone.
    const auto access =
      method == api_method::get ? api_access::read : api_access::change;
    const auto& path =
      paths_.emplace_back('/' + std::string{name_of(Of)} + rest);
    return calls_.emplace_back(
      api_call{method, path, summary, access, answer, {}, outcomes});
  }

  std::deque<std::string> paths_;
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
