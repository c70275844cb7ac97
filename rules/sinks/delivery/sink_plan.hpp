#pragma once
// A rule and an action as they run on this node, and a sink: one of each.

#include "rules/connectors/writer_lineage.hpp"
#include "rules/sinks/delivery/action_health.hpp"
#include "rules/sinks/delivery/retry_policy.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sql/statement.hpp"

namespace troupe::rules::sinks {

/// A change of the rule makes another one.
struct running_rule {
  running_rule(std::string name, inputs reads,
               std::shared_ptr<rule_counters> counts)
    : id(std::move(name)),
      from(std::move(reads)),
      counters(std::move(counts)) {}

  const std::string id;
  const inputs from;
  const std::shared_ptr<rule_counters> counters;
  std::uint64_t revision = 0;                ///< of its definition
  std::optional<sql::statement> statement{}; ///< nullopt only if `stopped`
  // As in `definition`:
  std::vector<std::string> compared{};
  std::vector<std::string> keeping{};
  std::vector<std::string> parking{};
  /// Nothing more is evaluated, and messages wait.
  std::atomic<bool> stopped{false};
  shared_text why_stopped{};
  std::atomic<unsigned> at_bound{0}; ///< evaluations in a row that ended so

  void stop(std::string why) {
    why_stopped.set(std::move(why));
    stopped = true;
  }
};

/// Likewise; immutable.
struct running_action {
  std::string id; ///< `pgsql:alarms`, `republish`
  std::shared_ptr<connection_pool> pool{};
  /// Null: outputs are only counted, as the rule has no actions.
  std::unique_ptr<const connectors::action> templates{};
  std::shared_ptr<delivery_counters> counters =
    std::make_shared<delivery_counters>();
  std::string dead_letter_topic{};
  std::size_t batch_size = 500;
  std::chrono::milliseconds batch_time{10};
  /// Each sink of it sends so many batches at a time on this node.
  std::size_t workers = 4;
  retry_options retries{};
  /// False: dead letters are only published to `dead_letter_topic`.
  bool stores_dead_letters = true;
  /// It makes messages here: the last part of each record is their origin.
  bool publishes = false;
  connectors::writer_lineage lineage{};
  std::string connector_id{};
  bool stores_cursors = false; ///< in the target
  std::chrono::milliseconds keep_delivered{0};
  /// Null if it is built in. The last member, since it uses others.
  std::unique_ptr<action_health> health{};

  /// Whether several workers may send the records of one shard. The built-in
  /// actions have no connector to wait for, and keep the shard's order.
  bool is_divisible() const { return !connector_id.empty(); }
};

struct sink_plan {
  std::string id; ///< 16 hexadecimal digits
  std::shared_ptr<running_rule> rule;
  std::shared_ptr<const running_action> action;

  friend bool operator==(const sink_plan&, const sink_plan&) = default;
  void count(counter delivery_counters::*which, std::uint64_t by) const {
    rule->counters->actions.*which += by;
    (*action->counters).*which += by;
  }
  /// @param expired  those of them that the connection has left out.
  void count_taken(std::uint64_t taken, std::uint64_t expired) const {
    count(&delivery_counters::success, taken - expired);
    count(&delivery_counters::skipped, expired);
  }
};

} // namespace troupe::rules::sinks
