#pragma once
// Messages of all threads for the links' thread.

#include "cluster/links/hub.hpp"

#include <functional>
#include <mutex>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::cluster::links {

/// What the owner's threads and the links' thread share. Thread-safe.
class mailbox {
public:
  /// @param wake  is called when the first letter comes, on the thread that
  ///              sends it.
  mailbox(const hub_options& options, std::function<void()> wake);

  // ---- any thread
  // ------------------------------------------------------------
  /// @returns how many were dropped.
  std::size_t put(std::vector<letter>& all);
  bool put(letter x);
  std::vector<peer_status> status() const;

  // ---- the links' thread
  // -----------------------------------------------------
  /// Letters are taken from now on, or not any more.
  void open(node_id peer, lane x, std::uint64_t message_max);
  /// Drops what was not taken yet: it was meant for the connection that ended.
  void close(node_id peer, lane x);
  /// Everything that has come, into `to`, which is empty.
  void take(std::vector<letter>& to);
  /// How much waits behind the letters that were taken.
  void set_waiting(node_id peer, lane x, std::size_t bytes);
  /// Adds what was dropped here.
  void publish(std::vector<peer_status> status);

private:
  struct door {
    bool open = false;
    std::uint64_t message_max = 0;
    std::size_t in_box = 0;  ///< bytes
    std::size_t waiting = 0; ///< bytes, in the connection
    std::uint64_t dropped = 0;
  };
  bool admit(const letter& x);
  door& at(node_id peer, lane x) {
    return doors_[peer][static_cast<std::size_t>(x)];
  }

  const std::array<std::size_t, lanes> queue_max_;
  const std::function<void()> wake_;
  mutable std::mutex mutex_; ///< guards all below
  std::unordered_map<node_id, std::array<door, lanes>> doors_;
  std::vector<letter> letters_;
  std::vector<peer_status> status_;
};

} // namespace troupe::cluster::links
