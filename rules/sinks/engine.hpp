#pragma once
// Has this node do what the definitions say.

#include "rules/sinks/figures.hpp"

#include <memory>
#include <optional>

namespace troupe::rules::sql {
class schema_store;
} // namespace troupe::rules::sql

namespace troupe::rules::sinks {

class node_port;
struct sink_plan;
struct skip_request;

/// A thread of its own follows the shared records and the leaders of shards,
/// and raises alarms. Thread-safe; not for reactors.
class engine {
public:
  /// Returns when reactors know the rules that there are.
  explicit engine(node_port& port);
  ~engine();
  engine(const engine&) = delete;
  engine& operator=(const engine&) = delete;

  /// Ends sources and sinks, while the node still runs. Events go on being
  /// stored for the next start.
  void stop();
  /// Waits until it works by the records that this node has now.
  void catch_up();
  /// While a change is carried out: as of before it.
  std::shared_ptr<const figures> look();
  /// Like `look`, but only with the row of one definition and, for a rule, the
  /// rows of its actions.
  std::shared_ptr<const figures> look(subject of, const std::string& id);
  const sql::schema_store& schemas() const;
  /// Sets counters and rates to 0.
  void reset(subject of, const std::string& id);

  /// The running sink with this id. If the rule was created again, the only
  /// sink of that rule and action is returned in its place.
  std::optional<sink_plan> plan_of(const std::string& rule,
                                   const std::string& sink,
                                   const std::string& action);
  /// Hands the request to the action's failing worker with the oldest record.
  /// @returns false if no worker of the action is failing on this node.
  bool skip(const std::string& action,
            const std::shared_ptr<skip_request>& request);

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace troupe::rules::sinks
