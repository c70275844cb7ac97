#pragma once
// Reads the JSON in which operators define and change a job.

#include "base/result.hpp"
#include "devices/job.hpp"

#include <string>
#include <string_view>

namespace troupe::admin {

/// Checks all that needs no lookup. Groups are still as the operator wrote
/// them, and `resolve_job` has to follow.
/// @param original  the definition from which the `document` is taken.
/// @param spans_tenants  tenants exist, and the caller is the head office.
base::result<devices::job> read_job_definition(std::string_view text,
                                               std::string_view original,
                                               bool spans_tenants);

/// Reads only what selects devices: `id`, `namespace`, `target` and `stages`.
base::result<devices::job> read_job_target(std::string_view text,
                                           std::string_view original,
                                           bool spans_tenants);

/// Applies the given `description`, `per_minute`, `window`, `advance_percent`
/// and `abort`. It fails with `conflict` for a stale `version` or an ended job.
base::result<void> apply_job_changes(devices::job& subject,
                                     std::string_view text);

} // namespace troupe::admin
