// The configuration that is in force on a node, and its change on all nodes.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/emqx_settings.hpp"
#include "admin/api/setting_changes.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node/configuration.hpp"
#include "config/schema.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace configs_routes {

operation_result ask_node(api_server& api, const api_request& request,
                          const operation& what) {
  const auto& node = request.parameter("node");
  if (!node.empty() && std::ranges::count(node_names(api), node) == 0)
    return ops::not_found("there is no node "
                          + ops::in_quotes(server::shortened(node, 64))
                          + "; GET /nodes lists all");
  return node.empty() ? api.run(request, what)
                      : api.run_on(node, request, what);
}

operation_result settings_of(api_server& api, const api_request& request) {
  auto reply = ask_node(api, request, ops::show_settings{});
  if (!reply)
    return reply;
  return std::move(reply->as_object()["settings"]);
}

operation_result section_of(api_server& api, const api_request& request,
                            const std::string& name) {
  auto all = settings_of(api, request);
  if (!all)
    return all;
  auto& sections = all->as_object();
  if (name == "global_zone") // EMQX keeps these two in its default zone.
    return json::value(
      json::object{{"mqtt", sections["mqtt"]},
                   {"flapping_detect", sections["flapping_detect"]}});
  auto* found = &*all;
  for (const auto& part : config::split(name))
    found = found != nullptr && found->is_object()
              ? found->get_object().if_contains(part)
              : nullptr;
  if (found != nullptr)
    return std::move(*found);
  std::string known;
  for (const auto& x : sections)
    known += (known.empty() ? "" : ", ") + std::string{x.key()};
  return ops::not_found("there is no section "
                        + ops::in_quotes(server::shortened(name, 64))
                        + "; the sections are " + known);
}

api_result show_all(api_server& api, const api_request& request) {
  const auto& key = request.parameter("key");
  if (key.empty())
    return to_api(settings_of(api, request));
  auto section = section_of(api, request, key);
  if (!section)
    return to_api(section.error());
  json::object one;
  one[key] = std::move(*section);
  return json::value(std::move(one));
}

api_result show_section(api_server& api, const api_request& request) {
  return to_api(section_of(api, request, request.parameter("section")));
}

api_result change_section(api_server& api, const api_request& request) {
  const auto& name = request.parameter("section");
  const auto now = section_of(api, request, name);
  if (!now)
    return to_api(now.error());
  if (!now->is_object()) // It is a single setting.
    return set_settings(api, request, {{name, request.body}}, true,
                        &show_section);
  if (!request.body.is_object())
    return to_api(ops::invalid("the body has to be an object with settings"));
  return set_section(api, request, name == "global_zone" ? "" : name + '.',
                     request.body.get_object(), &show_section);
}

api_result show_schema(api_server& api, const api_request& request) {
  return to_api(ask_node(api, request, ops::describe_settings{}));
}

constexpr api_field section_fields[] = {
  text("name", "The section; empty for the settings outside sections").must(),
  text("about", "What the section is for").must(),
};
constexpr api_field setting_fields[] = {
  text("key", "The full key, such as mqtt.max_inflight").must(),
  text("section", "The name of its section").must(),
  text("type", "The type of its values, such as integer, duration or choice")
    .must(),
  text("choices", "The values of the type choice").many(),
  text("min", "The lowest value, or the shortest length of a string"),
  text("max", "The highest value, or the greatest length of a string"),
  text("unit", "What a number counts"),
  text("none", "The word for no value, such as infinity"),
  any("default", "The default").must(),
  text("help", "What the setting does").must(),
  boolean("hot", "Whether it changes without a restart").must(),
  boolean("secret", "Whether its value is hidden").must(),
  text("locked", "Why only the configuration file can change it")
    .one_of("restart|file|secret|lockout")
    .or_null()
    .must(),
  any("value", "The value in force").must(),
  text("origin", "Where that value comes from")
    .one_of("default|file|environment|command_line|cluster")
    .must(),
  text("where", "The line or variable that has the node's own value").must(),
  any("configured", "The node's own value, if the origin is cluster"),
};
constexpr api_field schema_fields[] = {
  text("node", "The name of the node").must(),
  object("sections", "The sections", section_fields).many().must(),
  object("settings", "The settings", setting_fields).many().must(),
};
constexpr api_outcome described[] = {
  {200, "Each setting of the node", object(schema_fields)},
  {404, "There is no such node."}};
constexpr api_field new_values =
  any({}, "Some or all settings of the section, or the bare value if the path "
          "names one setting");
constexpr api_outcome changed[] = {
  {200, "The section after the change", any({}, "")},
  {400, "A value is invalid on a node, or only the file can change it. Nothing "
        "was changed."},
  {404, "There is no such section."},
  {409, "Another change came first."},
  {500, "The change is stored, but a node cannot apply it."}};
constexpr api_field parameters[] = {
  text("node", "The node to ask; by default the one that answers"),
  text("key", "Only this section, for example mqtt"),
};
constexpr api_outcome outcomes[] = {
  {200,
   "The settings have the names of the configuration file. Secrets are shown "
   "as ******.",
   any({}, "")},
  {404, "There is no such node or section."}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/configs",
   .summary = "Show the settings that are in force",
   .access = api_access::read,
   .answer = &show_all,
   .parameters = parameters,
   .outcomes = outcomes,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/configs/{section}",
   .summary = "Show one section of the settings that are in force",
   .access = api_access::read,
   .answer = &show_section,
   .parameters = std::span{parameters}.first(1),
   .outcomes = outcomes,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/configs/{section}",
   .summary = "Change the given settings of a section on all nodes",
   .access = api_access::change,
   .answer = &change_section,
   .outcomes = changed,
   .body = &new_values},
  {.method = api_method::get,
   .path = "/configs_schema",
   .summary = "Describe each setting, with its value and the value's origin",
   .access = api_access::read,
   .answer = &show_schema,
   .parameters = std::span{parameters}.first(1),
   .outcomes = described},
};

} // namespace configs_routes
} // namespace

std::span<const api_call> configuration_calls() {
  return configs_routes::calls;
}

} // namespace troupe::admin
