// The read-only calls that emqx-exporter makes besides those for nodes and
// rules.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/chain_handlers.hpp"
#include "admin/api/driver_fields.hpp"
#include "admin/api/rules/definition_desk.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace exporter_routes {

using rules::sinks::subject;

// ---- bridges: EMQX's older name for actions and sources ---------------------

api_result list_bridges(api_server& api, const api_request& request) {
  json::array bridges;
  for (const auto kind : {subject::action, subject::source}) {
    auto listed =
      definition_desk::answer(api, request, kind, &definition_desk::list);
    if (listed.status != 200)
      return listed;
    // An action hides a source of the same id: an id has to name one bridge.
    for (auto& row : listed.body->as_array())
      if (std::none_of(bridges.begin(), bridges.end(),
                       [&](const json::value& x) {
                         return x.at("type") == row.at("type")
                                && x.at("name") == row.at("name");
                       }))
        bridges.push_back(std::move(row));
  }
  return json::value(std::move(bridges));
}

template <definition_desk::call What>
api_result of_bridge(api_server& api, const api_request& request) {
  auto action = definition_desk::answer(api, request, subject::action, What);
  if (action.status != 404)
    return action;
  auto source = definition_desk::answer(api, request, subject::source, What);
  return source.status != 404 ? std::move(source) : std::move(action);
}

// ---- authentication and authorization ---------------------------------------

using metrics_reader = json::object (*)(const json::object& counters);

json::object login_metrics(const json::object& counters) {
  const auto success = server::number_in(counters, "authentication.success");
  const auto failed = server::number_in(counters, "authentication.failure");
  return {
    {"total", success + failed}, {"success", success}, {"failed", failed}};
}

json::object acl_metrics(const json::object& counters) {
  const auto count = [&](std::string_view name) {
    return server::number_in(counters, name);
  };
  const auto deny =
    count("authorization.deny.publish") + count("authorization.deny.subscribe");
  const auto total = std::max(deny, count("authorization.cache_hit")
                                      + count("authorization.cache_miss"));
  return {{"total", total}, {"allow", total - deny}, {"deny", deny}};
}

/// The broker counts decisions for the whole chain. They are reported under the
/// built-in database alone, so that a sum over the chain counts each once.
/// @param read  null: this link has no counters.
api_result status_of(api_server& api, const api_request& request,
                     server::chain_kind kind, metrics_reader read) {
  auto all = ask_all(api, request, ops::node_report{});
  if (all.failure)
    return to_api(*all.failure);
  std::vector<const json::object*> rows;
  for (auto& report : all.rows) {
    auto& row = report.as_object();
    auto metrics =
      read == nullptr ? json::object{} : read(row.at("counters").as_object());
    if (const auto* rates = row.if_contains("rates");
        rates != nullptr && read != nullptr)
      for (const auto& rate : rates->at(server::chain_name(kind)).as_object())
        metrics[rate.key()] = rate.value();
    row["metrics"] = std::move(metrics);
    row["status"] = "connected"; // None of them depends on another server.
    rows.push_back(&row);
  }
  auto status = combined_status(rows);
  if (read == nullptr)
    status["node_metrics"].emplace_array();
  return naming_missing(json::value(std::move(status)), all);
}

api_result authenticator_status(api_server& api, const api_request& request) {
  constexpr auto kind = server::chain_kind::authentication;
  const auto& id = request.parameter("id");
  if (id == "password_based:built_in_database")
    return status_of(api, request, kind, &login_metrics);
  if (id == "scram:built_in_database" || id == "certificate")
    return status_of(api, request, kind, nullptr);
  return chain_handlers{api, request, kind}.status();
}

api_result acl_source_status(api_server& api, const api_request& request) {
  constexpr auto kind = server::chain_kind::authorization;
  const auto& type = request.parameter("type");
  if (type == "built_in_database")
    return status_of(api, request, kind, &acl_metrics);
  if (type == "file" && api.on_control([](server::broker& broker) {
        return !broker.settings().auth_acl.file.empty();
      }))
    return status_of(api, request, kind, nullptr);
  return chain_handlers{api, request, kind}.status();
}

constexpr api_field status_fields[] = {
  text("status", "connected, connecting, disconnected, disabled, or "
                 "inconsistent if the nodes differ")
    .must(),
  text("status_reason", "The last error of a back end; empty while it works"),
  any("node_error", "The node and error of each node on which a back end fails")
    .many(),
  driver_schema::nodes.must(),
  any("metrics",
      "The counters and rates of all nodes. The built-in database reports "
      "those of the whole chain, and each back end its own")
    .must(),
  any("node_metrics", "The node and metrics of each node").many().must(),
};
constexpr api_outcome status[] = {
  {200, "The counters begin at the start of each node.", object(status_fields)},
  {404, "There is no such authenticator or ACL source."}};
constexpr api_outcome listed[] = {
  {200, "Each row is as in GET /actions or GET /sources.", any({}, "").many()}};
constexpr api_outcome shown[] = {
  {200, "The body is as for the action or the source.", any({}, "")},
  {404, "No action or source has this id, which is type:name."}};

constexpr api_call get(std::string_view path, std::string_view summary,
                       api_patient answer,
                       std::span<const api_outcome> outcomes) {
  return {api_method::get, path, summary, api_access::read,
          answer,          {},   outcomes};
}

constexpr api_call calls[] = {
  get("/bridges", "List the actions and sources under EMQX's older name",
      &list_bridges, listed),
  in_pool(api_pool::lookups, get("/bridges/{id}", "Show an action or a source",
                                 &of_bridge<&definition_desk::show>, shown)),
  in_pool(api_pool::lookups,
          get("/bridges/{id}/metrics",
              "Show the counters of an action or a source",
              &of_bridge<&definition_desk::metrics>, metrics_outcomes)),
  {.method = api_method::get,
   .path = "/authentication/{id}/status",
   .summary = "Show the status and the counters of an authenticator",
   .access = api_access::read,
   .answer = &authenticator_status,
   .outcomes = status,
   .scope = route_scope::access_control,
   .pool = api_pool::lookups},
  {.method = api_method::get,
   .path = "/authorization/sources/{type}/status",
   .summary = "Show the status and the counters of an ACL source",
   .access = api_access::read,
   .answer = &acl_source_status,
   .outcomes = status,
   .scope = route_scope::access_control,
   .pool = api_pool::lookups},
};

} // namespace exporter_routes
} // namespace

std::span<const api_call> exporter_calls() { return exporter_routes::calls; }

} // namespace troupe::admin
