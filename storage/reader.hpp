#pragma once
// A thread that waits for the disk so that others need not.

#include "storage/counter.hpp"
#include "storage/work_queue.hpp"

#include <cstdint>
#include <functional>
#include <span>
#include <thread>
#include <vector>

namespace troupe::storage {

/// Gives the calling thread, for good, about a tenth of the share of a
/// processor that others get. So it yields to them, but never starves.
void lower_thread_priority() noexcept;

/// Runs functions that read, in the order of the calls, on a thread of its
/// own. Those posted before `start` run then; those posted after `stop` are
/// dropped.
class reader {
public:
  /// They must not throw.
  using work = std::function<void()>;

  reader() = default;
  reader(const reader&) = delete;
  reader& operator=(const reader&) = delete;
  ~reader() { stop(); }

  /// Not from a reactor: the thread has the file table of the caller.
  /// @param stepped  without a thread, as in `running`: `step` runs them.
  void start(bool stepped = false);
  /// Only if it is stepped: runs the next one. @returns false: there was none.
  bool step();
  /// Any thread.
  void post(work what) { queue_.push(std::move(what)); }
  /// For a posted function: runs `what` on a thread of low priority, and waits.
  /// That thread never takes the lock of a queue, on which a reactor could
  /// wait.
  /// @throws what it has thrown.
  void run_at_low_priority(const work& what);
  /// Runs all queued functions and ends the thread. Not from it.
  void stop();

  // Of the functions that have ended. Any thread.
  std::uint64_t busy_ns() const noexcept { return busy_ns_.value(); }
  /// See `rows_examined_by_thread`.
  std::uint64_t rows_examined() const noexcept { return rows_.value(); }

private:
  void run(const work& what);

  counter busy_ns_;
  counter rows_;
  work_queue<work> queue_;
  std::vector<work> taken_; ///< stepped: in the order in which they come
  bool has_thread_ = false;
  std::thread thread_;
};

/// Runs all `parts` and waits for their end. Each of the `helpers` that is free
/// takes some, and the caller takes the others, so readers may help each other.
/// @throws what a part has thrown.
void run_with_help(std::span<const std::function<void()>> parts,
                   std::span<reader* const> helpers);

} // namespace troupe::storage
