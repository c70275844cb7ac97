// The operations that this node runs for other nodes.

#include "admin/operations/backends.hpp"
#include "admin/operations/backups.hpp"
#include "admin/operations/bans.hpp"
#include "admin/operations/certificates.hpp"
#include "admin/operations/client_pages.hpp"
#include "admin/operations/clients.hpp"
#include "admin/operations/cluster_nodes.hpp"
#include "admin/operations/configuration.hpp"
#include "admin/operations/dead_letters.hpp"
#include "admin/operations/device_groups.hpp"
#include "admin/operations/device_imports.hpp"
#include "admin/operations/device_kinds.hpp"
#include "admin/operations/device_lists.hpp"
#include "admin/operations/device_registry.hpp"
#include "admin/operations/drain.hpp"
#include "admin/operations/firmware_files.hpp"
#include "admin/operations/groups.hpp"
#include "admin/operations/jobs.hpp"
#include "admin/operations/keys.hpp"
#include "admin/operations/listeners.hpp"
#include "admin/operations/maintenance.hpp"
#include "admin/operations/messages.hpp"
#include "admin/operations/node_reports.hpp"
#include "admin/operations/peer_protocol.hpp"
#include "admin/operations/replica_placement.hpp"
#include "admin/operations/rule_status.hpp"
#include "admin/operations/shadows.hpp"
#include "admin/operations/subscriptions.hpp"
#include "admin/operations/tenants.hpp"
#include "admin/operations/traces.hpp"
#include "admin/operations/upgrade.hpp"
#include "admin/operations/users.hpp"
#include "admin/operations/verification.hpp"

