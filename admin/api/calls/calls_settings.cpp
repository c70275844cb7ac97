// Settings of retained messages and rewrites, and the cluster-wide changes.

#include "admin/api/all_nodes.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/api/emqx_settings.hpp"
#include "admin/api/setting_changes.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "admin/operations/node/configuration.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "config/text.hpp"
#include "server/broker.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <map>
#include <set>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace settings_routes {

// ---- settings --------------------------------------------------------------

api_result show_retainer(api_server& api, const api_request&) {
  const auto its =
    api.on_control([](server::broker& of) { return of.settings().retainer; });
  return json::value(json::object{
    {"enable", its.enable},
    {"max_payload_size", config::print(its.max_payload_size)},
    {"msg_expiry_interval", config::print(its.msg_expiry_interval)},
    {"backend",
     json::object{{"type", "built_in_database"},
                  {"storage_type", "disc"},
                  {"max_retained_messages", its.max_retained_messages}}}});
}

api_result list_rewrites(api_server& api, const api_request&) {
  const auto rules = api.on_control(
    [](server::broker& of) { return of.settings().rewrite.rules.tables; });
  json::array rows;
  for (const auto& rule : rules) {
    auto& row = rows.emplace_back(json::object{}).get_object();
    for (const auto& field : rule)
      row[field.first] = field.second;
  }
  return json::value(std::move(rows));
}

api_result change_retainer(api_server& api, const api_request& request) {
  if (const auto* size =
        request.body.as_object().if_contains("max_payload_size");
      size != nullptr && size->is_object())
    return api_result::failure(
      400, "BAD_REQUEST",
      "max_payload_size has to be a size such as 1MB, not an object");
  auto changed = set_section(api, request, "retainer.",
                             request.body.as_object(), &show_retainer);
  // The audit log has the names of this route, not the full keys.
  changed.audited = changed.audited_before = std::nullopt;
  return changed;
}

api_result change_rewrites(api_server& api, const api_request& request) {
  return set_settings(api, request, {{"rewrite.rules", request.body}}, false,
                      &list_rewrites);
}

/// Takes the recent changes out of the nodes' rows. All nodes that were running
/// have a cluster-wide change, which is listed once.
json::array take_recent_changes(json::array& nodes) {
  std::set<std::string> seen;
  std::multimap<std::uint64_t, json::value> by_time;
  for (auto& node : nodes) {
    auto& recent = node.as_object()["recent"];
    for (auto& change :
         recent.is_array() ? recent.get_array() : recent.emplace_array()) {
      auto& row = change.as_object();
      row["node"] = node.at("node");
      if (!row.contains("revision")
          || seen
               .insert(json::serialize(row.at("revision"))
                       + json::serialize(row.at("key")))
               .second)
        by_time.emplace(server::number_in(row, "at"), change);
    }
    node.as_object().erase("recent");
  }
  json::array rows;
  for (auto& x : by_time)
    rows.push_back(std::move(x.second));
  rows.erase(rows.begin(),
             rows.end() - std::min(rows.size(), server::recent_changes_max));
  return rows;
}

api_result list_changes(api_server& api, const api_request& request) {
  const auto all = server::stored_settings(api.node())
                     .find({})
                     .value_or(server::changed_settings{});
  auto nodes =
    ask_all(api, request, ops::node_report{ops::report_kind::settings, 1});
  auto recent = take_recent_changes(nodes.rows);
  return json::value(json::object{{"sections", without_secrets(all.sections())},
                                  {"nodes", std::move(nodes.rows)},
                                  {"missing", std::move(nodes.missing)},
                                  {"recent", std::move(recent)}});
}

api_result reset_changes(api_server& api, const api_request& request) {
  auto key = request.parameter("section");
  if (request.has("conf_path"))
    key += '.' + request.parameter("conf_path");
  const auto changed = api.run(request, ops::reset_settings{key});
  return changed ? with_audited_values(list_changes(api, request), *changed)
                 : settings_failure(changed.error());
}

// ---- declarations ----------------------------------------------------------

