#pragma once
// Which instances of a hook server fail while others work. It has no clock.

#include "auth/hooks/hook_point.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace troupe::auth::hooks {

/// An instance is known by its address. Behind a load balancer, all share one,
/// so a fault is shown for a while even after its address has answered.
class instance_health {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A failing instance gets one call in this time, to see whether it works.
  static constexpr std::chrono::seconds trial_interval{10};

  /// A trial of a hanging instance takes `request_timeout` to fail.
  explicit instance_health(std::chrono::milliseconds request_timeout)
    : hold_{request_timeout + trial_interval + trial_interval / 2} {}

  bool empty() const noexcept { return faults_.empty(); }
  void blame(const std::string& address, hook_point point, std::string reason,
             time_point now);
  void sent(const std::string& address, hook_point point, time_point now);
  void served(const std::string& address, hook_point point);
  /// Whether such a call should go elsewhere, if that is possible.
  bool avoids(const std::string& address, hook_point point,
              time_point now) const;

  enum class presence : std::uint8_t { removed, unreachable, connected };
  /// Forgets the faults that have ended. @returns the others in words.
  std::string
  review(time_point now,
         const std::function<presence(const std::string&)>& presence_of);

private:
  struct fault {
    hook_points points = 0; ///< for which it has answered no call since
    std::string reason{};
    time_point failed_at{};
    time_point trial_at{};
  };

  std::chrono::milliseconds hold_;
  std::map<std::string, fault> faults_; ///< by address
};

} // namespace troupe::auth::hooks
