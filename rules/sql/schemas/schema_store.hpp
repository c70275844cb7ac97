// Where an evaluation finds schemas.
#pragma once

#include "rules/sql/schemas/schema.hpp"

namespace troupe::rules::sql {

/// Answers from memory, and never waits. Thread-safe.
class external_registry {
public:
  virtual ~external_registry() = default;

  /// @throws not_at_hand  the registry has not answered yet.
  /// @throws evaluation_failure  it has no such schema of Avro.
  virtual schema_ptr by_id(std::int32_t id) = 0;
  /// The id that the registry has given to `of` under `subject`.
  /// @throws likewise
  virtual std::int32_t id_of(const schema_ptr& of,
                             std::string_view subject) = 0;
};

/// Thread-safe. Null: there is none of that name.
class schema_store {
public:
  virtual ~schema_store() = default;

  /// @throws not_at_hand  there is one, which this node cannot use.
  virtual schema_ptr find_schema(std::string_view name) const = 0;
  /// @throws likewise
  virtual std::shared_ptr<external_registry>
  find_registry(std::string_view name) const = 0;
};

} // namespace troupe::rules::sql
