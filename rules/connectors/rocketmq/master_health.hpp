#pragma once
// Which masters cannot store messages safely, as after the loss of a replica.

#include <chrono>
#include <map>
#include <mutex>
#include <string>

namespace troupe::rules::connectors::rocketmq {

/// Such a master may keep a message that it does not confirm, so each try can
/// be a duplicate. It therefore gets only single messages, as probes. Masters
/// are known by the names of their brokers. Callers pass the time. Thread-safe.
class master_health {
public:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds probe_interval{30};

  void failed(const std::string& master, clock::time_point now) {
    const std::lock_guard lock{mutex_};
    probe_at_[master] = now + probe_interval;
  }
  void recovered(const std::string& master) {
    const std::lock_guard lock{mutex_};
    probe_at_.erase(master);
  }
  bool is_avoided(const std::string& master) const {
    const std::lock_guard lock{mutex_};
    return probe_at_.contains(master);
  }
  /// Returns true once in each interval.
  bool take_probe(const std::string& master, clock::time_point now) {
    const std::lock_guard lock{mutex_};
    const auto due = probe_at_.find(master);
    if (due == probe_at_.end() || now < due->second)
      return false;
    due->second = now + probe_interval;
    return true;
  }

private:
  mutable std::mutex mutex_;
  std::map<std::string, clock::time_point> probe_at_;
};

} // namespace troupe::rules::connectors::rocketmq
