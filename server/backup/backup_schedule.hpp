#pragma once
// When scheduled backups are due. It has no clock: all times are arguments, in
// Unix milliseconds.

#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace troupe::server {

/// The due times are one period apart, and do not depend on earlier runs.
class backup_schedule {
public:
  /// Reads a time of day such as `02:30+08:00`, or an interval such as `6h`.
  static base::result<backup_schedule> parse(const std::string& text);

  /// As it was written.
  const std::string& text() const noexcept { return text_; }
  std::chrono::milliseconds period() const noexcept {
    return std::chrono::milliseconds{period_ms_};
  }
  /// The first due time after `ms`.
  std::int64_t next_after(std::int64_t ms) const noexcept;

  /// Whether a due time has passed since the last success began. A success that
  /// seems to lie in the future delays the next run by one period at most.
  bool is_due(std::int64_t last_ms, std::int64_t now_ms) const noexcept;
  /// Whether two runs were missed since then. The second one has an hour to
  /// finish, or a period if that is shorter.
  bool is_overdue(std::int64_t last_ms, std::int64_t now_ms) const noexcept;
  /// How long to wait after this many consecutive failures.
  std::chrono::milliseconds retry_delay(std::uint32_t failures) const noexcept;

private:
  backup_schedule(std::string text, std::int64_t period_ms,
                  std::int64_t phase_ms);

  std::string text_;
  std::int64_t period_ms_;
  std::int64_t phase_ms_; ///< one of the due times
};

} // namespace troupe::server
