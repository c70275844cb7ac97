#pragma once
// The state of one import of devices.

#include "base/text_file.hpp"

#include <boost/json/object.hpp>

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::admin {

struct device_import_options {
  std::string tenant{}; ///< owns the devices; empty: their groups decide
  base::text_encoding encoding{};
  bool dry_run = false;
  bool replace_credentials = false; ///< see `credential_import`
  /// The caller has named `@head-office` for the rows without a namespace.
  bool names_office = false;
  /// Whether `tenant` was deleted, even if a new one has its name; may be
  /// empty.
  std::function<bool()> is_tenant_deleted{};
};

enum class device_import_state : std::uint8_t {
  running,
  done,
  failed,
  canceled
};

struct device_import_report {
  static constexpr std::size_t errors_max = 10'000;

  struct line_error {
    std::size_t line = 0;
    std::string name{};
    std::string message{};
  };

  device_import_state state = device_import_state::running;
  std::string encoding{};
  std::uint64_t rows = 0;
  std::uint64_t created = 0;
  std::uint64_t updated = 0;
  std::uint64_t disconnected = 0; ///< a part of `updated`
  std::uint64_t unchanged = 0;
  std::uint64_t failed = 0;
  std::uint64_t groups_created = 0;
  std::vector<line_error> errors{}; ///< by line
  std::vector<std::string> warnings{};
  std::string error{}; ///< why the state is `failed`
  std::int64_t finished_at_ms = 0;
};

/// The importing thread writes the report, and any thread may read it.
class device_import {
public:
  device_import(std::string node_name, device_import_options options);

  const std::string& id() const noexcept { return id_; }
  const device_import_options& options() const noexcept { return options_; }

  /// Calls `change(device_import_report&)` under the lock.
  template <class F>
  void update(const F& change) {
    const std::lock_guard lock(mutex_);
    change(report_);
  }
  void finish(device_import_state state, std::string error);
  bool is_running() const;
  void wait_until_finished() const;

  /// The import ends after the rows that it is writing.
  void cancel() noexcept { is_canceled_ = true; }
  bool is_canceled() const { return is_canceled_ || has_lost_tenant(); }
  bool has_lost_tenant() const {
    return options_.is_tenant_deleted && options_.is_tenant_deleted();
  }

  boost::json::object view(bool with_errors) const;

private:
  const std::string id_;
  const std::string node_name_;
  const device_import_options options_;
  const std::int64_t started_at_ms_;
  std::atomic<bool> is_canceled_{false};
  mutable std::mutex mutex_; ///< guards `report_`
  mutable std::condition_variable finished_;
  device_import_report report_;
};

} // namespace troupe::admin
