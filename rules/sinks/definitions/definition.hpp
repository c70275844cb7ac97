#pragma once
// What an operator has defined, as all nodes have it: a shared record with
// JSON, which docs/formats/state.md describes.

#include "rules/sinks/definitions/subject.hpp"

#include <boost/json/value.hpp>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {
class record_board;
} // namespace troupe::actors

namespace troupe::rules::sinks {

/// Before the keys of all records of this folder.
inline constexpr std::string_view record_prefix = "sinks/";
/// Before a node's name: it is making a rule with these filters, a list.
inline constexpr std::string_view coming_prefix = "sinks/coming/";

struct definition {
  subject of = subject::rule;
  std::string id{};               ///< `type:name`, or only a name
  boost::json::object settings{}; ///< checked, with defaults and secrets
  /// Nodes whose configuration file has it; empty: it was made over HTTP.
  std::vector<std::string> files{};
  std::int64_t created_ms = 0;
  std::int64_t modified_ms = 0;
  // Of a rule:
  std::vector<std::string> from{};
  std::vector<std::string> warnings{};
  /// Titles of schemas and registries. A validation has them too.
  std::vector<std::string> needs{};
  std::vector<std::string> sinks{}; ///< of each action; one if there is none
  std::vector<std::string> held{};  ///< filters that each sink holds
  /// The sinks for which the shards remember what the target has acknowledged,
  /// and those of them that keep delivered messages (ADR 55).
  std::vector<std::string> compared{};
  std::vector<std::string> keeping{};
  /// The sinks that have a subscriber for parked records.
  std::vector<std::string> parking{};
  /// The node that is in the middle of a change; mostly empty. Till its end
  /// `sinks` and `held` have those of the new version too, behind the others.
  std::string changed_by{};
  std::uint64_t revision = 0; ///< of its record; 0: it has none
  /// A source from before a restore waits until an operator starts it.
  bool awaits_start = false;

  std::string key() const;
  std::string value() const;
  /// `action pgsql:alarms`
  std::string title() const;
  bool enabled() const;
  /// The id of the connector of an action or a source.
  std::string connector() const;
  /// Whether the target of an action stores cursors, which can reveal a loss.
  bool stores_cursors() const;
  /// Of an action; 0 if it keeps no delivered messages.
  std::chrono::milliseconds keep_delivered() const;
  /// Of a rule: ids, and objects for those that are built in.
  const boost::json::array& actions() const;
  /// The first of `sinks`: those that have an action, or count.
  std::size_t working_sinks() const;
  bool uses(const definition& other) const;
};

std::optional<definition> find(const actors::record_board& in, subject of,
                               const std::string& id);
/// Decodes a record of the cluster metadata.
definition read_definition(subject of, const std::string& id,
                           std::uint64_t revision, const std::string& value);
/// Returns the rule that a record of the cluster metadata defines, if any.
std::optional<definition> rule_in_record(const std::string& key,
                                         const std::string& value);
/// Returns the value with `awaits_start` set, if the record defines a source.
std::optional<std::string> source_awaiting_start(const std::string& key,
                                                 const std::string& value);
/// By id.
std::vector<definition> find_all(const actors::record_board& in, subject of);

std::size_t count_all(const actors::record_board& in, subject of);

struct definition_changes {
  std::vector<definition> changed{}; ///< The new ones are among them.
  std::vector<std::string> removed{};

  bool empty() const { return changed.empty() && removed.empty(); }
};

/// Finds the definitions that have changed, and parses only those.
class definition_tracker {
public:
  /// Returns the changes since the last call for the same subject.
  definition_changes take_changes(const actors::record_board& in, subject of);

private:
  using revisions_by_key = std::map<std::string, std::uint64_t>;
  std::map<subject, revisions_by_key> known_;
};

boost::json::array to_array(const std::vector<std::string>& texts);
std::vector<std::string> texts_in(const boost::json::value& list);

} // namespace troupe::rules::sinks
