#pragma once
// From many threads to one. Inside storage/ only.

#include "base/gathered_wake_ups.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::storage {

/// Hands values to one thread, which takes all there are at once.
template <class T>
class work_queue {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Any thread. A closed queue drops the value.
  /// @returns how many values it has been given, including this one.
  std::uint64_t push(T x) {
    const bool later = base::gathered_wake_ups::takes(&wake_taker, this);
    bool wake = false;
    std::uint64_t count = 0;
    {
      const std::lock_guard guard{mutex_};
      count = ++pushed_;
      if (closed_)
        return count;
      values_.push_back(std::move(x));
      wake = !later && std::exchange(sleeping_, false);
    }
    if (wake)
      wake_up_.notify_one();
    return count;
  }

  /// Any thread. Values in the queue can still be taken.
  void close() {
    {
      const std::lock_guard guard{mutex_};
      closed_ = true;
      sleeping_ = false;
    }
    wake_up_.notify_one();
  }

  /// Waits until there is a value, the queue is closed or it is `until`.
  /// @param into  receives everything in the queue, in the order of the calls,
  ///              in place of its content.
  /// @returns false: the queue is closed and empty.
  bool take(std::vector<T>& into, std::optional<time_point> until) {
    into.clear();
    std::unique_lock lock{mutex_};
    if (values_.empty() && !closed_) {
      sleeping_ = true;
      const auto ready = [this] { return !sleeping_; };
      if (until)
        wake_up_.wait_until(lock, *until, ready);
      else
        wake_up_.wait(lock, ready);
      sleeping_ = false;
    }
    std::swap(into, values_);
    return !into.empty() || !closed_;
  }

  /// The same without waiting, and with at most `most` values.
  void take_now(std::vector<T>& into, std::size_t most = SIZE_MAX) {
    into.clear();
    const std::lock_guard guard{mutex_};
    std::swap(into, values_);
    if (into.size() <= most)
      return;
    const auto rest = into.begin() + static_cast<std::ptrdiff_t>(most);
    values_.assign(std::move_iterator{rest}, std::move_iterator{into.end()});
    into.erase(rest, into.end());
  }

private:
  static void wake_taker(void* of) {
    auto& queue = *static_cast<work_queue*>(of);
    {
      const std::lock_guard guard{queue.mutex_};
      if (queue.values_.empty() || !std::exchange(queue.sleeping_, false))
        return;
    }
    queue.wake_up_.notify_one();
  }

  std::mutex mutex_;
  std::condition_variable wake_up_;
  std::vector<T> values_;
  std::uint64_t pushed_ = 0;
  bool sleeping_ = false; ///< the taker waits and was not woken yet
  bool closed_ = false;
};

} // namespace troupe::storage
