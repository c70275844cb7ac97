#include "server/membership/discovery_follower.hpp"

#include "server/monitoring/log.hpp"

#include <chrono>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe::server {

struct discovery_follower::state {
  static constexpr std::chrono::seconds interval{1};
  /// Longer than a failed attempt to connect and the pause after it.
  static constexpr std::chrono::seconds demand_lasts{10};

  state(const config::settings& configured, log_writer& writer)
    : settings(configured),
      log(&writer),
      nodes(saved_nodes(configured)) {}

  void run() {
    std::unique_lock lock(mutex);
    while (std::chrono::steady_clock::now() < wanted_until) {
      const auto known = nodes;
      lock.unlock();
      refresh(known);
      std::this_thread::sleep_for(interval);
      lock.lock();
    }
    is_running = false;
  }

  void refresh(const found_nodes& known) {
    try {
      const auto found = find_nodes_again(settings, known);
      if (found != known || !is_saved)
        adopt(found, known);
      failure.clear();
    } catch (const std::exception& e) {
      const std::lock_guard lock(owner_mutex);
      if (std::exchange(failure, e.what()) != e.what() && log != nullptr)
        log->warning("cluster", "cannot follow nodes that move: " + failure);
    }
  }

  void adopt(const found_nodes& found, const found_nodes& known) {
    {
      const std::lock_guard lock(mutex);
      nodes = found;
    }
    const std::lock_guard lock(owner_mutex);
    if (log == nullptr)
      return;
    for (const auto& [number, text] : found)
      if (const auto old = known.find(number);
          old == known.end() || old->second != text)
        log->info("cluster", "the DNS now lists node " + text);
    is_saved = false;
    save_nodes(settings, found);
    is_saved = true;
  }

  const config::settings settings;
  // Only the thread uses these two.
  std::string failure; ///< of the last lookup
  bool is_saved = true;

  /// Held while the thread writes to the log or the data directory.
  std::mutex owner_mutex;
  log_writer* log; ///< null once the follower is destroyed

  std::mutex mutex; ///< guards the members below, and is never held for I/O
  found_nodes nodes;
  std::chrono::steady_clock::time_point wanted_until{};
  bool is_running = false;
};

discovery_follower::discovery_follower(const config::settings& settings,
                                       log_writer& log)
  : state_(std::make_shared<state>(settings, log)) {}

discovery_follower::~discovery_follower() {
  const std::scoped_lock lock(state_->owner_mutex, state_->mutex);
  state_->log = nullptr;
  state_->wanted_until = {};
}

found_nodes discovery_follower::nodes() {
  const std::lock_guard lock(state_->mutex);
  state_->wanted_until = std::chrono::steady_clock::now() + state::demand_lasts;
  if (!std::exchange(state_->is_running, true)) {
    try {
      std::thread{[shared = state_] { shared->run(); }}.detach();
    } catch (const std::system_error&) {
      state_->is_running = false; // The next call tries again.
    }
  }
  return state_->nodes;
}

} // namespace troupe::server
