#include "auth/backends/thread_group.hpp"

#include <system_error>

namespace troupe::auth::backends {

bool thread_group::start(std::function<void(const std::stop_token&)> work) {
  const std::lock_guard lock{mutex_};
  if (stopped_)
    return false;
  members_.remove_if([](const member& x) { return x.ended.load(); });
  auto& added = members_.emplace_back();
  try {
    added.thread = std::jthread{[&ended = added.ended, run = std::move(work)](
                                  const std::stop_token& token) {
      run(token);
      ended = true;
    }};
    return true;
  } catch (const std::system_error&) {
    members_.pop_back();
    return false;
  }
}

void thread_group::stop() {
  const std::lock_guard lock{mutex_};
  stopped_ = true;
  for (auto& one : members_)
    one.thread.request_stop();
  members_.clear();
}

} // namespace troupe::auth::backends
