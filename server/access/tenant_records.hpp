#pragma once
// Tenants as records of the cluster metadata.

#include "actors/tenants/tenant_state.hpp"
#include "base/result.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// The key of a record that exists while a tenant's data is being removed.
std::string tenant_deletion_key(std::string_view name);

/// A tenant's limits as operators write them. `infinity` means no limit.
struct tenant_config {
  static constexpr std::string_view unlimited = "infinity";
  std::string max_sessions{unlimited};
  std::string messages_rate{unlimited};
  std::string bytes_rate{unlimited};

  /// The error names the value that is not valid.
  base::result<actors::tenant_limits> limits() const;
  std::string to_record() const;
  /// Returns nullopt if the record cannot be read.
  static std::optional<tenant_config> from_record(std::string_view record);
};

/// Keeps the node's `tenant_table` equal to the records, and disconnects the
/// clients of a deleted tenant. Call it once, before the node starts.
void follow_tenant_records(actors::shared_state& node);

} // namespace troupe::server
