#include "admin/operations/operation_table.hpp"

#include <vector>

namespace troupe::admin {

namespace ops {
operation_list move_operations(); // in admin/move, which this folder precedes
operation_list link_hold_operations();
} // namespace ops

operation_list operation_table() {
  static const auto table = [] {
    const operation_list subjects[] = {
      ops::backend_operations(),       ops::backup_operations(),
      ops::admission_operations(),     ops::ban_operations(),
      ops::certificate_operations(),   ops::client_operations(),
      ops::client_page_operations(),   ops::cluster_operations(),
      ops::configuration_operations(), ops::dead_letter_operations(),
      ops::device_group_operations(),  ops::device_import_operations(),
      ops::device_kind_operations(),   ops::device_list_operations(),
      ops::drain_operations(),         ops::firmware_operations(),
      ops::group_operations(),         ops::job_operations(),
      ops::key_operations(),           ops::listener_operations(),
      ops::maintenance_operations(),   ops::message_operations(),
      ops::node_report_operations(),   ops::placement_operations(),
      ops::registry_operations(),      ops::rule_operations(),
      ops::shadow_operations(),        ops::subscription_operations(),
      ops::tenant_operations(),        ops::trace_operations(),
      ops::upgrade_operations(),       ops::user_operations(),
      ops::verification_operations(),  ops::receipt_operations(),
      ops::validation_operations(),    ops::timeline_operations(),
      ops::stream_operations(),        ops::site_operations(),
      ops::preview_operations(),       ops::audit_operations(),
      ops::split_operations(),         ops::move_operations(),
      ops::link_hold_operations(),
    };
    std::vector<operation_entry> all;
    for (const auto subject : subjects)
      all.insert(all.end(), subject.begin(), subject.end());
    return all;
  }();
  return table;
}

} // namespace troupe::admin
