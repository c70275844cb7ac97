#pragma once
// The rules of this node with their sinks, made of their definitions.

#include "rules/sinks/delivery/backlog_counter.hpp"
#include "rules/sinks/delivery/sink.hpp"
#include "rules/sinks/targets.hpp"

namespace troupe::actors {
class rule_tap;
class rule_taps;
} // namespace troupe::actors

#include <set>

namespace troupe::rules::sinks {

/// One thread.
class rule_set {
public:
  rule_set(shard_port& port, const sql::schema_store& schemas)
    : port_(port),
      world_(&schemas),
      backlogs_(port) {}
  ~rule_set();
  rule_set(const rule_set&) = delete;
  rule_set& operator=(const rule_set&) = delete;

  /// Plans the sinks; `restart_sinks` carries that out.
  /// @param actions_changed  plans the sinks of the unchanged rules as well.
  void follow(definition_changes rules, targets& actions, bool actions_changed);
  /// Ends those that are not as planned, which takes up to `sink::grace`, and
  /// starts those that are missing.
  void restart_sinks();
  /// No sink runs during a split into so many shards; 0: there is none.
  /// @returns whether that has changed, so that all have to be planned again.
  bool pause_for(std::size_t coming_shards);
  /// @returns whether there were any to add.
  bool add_taps(actors::rule_taps& to) const;
  /// Has all sinks look into the shard.
  void wake(std::uint16_t shard);

  /// Those whose FROM names a source, and the newest of their revisions.
  std::pair<std::vector<std::string>, std::uint64_t>
  readers_of(const std::string& source) const;
  /// Of all rules, also of those that are disabled.
  std::set<std::string> sink_ids() const;
  std::map<std::string, progress> progress_by_action() const;
  void describe(figures& to) const;
  /// Adds the row of one rule, and returns the ids of its actions.
  std::vector<std::string> describe(const std::string& id, figures& to) const;
  void reset(const std::string& id);

  // See the functions of `engine` with these names.
  std::optional<sink_plan> plan_of(const std::string& rule_id,
                                   const std::string& sink_id,
                                   const std::string& action_id) const;
  bool skip(const std::string& action_id,
            const std::shared_ptr<skip_request>& request);

private:
  struct planned_sink {
    std::string action_id;
    sink_plan plan; ///< without an action: messages wait for one
    std::shared_ptr<sink_inbox> inbox;
    std::shared_ptr<sink_inbox> former_inbox; ///< from before `pause_for`
  };
  struct rule {
    definition defined;
    std::shared_ptr<running_rule> running; ///< not null
    std::vector<std::string> sinks;        ///< its keys in `planned_`
    std::shared_ptr<actors::rule_tap> tap; ///< null while the rule is disabled
  };

  std::size_t shards() const {
    return std::max(coming_shards_, port_.shards());
  }
  void make(rule& x) const;
  planned_sink plan(const rule& of, std::size_t place, targets& actions);
  void plan_sinks(rule& of, targets& actions);
  void unplan_sink(const std::string& id);
  static figures::row row_of(const rule& x);

  shard_port& port_;
  sql::system_context world_;
  backlog_counter backlogs_;
  std::map<std::string, rule> rules_;
  std::map<std::string, planned_sink> planned_; ///< of enabled rules, by sink
  std::map<std::string, sink> sinks_;           ///< likewise
  std::set<std::string> replanned_; ///< sinks that `restart_sinks` looks at
  std::size_t coming_shards_ = 0;
};

} // namespace troupe::rules::sinks
