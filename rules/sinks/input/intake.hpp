#pragma once
// A source at work: what another broker has is published here, and given to the
// rules that read it.

#include "rules/sinks/delivery/connection_pool.hpp"
#include "rules/sinks/delivery/counters.hpp"
#include "rules/sinks/delivery/shard_port.hpp"

#include <set>

namespace troupe::rules::sinks {

/// Has a thread of its own from its making to its end, and connects again
/// whenever it has to. Thread-safe.
class intake {
public:
  struct plan {
    std::string id;                        ///< `mqtt:branch`
    std::string server;                    ///< for the column of that name
    std::shared_ptr<connection_pool> pool; ///< has the connector of `source`
    std::unique_ptr<connectors::source> source;
    std::shared_ptr<delivery_counters> counters;
  };

  /// What a source has to know of the rules.
  struct rule_view {
    std::vector<std::string> readers; ///< the rules whose FROM names it
    /// The ids of all sinks of this cluster; not null.
    std::shared_ptr<const std::set<std::string>> sinks;
  };

  intake(plan what, rule_view rules, shard_port& port);

  void set_rules(rule_view rules);
  /// Why nothing comes; empty: it is connected; nullopt: not known yet.
  std::optional<std::string> trouble() const;
  /// The last failure, once failures are worth an alarm; otherwise empty.
  std::string alarm() const;

private:
  void run(const std::stop_token& stop);
  bool take(std::span<const connectors::arrival> all,
            const std::stop_token& stop);
  void add(const connectors::arrival& what,
           std::vector<shard_port::publication>& to,
           std::vector<dead_letter>& letters);
  /// Tries until they are stored. @returns false if a stop came first.
  bool store(std::span<const dead_letter> letters, const std::stop_token& stop);
  bool was_sent_from_here(const connectors::arrival& what) const;
  /// @param alarm_after  how long the failure may last without an alarm.
  void note_failure(std::string reason, std::chrono::seconds alarm_after);
  void note_connected();
  void note_progress();
  /// Requires `mutex_`.
  bool has_recovered(clock::time_point now) const;

  const plan plan_;
  shard_port& port_;
  mutable std::mutex mutex_; ///< guards the next five
  rule_view rules_;
  std::optional<std::string> trouble_;
  std::string last_failure_;
  clock::time_point connected_at_{};
  clock::time_point alarm_at_ = worker_pool::never;
  std::jthread thread_;
};

} // namespace troupe::rules::sinks
