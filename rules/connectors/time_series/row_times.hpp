#pragma once
// Gives each reading a time of its own in a target that keeps one value for
// each time of a device, and whose clock is too coarse to tell readings apart.

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

namespace troupe::rules::connectors {

/// The times of one device. The target stores each reading's ID in its row, so
/// a repeated reading finds its time again, whichever node has written it.
class row_times {
public:
  /// A reading moves by at most so many units of time.
  static constexpr std::int64_t shift_max = 60'000;

  /// Notes a row that the target has. Requires that nothing is assigned yet.
  void add_stored(std::int64_t time, std::int64_t id);
  /// @returns the time that the reading has already, or else the first free one
  ///          from its arrival on; nullopt if none is within `shift_max`.
  std::optional<std::int64_t> assign(std::int64_t id, std::int64_t arrival);

private:
  std::set<std::int64_t> taken_;
  std::map<std::int64_t, std::int64_t> times_by_id_;
  /// All times from the first up to, but without, the second are taken.
  std::pair<std::int64_t, std::int64_t> last_run_{0, 0};
};

/// Lets one thread at a time read and write the times of a device. Thread-safe.
class device_locks {
public:
  class guard {
  public:
    /// Waits until no other guard has any of the devices.
    /// @throws failure  a stop was requested meanwhile.
    guard(device_locks& locks, std::set<std::string> devices,
          const std::stop_token& stop);
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;
    ~guard();

  private:
    device_locks& locks_;
    std::set<std::string> devices_;
  };

private:
  std::mutex mutex_;
  std::condition_variable_any released_;
  std::set<const std::set<std::string>*> held_; ///< guarded by mutex_
};

} // namespace troupe::rules::connectors
