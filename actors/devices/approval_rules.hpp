#pragma once
// The rules for the approval of jobs in the cluster metadata.

#include "actors/routing/metadata/record_table.hpp"
#include "devices/job_approval.hpp"

#include <string_view>

namespace troupe::actors {

/// By tenant. The head office's rule has the empty name.
record_table<devices::approval_rule> approval_rules(record_board& records);

/// The lower of the head office's limit and the tenant's own.
devices::device_limit approval_limit(record_board& records,
                                     std::string_view tenant);

/// Whether a rule applies to any job that an administrator of `manager` can
/// create. The head office can create jobs for all tenants.
bool is_under_approval(record_board& records, std::string_view manager);

} // namespace troupe::actors
