#pragma once
// Tenants as records of the cluster metadata.

#include "actors/routing/metadata/record_table.hpp"
#include "actors/tenants/tenant_state.hpp"
#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// A tenant's limits as operators write them. `infinity` means no limit.
struct tenant_config {
  static constexpr std::string_view unlimited = "infinity";
  std::string max_sessions{unlimited};
  std::string messages_rate{unlimited};
  std::string bytes_rate{unlimited};
  static constexpr std::string_view by_setting = "default";
  /// 1 to 100, or `default` for `durable.tenant_share`.
  std::string storage_percent{by_setting};

  /// The error names the value that is not valid.
  base::result<actors::tenant_limits>
  limits(std::uint64_t default_percent = actors::whole_share) const;
  std::string to_record() const;
  /// Returns nullopt if the record cannot be read.
  static std::optional<tenant_config> from_record(std::string_view record);
};

/// The tenants by name. An unreadable record counts as one without limits, so
/// that it can be repaired.
actors::record_table<tenant_config>
tenant_configs(actors::record_board& records);
/// The tenants whose data is being removed.
actors::text_table tenant_deletions(actors::record_board& records);

/// Keeps certificates with these names from logging in as the head office. Call
/// it before their devices or users are deleted. It blocks.
base::result<void> retire_certificates(actors::shared_state& node,
                                       const std::vector<std::string>& names);

/// Keeps the node's `tenant_table` equal to the records, and disconnects the
/// clients of a deleted tenant. Call it once, before the node starts.
void follow_tenant_records(actors::shared_state& node);

} // namespace troupe::server
