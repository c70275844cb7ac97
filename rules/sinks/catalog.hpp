#pragma once
// Changes of connectors, actions, sources and rules, for all nodes.

#include "rules/sinks/definitions/definition.hpp"

#include <exception>
#include <mutex>
#include <span>
#include <stdexcept>
#include <stop_token>

namespace troupe::rules::sinks {

class engine;
class node_port;

/// Why a change that is well-formed is not made.
class refusal : public std::runtime_error {
public:
  enum class kind : std::uint8_t {
    in_use,
    messages_wait,
    conflict,       ///< somebody else has changed it meanwhile
    no_majority,    ///< it may be made later
    needs_finalize, ///< the cluster's version lacks a feature
  };
  refusal(kind x, const std::string& text) : std::runtime_error(text), why(x) {}
  kind why;
};

/// Calls return when the change is committed, shards keep messages for it, and
/// this node works by it. Thread-safe; not for reactors.
class catalog {
public:
  /// Of each subject.
  static constexpr std::size_t most = 1'000;

  /// What becomes of messages that wait for a sink which a change ends.
  enum class waiting : std::uint8_t { refuse, discard };

  /// Creates, replaces or removes one definition.
  struct change {
    definition before; ///< It has no revision if the definition is new.
    definition after;  ///< It has no id if the definition is removed.
    /// What `put` or `remove` would throw, or null.
    std::exception_ptr failure{};
    /// An import disables a rule whose schema it has left out.
    bool may_lack_schemas = false;
  };

  catalog(node_port& port, engine& runner, std::stop_token stop)
    : port_(port),
      engine_(runner),
      stop_(std::move(stop)) {}

  /// @param others  how many more definitions of the same subject there are.
  /// @throws std::invalid_argument  if `x` is too large, or one too many.
  static void check_limits(const definition& x, std::size_t others);

  std::optional<definition> find(subject of, const std::string& id) const;
  std::vector<definition> all(subject of) const;
  /// Of a connector, itself.
  /// @throws std::invalid_argument  there is none.
  definition connector_of(const definition& x) const;

  /// @param x       `checked`.
  /// @param before  as `find` had it.
  /// @throws refusal, std::invalid_argument
  definition put(definition x, const std::optional<definition>& before,
                 waiting what);
  /// @throws refusal
  void remove(const definition& x, waiting what);
  /// Makes many changes with few commits. Each succeeds or fails on its own.
  /// @param changes  are about different definitions of one subject.
  void apply(std::span<change> changes, waiting what);
  /// Takes back changes that this node was in the middle of when it ended.
  /// @throws refusal
  void undo_unfinished();
  /// Adds the holds for requests that the rules of old data lack.
  /// @returns false if that has to be tried again.
  bool hold_requests();
  /// Gives all rules the subscribers that their actions need to notice a loss.
  /// @returns false if that has to be tried again.
  bool hold_deliveries();
  /// Waits until all stored definitions are in force, also those of a change
  /// that timed out or was interrupted.
  /// @throws refusal
  void await_in_force();

private:
  /// Validates a new version and completes it for storing.
  void prepare(change& x, std::size_t& stored_count);
  /// Updates the rules whose actions have changed since they were stored.
  /// @returns the first failure, or null.
  std::exception_ptr follow_actions(std::vector<definition> rules);
  /// Calls `follow_actions` for the rules that committed changes may concern.
  void follow_changes(std::span<change> changes);
  void refuse_removals_in_use(std::span<change> changes) const;
  void commit(std::span<change> changes, waiting what);
  void commit_together(std::span<change> changes, waiting what);
  /// Messages get their origin before any of them is kept for the rules.
  void announce(const std::vector<std::string>& filters);
  /// Refuses each change that would end a sink for which messages still wait.
  void await_drained(std::span<change> changes);

  struct record_write {
    const definition* from;
    definition* to; ///< It gets its revision. Without an id it is erased.
    std::exception_ptr* failure;
  };
  void write(std::span<const record_write> writes);

  node_port& port_;
  engine& engine_;
  const std::stop_token stop_;
  std::mutex mutex_; ///< one change at a time
};

} // namespace troupe::rules::sinks
