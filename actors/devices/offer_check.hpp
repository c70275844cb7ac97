#pragma once
// Compares job notifications with the jobs' records before they are delivered.

#include "devices/job_offer.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::protocol {
class message;
} // namespace troupe::protocol

namespace troupe::actors {

class record_board;
struct device_shared;

/// Saves parsing a job's record for each notification. Thread-safe.
class offer_terms_cache {
public:
  /// @returns nullopt if the job has no readable record.
  std::optional<devices::offer_terms> find(const record_board& records,
                                           std::string_view job);

private:
  std::mutex mutex_;
  std::map<std::string, devices::offer_terms, std::less<>> terms_;
};

/// Whether the message offers a job that has been paused, canceled, deleted or
/// announced again since. It does not block.
bool is_withdrawn_offer(device_shared& node, const protocol::message& message,
                        std::chrono::steady_clock::time_point now);

} // namespace troupe::actors
