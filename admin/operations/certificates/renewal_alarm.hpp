#pragma once
// The alarm `renewal_ca`, for a CA that fails to sign the requests of devices.

#include "actors/observation/alarm_board.hpp"
#include "base/background_task.hpp"
#include "base/wall_time.hpp"

#include <chrono>
#include <mutex>
#include <string>

namespace troupe::admin {

/// The alarm ends after a success, but no sooner than five seconds after the
/// last failure, so a CA that fails half of the time raises it once.
/// Thread-safe.
class renewal_alarm {
public:
  explicit renewal_alarm(actors::alarm_board& board) : board_(board) {
    task_.start({.name = "renewal alarm"}, [this] { return step(); });
  }

  void note_failure(const std::string& device, const std::string& reason) {
    const std::lock_guard lock(mutex_);
    failed_at_ = clock::now();
    has_recovered_ = false;
    board_.raise(name,
                 "the CA of devices.renewal has not renewed the certificate of "
                   + device + ": " + reason
                   + ". Check the CA and its settings; devices keep their old "
                     "certificates",
                 {{"device", device}}, base::wall_ms());
  }

  /// The CA has issued a certificate, or its settings were read again.
  void note_recovery() {
    const std::lock_guard lock(mutex_);
    has_recovered_ = true;
    task_.wake();
  }

  void stop() { task_.stop(); }

private:
  using clock = std::chrono::steady_clock;
  static constexpr auto name = "renewal_ca";

  clock::duration step() {
    const std::lock_guard lock(mutex_);
    if (!has_recovered_)
      return base::background_task::until_woken;
    if (const auto left = failed_at_ + std::chrono::seconds{5} - clock::now();
        left.count() > 0)
      return left;
    board_.clear(name, base::wall_ms());
    return base::background_task::until_woken;
  }

  actors::alarm_board& board_;
  std::mutex mutex_; ///< guards the next two members
  clock::time_point failed_at_{};
  bool has_recovered_ = false;
  base::background_task task_;
};

} // namespace troupe::admin
