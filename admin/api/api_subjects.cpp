// All calls of the API. A new subject is a file with its calls, a function
// here, and a row.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/rules/calls.hpp"

#include <vector>

namespace troupe::admin {

std::span<const api_subject> api_subjects() {
  static const std::vector<api_subject> all{
    {"Publish", publish_calls()},
    {"Requests to devices", device_calls()},
    {"Shadows", shadow_calls()},
    {"Jobs", job_calls()},
    {"Firmware files", file_calls()},
    {"Consume", consumer_calls()},
    {"API keys", key_calls()},
    {"Authenticators and ACL sources", backend_calls()},
    {"Users", account_calls()},
    {"ACL rules", rule_calls()},
    {"Tenants", tenant_calls()},
    {"Device kinds", device_kind_calls()},
    {"Device groups", device_group_calls()},
    {"Device registry", registry_calls()},
    {"Device lists and imports", device_list_calls()},
    {"Rules", rule_engine_calls()},
    {"Connectors", connector_calls()},
    {"Actions", action_calls()},
    {"Sources", source_calls()},
    {"Dead letters", dead_letter_calls()},
    {"Schemas", schema_calls()},
    {"Clients", client_calls()},
    {"Subscriptions", subscription_calls()},
    {"Retained messages", retained_calls()},
    {"Delayed messages", delayed_calls()},
    {"Shared groups and client problems", group_calls()},
    {"Streams", stream_calls()},
    {"Nodes", node_calls()},
    {"Cluster", cluster_calls()},
    {"Drain and rebalance", drain_calls()},
    {"Load rebalance of EMQX", load_rebalance_calls()},
    {"Placement of replicas", placement_calls()},
    {"Upgrade and verification", upgrade_calls()},
    {"Backups", backup_calls()},
    {"Prometheus", prometheus_calls()},
    {"Calls of emqx-exporter", exporter_calls()},
    {"Listeners", listener_calls()},
    {"Certificates", certificate_calls()},
    {"Settings", setting_calls()},
    {"Configuration", configuration_calls()},
    {"Bans", ban_calls()},
    {"Traces", trace_calls()},
    {"Logins", login_calls()},
    {"Dashboard users", people_calls()},
    {"Audit", audit_calls()},
    {"This document", document_calls()},
  };
  return all;
}

} // namespace troupe::admin
