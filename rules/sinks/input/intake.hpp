#pragma once
// A source at work: what another broker has is published here, and given to the
// rules that read it.

#include "rules/sinks/delivery/connection_pool.hpp"
#include "rules/sinks/delivery/counters.hpp"
#include "rules/sinks/delivery/shard_port.hpp"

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

  /// @param readers  the rules whose FROM names it.
  intake(plan what, std::vector<std::string> readers, shard_port& port);

  void set_readers(std::vector<std::string> rules);
  /// Why nothing comes; empty: it is connected; nullopt: not known yet.
  std::optional<std::string> trouble() const;

private:
  void run(const std::stop_token& stop);
  bool take(std::span<const connectors::arrival> all,
            const std::stop_token& stop);
  void add(const connectors::arrival& what,
           std::vector<shard_port::publication>& to);
  void note_trouble(std::string now);

  const plan plan_;
  shard_port& port_;
  mutable std::mutex mutex_; ///< guards the next two
  std::vector<std::string> readers_;
  std::optional<std::string> trouble_;
  std::jthread thread_;
};

} // namespace troupe::rules::sinks
