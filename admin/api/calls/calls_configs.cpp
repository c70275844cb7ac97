// The configuration that is in force on a node.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/configuration.hpp"
#include "admin/operations/errors.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace configs_routes {

operation_result settings_of(api_server& api, const api_request& request) {
  const auto& node = request.parameter("node");
  if (!node.empty() && std::ranges::count(node_names(api), node) == 0)
    return ops::not_found("there is no node "
                          + ops::in_quotes(server::shortened(node, 64))
                          + "; GET /nodes lists all");
  auto reply = node.empty() ? api.run(request, ops::show_settings{})
                            : api.run_on(node, request, ops::show_settings{});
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
  if (auto* found = sections.if_contains(name))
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
};

} // namespace configs_routes
} // namespace

std::span<const api_call> configuration_calls() {
  return configs_routes::calls;
}

} // namespace troupe::admin
