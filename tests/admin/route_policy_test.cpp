// The policy of every route of the HTTP API, and the defaults of a new route.
#include "admin/api/api_server.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <sstream>

BOOST_AUTO_TEST_SUITE(route_policy_test)

using namespace troupe::admin;

namespace {

/// Each policy, as `policy_text` writes it, is followed by its routes. Moving a
/// released route changes who may use it, or what they and the audit log see.
constexpr std::string_view expected_routes = R"(
access_control change changes
  DELETE /authentication/{id}/users/{user_id}
  DELETE /authorization/sources/built_in_database/rules/all
  POST DELETE /authorization/sources/built_in_database/rows
access_control change changes redacted
  DELETE /authorization/cache
access_control read lists
  GET /authorization/sources/built_in_database/rows
access_control change changes lenient
  DELETE /authentication/{id} POST /authentication/{id}/import_users
  POST /authentication/{id}/users PUT /authentication/{id}/users/{user_id}
  POST /authorization/sources/built_in_database/rules/all
  POST /authorization/sources/built_in_database/rules/clients
  PUT DELETE /authorization/sources/built_in_database/rules/clients/{clientid}
  POST /authorization/sources/built_in_database/rules/users
  PUT DELETE /authorization/sources/built_in_database/rules/users/{username}
access_control change changes redacted lenient
  POST /authentication POST /authentication/node_cache/reset PUT /authentication/{id}
  PUT /authentication/{id}/position/{position}
  POST /authorization/node_cache/reset PUT /authorization/settings POST /authorization/sources
  PUT DELETE /authorization/sources/{type} POST /authorization/sources/{type}/move
access_control change probes redacted lenient
  POST /authentication/test POST /authorization/sources/test
access_control read lists lenient
  GET /authorization/sources/built_in_database/rules/all
  GET /authorization/sources/built_in_database/rules/clients
  GET /authorization/sources/built_in_database/rules/users
access_control read lists redacted lenient
  GET /authentication GET /authentication/types GET /authorization/settings
  GET /authorization/sources GET /authorization/sources/types
access_control read lookups redacted lenient
  GET /authentication/{id} GET /authentication/{id}/status GET /authorization/sources/{type}
  GET /authorization/sources/{type}/status
access_control read lookups lenient
  GET /authentication/{id}/users
  GET /authentication/{id}/users/{user_id}
  GET /authorization/sources/built_in_database/rules/clients/{clientid}
  GET /authorization/sources/built_in_database/rules/users/{username}
audit audit lists redacted lenient
  GET /audit
audit audit lists redacted
  GET /audit/status
audit audit exports redacted
  GET /audit/verify
cluster_operations anybody lookups lenient
  GET /load_rebalance/availability_check
cluster_operations change changes
  DELETE /backups/{name} PUT /cluster/leader_zones DELETE /cluster/rebalance POST /sites/promotion
  POST DELETE /sites/switch POST /cluster/split
cluster_operations change changes lenient
  POST /backups POST /cluster/finalize POST /cluster/rebalance PUT /cluster/replicas
  POST /cluster/verify POST DELETE /cluster/{node}/drain DELETE /cluster/{node}/force_leave
  PUT /cluster/{node}/invite POST /load_rebalance/{node}/evacuation/start
  POST /load_rebalance/{node}/evacuation/stop POST /load_rebalance/{node}/start
  POST /load_rebalance/{node}/stop
cluster_operations change changes unaudited
  POST /cluster/split/preview
cluster_operations change probes
  POST /sites/check
cluster_operations read lists
  GET /backup_schedule GET /sites GET /sites/promotion GET /cluster/split GET /move
cluster_operations read lists lenient
  GET /backups GET /cluster GET /cluster/drain GET /cluster/placement GET /cluster/topology
  GET /cluster/verify GET /cluster/version GET /load_rebalance/global_status
  GET /load_rebalance/status GET /nodes
cluster_operations read lookups lenient
  GET /cluster/{node}/drain GET /nodes/{node} GET /nodes/{node}/links GET /nodes/{node}/metrics
  GET /nodes/{node}/stats
connections change changes
  DELETE /banned DELETE /mqtt/retainer/messages POST /streams PUT DELETE /stream/{name}
  POST /clients/{clientid}/disconnect POST DELETE /groups/{group}
connections change changes redacted lenient
  DELETE /clients/{clientid}/authorization/cache
connections change changes lenient
  POST /banned DELETE /banned/{as}/{who} POST /clients/kickout/bulk DELETE /clients/{clientid}
  POST /clients/{clientid}/subscribe
  POST /clients/{clientid}/subscribe/bulk POST /clients/{clientid}/unsubscribe
  POST /clients/{clientid}/unsubscribe/bulk PUT /mqtt/delayed
  DELETE /mqtt/delayed/messages/{node}/{msgid} DELETE /mqtt/delayed/messages/{topic}
  PUT /mqtt/retainer DELETE /mqtt/retainer/message/{topic}
connections consume changes lenient
  POST /groups/{group}/ack POST /groups/{group}/extend POST /groups/{group}/fetch
  POST /groups/{group}/return
connections payloads lists
  GET /stream/{name}/messages
connections payloads lists lenient subscription
  GET /messages/stream
connections payloads lookups lenient
  GET /mqtt/delayed/messages/{node}/{msgid} GET /mqtt/retainer/message/{topic}
connections read lists
  GET /streams
connections read lists lenient
  GET /banned GET /clients GET /clients_v2 GET /groups GET /mqtt/delayed GET /mqtt/delayed/messages
  GET /mqtt/retainer GET /mqtt/retainer/messages GET /sessions_count GET /subscriptions GET /topics
  GET /troubles
connections read lists redacted
  GET /mqtt/topic_rewrite
connections read lookups
  GET /clients/{clientid}/denials GET /stream/{name}
connections read lookups lenient
  GET /clients/{clientid} GET /clients/{clientid}/inflight_messages
  GET /clients/{clientid}/mqueue_messages GET /clients/{clientid}/refusals
  GET /clients/{clientid}/subscriptions GET /topics/{topic}
data_integration change changes redacted
  DELETE /dead_letters/{queue} POST /dead_letters/{queue}/replay
  POST PUT /schema_validations POST /schema_validations/reorder
  DELETE /schema_validations/validation/{id}
  POST /schema_validations/validation/{id}/enable/{enable}
  POST /schema_validations/validation/{id}/metrics/reset
data_integration change changes redacted lenient
  POST /actions PUT DELETE /actions/{id} PUT /actions/{id}/enable/{enable}
  PUT /actions/{id}/metrics/reset POST /actions/{id}/skip POST /actions/{id}/start POST /connectors
  PUT DELETE /connectors/{id} PUT /connectors/{id}/enable/{enable} POST /connectors/{id}/start
  POST /rules PUT DELETE /rules/{id} PUT /rules/{id}/metrics/reset
  POST /schema_registry PUT DELETE /schema_registry/{id} POST /schema_registry_external
  PUT DELETE /schema_registry_external/registry/{id} POST /sources PUT DELETE /sources/{id}
  PUT /sources/{id}/enable/{enable} PUT /sources/{id}/metrics/reset POST /sources/{id}/start
data_integration change changes unaudited redacted lenient
  POST /rule_check POST /rule_test
data_integration change probes audit_without_data redacted lenient
  POST /actions_probe POST /connectors_probe POST /sources_probe
data_integration read lists redacted
  GET /schema_validations
data_integration read lists redacted lenient
  GET /action_types GET /actions GET /actions_summary GET /bridges GET /connector_types
  GET /connectors GET /dead_letters GET /rule_events GET /rules GET /schema_registry
  GET /schema_registry_external GET /source_types GET /sources GET /sources_summary
data_integration read lookups audit_without_data redacted lenient
  GET /dead_letters/{queue}
data_integration read lookups redacted
  GET /schema_validations/validation/{id} GET /schema_validations/validation/{id}/metrics
data_integration read lookups redacted lenient
  GET /actions/{id} GET /actions/{id}/metrics GET /bridges/{id} GET /bridges/{id}/metrics
  GET /connectors/{id} GET /rules/{id} GET /rules/{id}/metrics GET /schema_registry/{id}
  GET /schema_registry_external/registry/{id} GET /sources/{id} GET /sources/{id}/metrics
devices change changes
  POST /device_groups PUT DELETE /device_groups/{id} DELETE /device_imports/{id} POST /device_kinds
  PUT DELETE /device_kinds/{name} POST /devices POST DELETE /devices/{device}/shadow
  PUT DELETE /devices/{name} POST /devices/{name}/credentials
  DELETE /devices/{name}/credentials/{id} DELETE /files/{name} POST /jobs PUT DELETE /jobs/{id}
  POST /jobs/{id}/advance POST /jobs/{id}/cancel POST /jobs/{id}/pause POST /jobs/{id}/resume
  PUT /job_approval POST /jobs/{id}/reject
devices change lists unaudited
  POST /job_preview
devices people changes
  POST /jobs/{id}/approve
devices change uploads
  POST /devices/import PUT /files/{name}
devices payloads lists
  GET /files/{name}/download
devices payloads lookups audit_without_data
  GET /devices/{device}/shadow
devices read exports
  GET /devices/export
devices read lists
  GET /device_counts GET /device_groups GET /device_imports GET /device_kinds GET /devices
  GET /files GET /fleet/search GET /fleet/summary GET /jobs GET /jobs/{id}/preview GET /receipts
  GET /jobs/{id}/roster
devices read lookups
  GET /device_groups/{id} GET /device_kinds/{name} GET /devices/{device}/shadows GET /devices/{name}
  GET /devices/{name}/events
  GET /devices/{name}/credentials GET /devices/{name}/jobs GET /files/{name}
  GET /jobs/{id}/executions GET /job_approval
devices read lookups audit_without_data
  GET /device_imports/{id} GET /jobs/{id}
monitoring change changes
  DELETE /trace DELETE /trace/{name} PUT /trace/{name}/stop
monitoring change changes lenient
  POST /alarms/force_deactivate POST /trace
monitoring change changes redacted
  DELETE /alarms
monitoring change lists lenient
  GET /trace/{name}/download
monitoring change lists unaudited
  POST /preview
monitoring change lookups lenient
  GET /trace/{name}/log
monitoring read lists
  GET /fleet/backlogs
monitoring read lists lenient
  GET /log/stream GET /metrics GET /monitor GET /monitor_current
  GET /prometheus/auth GET /prometheus/data_integration GET /prometheus/message_transformation
  GET /prometheus/namespaced_stats GET /prometheus/schema_validation GET /prometheus/stats
  GET /prometheus/topic_metrics GET /stats GET /trace
monitoring read lists redacted lenient
  GET /alarms GET /certificates
monitoring read lookups lenient
  GET /monitor_current/nodes/{node} GET /trace/{name}/log_detail
none anybody lookups lenient
  GET /openapi.json
none authenticated changes lenient expired_password token
  POST /logout
none authenticated lists lenient expired_password
  GET /whoami
none read lists lenient
  GET /api_key_scopes
publish publish changes lenient idempotency_key
  POST /publish POST /publish/bulk
publish publish changes lenient response_topic
  POST /clients/{clientid}/request
publish publish lookups stored_topic
  GET /receipts/{id}
system anybody directory_logins redacted lenient
  POST /sso/login/ldap
system anybody logins redacted lenient
  POST /login
system anybody lookups lenient
  GET /sso/oidc/callback
system anybody lookups redacted lenient
  GET /sso/running
system anybody provider_logins
  POST /sso/login/oidc POST /sso/oidc/finish
system change changes redacted
  PUT /configs/{section} PUT /mqtt/topic_rewrite
  DELETE /mt/ns/{ns}
system change changes redacted lenient
  POST /configs_reset/{section} POST /listeners PUT DELETE /listeners/{id}
  POST /listeners/{id}/restart POST /listeners/{id}/start POST /listeners/{id}/stop POST /mt/ns/{ns}
  PUT /mt/ns/{ns}/config DELETE /exhooks/{name} POST /exhooks/{name}/move
system change probes redacted lenient
  POST /exhooks PUT /exhooks/{name}
system people changes redacted
  POST /users/{username}/confirm
system people changes redacted lenient
  POST /api_key PUT DELETE /api_key/{name} POST /users PUT DELETE /users/{username}
  POST DELETE /users/{username}/mfa POST /users/{username}/unlock
system people changes redacted lenient own_user expired_password
  POST /users/{username}/change_pwd
system people lists redacted lenient
  GET /api_key GET /users
system people lookups redacted lenient
  GET /api_key/{name}
system read lists redacted
  GET /configs_schema
system read lists redacted lenient
  GET /configs GET /configs_changed GET /listeners GET /listeners_status GET /mt/managed_ns_list
  GET /exhooks GET /exhooks/{name} GET /exhooks/{name}/hooks
system read lookups redacted lenient
  GET /configs/{section} GET /listeners/{id} GET /mt/ns/{ns}/client_count GET /mt/ns/{ns}/config
  GET /mt/ns/{ns}/metrics
)";

