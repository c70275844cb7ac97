#pragma once
// How far the log is on the disk, and how far the state needs it to be.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace troupe::storage {

/// The position of a request among all that a log store was given, from 1 on.
enum class log_ticket : std::uint64_t { all = UINT64_MAX };

/// A leader applies entries that its followers have committed before its own
/// disk has them. A start refuses a state that is ahead of its log, so the
/// state writer waits for those entries (ADR 11). Thread-safe.
class log_progress {
public:
  /// Everything up to this request is on the disk.
  log_ticket written() const noexcept { return written_.load(); }
  /// No state that is handed over from now on is written before the request.
  void hold_state_for(log_ticket ticket);
  /// Whether the state has to wait for the log now.
  bool holds_state() const noexcept { return written() < needed_.load(); }
  /// Waits until the state that was handed over before this call may be
  /// written. @returns false if the log has failed, so that it never may.
  bool await_log();

  /// For the log writer: so many further requests are on the disk.
  void advance(std::uint64_t requests);
  /// For the log writer: nothing more will be written.
  void end();

private:
  std::mutex mutex_; ///< for all changes
  std::condition_variable changed_;
  std::atomic<log_ticket> written_{};
  std::atomic<log_ticket> needed_{};
  bool has_ended_ = false;
};

} // namespace troupe::storage
