#pragma once
// The memory and the processors that this process may use.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

namespace troupe::base {

/// The lowest limits of a process's cgroups and their parents, in v1 and v2.
struct cgroup_limits {
  std::optional<std::uint64_t> memory_bytes;
  std::optional<std::uint64_t> cores; ///< The CPU quota, rounded up.
};

/// A file that is missing or malformed sets no limit.
/// @param root  The directory that holds `proc` and the cgroup mounts.
cgroup_limits read_cgroup_limits(const std::filesystem::path& root = "/");

/// Returns the bytes of the machine's memory, or the cgroup's limit if that is
/// lower. Returns 0 if neither is known.
std::uint64_t usable_memory(const std::filesystem::path& root = "/");

/// Returns the numbers of the cores that the calling thread's affinity and
/// cpuset allow. There is at least one.
std::vector<int> allowed_cores();

/// Returns the number of allowed cores, or the CPU quota if that is lower.
std::size_t usable_cores(const std::filesystem::path& root = "/");

} // namespace troupe::base
