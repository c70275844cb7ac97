#pragma once
// The operations that this node runs for other nodes. Each subject lists its
// own at the end of its source.

#include "admin/operations/operation.hpp"

#include <array>
#include <optional>
#include <span>
#include <string_view>

namespace troupe::admin {

struct operation_entry {
  std::string_view name;
  /// @returns nullopt if a field is unknown or has a value of another type.
  std::optional<operation> (*decode)(const boost::json::object& fields);
};
using operation_list = std::span<const operation_entry>;

/// The operations of all subjects.
operation_list operation_table();

template <class Op>
std::optional<operation> decode_operation(const boost::json::object& fields) {
  Op request;
  const auto decoded = field_codec::decode_fields(fields, request);
  // Ignoring a field of another version would run a different operation.
  if (!decoded.invalid.empty() || decoded.count != fields.size())
    return std::nullopt;
  return operation{std::move(request)};
}

template <class... Ops>
inline constexpr std::array<operation_entry, sizeof...(Ops)> entries_of{
  operation_entry{Ops::traits.name, &decode_operation<Ops>}...};

namespace ops {

operation_list audit_operations();
operation_list backend_operations();
operation_list backup_operations();
operation_list admission_operations();
operation_list ban_operations();
operation_list certificate_operations();
operation_list client_operations();
operation_list client_page_operations();
operation_list cluster_operations();
operation_list configuration_operations();
operation_list dead_letter_operations();
operation_list device_group_operations();
operation_list device_import_operations();
operation_list device_kind_operations();
operation_list device_list_operations();
operation_list drain_operations();
operation_list firmware_operations();
operation_list group_operations();
operation_list job_operations();
operation_list key_operations();
operation_list listener_operations();
operation_list maintenance_operations();
operation_list message_operations();
operation_list node_report_operations();
operation_list placement_operations();
operation_list preview_operations();
operation_list receipt_operations();
operation_list registry_operations();
operation_list rule_operations();
operation_list shadow_operations();
operation_list site_operations();
operation_list split_operations();
operation_list stream_operations();
operation_list subscription_operations();
operation_list tenant_operations();
operation_list timeline_operations();
operation_list trace_operations();
operation_list upgrade_operations();
operation_list user_operations();
operation_list validation_operations();
operation_list verification_operations();

} // namespace ops

} // namespace troupe::admin
