#include "cluster/members/reachability_watch.hpp"

#include <pthread.h>
#include <utility>

namespace troupe::cluster::members {

void reachability_watch::start(handler on_tick) {
  thread_ =
    std::jthread{[this, on_tick = std::move(on_tick)](
                   const std::stop_token& stop) { run(stop, on_tick); }};
}

void reachability_watch::stop() {
  thread_.request_stop();
  if (thread_.joinable())
    thread_.join();
}

void reachability_watch::receive(links::node_id from,
                                 std::span<const std::uint8_t> bytes) {
  auto message = decode_heartbeat(bytes);
  const std::lock_guard lock(mutex_);
  state_.receive(from, std::move(message), std::chrono::steady_clock::now());
}

void reachability_watch::run(const std::stop_token& stop,
                             const handler& on_tick) {
  ::pthread_setname_np(::pthread_self(), "heartbeats");
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const auto now = std::chrono::steady_clock::now();
    const auto decision = state_.tick(now);
    lock.unlock();
    on_tick(decision);
    lock.lock();
    stopped_.wait_until(lock, stop, now + state_.interval(),
                        [] { return false; });
  }
}

} // namespace troupe::cluster::members
