#pragma once
// The settings of device management that layers below the server need.

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace troupe::devices {

struct device_options {
  /// Requests for one device in each `request_period`; 0: no limit.
  std::uint64_t request_count = 20;
  std::chrono::milliseconds request_period{1'000};
  std::size_t open_jobs_max = 200;
  std::chrono::milliseconds job_retention = std::chrono::hours{90 * 24};
  std::chrono::milliseconds job_stall_timeout = std::chrono::minutes{5};
  std::chrono::milliseconds url_lifetime = std::chrono::hours{1};
  std::uint64_t upload_bytes_per_s = std::uint64_t{8} << 20;
  std::uint64_t file_bytes_total_max = std::uint64_t{4} << 30;
  std::uint64_t import_bytes_max = std::uint64_t{256} << 20;
  std::chrono::milliseconds receipt_retention = std::chrono::hours{3 * 24};
  std::uint64_t receipts_max = 4'000'000; ///< of each tenant, in all shards
  bool renews_certificates = false;
};

} // namespace troupe::devices
