#pragma once
// The schema validations of this node, made of their definitions.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/figures.hpp"

#include <memory>

namespace troupe::actors {
class message_validator;
class validation_table;
} // namespace troupe::actors

namespace troupe::rules::sql {
class schema_store;
} // namespace troupe::rules::sql

namespace troupe::rules::sinks {

class validation_counters;

/// For the engine's thread. Reactors get only the `table`.
class validation_set {
public:
  explicit validation_set(const sql::schema_store& schemas)
    : schemas_(schemas) {}

  /// A validation that a changed schema no longer fits keeps its earlier
  /// checks. Without any, it fails every message.
  void follow(definition_changes validations, bool schemas_changed);
  /// Null if no validation is enabled.
  const std::shared_ptr<const actors::validation_table>& table() const {
    return table_;
  }
  void describe(figures& to) const;
  void reset(const std::string& name);

private:
  struct entry {
    definition defined;
    std::shared_ptr<validation_counters> counters;
    std::shared_ptr<const actors::message_validator> validator;
    bool has_checks = false; ///< false if `validator` fails every message
    std::string trouble;     ///< why its schemas do not fit, or empty
  };

  void compile(entry& validation) const;
  void make_table();

  const sql::schema_store& schemas_;
  std::map<std::string, entry> all_;
  std::shared_ptr<const actors::validation_table> table_;
};

} // namespace troupe::rules::sinks
