#include "storage/log_progress.hpp"

#include <algorithm>

namespace troupe::storage {

void log_progress::hold_state_for(log_ticket ticket) {
  const std::lock_guard guard{mutex_};
  needed_ = std::max(needed_.load(), ticket);
}

bool log_progress::await_log() {
  std::unique_lock lock{mutex_};
  const auto needed = needed_.load(); // Later entries are in no such state.
  changed_.wait(lock, [&] { return has_ended_ || written() >= needed; });
  return written() >= needed;
}

void log_progress::advance(std::uint64_t requests) {
  {
    const std::lock_guard guard{mutex_};
    written_ = log_ticket{static_cast<std::uint64_t>(written()) + requests};
  }
  changed_.notify_all();
}

void log_progress::end() {
  {
    const std::lock_guard guard{mutex_};
    has_ended_ = true;
  }
  changed_.notify_all();
}

} // namespace troupe::storage