/// @param words  one for each value of the enumeration, in its order
template <class Enum>
std::string word_for(Enum value, const std::vector<std::string>& words) {
  return words.at(static_cast<std::size_t>(value));
}

std::string policy_text(const api_call& call) {
  return std::string{call.scope == route_scope::none ? "none"
                                                     : scope_name(call.scope)}
         + word_for(call.access,
                    {" anybody", " authenticated", " read", " payloads",
                     " publish", " consume", " change", " people", " audit"})
         + word_for(call.pool, {" unset", " lookups", " lists", " exports",
                                " changes", " uploads", " probes", " logins",
                                " directory_logins", " provider_logins"})
         + word_for(call.audit,
                    {" unset", "", " audit_without_data", " unaudited"})
         + word_for(call.redaction, {" unset", " redacted", ""})
         + word_for(call.strictness, {" unset", "", " lenient"})
         + word_for(call.target, {"", " own_user", " response_topic",
                                  " subscription", " stored_topic"})
         + (call.allows_expired_password ? " expired_password" : "")
         + (call.needs_token ? " token" : "")
         + (call.takes_idempotency_key ? " idempotency_key" : "");
}

/// @returns the policies by route, for example by `GET /clients`.
std::map<std::string, std::string> expected_policies() {
  std::map<std::string, std::string> policies;
  std::istringstream lines{std::string{expected_routes}};
  std::string policy;
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(' ')) {
      policy = line;
      continue;
    }
    std::istringstream words{line};
    std::vector<std::string> methods;
    for (std::string word; words >> word;) {
      if (!word.starts_with('/')) {
        methods.push_back(word);
        continue;
      }
      for (const auto& method : methods)
        BOOST_TEST(policies.emplace(method + ' ' + word, policy).second,
                   method << ' ' << word << " is listed twice");
      methods.clear();
    }
  }
  return policies;
}

} // namespace

