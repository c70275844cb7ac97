#pragma once
// Looks up the kind, groups, devices and files that a new job names.

#include "base/result.hpp"
#include "devices/job.hpp"

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// Makes the caller's tenant the owner of a job without a `namespace`, and
/// checks that the caller may create jobs for the owner.
base::result<void> set_job_owner(actors::shared_state& node,
                                 devices::job& subject,
                                 const std::string& caller_tenant);

/// Replaces the job's groups by their IDs, and adds the links of its files.
/// What the job's tenant does not own counts as missing. It blocks.
base::result<void> resolve_job(actors::shared_state& node,
                               devices::job& subject);

} // namespace troupe::admin
