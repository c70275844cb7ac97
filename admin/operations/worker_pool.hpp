#pragma once
// Threads for work that blocks.

#include "base/result.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace troupe::admin {

/// Starts a thread only when a task finds none idle, so an unused pool costs
/// nothing. Thread-safe.
class worker_pool {
public:
  /// @param tasks_max  counts the tasks that run and those that wait.
  worker_pool(std::size_t threads_max, std::size_t tasks_max)
    : threads_max_(threads_max),
      tasks_max_(tasks_max) {}
  ~worker_pool() { join(); }
  worker_pool(const worker_pool&) = delete;
  worker_pool& operator=(const worker_pool&) = delete;

  /// Starts all threads now, which is required before a reactor calls `submit`:
  /// a thread inherits the CPU and the file table of the one that starts it.
  /// @throws std::system_error
  void start_threads();
  /// Fails with `unavailable` if the pool is full or was joined. The task must
  /// not throw.
  base::result<void> submit(std::function<void()> task);
  /// Refuses new tasks and waits for the accepted ones. Not for a task.
  void join();

private:
  void work();

  const std::size_t threads_max_;
  const std::size_t tasks_max_;
  std::mutex mutex_; ///< guards all that follows
  std::condition_variable wake_;
  std::deque<std::function<void()>> waiting_;
  std::vector<std::thread> threads_;
  std::size_t tasks_ = 0;
  bool joined_ = false;
};

} // namespace troupe::admin
