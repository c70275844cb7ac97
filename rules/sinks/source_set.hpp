#pragma once
// The sources of this node, made of their definitions.

#include "rules/sinks/input/intake.hpp"
#include "rules/sinks/rule_set.hpp"

namespace troupe::rules::sinks {

/// A source runs on the node that leads the shard of its id. One thread.
class source_set {
public:
  explicit source_set(node_port& port) : port_(port) {}

  /// Also after shards have changed their leaders.
  void follow(definition_changes sources, const targets& connectors,
              const rule_set& rules, bool is_paused);
  /// Lets the next `follow` restart the sources whose own files have changed.
  void reload();
  /// One that another node runs has no status here.
  /// @param wall_ms  the Unix time.
  void describe(const dead_letter_stats& letters, std::int64_t wall_ms,
                figures& to) const;
  /// Sets the counters to 0, and ends the alarm about a gap.
  void reset(const std::string& id);

private:
  struct source {
    definition defined;
    targets::connector connector;
    std::shared_ptr<delivery_counters> counters =
      std::make_shared<delivery_counters>();
    std::shared_ptr<source_notes> notes = std::make_shared<source_notes>();
    std::unique_ptr<intake> running;
    std::string files;        ///< `hash_of_named_files` at its start
    std::string why_not;      ///< empty: another node runs it
    bool is_due_here = false; ///< it is enabled, and this node is to run it
  };
  void start(source& x, shard::leader_term writer, intake::rule_view rules);

  node_port& port_;
  std::map<std::string, source> sources_;
};

} // namespace troupe::rules::sinks
