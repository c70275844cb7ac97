#pragma once
// Notices that a job waits for devices that do not report.

#include "devices/job_controller.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::devices {

/// Follows the counts of one job. The time without progress begins again with a
/// new leader, which keeps a stall that its predecessor has stored.
class job_stall {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// The most devices that a reason names.
  static constexpr std::size_t named_devices_max = 3;

  explicit job_stall(std::chrono::milliseconds timeout) : timeout_(timeout) {}

  /// @param is_hidden  devices may not start the job now.
  void observe(const job& subject, const job_survey& survey, bool is_hidden,
               time_point now);
  /// When `declare` is due unless the counts change; `max()`: never.
  time_point deadline() const noexcept { return deadline_; }
  /// @param examples  some of the `awaited_devices`.
  void declare(const job& subject, const job_survey& survey,
               const std::vector<device>& examples);
  /// Empty unless the job has stalled.
  const std::string& reason() const noexcept { return reason_; }

private:
  std::chrono::milliseconds timeout_;
  std::optional<stage_counts> counts_; ///< of the last `observe`
  std::uint16_t stage_ = 0;
  time_point deadline_ = time_point::max();
  std::string reason_;
};

} // namespace troupe::devices
