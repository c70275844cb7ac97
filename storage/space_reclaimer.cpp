#include "storage/space_reclaimer.hpp"

#include "storage/log_store.hpp"
#include "storage/space_guard.hpp"
#include "storage/state_store.hpp"

#include <algorithm>
#include <chrono>
#include <pthread.h>
#include <utility>

namespace troupe::storage {

space_reclaimer::space_reclaimer(log_store& log, state_store& state,
                                 const space_guard& space,
                                 const std::atomic<bool>& has_failed)
  : log_(log),
    state_(state),
    space_(space),
    has_failed_(has_failed),
    thread_([this] { run(); }) {}

space_reclaimer::~space_reclaimer() {
  {
    const std::lock_guard guard(mutex_);
    stopping_.store(true);
  }
  wake_.notify_all();
  thread_.join();
}

void space_reclaimer::run() {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds interval{3};
  constexpr std::chrono::seconds low_interval{15};
  ::pthread_setname_np(::pthread_self(), "reclaimer");
  bool has_reclaimed = false;
  auto rests_until = clock::now();
  std::unique_lock guard(mutex_);
  while (
    !wake_.wait_for(guard, interval, [this] { return stopping_.load(); })) {
    if (has_failed_.load())
      return;
    guard.unlock();
    const auto level = space_.level();
    const auto began = clock::now();
    if (level == space_level::enough) {
      if (std::exchange(has_reclaimed, false))
        state_.end_reclaiming();
    } else if (level == space_level::full || began >= rests_until) {
      has_reclaimed = true;
      log_.reclaim(stopping_);
      state_.reclaim(stopping_);
      // A disk that is only low still serves the full load.
      rests_until =
        began
        + std::max<clock::duration>(low_interval, 10 * (clock::now() - began));
    }
    guard.lock();
  }
}

} // namespace troupe::storage
