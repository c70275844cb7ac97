#pragma once
// Runs the imports of devices on this node, and keeps their reports.

#include "admin/operations/devices/device_import.hpp"
#include "admin/operations/worker_pool.hpp"
#include "base/result.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// A file is in memory during its import, because its secrets must not reach
/// the disk. Reports do not outlive the process. Thread-safe.
class device_import_service {
public:
  using file_source = std::function<base::result<std::string>()>;

  /// Reads the file once there is room for it, checks its encoding and header,
  /// and leaves its rows to another thread. It blocks.
  /// @param caller  the tenant that asks; empty for the head office.
  base::result<std::shared_ptr<device_import>>
  start(actors::shared_state& node, device_import_options options,
        const file_source& read_file, const std::string& caller = {});
  /// The running and the recent imports, the newest first.
  /// @param tenant  empty: those of all tenants too.
  std::vector<std::shared_ptr<device_import>>
  visible_to(std::string_view tenant) const;
  /// Cancels all imports, waits for them, and refuses further ones.
  void join();

private:
  static constexpr std::size_t office_running_max = 4;
  /// For all tenants together. Each tenant runs one import at a time.
  static constexpr std::size_t tenants_running_max = 2;
  static constexpr auto running_max = office_running_max + tenants_running_max;
  static constexpr std::size_t reports_max = 20;

  /// The place is free again when the pointer and its copies are gone.
  base::result<std::shared_ptr<void>> reserve_place(const std::string& caller);
  void remember(const std::shared_ptr<device_import>& started);

  mutable std::mutex mutex_;           ///< guards the next three
  std::multiset<std::string> running_; ///< the caller of each import
  std::deque<std::shared_ptr<device_import>> imports_; ///< the newest first
  bool is_joined_ = false;
  /// A task frees its place before its thread is idle, so some may wait.
  worker_pool workers_{running_max, 2 * running_max};
};

/// The error for a file that exceeds `devices.import_max_size`.
base::error import_too_large(const actors::shared_state& node);

} // namespace troupe::admin
