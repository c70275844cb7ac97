#pragma once
// The connectors and actions of this node, made of their definitions.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/delivery/lane.hpp"
#include "rules/sinks/figures.hpp"

#include <map>
#include <set>

namespace troupe::rules::sinks {

/// What has changed is made anew; the old one lives while a sink has it. One
/// thread.
class targets {
public:
  template <class T>
  struct entry {
    definition defined;
    std::shared_ptr<T>
      running; ///< null: it does not work, and `why_not` says so
    std::string why_not;
    bool paused = false; ///< an operator wants it so
    std::string files{}; ///< a connector's `hash_of_named_files`
  };
  using connector = entry<connection_pool>;
  using action = entry<const running_action>;

  explicit targets(shard_port& port) : port_(port) {}

  /// Also tries again what could not be made.
  /// @param records  tell whether, and how, the cluster was restored.
  void follow(definition_changes connectors, definition_changes actions,
              const actors::record_board& records);
  bool has_broken() const;
  /// Lets the next `follow` replace the connectors whose files have changed, or
  /// whose settings the server refuses.
  void reload();

  /// That of an action or a source, if both are enabled.
  connector connector_for(const definition& user) const;
  /// Null: there is none, or it does not work.
  std::shared_ptr<const running_action> action_of(const std::string& id) const;
  /// @param what  of `definition::actions`; null: only counts.
  std::shared_ptr<const running_action> built_in(const boost::json::value& what,
                                                 const std::string& rule);

  /// @param sinks   by action; also by those that rules name in vain.
  /// @param now_ms  as `shard_port::received_ms`.
  void describe(std::map<std::string, progress> sinks, std::int64_t now_ms,
                figures& to) const;
  void reset(const std::string& id);

private:
  void make(action& x, const actors::record_board& records);
  figures::row state_of(const std::string& id, const progress& sinks) const;

  shard_port& port_;
  std::map<std::string, connector> connectors_;
  std::map<std::string, action> actions_;
  std::map<std::string, std::shared_ptr<delivery_counters>>
    counters_; ///< of actions
  // They have no threads while no rule needs them:
  std::weak_ptr<connection_pool> republish_;
  std::weak_ptr<connection_pool> console_;
};

/// Applies the changes to `all`, and calls `f(entry, changed)` for each entry
/// that remains.
template <class Entry, class F>
void follow_definitions(std::map<std::string, Entry>& all,
                        definition_changes&& changes, F&& f) {
  for (const auto& id : changes.removed)
    all.erase(id);
  std::set<const Entry*> changed;
  for (auto& x : changes.changed) {
    auto& entry = all[x.id];
    entry.defined = std::move(x);
    changed.insert(&entry);
  }
  for (auto& x : all)
    f(x.second, changed.contains(&x.second));
}

} // namespace troupe::rules::sinks