BOOST_AUTO_TEST_CASE(every_route_has_its_expected_policy) {
  auto expected = expected_policies();
  for (const auto& subject : api_subjects())
    for (const auto& call : subject.calls) {
      const auto route =
        std::string{to_string(call.method)} + ' ' + std::string{call.path};
      const auto policy = policy_text(call);
      BOOST_TEST(policy == expected[route],
                 route << " has the policy '" << policy
                       << "', but expected_routes lists it under '"
                       << expected[route] << "'");
      expected.erase(route);
    }
  for (const auto& row : expected)
    BOOST_ERROR(row.first << " is expected, but not declared");
}

BOOST_AUTO_TEST_CASE(a_route_without_a_policy_gets_the_strictest_one) {
  const api_call declared[] = {
    {api_method::post, "/clients/test", "", api_access::change, api_patient{}}};
  const api_subject subject{"Things", declared};
  BOOST_TEST(policy_text(subject.calls.at(0))
             == "system change changes redacted");
}

BOOST_AUTO_TEST_CASE(a_route_overrides_the_defaults_of_its_subject) {
  const api_call plain{api_method::put, "/things", "", api_access::change,
                       api_patient{}};
  auto overriding = plain;
  overriding.scope = route_scope::audit;
  overriding.pool = api_pool::exports;
  overriding.audit = api_auditing::full;
  overriding.redaction = api_redaction::redacted;
  overriding.strictness = api_strictness::strict;
  const api_call declared[] = {plain, overriding};
  const api_defaults defaults{route_scope::devices, api_pool::probes,
                              api_auditing::none, api_redaction::none,
                              api_strictness::lenient};
  const api_subject subject{"Things", declared, defaults};
  BOOST_TEST(policy_text(subject.calls.at(0))
             == "devices change probes unaudited lenient");
  BOOST_TEST(policy_text(subject.calls.at(1))
             == "audit change exports redacted");
}

BOOST_AUTO_TEST_SUITE_END()
