#include "base/process_limits.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <iterator>
#include <numeric>
#include <sched.h>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>

namespace troupe::base {

namespace {

using optional_limit = std::optional<std::uint64_t>;

/// A line of /proc/self/mountinfo that mounts a cgroup hierarchy.
struct cgroup_mount {
  std::filesystem::path top_group; ///< In a container, this is not "/".
  std::filesystem::path directory;
  bool is_v2 = false;
  std::string options; ///< In v1, they include the controllers.
};

std::vector<std::string> words_in(std::istream&& text) {
  return {std::istream_iterator<std::string>{text}, {}};
}

/// The words "max" and "-1" mean that there is no limit.
optional_limit limit_at(const std::vector<std::string>& words,
                        std::size_t index) {
  std::uint64_t number = 0;
  if (index < words.size()) {
    const auto& word = words[index];
    std::from_chars(word.data(), word.data() + word.size(), number);
  }
  return number == 0 ? std::nullopt : optional_limit{number};
}

optional_limit limit_in(const std::filesystem::path& file) {
  return limit_at(words_in(std::ifstream{file}), 0);
}

optional_limit limit_named(const std::filesystem::path& file,
                           std::string_view name) {
  const auto words = words_in(std::ifstream{file});
  const auto found = std::find(words.begin(), words.end(), name);
  return limit_at(words, static_cast<std::size_t>(found - words.begin()) + 1);
}

void lower_limit(optional_limit& limit, optional_limit other) {
  if (other && (!limit || *other < *limit))
    limit = other;
}

optional_limit cores_of_quota(optional_limit quota, optional_limit period) {
  if (!quota || !period)
    return std::nullopt;
  return (*quota - 1) / *period + 1;
}

bool has_controller(const std::string& list, const std::string& controller) {
  return (',' + list + ',').find(',' + controller + ',') != std::string::npos;
}

/// The kernel writes a space or a backslash as a backslash and 3 octal digits.
std::string unescape_mount_path(std::string path) {
  for (auto at = path.find('\\');
       at != std::string::npos && at + 4 <= path.size();
       at = path.find('\\', at + 1)) {
    unsigned byte = 0;
    std::from_chars(path.data() + at + 1, path.data() + at + 4, byte, 8);
    path.replace(at, 4, 1, static_cast<char>(byte));
  }
  return path;
}

std::vector<cgroup_mount> cgroup_mounts(const std::filesystem::path& root) {
  std::vector<cgroup_mount> mounts;
  std::ifstream file{root / "proc/self/mountinfo"};
  for (std::string line; std::getline(file, line);) {
    // ID PARENT DEVICE ROOT MOUNT-POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS
    const auto words = words_in(std::istringstream{line});
    const auto dash = std::find(words.begin(), words.end(), "-");
    if (dash - words.begin() < 6 || words.end() - dash < 3
        || (dash[1] != "cgroup" && dash[1] != "cgroup2"))
      continue;
    const std::filesystem::path mount_point{unescape_mount_path(words[4])};
    mounts.push_back({unescape_mount_path(words[3]),
                      root / mount_point.relative_path(), dash[1] == "cgroup2",
                      words.back()});
  }
  return mounts;
}

/// Returns the directories from the top of the mount down to the group, or none
/// if the mount does not contain the group.
std::vector<std::filesystem::path>
directories_down_to(const cgroup_mount& mount,
                    const std::filesystem::path& group) {
  const auto below = group.lexically_relative(mount.top_group);
  if (below.empty() || *below.begin() == "..")
    return {};
  std::vector<std::filesystem::path> directories{mount.directory};
  for (const auto& name : below)
    if (name != ".")
      directories.push_back(directories.back() / name);
  return directories;
}

void read_v2_group(const std::filesystem::path& group, cgroup_limits& limits) {
  lower_limit(limits.memory_bytes, limit_in(group / "memory.max"));
  const auto cpu = words_in(std::ifstream{group / "cpu.max"});
  lower_limit(limits.cores, cores_of_quota(limit_at(cpu, 0), limit_at(cpu, 1)));
}

void read_v1_memory(const std::filesystem::path& group, bool is_parent,
                    cgroup_limits& limits) {
  if (is_parent && !limit_in(group / "memory.use_hierarchy"))
    return; // Its limit does not cover its children.
  lower_limit(limits.memory_bytes, limit_in(group / "memory.limit_in_bytes"));
  // This one also covers the parents that a container cannot see.
  lower_limit(limits.memory_bytes,
              limit_named(group / "memory.stat", "hierarchical_memory_limit"));
}

void read_v1_cpu(const std::filesystem::path& group, cgroup_limits& limits) {
  lower_limit(limits.cores,
              cores_of_quota(limit_in(group / "cpu.cfs_quota_us"),
                             limit_in(group / "cpu.cfs_period_us")));
}

} // namespace

cgroup_limits read_cgroup_limits(const std::filesystem::path& root) {
  cgroup_limits limits;
  const auto mounts = cgroup_mounts(root);
  std::ifstream file{root / "proc/self/cgroup"};
  // Each line is ID:CONTROLLERS:GROUP. That of v2 names no controllers.
  for (std::string id, controllers, group;
       std::getline(file, id, ':') && std::getline(file, controllers, ':')
       && std::getline(file, group);)
    for (const auto& mount : mounts) {
      const auto controls = [&](const char* controller) {
        return has_controller(controllers, controller)
               && has_controller(mount.options, controller);
      };
      const auto directories = directories_down_to(mount, group);
      for (const auto& directory : directories) {
        if (mount.is_v2 && controllers.empty())
          read_v2_group(directory, limits);
        if (controls("memory"))
          read_v1_memory(directory, directory != directories.back(), limits);
        if (controls("cpu"))
          read_v1_cpu(directory, limits);
      }
    }
  return limits;
}

std::uint64_t usable_memory(const std::filesystem::path& root) {
  auto bytes = read_cgroup_limits(root).memory_bytes;
  if (const auto kilobytes = limit_named(root / "proc/meminfo", "MemTotal:"))
    lower_limit(bytes, *kilobytes << 10U);
  // Where v1 has no limit, it shows a number just below 2^63.
  return bytes && *bytes < (std::uint64_t{1} << 62U) ? *bytes : 0;
}

std::vector<int> allowed_cores() {
  std::vector<int> cores;
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) == 0)
    for (int core = 0; core < CPU_SETSIZE; ++core)
      if (CPU_ISSET(static_cast<std::size_t>(core), &allowed))
        cores.push_back(core);
  if (cores.empty()) { // The kernel knows more cores than a cpu_set_t holds.
    cores.resize(std::max(1U, std::thread::hardware_concurrency()));
    std::iota(cores.begin(), cores.end(), 0);
  }
  return cores;
}

std::size_t usable_cores(const std::filesystem::path& root) {
  const std::uint64_t allowed = allowed_cores().size();
  return std::min(allowed, read_cgroup_limits(root).cores.value_or(allowed));
}

} // namespace troupe::base
