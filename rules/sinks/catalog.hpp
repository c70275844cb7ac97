#pragma once
// Changes of connectors, actions, sources and rules, for all nodes.

#include "rules/sinks/definitions/definition.hpp"

#include <mutex>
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
    conflict,    ///< somebody else has changed it meanwhile
    no_majority, ///< it may be made later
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

  catalog(node_port& port, engine& runner, std::stop_token stop)
    : port_(port),
      engine_(runner),
      stop_(std::move(stop)) {}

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
  /// Takes back changes that this node was in the middle of when it ended.
  /// @throws refusal
  void undo_unfinished();

private:
  void change_rule(definition before, definition& after, waiting what);
  /// Messages get their origin before any of them is kept for the rule.
  void announce(const definition& rule);
  /// Whether the sinks that lose a filter are through with what they have now.
  bool drains(definition before, const definition& after);
  /// @param after  without an id: it is erased. Gets its revision.
  void write(const definition& before, definition& after);

  node_port& port_;
  engine& engine_;
  const std::stop_token stop_;
  std::mutex mutex_; ///< one change at a time
};

} // namespace troupe::rules::sinks
