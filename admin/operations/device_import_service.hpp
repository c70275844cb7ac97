#pragma once
// Runs the imports of devices on this node, and keeps their reports.

#include "admin/operations/device_import.hpp"
#include "admin/operations/worker_pool.hpp"
#include "base/result.hpp"

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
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
  base::result<std::shared_ptr<device_import>>
  start(actors::shared_state& node, device_import_options options,
        const file_source& read_file);
  /// The running and the recent imports, the newest first.
  /// @param tenant  empty: those of all tenants too.
  std::vector<std::shared_ptr<device_import>>
  visible_to(std::string_view tenant) const;
  /// Cancels all imports, waits for them, and refuses further ones.
  void join();

private:
  static constexpr std::size_t running_max = 4;
  /// Tenants leave the other places to the head office.
  static constexpr std::size_t tenants_running_max = 2;
  static constexpr std::size_t reports_max = 20;

  /// The place is free again when the pointer and its copies are gone.
  base::result<std::shared_ptr<void>> reserve_place(bool is_tenant);
  void remember(const std::shared_ptr<device_import>& started);

  std::atomic<std::size_t> running_{0};
  mutable std::mutex mutex_;                           ///< guards the next two
  std::deque<std::shared_ptr<device_import>> imports_; ///< the newest first
  bool is_joined_ = false;
  /// A task frees its place before its thread is idle, so some may wait.
  worker_pool workers_{running_max, 2 * running_max};
};

/// The error for a file that exceeds `devices.import_max_size`.
base::error import_too_large(const actors::shared_state& node);

} // namespace troupe::admin