namespace troupe::admin {

namespace {

template <class Op>
std::optional<operation> decode_operation(const boost::json::object& fields) {
  Op request;
  const auto decoded = field_codec::decode_fields(fields, request);
  // Ignoring a field of another version would run a different operation.
  if (!decoded.invalid.empty() || decoded.count != fields.size())
    return std::nullopt;
  return operation{std::move(request)};
}

template <class Op>
constexpr operation_entry entry_of{Op::traits.name, &decode_operation<Op>};

constexpr operation_entry all_operations[] = {
  entry_of<ops::query_clients>,
  entry_of<ops::list_clients>,
  entry_of<ops::show_client>,
  entry_of<ops::list_client_messages>,
  entry_of<ops::kick_client>,
  entry_of<ops::disconnect_client>,
  entry_of<ops::list_subscriptions>,
  entry_of<ops::list_topics>,
  entry_of<ops::subscribe_client>,
  entry_of<ops::unsubscribe_client>,
  entry_of<ops::list_firmware_files>,
  entry_of<ops::show_firmware_file>,
  entry_of<ops::delete_firmware_file>,
  entry_of<ops::list_retained>,
  entry_of<ops::show_retained>,
  entry_of<ops::delete_retained>,
  entry_of<ops::delete_all_retained>,
  entry_of<ops::publish_message>,
  entry_of<ops::show_shadow>,
  entry_of<ops::update_shadow>,
  entry_of<ops::delete_shadow>,
  entry_of<ops::list_shadows>,
  entry_of<ops::list_bans>,
  entry_of<ops::add_ban>,
  entry_of<ops::delete_ban>,
  entry_of<ops::import_bans>,
  entry_of<ops::unlock_address>,
  entry_of<ops::list_listeners>,
  entry_of<ops::start_listener>,
  entry_of<ops::stop_listener>,
  entry_of<ops::list_certificates>,
  entry_of<ops::cluster_status>,
  entry_of<ops::show_placement>,
  entry_of<ops::set_replicas>,
  entry_of<ops::join_node>,
  entry_of<ops::remove_node>,
  entry_of<ops::transfer_leadership>,
  entry_of<ops::show_drain>,
  entry_of<ops::drain_node>,
  entry_of<ops::cancel_drain>,
  entry_of<ops::list_drains>,
  entry_of<ops::rebalance_clients>,
  entry_of<ops::cancel_rebalance>,
  entry_of<ops::shed_clients>,
  entry_of<ops::show_version>,
  entry_of<ops::finalize_upgrade>,
  entry_of<ops::show_node_version>,
  entry_of<ops::raise_data_version>,
  entry_of<ops::start_verification>,
  entry_of<ops::show_verification>,
  entry_of<ops::show_verification_progress>,
  entry_of<ops::read_checksum>,
  entry_of<ops::node_status>,
  entry_of<ops::list_metrics>,
  entry_of<ops::node_report>,
  entry_of<ops::list_refusals>,
  entry_of<ops::list_alarms>,
  entry_of<ops::clear_alarm_history>,
  entry_of<ops::end_alarm>,
  entry_of<ops::list_hops>,
  entry_of<ops::list_slow_subscribers>,
  entry_of<ops::show_top>,
  entry_of<ops::list_backlog>,
  entry_of<ops::list_groups>,
  entry_of<ops::declare_group>,
  entry_of<ops::undeclare_group>,
  entry_of<ops::settle_leases>,
  entry_of<ops::reload_settings>,
  entry_of<ops::diff_settings>,
  entry_of<ops::show_settings>,
  entry_of<ops::set_log_level>,
  entry_of<ops::reopen_log>,
  entry_of<ops::back_up>,
  entry_of<ops::start_backup>,
  entry_of<ops::list_backups>,
  entry_of<ops::delete_backup>,
  entry_of<ops::list_backends>,
  entry_of<ops::reset_backend_cache>,
  entry_of<ops::list_rules>,
  entry_of<ops::show_rule>,
  entry_of<ops::reset_rule_metrics>,
  entry_of<ops::skip_records>,
  entry_of<ops::skip_local_records>,
  entry_of<ops::list_dead_letter_queues>,
  entry_of<ops::list_dead_letters>,
  entry_of<ops::replay_dead_letters>,
  entry_of<ops::purge_dead_letters>,
  entry_of<ops::create_key>,
  entry_of<ops::list_keys>,
  entry_of<ops::delete_key>,
  entry_of<ops::create_user>,
  entry_of<ops::list_users>,
  entry_of<ops::delete_user>,
  entry_of<ops::change_user_mfa>,
  entry_of<ops::unlock_login>,
  entry_of<ops::save_device_kind>,
  entry_of<ops::list_device_kinds>,
  entry_of<ops::show_device_kind>,
  entry_of<ops::delete_device_kind>,
  entry_of<ops::create_device_group>,
  entry_of<ops::change_device_group>,
  entry_of<ops::list_device_groups>,
  entry_of<ops::show_device_group>,
  entry_of<ops::delete_device_group>,
  entry_of<ops::list_devices>,
  entry_of<ops::count_devices>,
  entry_of<ops::export_devices>,
  entry_of<ops::import_devices>,
  entry_of<ops::list_device_imports>,
  entry_of<ops::cancel_device_import>,
  entry_of<ops::create_device>,
  entry_of<ops::change_device>,
  entry_of<ops::show_device>,
  entry_of<ops::delete_device>,
  entry_of<ops::add_device_credential>,
  entry_of<ops::delete_device_credential>,
  entry_of<ops::create_job>,
  entry_of<ops::list_jobs>,
  entry_of<ops::show_job>,
  entry_of<ops::change_job>,
  entry_of<ops::pause_job>,
  entry_of<ops::resume_job>,
  entry_of<ops::advance_job>,
  entry_of<ops::cancel_job>,
  entry_of<ops::delete_job>,
  entry_of<ops::list_job_executions>,
  entry_of<ops::list_device_executions>,
  entry_of<ops::create_tenant>,
  entry_of<ops::change_tenant>,
  entry_of<ops::list_tenants>,
  entry_of<ops::show_tenant_config>,
  entry_of<ops::show_tenant>,
  entry_of<ops::read_tenant_counters>,
  entry_of<ops::delete_tenant>,
  entry_of<ops::start_trace>,
  entry_of<ops::stop_trace>,
  entry_of<ops::delete_trace>,
  entry_of<ops::list_traces>,
  entry_of<ops::show_trace>,
};

} // namespace

std::span<const operation_entry> operation_table() { return all_operations; }

} // namespace troupe::admin
