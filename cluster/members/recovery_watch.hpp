#pragma once
// What a node has learned about the other side of a recovery.

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

/// After `cluster recover`, the nodes that were taken for lost may return. On
/// such a node, this remembers that it is superseded. On the recovered side, it
/// lists the superseded nodes that are running. Thread-safe, without a clock.
class recovery_watch {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Both sides dial every two seconds, so a running node is met more often.
  static constexpr std::chrono::seconds remembered_for{10};

  /// @param superseded_by  as an earlier start has learned it, or empty.
  explicit recovery_watch(std::string superseded_by)
    : superseded_(!superseded_by.empty()),
      superseded_by_(std::move(superseded_by)) {}

  bool is_superseded() const noexcept { return superseded_.load(); }
  std::string superseded_by() const {
    const std::lock_guard lock(mutex_);
    return superseded_by_;
  }
  /// Returns false if this node was superseded already.
  bool supersede(const std::string& by) {
    const std::lock_guard lock(mutex_);
    if (superseded_.exchange(true))
      return false;
    superseded_by_ = by;
    return true;
  }

  /// The node `name` runs with data from before a recovery of this cluster.
  void met_superseded(const std::string& name, time_point now) {
    const std::lock_guard lock(mutex_);
    met_[name] = now;
  }
  /// The node `name` has connected as a member again.
  void rejoined(const std::string& name) {
    const std::lock_guard lock(mutex_);
    met_.erase(name);
  }
  std::vector<std::string> superseded_nodes(time_point now) const {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> names;
    for (const auto& [name, at] : met_)
      if (now - at < remembered_for)
        names.push_back(name);
    return names;
  }

private:
  std::atomic<bool> superseded_;
  mutable std::mutex mutex_;
  std::string superseded_by_;             ///< guarded by mutex_
  std::map<std::string, time_point> met_; ///< guarded by mutex_
};

} // namespace troupe::cluster::members
