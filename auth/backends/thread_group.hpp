#pragma once
// Threads that end by themselves, and are joined later by the group's owner.

#include <atomic>
#include <functional>
#include <list>
#include <mutex>
#include <stop_token>
#include <thread>

namespace troupe::auth::backends {

/// Thread-safe, but not to be called from its own threads or from a reactor.
class thread_group {
public:
  /// Also joins the threads that have ended.
  /// @returns false if the group was stopped, or no thread can be started.
  bool start(std::function<void(const std::stop_token&)> work);
  /// Requests all threads to stop, and joins them.
  void stop();

private:
  struct member {
    std::atomic<bool> ended = false;
    std::jthread thread;
  };

  std::mutex mutex_;
  bool stopped_ = false;
  std::list<member> members_;
};

} // namespace troupe::auth::backends
