#pragma once
// Whether the table, topic or exchange of an action is there.

#include "rules/sinks/delivery/connection_pool.hpp"
#include "rules/sinks/delivery/counters.hpp"

namespace troupe::rules::sinks {

/// Asks the target while the action has nothing acknowledged, so that an
/// operator learns of a mistake before messages wait for it. Thread-safe.
class action_health final : private worker_pool::task {
public:
  /// All three outlive this.
  action_health(connection_pool& pool, const connectors::action& of,
                const counter& successes);
  ~action_health() override;

  /// Empty: none is known. A target that is away is the trouble of the pool.
  std::string trouble() const;

private:
  clock::time_point run() noexcept override;

  connection_pool& pool_;
  const connectors::action& action_;
  const counter& successes_;
  counter successes_seen_; ///< a further one says more than the last check
  shared_text trouble_;
  std::stop_source stop_;
};

} // namespace troupe::rules::sinks
