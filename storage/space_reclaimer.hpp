#pragma once
// Frees the space of deleted data while the disk is low or full.

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace troupe::storage {

class log_store;
class space_guard;
class state_store;

/// RocksDB compacts only after further writes, which a full disk refuses. This
/// class has a thread that calls `reclaim` of both stores every few seconds.
/// It borrows its arguments, and must end before the stores stop.
class space_reclaimer {
public:
  /// @param has_failed  is set once a write has failed, which ends the work.
  space_reclaimer(log_store& log, state_store& state, const space_guard& space,
                  const std::atomic<bool>& has_failed);
  ~space_reclaimer();
  space_reclaimer(const space_reclaimer&) = delete;
  space_reclaimer& operator=(const space_reclaimer&) = delete;

private:
  void run();

  log_store& log_;
  state_store& state_;
  const space_guard& space_;
  const std::atomic<bool>& has_failed_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<bool> stopping_{false}; ///< is set under `mutex_`
  std::thread thread_;
};

} // namespace troupe::storage
