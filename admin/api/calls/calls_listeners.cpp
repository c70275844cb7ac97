// Listeners.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/emqx_settings.hpp"
#include "admin/api/setting_changes.hpp"
#include "admin/operations/node/listeners.hpp"
#include "config/emqx_keys.hpp"
#include "config/schema.hpp"
#include "server/broker.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace listeners_routes {

constexpr std::string_view no_listener = "BAD_LISTENER_ID";

constexpr api_field status_fields[] = {
  boolean("running", "Whether the listener accepts clients").must(),
  integer("max_connections", "The connection limit, or infinity").or_text(),
  integer("current_connections", "Clients that are connected").must(),
};
constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  object("status", "The status on that node", status_fields).must(),
};
constexpr api_field listener_fields[] = {
  text("id", "type:name").must(),
  text("type", "tcp, ssl, ws, wss or unix").must(),
  text("name", "The name of the listener").must(),
  boolean("enable", "Whether the listener runs").must(),
  text("bind", "Address as configured").must(),
  object("status", "The status of all nodes together", status_fields).must(),
  object("node_status", "The status on each node", node_fields).many().must(),
};

constexpr api_field type_fields[] = {
  text("type", "tcp, ssl, ws, wss or unix").must(),
  text("ids", "The listeners of this type").many().must(),
  boolean("enable", "Whether all listeners of this type run").must(),
  object("status", "The status of all nodes together", status_fields).must(),
  object("node_status", "The status on each node", node_fields).many().must(),
};
constexpr api_field settings =
  any({}, "An object: type and name, and the settings of a section "
          "[listeners.TYPE.NAME]. Answers add the fields of the list");

// ---- looking ---------------------------------------------------------------

using row_groups = std::map<std::string, json::array>;

row_groups grouped(const json::array& rows, std::string_view by) {
  row_groups all;
  for (const auto& x : rows)
    all[server::text_in(x.as_object(), by)].push_back(x);
  return all;
}

json::object status_of(const json::array& rows) {
  bool running = true;
  bool limited = true;
  std::uint64_t most = 0;
  std::uint64_t current = 0;
  for (const auto& x : rows) {
    running = running && x.at("running").as_bool();
    limited = limited && x.at("max_connections").is_number();
    most += server::number_in(x.as_object(), "max_connections");
    current += server::number_in(x.as_object(), "current_connections");
  }
  return {
    {"running", running},
    {"max_connections", limited ? json::value(most) : json::value("infinity")},
    {"current_connections", current}};
}

/// Rows of several nodes as one. @param same  fields that they have in common.
json::object summary_of(const json::array& rows,
                        std::initializer_list<std::string_view> same) {
  json::object made;
  for (const auto key : same)
    made[key] = rows.front().at(key);
  const auto status = status_of(rows);
  made["enable"] = status.at("running");
  made["status"] = status;
  auto& nodes = made["node_status"].emplace_array();
  for (const auto& [node, its] : grouped(rows, "node"))
    nodes.push_back(json::object{{"node", node}, {"status", status_of(its)}});
  return made;
}

/// Listeners with `enable = false`, which the node does not know of.
json::array disabled_listeners(server::broker& of) {
  json::array rows;
  config::for_each_kind(of.settings().listeners, [&](auto kind,
                                                     const auto& all) {
    for (const auto& [name, x] : all) {
      if (x.common.enable)
        continue;
      const auto id = config::listener_id(kind, name);
      auto row =
        *server::values_of(of.settings(), config::listener_section(kind, name));
      row.insert({{"id", id},
                  {"type", id.substr(0, id.find(':'))},
                  {"name", name},
                  {"running", false},
                  {"node", of.settings().node.name}});
      rows.push_back(std::move(row));
    }
  });
  return rows;
}

/// Of `tcp:default`. Empty: no configuration could have this listener.
std::string section_of(const std::string& id) {
  const auto colon = id.find(':');
  const auto type = id.substr(0, colon);
  const auto name = colon == id.npos ? "" : id.substr(colon + 1);
  const bool valid = std::ranges::count(config::listener_kinds, type) != 0
                     && config::is_listener_name(name);
  return valid ? "listeners." + type + '.' + name : "";
}

/// A node does not know a listener of the whole cluster that it could not open.
void add_unopened(api_server& api, node_rows& said) {
  const auto changes = server::stored_settings(api.node())
                         .find({})
                         .value_or(server::changed_settings{})
                         .sections();
  auto nodes = node_names(api);
  for (const auto& silent : said.missing)
    std::erase(nodes, server::text_in(silent.as_object(), "node"));
  for (const auto& [id, rows] : grouped(said.rows, "id")) {
    if (!changes.contains(section_of(id)))
      continue;
    const auto known = grouped(rows, "node");
    for (const auto& node : nodes)
      if (!known.contains(node)) {
        auto& row = said.rows.emplace_back(rows.front()).as_object();
        row["node"] = node;
        row["running"] = false;
        row["current_connections"] = 0;
      }
  }
}