constexpr api_field backend_fields[] = {
  text("type", "Always built_in_database, as in EMQX"),
  text("storage_type", "Always disc, as in EMQX"),
  integer("max_retained_messages",
          "The most retained messages; 0 means no limit"),
  driver_schema::further_settings,
};
constexpr api_field retainer_fields[] = {
  boolean("enable", "Whether messages are retained").must(),
  text("max_payload_size", "The largest payload that is retained").must(),
  text("msg_expiry_interval",
       "How long a message without an expiry stays retained; 0s means for ever")
    .must(),
  object("backend", "The storage of retained messages", backend_fields).must(),
};
constexpr api_field new_retainer_fields[] = {
  boolean("enable", "Whether messages are retained"),
  any(
    "max_payload_size",
    "The largest payload that is retained, in bytes or as a size such as 1MB"),
  text(
    "msg_expiry_interval",
    "How long a message without an expiry stays retained; 0s means for ever"),
  object("backend", "The storage of retained messages", backend_fields),
  driver_schema::further_settings,
};
constexpr api_field new_retainer = object(new_retainer_fields);
constexpr api_field state_fields[] = {
  text("node", "The name of the node").must(),
  integer("revision", "The revision of the changes that the node has seen")
    .must(),
  text("pending", "The sections whose changes are not in force on the node")
    .many(),
  text("problems", "The reasons why the changes are not in force on the node")
    .many()
    .must(),
};
constexpr api_field recent_fields[] = {
  integer("at", "When the node applied the change, in milliseconds since 1970")
    .must(),
  text("node", "The name of the node").must(),
  text("source", "Whether the whole cluster or only the node was changed")
    .one_of("cluster|reload")
    .must(),
  integer("revision", "The revision of a cluster-wide change"),
  text("key", "The setting").must(),
  any("before", "The old value").or_null().must(),
  any("after", "The new value").or_null().must(),
};
constexpr api_field reset_parameters[] = {
  text("conf_path", "Only this setting of the section, such as max_inflight")};
constexpr api_field changes_fields[] = {
  any("sections",
      "The changed, created and removed sections by name, with their values")
    .must(),
  object("nodes", "The nodes that answered", state_fields).many().must(),
  any("missing", "The nodes that did not answer").many().must(),
  object("recent",
         "The last 100 changes since the nodes have started, oldest first",
         recent_fields)
    .many()
    .must(),
};

constexpr api_field rewrite_fields[] = {
  text("action", "What is rewritten").one_of("publish|subscribe|all").must(),
  text("source_topic", "The topic filter that selects the rule").must(),
  text("re", "The regular expression").must(),
  text("dest_topic", "The new topic").must(),
};

constexpr api_field new_rewrites = object(rewrite_fields).many();
constexpr api_outcome rewrites[] = {
  {200, "The setting rewrite.rules", object(rewrite_fields).many()}};
constexpr api_outcome retainer[] = {
  {200, "Settings of retained messages", object(retainer_fields)}};
constexpr api_outcome changes[] = {
  {200, "These changes override the configuration file",
   object(changes_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/mqtt/retainer",
   .summary = "Show the settings of retained messages",
   .access = api_access::read,
   .answer = &show_retainer,
   .outcomes = retainer,
   .scope = route_scope::connections,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/mqtt/retainer",
   .summary = "Change the given settings of retained messages on all nodes",
   .access = api_access::change,
   .answer = &change_retainer,
   .outcomes = retainer,
   .body = &new_retainer,
   .scope = route_scope::connections,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/mqtt/topic_rewrite",
   .summary = "List the topic rewrite rules of this node",
   .access = api_access::read,
   .answer = &list_rewrites,
   .outcomes = rewrites,
   .scope = route_scope::connections},
  {.method = api_method::put,
   .path = "/mqtt/topic_rewrite",
   .summary = "Replace the topic rewrite rules on all nodes",
   .access = api_access::change,
   .answer = &change_rewrites,
   .outcomes = rewrites,
   .body = &new_rewrites},
  {.method = api_method::get,
   .path = "/configs_changed",
   .summary = "List the settings that were changed over this API",
   .access = api_access::read,
   .answer = &list_changes,
   .outcomes = changes,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/configs_reset/{section}",
   .summary =
     "Undo the cluster-wide changes of a section, of one key, or `all`",
   .access = api_access::change,
   .answer = &reset_changes,
   .parameters = reset_parameters,
   .outcomes = changes,
   .strictness = api_strictness::lenient},
};

} // namespace settings_routes
} // namespace

std::span<const api_call> setting_calls() { return settings_routes::calls; }

} // namespace troupe::admin
