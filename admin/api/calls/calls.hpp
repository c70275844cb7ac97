#pragma once
// The calls of the API by subject, each in a file `calls_….cpp`.

#include "admin/api/api_call.hpp"

#include <span>

namespace troupe::admin {

std::span<const api_call> account_calls();
std::span<const api_call> audit_calls();
std::span<const api_call> backend_calls();
std::span<const api_call> backup_calls();
std::span<const api_call> ban_calls();
std::span<const api_call> certificate_calls();
std::span<const api_call> client_calls();
std::span<const api_call> cluster_calls();
std::span<const api_call> configuration_calls();
std::span<const api_call> consumer_calls();
std::span<const api_call> delayed_calls();
std::span<const api_call> device_calls();
std::span<const api_call> device_group_calls();
std::span<const api_call> device_kind_calls();
std::span<const api_call> device_list_calls();
std::span<const api_call> fleet_calls();
std::span<const api_call> document_calls();
std::span<const api_call> drain_calls();
std::span<const api_call> exporter_calls();
std::span<const api_call> file_calls();
std::span<const api_call> group_calls();
std::span<const api_call> hook_calls();
std::span<const api_call> job_calls();
std::span<const api_call> key_calls();
std::span<const api_call> listener_calls();
std::span<const api_call> load_rebalance_calls();
std::span<const api_call> node_calls();
std::span<const api_call> login_calls();
std::span<const api_call> move_calls();
std::span<const api_call> oidc_calls();
std::span<const api_call> people_calls();
std::span<const api_call> placement_calls();
std::span<const api_call> preview_calls();
std::span<const api_call> prometheus_calls();
std::span<const api_call> publish_calls();
std::span<const api_call> receipt_calls();
std::span<const api_call> registry_calls();
std::span<const api_call> retained_calls();
std::span<const api_call> rule_calls();
std::span<const api_call> setting_calls();
std::span<const api_call> shadow_calls();
std::span<const api_call> site_calls();
std::span<const api_call> timeline_calls();
std::span<const api_call> stored_stream_calls();
std::span<const api_call> stream_calls();
std::span<const api_call> subscription_calls();
std::span<const api_call> tenant_calls();
std::span<const api_call> trace_calls();
std::span<const api_call> upgrade_calls();

} // namespace troupe::admin
