// The subjects of the API, each with the default policy of its routes. A row
// without defaults has those of `api_defaults`.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/rules/calls.hpp"

#include <vector>

namespace troupe::admin {

namespace {

api_pool default_pool(const api_call& call) {
  if (call.streams_body())
    return api_pool::uploads;
  const bool is_public = call.access == api_access::anybody;
  if (call.method == api_method::get)
    return is_public ? api_pool::lookups : api_pool::lists;
  return is_public ? api_pool::logins : api_pool::changes;
}

template <class Policy>
void fill_unset(Policy& declared, Policy otherwise) {
  if (declared == Policy::unset)
    declared = otherwise;
}

/// For subjects whose answers have no settings, SQL or failures of rules.
constexpr api_defaults unredacted(route_scope scope) {
  return {.scope = scope, .redaction = api_redaction::none};
}

/// For subjects whose routes exist only for programs written for EMQX.
constexpr api_defaults for_emqx(api_defaults defaults) {
  defaults.strictness = api_strictness::lenient;
  return defaults;
}

} // namespace

api_subject::api_subject(std::string_view title,
                         std::span<const api_call> declared,
                         const api_defaults& defaults)
  : name(title),
    calls(declared.begin(), declared.end()) {
  for (auto& call : calls) {
    fill_unset(call.scope, defaults.scope);
    fill_unset(call.pool, defaults.pool);
    fill_unset(call.pool, default_pool(call));
    fill_unset(call.audit, defaults.audit);
    fill_unset(call.redaction, defaults.redaction);
    fill_unset(call.strictness, defaults.strictness);
  }
}

std::span<const api_subject> api_subjects() {
  constexpr auto publish = unredacted(route_scope::publish);
  constexpr auto connections = unredacted(route_scope::connections);
  constexpr auto access_control = unredacted(route_scope::access_control);
  constexpr auto device_management = unredacted(route_scope::devices);
  constexpr auto monitoring = unredacted(route_scope::monitoring);
  constexpr auto cluster_operations =
    unredacted(route_scope::cluster_operations);
  constexpr api_defaults data_integration{route_scope::data_integration};
  static const std::vector<api_subject> all{
    {"Publish", publish_calls(), publish},
    {"Receipts", receipt_calls(), publish},
    {"Requests to devices", device_calls(), publish},
    {"Shadows", shadow_calls(), device_management},
    {"Jobs", job_calls(), device_management},
    {"Firmware files", file_calls(), device_management},
    {"Consume", consumer_calls(), connections},
    {"API keys", key_calls()},
    {"Authenticators and ACL sources",
     backend_calls(),
     {route_scope::access_control}},
    {"Hook servers", hook_calls(), for_emqx({})},
    {"Users", account_calls(), access_control},
    {"ACL rules", rule_calls(), access_control},
    {"Tenants", tenant_calls()},
    {"Device kinds", device_kind_calls(), device_management},
    {"Device groups", device_group_calls(), device_management},
    {"Device registry", registry_calls(), device_management},
    {"Device timelines", timeline_calls(), device_management},
    {"Device lists and imports", device_list_calls(), device_management},
    {"Fleet", fleet_calls(), device_management},
    {"Rules", rule_engine_calls(), data_integration},
    {"Connectors", connector_calls(), data_integration},
    {"Actions", action_calls(), data_integration},
    {"Sources", source_calls(), data_integration},
    {"Dead letters", dead_letter_calls(), data_integration},
    {"Schemas", schema_calls(), data_integration},
    {"Schema validations", validation_calls(), data_integration},
    {"Clients", client_calls(), connections},
    {"Subscriptions", subscription_calls(), connections},
    {"Retained messages", retained_calls(), connections},
    {"Delayed messages", delayed_calls(), connections},
    {"Shared groups and client problems", group_calls(), connections},
    {"Streams", stored_stream_calls(), connections},
    {"Live log and messages", stream_calls()},
    {"Nodes", node_calls(), cluster_operations},
    {"Cluster", cluster_calls(), cluster_operations},
    {"Drain and rebalance", drain_calls(), cluster_operations},
    {"Load rebalance of EMQX", load_rebalance_calls(),
     for_emqx(cluster_operations)},
    {"Placement of replicas", placement_calls(), cluster_operations},
    {"Move from another broker", move_calls(), cluster_operations},
    {"Sites", site_calls(), cluster_operations},
    {"Upgrade and verification", upgrade_calls(), cluster_operations},
    {"Backups", backup_calls(), cluster_operations},
    {"Prometheus", prometheus_calls(), for_emqx(monitoring)},
    {"Calls of emqx-exporter", exporter_calls(), for_emqx(data_integration)},
    {"Listeners", listener_calls()},
    {"Certificates", certificate_calls(), {route_scope::monitoring}},
    {"Settings", setting_calls()},
    {"Configuration", configuration_calls()},
    {"Bans", ban_calls(), connections},
    {"Previews", preview_calls(), monitoring},
    {"Traces", trace_calls(), monitoring},
    {"Logins", login_calls()},
    {"OpenID Connect", oidc_calls(), unredacted(route_scope::system)},
    {"Dashboard users", people_calls()},
    {"Audit", audit_calls(), {route_scope::audit}},
    {"This document", document_calls()},
  };
  return all;
}

} // namespace troupe::admin
