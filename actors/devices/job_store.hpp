#pragma once
// The jobs in the cluster metadata.

#include "base/result.hpp"
#include "devices/job.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::actors {

struct device_shared;

/// The limit of a new job's record. It leaves room for the job's counts.
inline constexpr std::size_t job_record_bytes_max = std::size_t{224} << 10;
/// The limit of all job records of one tenant, or of the head office. Every
/// node keeps them in memory.
inline constexpr std::size_t job_records_bytes_max = std::size_t{16} << 20;

// A `tenant` sees only its own jobs, and an empty one sees all. Nobody sees a
// deleted job. An `id` is a `job::name`; see scoped_records.hpp.

// ---- These read only the cluster metadata, and do not block. ---------------

base::result<devices::job> find_job(const device_shared& node,
                                    std::string_view id,
                                    std::string_view tenant);
/// The newest first.
std::vector<devices::job> list_jobs(const device_shared& node,
                                    std::string_view tenant);

// ---- These block. ----------------------------------------------------------

/// Checks the limits of the job's owner, and returns the stored job.
base::result<devices::job> create_job(device_shared& node,
                                      devices::job subject);

using job_edit = std::function<base::result<void>(devices::job&)>;
/// Changes a job unless `edit` fails, which is called again if another change
/// has come first. On return, all shards that answer act on the change.
base::result<devices::job> change_job(device_shared& node, std::string_view id,
                                      std::string_view tenant,
                                      const job_edit& edit);

/// Stores the job if its record still has `subject.revision`, and updates that.
/// @returns false if the record has another revision.
base::result<bool> replace_job(device_shared& node, devices::job& subject);

/// Cancels and deletes all jobs of a tenant, and its rule for approvals.
base::result<void> delete_jobs_of(device_shared& node, std::string_view tenant);

} // namespace troupe::actors
