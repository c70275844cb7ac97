#pragma once
// How much waits on the node, and what one reactor does about it.

#include "actors/observation/overload_rules.hpp"

#include <chrono>

namespace troupe::actors {

class client_reactor;
struct client_shared;

/// What waits on all reactors. Any thread.
overload_rules::figures waiting_on(const client_shared& node,
                                   const overload_options& how) noexcept;

/// Looks every millisecond at what waits on all reactors. For the thread of its
/// own.
class load_watch {
public:
  load_watch(client_reactor& of, const overload_options& how)
    : of_(of),
      rules_(how) {}

  const overload_rules::verdict& verdict() const noexcept {
    return rules_.last();
  }
  const overload_options& options() const noexcept { return rules_.options(); }
  void set_options(const overload_options& how) noexcept {
    rules_.set_options(how);
    look_at_ = {};
  }
  /// In each turn. @returns whether the verdict has changed.
  bool look(std::chrono::steady_clock::time_point now) {
    return now >= look_at_ && look_now(now);
  }

private:
  bool look_now(std::chrono::steady_clock::time_point now);
  void report(const overload_rules::figures& all, overload_level before) const;

  client_reactor& of_;
  overload_rules rules_;
  std::chrono::steady_clock::time_point look_at_;
};

} // namespace troupe::actors