node_rows all_listeners(api_server& api, const api_request& request) {
  auto said = ask_all(api, request, ops::list_listeners{});
  for (auto& x : api.on_control(disabled_listeners))
    said.rows.push_back(std::move(x));
  add_unopened(api, said);
  return said;
}

api_result list_listeners(api_server& api, const api_request& request) {
  auto said = all_listeners(api, request);
  if (said.failure)
    return to_api(*said.failure);
  json::array rows;
  for (const auto& [id, its] : grouped(said.rows, "id"))
    if (!request.has("type") || id.starts_with(request.parameter("type") + ':'))
      rows.push_back(summary_of(its, {"id", "type", "name", "bind"}));
  return naming_missing(json::value(std::move(rows)), said);
}

api_result list_types(api_server& api, const api_request& request) {
  auto said = all_listeners(api, request);
  if (said.failure)
    return to_api(*said.failure);
  json::array rows;
  for (const auto& [type, its] : grouped(said.rows, "type")) {
    auto row = summary_of(its, {"type"});
    auto& ids = row["ids"].emplace_array();
    for (const auto& x : grouped(its, "id"))
      ids.emplace_back(x.first);
    rows.push_back(std::move(row));
  }
  return naming_missing(json::value(std::move(rows)), said);
}

api_result no_such_listener() {
  return api_result::failure(
    404, no_listener,
    "there is no such listener; GET /listeners lists all listeners");
}

api_result describe(api_server& api, const api_request& request,
                    const std::string& id) {
  auto said = all_listeners(api, request);
  if (said.failure)
    return to_api(*said.failure);
  const auto rows = grouped(said.rows, "id")[id];
  if (rows.empty())
    return no_such_listener();
  auto made = summary_of(rows, {"id", "type", "name", "bind"});
  if (const auto values = values_in_force(api, section_of(id)))
    for (const auto& x : server::with_nested_keys(*values))
      made[x.key()] = x.value();
  return naming_missing(json::value(std::move(made)), said);
}

api_result show_listener(api_server& api, const api_request& request) {
  return describe(api, request, request.parameter("id"));
}

// ---- changing --------------------------------------------------------------

using refusal = std::optional<api_result>;

/// By their keys within the listener's section.
base::result<json::object> settings_in(const json::object& body) {
  const auto all = own_settings(std::string{config::any_listener}, body, {});
  if (!all)
    return all;
  json::object values;
  for (const auto& x : *all)
    values[x.key().substr(config::any_listener.size())] = x.value();
  return values;
}

api_result no_object() {
  return api_result::failure(400, "BAD_REQUEST",
                             "the body has to be an object with settings");
}

api_result create_listener(api_server& api, const api_request& request) {
  const auto* body = request.body.if_object();
  if (body == nullptr)
    return no_object();
  const auto id = body->contains("name") ? server::text_in(*body, "type") + ':'
                                             + server::text_in(*body, "name")
                                         : server::text_in(*body, "id");
  const auto section = section_of(id);
  if (section.empty())
    return api_result::failure(
      400, no_listener,
      "type has to be tcp, ssl, ws, wss or unix, and name has 1 to 64 "
      "lower-case letters, digits, - and single _");
  const auto values = settings_in(*body);
  if (!values)
    return to_api(values.error());
  auto no = change_settings(
    api, request,
    [&](server::broker& of, server::changed_settings& all) -> refusal {
      if (server::values_of(of.settings(), section))
        return api_result::failure(400, "ALREADY_EXISTS",
                                   "there is a listener " + id
                                     + " already: change it with PUT");
      all.create(section, *values);
      return std::nullopt;
    });
  return no ? std::move(*no) : describe(api, request, id);
}

api_result change_listener(api_server& api, const api_request& request) {
  const auto* body = request.body.if_object();
  if (body == nullptr)
    return no_object();
  const auto& id = request.parameter("id");
  const auto section = section_of(id);
  if (section.empty())
    return no_such_listener();
  if ((body->contains("id") && server::text_in(*body, "id") != id)
      || (body->contains("type")
          && !id.starts_with(server::text_in(*body, "type") + ':'))
      || (body->contains("name")
          && !id.ends_with(':' + server::text_in(*body, "name"))))
    return api_result::failure(400, no_listener,
                               "the type and the name of a listener cannot be "
                               "changed: create a new listener instead");
  const auto values = settings_in(*body);
  if (!values)
    return to_api(values.error());
  auto no = change_settings(
    api, request,
    [&](server::broker& of, server::changed_settings& all) -> refusal {
      // As it is meant to be, also where a mistake keeps that from being in
      // force.
      std::vector<std::string> mistakes;
      const auto now = server::values_of(
        all.laid_over(of.api_settings().configured(), mistakes), section);
      if (!now)
        return no_such_listener();
      all.change(section, differing_values(*values, *now));
      return std::nullopt;
    });
  return no ? std::move(*no) : describe(api, request, id);
}

