#include "storage/reader.hpp"

#include "storage/state_store.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <future>
#include <memory>
#include <mutex>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// A helper may come after the caller has left, and then finds no part.
class shared_parts {
public:
  explicit shared_parts(std::span<const std::function<void()>> parts)
    : parts_(parts),
      unfinished_(parts.size()) {}

  void work() noexcept {
    for (auto i = next_++; i < parts_.size(); i = next_++) {
      std::exception_ptr failure;
      try {
        parts_[i]();
      } catch (...) {
        failure = std::current_exception();
      }
      const std::lock_guard guard{mutex_};
      if (failure)
        failure_ = failure;
      if (--unfinished_ == 0)
        finished_.notify_one();
    }
  }
  void wait() {
    std::unique_lock lock{mutex_};
    finished_.wait(lock, [this] { return unfinished_ == 0; });
    if (failure_)
      std::rethrow_exception(failure_);
  }

private:
  std::span<const std::function<void()>> parts_;
  std::atomic<std::size_t> next_{0};
  std::mutex mutex_;
  std::condition_variable finished_;
  std::size_t unfinished_;     ///< guarded by `mutex_`
  std::exception_ptr failure_; ///< guarded by `mutex_`
};

} // namespace

void run_with_help(std::span<const std::function<void()>> parts,
                   std::span<reader* const> helpers) {
  if (parts.empty())
    return;
  const auto shared = std::make_shared<shared_parts>(parts);
  for (auto* helper : helpers.first(std::min(helpers.size(), parts.size() - 1)))
    helper->post([shared] { shared->work(); });
  shared->work();
  shared->wait();
}

void lower_thread_priority() noexcept {
  constexpr int nice_step = 10;
  const int usual = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), usual + nice_step);
}

void reader::run_at_low_priority(const work& what) {
  if (!has_thread_)
    return what();
  rows_.add(std::async(std::launch::async, [&what] {
              lower_thread_priority();
              const auto before = rows_examined_by_thread();
              what();
              return rows_examined_by_thread() - before;
            }).get());
}

void reader::run(const work& what) {
  using clock = std::chrono::steady_clock;
  const auto rows_before = rows_examined_by_thread();
  const auto began = clock::now();
  what();
  busy_ns_.add(static_cast<std::uint64_t>(
    std::chrono::nanoseconds{clock::now() - began}.count()));
  rows_.add(rows_examined_by_thread() - rows_before);
}

void reader::start(bool stepped) {
  if (stepped)
    return;
  has_thread_ = true;
  thread_ = std::thread{[this] {
    ::pthread_setname_np(::pthread_self(), "state reader");
    std::vector<work> all;
    while (queue_.take(all, std::nullopt))
      for (auto& x : all)
        run(x);
  }};
}

bool reader::step() {
  if (taken_.empty())
    queue_.take_now(taken_);
  if (taken_.empty())
    return false;
  const auto next = std::move(taken_.front());
  taken_.erase(taken_.begin());
  run(next);
  return true;
}

void reader::stop() {
  queue_.close();
  if (thread_.joinable())
    thread_.join();
}

} // namespace troupe::storage