api_result delete_listener(api_server& api, const api_request& request) {
  const auto section = section_of(request.parameter("id"));
  if (section.empty())
    return no_such_listener();
  auto no = change_settings(
    api, request,
    [&](server::broker& of, server::changed_settings& all) -> refusal {
      const auto before = all;
      if (server::values_of(of.api_settings().configured(), section))
        all.remove(section);
      else
        all.forget(section);
      return all.differences(before).empty() ? no_such_listener() : refusal{};
    });
  return no ? std::move(*no) : api_result::nothing();
}

/// Node after node, so that a restart leaves the others open, and a node that
/// fails keeps none from its turn.
api_result carry_out(api_server& api, const api_request& request,
                     std::initializer_list<operation> steps) {
  const auto& id = request.parameter("id");
  if (grouped(api.on_control(disabled_listeners), "id").contains(id))
    return api_result::failure(
      400, "BAD_REQUEST", R"(it is disabled: PUT {"enable":true} opens it)");
  std::optional<base::error> failed;
  for (const auto& node : node_names(api))
    for (const auto& step : steps) {
      // Also after a stop without an answer, which may be carried out late.
      const auto said = api.run_on(node, request, step);
      if (said)
        continue;
      // The listener is missing only if no node has failed in another way.
      const bool keeps_kind =
        failed && said.error().kind == base::error_kind::not_found;
      failed = base::error{keeps_kind ? failed->kind : said.error().kind,
                           (failed ? failed->message + '\n' : "")
                             + std::string{step.info().name} + " on " + node
                             + ": " + said.error().message};
    }
  return failed ? to_api(*failed, no_listener) : api_result{200, std::nullopt};
}
api_result start_listener(api_server& api, const api_request& request) {
  return carry_out(api, request,
                   {ops::start_listener{request.parameter("id")}});
}
api_result stop_listener(api_server& api, const api_request& request) {
  return carry_out(api, request, {ops::stop_listener{request.parameter("id")}});
}
api_result restart_listener(api_server& api, const api_request& request) {
  return carry_out(api, request,
                   {ops::stop_listener{request.parameter("id")},
                    ops::start_listener{request.parameter("id")}});
}

constexpr api_outcome all[] = {
  {200, "All listeners", object(listener_fields).many()}};
constexpr api_outcome one[] = {{200, "The listener", settings},
                               {404, "The listener does not exist"}};
constexpr api_outcome types[] = {
  {200, "Each type that has listeners", object(type_fields).many()}};
constexpr api_outcome changed[] = {
  {200, "The changed listener", settings},
  {400, "The settings are invalid, and nothing was changed"},
  {404, "The listener does not exist"},
  {500, "The change is stored, but another node cannot apply it"}};
constexpr api_outcome deleted[] = {
  {204, "The listener was removed, and its connections were closed"},
  {404, "The listener does not exist"}};
constexpr api_field of_type[] = {text("type", "Only listeners of this type")};
constexpr api_outcome done[] = {
  {200, "The operation has succeeded on all nodes"},
  {400, "The listener is disabled"},
  {503, "The operation failed on the nodes that the message names"},
  {404, "The listener does not exist"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/listeners",
   .summary = "List the MQTT listeners",
   .access = api_access::read,
   .answer = &list_listeners,
   .parameters = of_type,
   .outcomes = all,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/listeners/{id}",
   .summary = "Show a listener",
   .access = api_access::read,
   .answer = &show_listener,
   .outcomes = one,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/listeners/{id}/start",
   .summary = "Open a listener that was stopped",
   .access = api_access::change,
   .answer = &start_listener,
   .outcomes = done,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/listeners/{id}/stop",
   .summary = "Close a listener and end its connections",
   .access = api_access::change,
   .answer = &stop_listener,
   .outcomes = done,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/listeners/{id}/restart",
   .summary = "Close a listener, end its connections and open it again",
   .access = api_access::change,
   .answer = &restart_listener,
   .outcomes = done,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/listeners",
   .summary = "Create a listener on all nodes",
   .access = api_access::change,
   .answer = &create_listener,
   .outcomes = changed,
   .body = &settings,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/listeners/{id}",
   .summary = "Change the given settings of a listener on all nodes",
   .access = api_access::change,
   .answer = &change_listener,
   .outcomes = changed,
   .body = &settings,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/listeners/{id}",
   .summary = "Remove a listener from all nodes",
   .access = api_access::change,
   .answer = &delete_listener,
   .outcomes = deleted,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/listeners_status",
   .summary = "Count connections by type of listener",
   .access = api_access::read,
   .answer = &list_types,
   .outcomes = types,
   .strictness = api_strictness::lenient},
};

} // namespace listeners_routes
} // namespace

std::span<const api_call> listener_calls() { return listeners_routes::calls; }

} // namespace troupe::admin
